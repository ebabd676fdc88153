#include "core/replication/controller/broker_sessions.h"

#include <algorithm>

#include "core/metadata/features.h"
#include "core/replication/controller/replica_placer.h"

namespace ottla {

namespace {

constexpr Duration kPostponeBy = Duration::from_ms(500);

}  // namespace

// A single broker has no use for them: its metadata log would be as old as its partitions.
bool are_new_positions(const MetadataImage& image, BrokerId broker, const std::vector<DirectoryPosition>& positions) {
  if (image.brokers().size() < 2 || image.feature(kOttlaVersion) < ottla_version::kGrayFailures) return false;
  const auto recorded = image.journal_positions().find(broker);
  if (recorded != image.journal_positions().end()) return recorded->second != positions;
  return std::ranges::any_of(positions,
                             [](const DirectoryPosition& each) { return each.position != JournalPosition(); });
}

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
  if (session.epoch != epoch) {
    session.metadata_end = Offset(0);
    session.positions.clear();
  }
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

void BrokerSessions::on_heartbeat(const BrokerHeartbeat& heartbeat) {
  Session& session = sessions_.at(heartbeat.id);
  session.positions = heartbeat.positions;
  if (heartbeat.wall != Timestamp::none()) session.clock_origin = heartbeat.wall + (Instant() - last_tick_);
}

// If there are two brokers and their clocks differ, neither has a majority. A broker that has not reported may still
// agree.
ClockComparison BrokerSessions::compare_clock(BrokerId broker) const {
  const std::optional<Timestamp>& own = sessions_.at(broker).clock_origin;
  if (!own.has_value()) return {};
  const auto count_agreeing = [this](Timestamp origin) {
    return static_cast<size_t>(std::ranges::count_if(sessions_, [&](const auto& entry) {
      const std::optional<Timestamp>& other = entry.second.clock_origin;
      return other.has_value() && !exceeds_clock_tolerance(origin - *other);
    }));
  };
  std::vector<Timestamp> differing;
  for (const auto& [id, session] : sessions_) {
    if (session.clock_origin.has_value() && exceeds_clock_tolerance(*own - *session.clock_origin))
      differing.push_back(*session.clock_origin);
  }
  const size_t count = std::max<size_t>(sessions_.size(), 2);
  if (2 * differing.size() < count) return {.is_decided = 2 * count_agreeing(*own) > count};
  const auto median = differing.begin() + std::ssize(differing) / 2;
  std::ranges::nth_element(differing, median);
  return {.is_decided = true, .skew = *own - *median, .is_outvoted = 2 * count_agreeing(*median) > count};
}

JournalPositions BrokerSessions::new_positions(const MetadataImage& image) const {
  JournalPositions changed;
  for (const auto& [id, session] : sessions_) {
    const BrokerImage* broker = image.find_broker(id);
    if (broker == nullptr || broker->epoch != session.epoch || session.positions.empty()) continue;
    if (are_new_positions(image, id, session.positions)) changed.emplace(id, session.positions);
  }
  return changed;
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
