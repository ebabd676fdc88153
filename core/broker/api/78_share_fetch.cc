// ShareFetch, versions 1 and 2.
//
// The partitions of a session take turns, and max_records holds for them together. A fetch that finds nothing waits
// until one partition has a record or an error, or until the session's next request comes. Any min_bytes above 0 counts
// as 1. The response has the partitions that the request names, and those with records or an error.
#include "core/protocol/wire/messages/78_share_fetch.h"

#include <algorithm>

#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/api/share_operation.h"
#include "core/broker/connection/client_throttle.h"
#include "core/broker/runtime/metrics.h"
#include "core/broker/shares/share_module.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/fetch.h"

namespace ottla::api::share_fetch {
namespace {

using Response = wire::ShareFetchResponse;

class ShareFetchOperation final : public ShareOperation {
 public:
  ShareFetchOperation(Services& services, RequestContextPtr context, const wire::ShareFetchRequest& request)
      : ShareOperation(services, std::move(context)),
        request_(request),
        wait_(Duration::from_ms(request.max_wait_ms)) {}

  void run();

 private:
  class Wait;

  bool check_fetch();
  bool open_session();
  bool update_session();
  bool refuse_for_limit();

  void begin_acquiring();
  void continue_acquiring();
  void acquire(const ShareTopicPartition& id, SharePartitionLeader*& leader, TurnBudget& budget);
  void fail(const ShareTopicPartition& id, ErrorCode error);
  void wait() { wait_ > Duration() ? park(context_->received() + wait_) : finish(); }
  void park(Instant deadline);
  void stop_waiting() { services_.purgatory->wake(parked_, DelayedOperation::Wake::completed); }
  void on_available(SharePartitionLeader& partition) override;
  void on_save_failed() override { stop_waiting(); }

  void respond() override;
  bool deliver(Part& part);
  std::span<Response::AcquiredRecords> list_acquired(std::span<const UnfinishedRange> ranges);

  const wire::ShareFetchRequest& request_;
  ShareFetchLimits limits_;
  // The fetch waits at most this long for records.
  Duration wait_;
  ShareSession::Partitions::iterator next_;
  size_t unread_count_ = 0;
  bool is_any_busy_ = false;
  size_t error_count_ = 0;
  DelayedId parked_{0};
};

// Parks a ShareFetch until records arrive or the next turn begins. It watches no log, because the share-partitions find
// the waiting fetch through its session.
class ShareFetchOperation::Wait final : public DelayedOperation {
 public:
  explicit Wait(std::shared_ptr<ShareFetchOperation> fetch) : fetch_(std::move(fetch)) {}

  bool wake(Wake why, LogNumber) override {
    if (fetch_->session_ != nullptr) fetch_->session_->waiting = {};
    why == Wake::advanced ? fetch_->continue_acquiring() : fetch_->finish();
    return true;
  }
  [[nodiscard]] bool is_read_only() const override { return true; }
  [[nodiscard]] bool abandoned() const override { return fetch_->session_ == nullptr && !fetch_->context_->open(); }
  [[nodiscard]] bool ends_early() const override { return fetch_->context_->is_half_closed(); }

 private:
  std::shared_ptr<ShareFetchOperation> fetch_;
};

void ShareFetchOperation::run() {
  const int32_t epoch = request_.share_session_epoch;
  if (!read_request(request_) || !check_fetch() || !(epoch == kFirstEpoch ? open_session() : continue_session(epoch))) {
    // A client that hits the session limit retries at once, so its refusal is delayed as long as an empty fetch.
    return refusal_.error == ErrorCode::share_session_limit_reached ? wait() : finish();
  }
  acknowledge();
  if (epoch == kFinalEpoch) services_.shares->sessions().end(session_);
  if (epoch > kFirstEpoch && !update_session()) return finish();
  if (request_.max_records <= 0 || session_->fetched.empty() || !ClientThrottle::admit_fetch(*context_))
    return finish();
  begin_acquiring();
}

// --- The session

bool ShareFetchOperation::check_fetch() {
  if (request_.is_renew_ack &&
      (request_.max_wait_ms != 0 || request_.min_bytes != 0 || request_.max_bytes != 0 || request_.max_records != 0)) {
    return refuse(ErrorCode::invalid_request,
                  "With IsRenewAck, MaxWaitMs, MinBytes, MaxBytes and MaxRecords must be 0.");
  }
  return request_.share_acquire_mode == 0 || request_.share_acquire_mode == 1 ||
         refuse(ErrorCode::invalid_request, "ShareAcquireMode must be 0 or 1.");
}

bool ShareFetchOperation::open_session() {
  if (std::ranges::any_of(parts_, [](const auto& entry) { return entry.second.has_acknowledgements; })) {
    return refuse(ErrorCode::invalid_request, "A request that opens a share session cannot acknowledge.");
  }
  if (services_.shares->sessions().open(group_, member_, context_->connection()) == nullptr) return refuse_for_limit();
  return continue_session(kFirstEpoch) && update_session();
}

bool ShareFetchOperation::update_session() {
  ShareSessions& sessions = services_.shares->sessions();
  for (const auto& entry : parts_) {
    if (sessions.add(*session_, entry.first)) continue;
    sessions.end(std::exchange(session_, nullptr));
    return refuse_for_limit();
  }
  for (const auto& topic : request_.forgotten_topics_data) {
    for (const int32_t index : topic.partitions) sessions.forget(*session_, {topic.topic_id, PartitionIndex(index)});
  }
  return true;
}

bool ShareFetchOperation::refuse_for_limit() {
  report_limit(*services_.sink, Limit::share_sessions, group_);
  return refuse(ErrorCode::share_session_limit_reached,
                "The broker has reached group.share.max.share.sessions, or its sessions have too many partitions.");
}

// --- Acquiring

void ShareFetchOperation::begin_acquiring() {
  limits_ = {.session = session_->id,
             .demand = {.count = request_.max_records, .is_exact = request_.share_acquire_mode == 1},
             .size_left = std::min({int64_t{request_.max_bytes}, services_.fetch_size_max,
                                    ClientThrottle::fetch_size_max(*context_), int64_t{limits::kFetchSizeMax}})};
  next_ = session_->fetched.upper_bound(session_->last_served);
  unread_count_ = session_->fetched.size();
  continue_acquiring();
}

// Acquires records from the session's partitions, and pauses when the turn's budget is used up. The iterator stays
// valid during a pause, because the session's next request ends this fetch before it changes the partitions.
void ShareFetchOperation::continue_acquiring() {
  do {
    if (next_ == session_->fetched.end()) next_ = session_->fetched.begin();
    auto& [id, leader] = *next_++;
    acquire(id, leader, services_.budget);
    is_any_busy_ |= leader != nullptr && leader->is_busy();
    if (limits_.demand.has_records && (limits_.demand.count <= 0 || limits_.size_left <= 0)) break;
  } while (--unread_count_ > 0 && services_.budget.has_left());
  if (limits_.demand.has_records) return finish();
  if (unread_count_ == 0) return request_.min_bytes > 0 || is_any_busy_ ? wait() : finish();
  park(Instant::never());
  services_.purgatory->wake_later(parked_);
}

void ShareFetchOperation::acquire(const ShareTopicPartition& id, SharePartitionLeader*& leader, TurnBudget& budget) {
  budget.spend(1);
  if (const ErrorCode error = check_access(id); error != ErrorCode::none) return fail(id, error);
  if (leader == nullptr) {
    leader = &services_.shares->partition(session_->group, id);
    leader->pin();
    leader->subscribe(session_->waiting);
  }
  const bool is_first = !limits_.demand.has_records;
  auto found = leader->acquire(limits_, budget);
  if (!found.ok()) return fail(id, found.error());
  if (found->ranges.empty()) return;
  // Partitions take turns at coming first in a response, because only the first partition may deliver a record that has
  // reached its last delivery attempt.
  if (is_first) session_->last_served = id;
  Part& part = parts_[id];
  part.fetch_error = ErrorCode::none;
  part.generation = leader->generation();
  part.acquisition = std::move(*found);
  part.acquisition.bytes = BytesView::of(context_->arena().copy(part.acquisition.bytes.text()).view());
  await_save(part, *leader, part.acquisition.save);
}

// A client retries an unknown partition at once, so that error is delayed a little.
void ShareFetchOperation::fail(const ShareTopicPartition& id, ErrorCode error) {
  constexpr Duration kUnknownWaitMax = Duration::from_ms(100);
  const bool is_unknown = error == ErrorCode::unknown_topic_id || error == ErrorCode::unknown_topic_or_partition;
  wait_ = std::min(wait_, is_unknown ? kUnknownWaitMax : Duration());
  parts_[id].fetch_error = error;
  ++error_count_;
}

void ShareFetchOperation::park(Instant deadline) {
  Purgatory& purgatory = *services_.purgatory;
  auto* waiting = new (purgatory.memory()) Wait(std::static_pointer_cast<ShareFetchOperation>(shared_from_this()));
  parked_ = purgatory.park(std::unique_ptr<DelayedOperation>(waiting), deadline, {});
  if (session_ == nullptr) return;
  session_->parked = parked_;
  session_->waiting = {.fetch = this, .number = ++services_.shares->context().wait_count};
}

void ShareFetchOperation::on_available(SharePartitionLeader& partition) {
  if (!context_->open()) return stop_waiting();
  const ShareTopicPartition id{partition.key().topic, partition.key().partition};
  const size_t errors_before = error_count_;
  acquire(id, session_->fetched.at(id), services_.shares->context().budget);
  const bool has_enough =
      limits_.demand.has_records || (request_.min_bytes <= 0 && unread_count_ == 0 && !partition.is_busy());
  if (has_enough || error_count_ > errors_before) stop_waiting();
}

// --- The response

void ShareFetchOperation::respond() {
  std::vector<FileSlice> slices;
  const auto response = make_response<Response>([&](Part& part, Response::Partition& partition) {
    if (!part.acquisition.ranges.empty() && deliver(part)) {
      const FileSlice& slice = part.acquisition.slice;
      if (slice.size > 0) slices.push_back(slice);
      partition.records = slice.size > 0 ? wire::Records::external(static_cast<size_t>(slice.size))
                                         : wire::Records(part.acquisition.bytes);
      partition.acquired_records = list_acquired(part.acquisition.ranges);
      const auto topic =
          RequestAuthorizer(services_, *context_).quiet().find_topic(AclOperation::read, part.leader->key().topic);
      if (topic.image != nullptr) services_.metrics->topic(topic.image->name).bytes_out += partition.records.size();
    }
    partition.error_code = static_cast<int16_t>(part.fetch_error);
    partition.acknowledge_error_code = static_cast<int16_t>(part.acknowledge_error.error);
    if (!part.acknowledge_error.message.empty()) partition.acknowledge_error_message = part.acknowledge_error.message;
  });
  context_->respond(response, slices);
}

// Returns whether the acquired records go into the response.
bool ShareFetchOperation::deliver(Part& part) {
  SharePartition* state = part.leader->change();
  if (part.leader->generation() != part.generation) {
    part.fetch_error = ErrorCode::not_leader_or_follower;
    return false;
  }
  if (session_->has_ended || !context_->open()) {
    state->undo(part.acquisition.ranges);
    return false;
  }
  state->deliver(part.acquisition.ranges, services_.now);
  return true;
}

std::span<Response::AcquiredRecords> ShareFetchOperation::list_acquired(std::span<const UnfinishedRange> ranges) {
  const int64_t step = request_.batch_size > 0 ? request_.batch_size : INT32_MAX;
  int64_t count = 0;
  for (const UnfinishedRange& range : ranges) count += (range.end - range.first + step - 1) / step;
  const auto list = context_->arena().array<Response::AcquiredRecords>(static_cast<size_t>(count));
  auto next = list.begin();
  for (const UnfinishedRange& range : ranges) {
    for (Offset first = range.first; first < range.end; first += step) {
      *next++ = {first.value(), std::min(first + step, range.end).value() - 1, range.delivery_count};
    }
  }
  return list;
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ShareFetchRequest& request) {
  std::make_shared<ShareFetchOperation>(services, std::move(context), request)->run();
}

}  // namespace ottla::api::share_fetch
