#include "core/broker/partitions/leader_router.h"

#include <algorithm>

#include "core/foundation/model/handles/groups.h"

namespace ottla {
namespace {

bool is_retriable_outcome(const LeaderResponse::Outcome& outcome) {
  return outcome.error == ErrorCode::not_coordinator || outcome.error == ErrorCode::coordinator_not_available ||
         outcome.error == ErrorCode::coordinator_load_in_progress || outcome.error == ErrorCode::not_leader_or_follower;
}

}  // namespace

LeaderRouter::LeaderRouter(const BrokerState& broker, PeerRequests& peers)
    : broker_(broker),
      peers_(peers),
      timeout_(Duration::from_ms(broker.settings->get(settings::kOffsetsCommitTimeoutMs))) {}

// --- Attempts

bool LeaderRouter::turn() {
  if (broker_.now >= check_at_) check_pending();
  if (unsent_.empty() && finished_.empty()) return false;
  for (const auto& [callback, outcome] : std::exchange(finished_, {})) callback(outcome);
  for (Request& request : std::exchange(unsent_, {})) send({std::move(request), broker_.now + timeout_});
  return true;
}

Instant LeaderRouter::next_deadline() const {
  if (!unsent_.empty() || !finished_.empty()) return broker_.now;
  return pending_.empty() ? Instant::never() : check_at_;
}

const PartitionImage* LeaderRouter::destination_of(const Request& request) const {
  return broker_.image->find_partition(request.topic, request.partition);
}

// Each attempt gets a new number, so that responses to earlier attempts are ignored. An earlier load of a
// share-partition may return a fencing token that the new attempt invalidates.
void LeaderRouter::send(Attempt attempt) {
  const PartitionImage* destination = destination_of(attempt);
  if (destination == nullptr) return fail(attempt, ErrorCode::unknown_topic_or_partition);
  if (broker_.now >= attempt.deadline) return fail(attempt, ErrorCode::request_timed_out);
  peers_.cancel(attempt.correlation_id);
  const uint64_t id = ++last_attempt_;
  Attempt& request = pending_.emplace(id, std::move(attempt)).first->second;
  const BrokerId to = destination->leader;
  request.leader_epoch = destination->leader_epoch;
  request.retry_at = request.deadline;
  check_at_ = std::min(check_at_, request.retry_at);
  if (to == kNoBroker) return;
  if (to == broker_.self) {
    return handlers_[request.what.index()](
        request.what, [this, id](LeaderResponse response) { on_response(id, std::move(response)); });
  }
  const auto deliver = [&](const auto& what) {
    // A failed request is treated as a response without outcomes, which causes a retry.
    request.correlation_id =
        peers_.send<LeaderResponse>(to, {.timeout = request.deadline - broker_.now, .what = what},
                                    [this, id](PeerRequests::Outcome<LeaderResponse> outcome) {
                                      on_response(id, outcome.ok() ? std::move(*outcome) : LeaderResponse());
                                    });
  };
  std::visit(deliver, request.what);
}

void LeaderRouter::check_pending() {
  check_at_ = Instant::never();
  std::vector<Attempt> due;
  for (auto next = pending_.begin(); next != pending_.end();) {
    const auto at = next++;
    const PartitionImage* destination = destination_of(at->second);
    const bool has_moved = destination == nullptr || destination->leader_epoch != at->second.leader_epoch;
    if (has_moved || broker_.now >= at->second.retry_at) {
      due.push_back(std::move(pending_.extract(at).mapped()));
    } else {
      check_at_ = std::min(check_at_, at->second.retry_at);
    }
  }
  for (Attempt& request : due) send(std::move(request));
}

// The backoff is an eighth of the request's age, so it adds at most an eighth to the time that a failover takes.
void LeaderRouter::retry_later(Attempt& request) {
  const Duration age = timeout_ - (request.deadline - broker_.now);
  request.retry_at = std::min(request.deadline, broker_.now + Duration::from_ms(std::max<int64_t>(5, age.ms() / 8)));
  check_at_ = std::min(check_at_, request.retry_at);
}

// --- Results

void LeaderRouter::on_response(uint64_t attempt, LeaderResponse response) {
  const auto found = pending_.find(attempt);
  if (found == pending_.end()) return;
  std::vector<Callback>& callbacks = found->second.callbacks;
  if (response.outcomes.size() != callbacks.size() || std::ranges::any_of(response.outcomes, is_retriable_outcome))
    return retry_later(found->second);
  for (size_t i = 0; i < callbacks.size(); ++i)
    finished_.emplace_back(std::move(callbacks[i]), std::move(response.outcomes[i]));
  pending_.erase(found);
}

void LeaderRouter::fail(Request& request, ErrorCode error) {
  for (Callback& callback : request.callbacks)
    finished_.emplace_back(std::move(callback), LeaderResponse::Outcome{error});
}

}  // namespace ottla
