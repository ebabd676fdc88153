#include "core/broker/health/isolation_check.h"

#include <algorithm>
#include <utility>

#include "core/broker/peers/peer_requests.h"
#include "core/foundation/model/handles/controller.h"
#include "core/metadata/features.h"

namespace ottla {
namespace {

constexpr Duration kFencingRequestInterval = Duration::from_ms(250);
constexpr Duration kFencingRequestTimeout = Duration::from_s(1);

}  // namespace

IsolationCheck::IsolationCheck(const BrokerState& broker, PeerRequests& requests)
    : broker_(broker),
      requests_(requests),
      session_timeout_(Duration::from_ms(broker.settings->get(settings::kBrokerSessionTimeoutMs))) {
  requests.serve<FencingRequest>([this](const Requester& sender, const FencingRequest& request) {
    const BrokerImage* other = broker_.image->find_broker(sender.node);
    const bool is_fenced = broker_.image->end() > request.metadata_end && (other == nullptr || other->fenced);
    requests_.respond(sender, FencingResponse{is_fenced});
  });
}

// A peer's timeout starts with the first request to it. So a process that was paused does not suspect its peers when it
// resumes.
bool IsolationCheck::tick(Instant confirmed_at, bool may_be_replaced, Duration election_timeout) {
  const Instant now = broker_.now;
  if (!may_be_replaced) replaceable_since_ = now;
  confirmed_at = std::max(confirmed_at, replaceable_since_);
  if (now - confirmed_at < session_timeout_ || broker_.image->feature(kOttlaVersion) < ottla_version::kGrayFailures) {
    peers_.clear();
    next_round_ = confirmed_at + session_timeout_ > now ? confirmed_at + session_timeout_ : Instant::never();
    return set_cut_off_from({});
  }
  if (now < next_round_ && !peers_.empty()) return false;
  next_round_ = now + kFencingRequestInterval;
  std::vector<BrokerId> cut_off_from;
  size_t broker_count = 1;
  bool is_fenced = false;
  for (const auto& [id, broker] : broker_.image->brokers()) {
    if (id == broker_.self || broker->directories.empty()) continue;
    ++broker_count;
    Peer& peer = peers_.try_emplace(id, Peer{now}).first->second;
    if (!peer.is_asked) ask(id, peer);
    is_fenced |= peer.says_fenced;
    if (peer.says_fenced || now - peer.responded_at >= election_timeout * 2) cut_off_from.push_back(id);
  }
  if (!is_fenced && 2 * cut_off_from.size() < broker_count) cut_off_from.clear();
  return set_cut_off_from(std::move(cut_off_from));
}

Instant IsolationCheck::next_deadline(Instant confirmed_at, bool may_be_replaced) const {
  const bool has_ended = is_isolated() && (!may_be_replaced || broker_.now - confirmed_at < session_timeout_);
  return has_ended ? broker_.now : next_round_;
}

void IsolationCheck::ask(BrokerId id, Peer& peer) {
  peer.is_asked = true;
  requests_.send<FencingResponse>(id, {.timeout = kFencingRequestTimeout, .what = FencingRequest{broker_.image->end()}},
                                  [this, id](PeerRequests::Outcome<FencingResponse> outcome) {
                                    const auto asked = peers_.find(id);
                                    if (asked == peers_.end()) return;
                                    asked->second.is_asked = false;
                                    if (outcome.ok())
                                      asked->second = {.responded_at = broker_.now, .says_fenced = outcome->is_fenced};
                                  });
}

bool IsolationCheck::set_cut_off_from(std::vector<BrokerId> brokers) {
  if (brokers == cut_off_from_) return false;
  cut_off_from_ = std::move(brokers);
  return true;
}

}  // namespace ottla
