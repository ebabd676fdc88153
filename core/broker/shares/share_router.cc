#include "core/broker/shares/share_router.h"

#include <algorithm>
#include <utility>

#include "core/broker/partitions/coordinator_shards.h"
#include "core/broker/shares/share_requests.h"
#include "core/foundation/model/limits.h"
#include "core/foundation/model/settings_handles.h"
#include "core/foundation/model/topic_name.h"

namespace ottla {
namespace {

bool is_retriable_outcome(const ShareResponse::Outcome& outcome) {
  return outcome.error == ErrorCode::not_coordinator || outcome.error == ErrorCode::coordinator_not_available ||
         outcome.error == ErrorCode::coordinator_load_in_progress || outcome.error == ErrorCode::not_leader_or_follower;
}

}  // namespace

ShareRouter::ShareRouter(const BrokerState& broker, PeerRequests& peers, ShareRequests* local)
    : broker_(broker),
      peers_(peers),
      local_(local),
      timeout_(Duration::from_ms(broker.settings->get(settings::kOffsetsCommitTimeoutMs))) {
  const auto serve = [this](const Requester& requester, const auto& request) {
    if (is_stopped_) return;
    local_->serve(request,
                  [this, requester](ShareResponse response) { peers_.respond(requester, std::move(response)); });
  };
  peers.serve<ShareStateRequest>(serve);
  peers.serve<DeadLettersRequest>(serve);
}

// --- New requests

void ShareRouter::load(const SharePartitionKey& key, LeaderEpoch leader_epoch, LoadCallback loaded) {
  add_operation({.key = key, .leader_epoch = leader_epoch}, std::move(loaded));
}

size_t ShareRouter::save(const SharePartitionKey& key, ShareToken token, int64_t sequence,
                         const ShareSnapshot& snapshot, WriteCallback saved) {
  OTTLA_ASSERT(token != kNoShareToken);
  std::string encoded = encode_share_snapshot(snapshot);
  const size_t size = encoded.size();
  add_operation({.key = key, .token = token, .sequence = sequence, .snapshot = std::move(encoded)}, std::move(saved));
  return size;
}

void ShareRouter::write_dead_letters(TopicId topic, PartitionIndex partition, Bytes batch, WriteCallback written) {
  unsent_.push_back(
      {.topic = topic, .partition = partition, .what = DeadLettersRequest{topic, partition, std::move(batch)}});
  unsent_.back().callbacks.emplace_back(std::move(written));
}

// Each request goes to a single partition of __consumer_offsets, so a coordinator that cannot commit delays no other.
void ShareRouter::add_operation(ShareStateRequest::Operation operation, Callback callback) {
  Request wanted;
  if (const TopicImage* topic = broker_.image->find_topic(kOffsetsTopic)) {
    wanted.topic = topic->id;
    wanted.partition = coordinating_partition(operation.key.group, topic->partitions.size());
  }
  const auto open = std::find_if(unsent_.rbegin(), unsent_.rend(), [&](const Request& unsent) {
    return unsent.partition == wanted.partition && unsent.topic == wanted.topic &&
           unsent.what.index() == wanted.what.index();
  });
  const bool has_room = open != unsent_.rend() && open->callbacks.size() < limits::kPeerPartitionsMax;
  Request& request = has_room ? *open : unsent_.emplace_back(std::move(wanted));
  std::get<ShareStateRequest>(request.what).operations.push_back(std::move(operation));
  request.callbacks.push_back(std::move(callback));
}

// --- Attempts

bool ShareRouter::turn() {
  if (broker_.now >= check_at_) check_pending();
  if (unsent_.empty() && finished_.empty()) return false;
  for (const auto& [callback, outcome] : std::exchange(finished_, {})) call(callback, outcome);
  for (Request& request : std::exchange(unsent_, {})) {
    request.deadline = broker_.now + timeout_;
    send(std::move(request));
  }
  return true;
}

Instant ShareRouter::next_deadline() const {
  if (!unsent_.empty() || !finished_.empty()) return broker_.now;
  return pending_.empty() ? Instant::never() : check_at_;
}

const PartitionImage* ShareRouter::destination_of(const Request& request) const {
  return broker_.image->find_partition(request.topic, request.partition);
}

// Each attempt gets a new number, so that responses to earlier attempts are ignored. They may carry a token that the
// new attempt invalidates.
void ShareRouter::send(Request attempt) {
  const PartitionImage* destination = destination_of(attempt);
  if (destination == nullptr) return fail(attempt, ErrorCode::unknown_topic_or_partition);
  if (broker_.now >= attempt.deadline) return fail(attempt, ErrorCode::request_timed_out);
  peers_.cancel(attempt.correlation_id);
  const uint64_t id = ++last_attempt_;
  Request& request = pending_.emplace(id, std::move(attempt)).first->second;
  const BrokerId to = destination->leader;
  request.leader_epoch = destination->leader_epoch;
  request.retry_at = request.deadline;
  check_at_ = std::min(check_at_, request.retry_at);
  if (to == kNoBroker) return;
  const auto deliver = [&](const auto& what) {
    if (to == broker_.self) {
      return local_->serve(what, [this, id](ShareResponse response) { on_response(id, std::move(response)); });
    }
    // A failed request is treated as a response without outcomes, which causes a retry.
    request.correlation_id =
        peers_.send<ShareResponse>(to, {.timeout = request.deadline - broker_.now, .what = what},
                                   [this, id](PeerRequests::Outcome<ShareResponse> outcome) {
                                     on_response(id, outcome.ok() ? std::move(*outcome) : ShareResponse());
                                   });
  };
  std::visit(deliver, request.what);
}

void ShareRouter::check_pending() {
  check_at_ = Instant::never();
  std::vector<Request> due;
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
  for (Request& request : due) send(std::move(request));
}

// The backoff is an eighth of the request's age, so it lengthens the pause of a failover by at most an eighth.
void ShareRouter::retry_later(Request& request) {
  const Duration age = timeout_ - (request.deadline - broker_.now);
  request.retry_at = std::min(request.deadline, broker_.now + Duration::from_ms(std::max<int64_t>(5, age.ms() / 8)));
  check_at_ = std::min(check_at_, request.retry_at);
}

// --- Results

void ShareRouter::on_response(uint64_t attempt, ShareResponse response) {
  const auto found = pending_.find(attempt);
  if (found == pending_.end()) return;
  std::vector<Callback>& callbacks = found->second.callbacks;
  if (response.outcomes.size() != callbacks.size() || std::ranges::any_of(response.outcomes, is_retriable_outcome))
    return retry_later(found->second);
  for (size_t i = 0; i < callbacks.size(); ++i)
    finished_.emplace_back(std::move(callbacks[i]), std::move(response.outcomes[i]));
  pending_.erase(found);
}

void ShareRouter::fail(Request& request, ErrorCode error) {
  for (Callback& callback : request.callbacks)
    finished_.emplace_back(std::move(callback), ShareResponse::Outcome{error});
}

void ShareRouter::call(const Callback& callback, const ShareResponse::Outcome& outcome) {
  if (const auto* written = std::get_if<WriteCallback>(&callback)) return (*written)(outcome.error);
  const auto& loaded = std::get<LoadCallback>(callback);
  if (outcome.error != ErrorCode::none) return loaded({.error = outcome.error});
  std::optional<ShareSnapshot> snapshot = decode_share_snapshot(outcome.snapshot);
  if (!snapshot) return loaded({.error = ErrorCode::corrupt_message});
  loaded({.token = outcome.token, .snapshot = std::move(*snapshot)});
}

}  // namespace ottla
