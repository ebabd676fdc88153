#include "core/controller/broker_sessions.h"

#include <algorithm>

#include "core/controller/replica_placer.h"

namespace ottla {

namespace {

constexpr Duration kPostponeBy = Duration::from_ms(500);

}  // namespace

void BrokerSessions::begin(const MetadataImage& image, const FormerLeader& former) {
  end();
  // The former leader may be alive, and only have lost its majority. Then it needs a moment to learn who leads now.
  next_expiry_ = clock_ + std::clamp(timeout_ - former.silence, timeout_ / 6, timeout_);
  for (const auto& [id, broker] : image.brokers()) {
    if (broker->fenced) continue;
    Session& session = sessions_[id];
    session.end = id == former.node ? next_expiry_ : clock_ + timeout_;
    if (broker->shutting_down) session.transfer_end = image.end();
  }
}

void BrokerSessions::end() {
  sessions_.clear();
  recovery_.clear();
}

void BrokerSessions::tick(Instant now) {
  clock_ = clock_ + std::min(now - last_tick_, tick_max_);
  last_tick_ = now;
}

Instant BrokerSessions::next_deadline() const {
  if (sessions_.empty()) return Instant::never();
  return last_tick_ + std::clamp(next_expiry_ - clock_, Duration(), tick_max_);
}

void BrokerSessions::on_request(BrokerId broker, int64_t epoch, Offset metadata_end) {
  Session& session = sessions_[broker];
  if (session.epoch != epoch) session.metadata_end = Offset(0);
  session.epoch = epoch;
  session.metadata_end = std::max(session.metadata_end, metadata_end);
  session.end = clock_ + timeout_;
  next_expiry_ = std::min(next_expiry_, session.end);
  ++session.pending_requests;
}

void BrokerSessions::on_response(BrokerId broker) {
  const auto found = sessions_.find(broker);
  if (found == sessions_.end() || found->second.pending_requests == 0) return;  // it was sent in an earlier leadership
  --found->second.pending_requests;
  found->second.end = clock_ + timeout_;
  next_expiry_ = std::min(next_expiry_, found->second.end);
}

void BrokerSessions::on_process_exit(BrokerId broker) {
  const auto found = sessions_.find(broker);
  if (found == sessions_.end()) return;
  found->second.pending_requests = 0;
  found->second.end = next_expiry_ = clock_;
}

void BrokerSessions::on_leadership_transfer(BrokerId broker, Offset end) { sessions_[broker].transfer_end = end; }

bool BrokerSessions::has_session(BrokerId broker, int64_t epoch) const {
  const auto found = sessions_.find(broker);
  return found != sessions_.end() && found->second.epoch == epoch &&
         (found->second.end > clock_ || found->second.pending_requests > 0);
}

bool BrokerSessions::awaits_first_heartbeat(BrokerId broker) const {
  const auto found = sessions_.find(broker);
  return found != sessions_.end() && found->second.epoch == -1 && found->second.end > clock_;
}

bool BrokerSessions::all_caught_up_to(const MetadataImage& image, Offset end, BrokerId but) const {
  return std::ranges::all_of(image.brokers(), [&](const auto& each) {
    const auto session = sessions_.find(each.first);  // none: the broker is just being fenced
    return each.first == but || !is_active(image, each.first) ||
           (session != sessions_.end() && session->second.metadata_end >= end);
  });
}

bool BrokerSessions::is_leadership_transferred(const MetadataImage& image, BrokerId broker) const {
  const auto found = sessions_.find(broker);
  return found == sessions_.end() || all_caught_up_to(image, found->second.transfer_end, broker);
}

std::optional<BrokerId> BrokerSessions::expired() {
  if (clock_ < next_expiry_) return std::nullopt;
  next_expiry_ = Instant::never();
  for (const auto& [id, session] : sessions_) {
    if (session.pending_requests > 0) continue;
    if (session.end <= clock_) {
      next_expiry_ = clock_;
      return id;
    }
    next_expiry_ = std::min(next_expiry_, session.end);
  }
  return std::nullopt;
}

void BrokerSessions::postpone(BrokerId broker) { sessions_[broker].end = clock_ + kPostponeBy; }

}  // namespace ottla
