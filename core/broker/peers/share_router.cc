#include "core/broker/peers/share_router.h"

#include <algorithm>
#include <utility>

#include "core/broker/coordinators/coordinator_shards.h"
#include "core/broker/peers/share_requests.h"
#include "core/model/limits.h"
#include "core/model/settings_handles.h"
#include "core/model/topic_name.h"

namespace ottla {
namespace {

bool is_retriable_outcome(const ShareResponse::Outcome& outcome) {
  return outcome.error == ErrorCode::not_coordinator || outcome.error == ErrorCode::coordinator_not_available ||
         outcome.error == ErrorCode::coordinator_load_in_progress || outcome.error == ErrorCode::not_leader_or_follower;
}

}  // namespace

ShareRouter::ShareRouter(Services& services)
    : services_(services), timeout_(Duration::from_ms(services.settings->get(settings::kOffsetsCommitTimeoutMs))) {}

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

// A request is for one partition of __consumer_offsets, so a coordinator that cannot commit delays no other.
void ShareRouter::add_operation(ShareStateRequest::Operation operation, Callback callback) {
  Request wanted;
  if (const TopicImage* topic = services_.image->find_topic(kOffsetsTopic)) {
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
  if (services_.now >= check_at_) check_pending();
  if (unsent_.empty() && finished_.empty()) return false;
  for (const auto& [callback, outcome] : std::exchange(finished_, {})) call(callback, outcome);
  for (Request& request : std::exchange(unsent_, {})) {
    request.deadline = services_.now + timeout_;
    send(std::move(request));
  }
  return true;
}

Instant ShareRouter::next_deadline() const {
  if (!unsent_.empty() || !finished_.empty()) return services_.now;
  return pending_.empty() ? Instant::never() : check_at_;
}

const PartitionImage* ShareRouter::destination_of(const Request& request) const {
  const TopicImage* topic = services_.image->find_topic(request.topic);
  return topic == nullptr ? nullptr : topic->find(request.partition);
}

// Each attempt has a new correlation id. The response to an earlier one may have a token that this one voids.
void ShareRouter::send(Request attempt) {
  const PartitionImage* destination = destination_of(attempt);
  if (destination == nullptr) return fail(attempt, ErrorCode::unknown_topic_or_partition);
  if (services_.now >= attempt.deadline) return fail(attempt, ErrorCode::request_timed_out);
  const uint64_t id = ++last_correlation_id_;
  Request& request = pending_.emplace(id, std::move(attempt)).first->second;
  const BrokerId to = request.sent_to = destination->leader;
  request.leader_epoch = destination->leader_epoch;
  request.retry_at = request.deadline;
  check_at_ = std::min(check_at_, request.retry_at);
  if (to == kNoBroker) return;
  const auto deliver = [&](const auto& what) {
    if (to == services_.self) return serve_share_request(services_, what, responder(to, id));
    outgoing_.push_back(
        {.to = to, .message = {.correlation_id = id, .timeout = request.deadline - services_.now, .what = what}});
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
    if (has_moved || services_.now >= at->second.retry_at) {
      due.push_back(std::move(pending_.extract(at).mapped()));
    } else {
      check_at_ = std::min(check_at_, at->second.retry_at);
    }
  }
  for (Request& request : due) send(std::move(request));
}

// The wait grows with the request's age, so it adds at most an eighth to the pause of a failover.
void ShareRouter::retry_later(Request& request) {
  const Duration age = timeout_ - (request.deadline - services_.now);
  request.sent_to = kNoBroker;
  request.retry_at = std::min(request.deadline, services_.now + Duration::from_ms(std::max<int64_t>(5, age.ms() / 8)));
  check_at_ = std::min(check_at_, request.retry_at);
}

// --- Results

void ShareRouter::on_response(BrokerId from, uint64_t correlation_id, ShareResponse response) {
  const auto found = pending_.find(correlation_id);
  if (found == pending_.end() || found->second.sent_to != from) return;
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

// --- Other nodes

void ShareRouter::receive(BrokerId from, PeerMessage message) {
  const uint64_t id = message.correlation_id;
  if (const auto* request = std::get_if<ShareStateRequest>(&message.what))
    return serve_share_request(services_, *request, responder(from, id));
  if (const auto* request = std::get_if<DeadLettersRequest>(&message.what))
    return serve_share_request(services_, *request, responder(from, id));
  on_response(from, id, std::get<ShareResponse>(std::move(message.what)));
}

// A response is dropped if its link has closed. The sender may have restarted, and would reuse the correlation id.
std::function<void(ShareResponse)> ShareRouter::responder(BrokerId to, uint64_t id) {
  if (to == services_.self)
    return [this, id](ShareResponse response) { on_response(services_.self, id, std::move(response)); };
  return [this, to, id, closed_count = closed_link_counts_[to]](ShareResponse response) {
    if (closed_link_counts_[to] != closed_count) return;
    outgoing_.push_back({.to = to, .message = {.correlation_id = id, .what = std::move(response)}});
  };
}

void ShareRouter::peer_closed(BrokerId peer) {
  ++closed_link_counts_[peer];
  std::erase_if(outgoing_, [&](const PeerEnvelope& envelope) { return envelope.to == peer; });
  for (auto& [id, request] : pending_) {
    if (request.sent_to == peer) retry_later(request);
  }
}

void ShareRouter::collect(std::vector<PeerEnvelope>& messages) {
  std::move(outgoing_.begin(), outgoing_.end(), std::back_inserter(messages));
  outgoing_.clear();
}

}  // namespace ottla
