// Fetch, versions 4 to 18 (0 to 3 cannot carry record batches and are not served).
//
// Records are sent as slices of their files. A fetch that finds fewer bytes than min_bytes is parked until there are
// enough, or until max_wait_ms has passed. Reading and parking happen in one turn, so no record can be appended in
// between. A fetch of many partitions may take several turns, and checks for newly appended records when it is parked.
// When a log advances, only its partition is checked again, however many partitions the fetch names.
//
// The first partition that has records returns at least one batch, however large. Partitions are served in the order of
// the request, except that in a session those that returned records last time come last. Records that must first be
// read from disk and checked are read by a job. A fetch that has no other records waits for that job even beyond
// max_wait_ms. For records in the bucket it waits until remote.fetch.max.wait.ms, and their read outlives it.
// A fetch that has such records does not wait for min_bytes, because a partition returns only one block at a time.
//
// Sessions work as in Kafka (fetch_sessions.h). A partition's error is returned at once. An unknown topic is an
// exception, because it may be created while the fetch waits for the other partitions. A fetch for an offset beyond the
// log end also waits, until the followers have confirmed that this broker still leads.
//
// If replica.selector.class is set, a consumer that names its rack is given a preferred read replica in that rack
// (KIP-392).
//
// Fetching as a follower is not supported. A request with replica_id >= 0 gets NOT_LEADER_OR_FOLLOWER.
#include <algorithm>
#include <cstdint>
#include <iterator>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "core/broker/api/fetch_read.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/services.h"
#include "core/broker/connection/client_throttle.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/runtime/metrics.h"
#include "core/broker/runtime/purgatory.h"
#include "core/foundation/model/handles/tiering.h"
#include "core/foundation/model/limits/fetch.h"
#include "core/foundation/model/limits/wire.h"
#include "core/protocol/wire/messages/01_fetch.h"

namespace ottla::api::fetch {
namespace {

// A Fetch request in progress. Each attempt reads the partitions and responds if they have enough records. Otherwise
// the request waits for more.
class FetchOperation {
 public:
  // Says what a fetch with too few records may still wait for. A read from disk may be awaited beyond max_wait_ms,
  // because the client's next fetch would otherwise have to wait for the same read.
  enum class WaitPolicy : uint8_t { for_records, for_disk, no_wait };

  FetchOperation(Services& services, RequestContextPtr context, const wire::FetchRequest& request)
      : services_(&services), context_(std::move(context)), request_(&request), served_since_(context_->received()) {}

  // Reads the requested partitions and the session from the request. Returns false if the request has already been
  // answered, because of an error or a quota.
  bool read_request();
  // Reads the partitions, and responds if they have enough records or if the fetch may not wait. Returns true if it has
  // responded. Otherwise the caller must call wait(). The attempt pauses when the turn's budget is used up, and the
  // next call continues it.
  bool attempt(WaitPolicy wait_policy, bool may_pause = true);
  // Checks only the partition whose log has advanced. Returns true if the fetch can be answered now.
  bool recheck(LogNumber log, WaitPolicy wait_policy);
  // Parks the request until more records may be available. If `past_max_wait` is true, max_wait_ms no longer applies.
  // The request then waits only for the disk or for a leadership confirmation, and is answered when that wait ends.
  static void wait(FetchOperation&& operation, bool past_max_wait);

  // --- For the request while it is parked
  [[nodiscard]] bool awaits_confirmation() const { return unconfirmed_count_ > 0; }
  [[nodiscard]] bool is_paused() const { return paused_.has_value(); }
  // Restarts the fetch's service time, because long polling does not count towards it. Waiting for the disk, for a
  // leadership confirmation or for the turn's budget does count.
  void note_woken() {
    if (cold_count_ == 0 && !awaits_confirmation() && !is_paused()) served_since_ = services_->now;
  }
  bool resume() { return attempt(paused_->wait_policy); }
  [[nodiscard]] Purgatory& purgatory() const { return *services_->purgatory; }
  [[nodiscard]] bool abandoned() const { return !context_->open(); }
  [[nodiscard]] bool is_half_closed() const { return context_->is_half_closed(); }
  [[nodiscard]] bool is_past_deadline() const { return services_->now >= deadline(); }
  FetchSession* session() {
    return session_id_ != 0 ? services_->partitions->fetch_sessions.find(session_id_) : nullptr;
  }

 private:
  // Holds one partition's part of the response. It is allocated in the request's arena, while the file slice with its
  // records is kept in the FetchScratch.
  struct PartitionResult {
    // The requested partition is stored in the request's arena or in the fetch session, and does not move while the
    // fetch reads.
    FetchPartition* item = nullptr;
    wire::FetchResponse::Partition response;
    // This is the size of the records, in bytes.
    int64_t size = 0;
  };
  struct WatchedLog {
    LogNumber log{0};
    uint32_t item = 0;
  };
  struct PausedAttempt {
    WaitPolicy wait_policy;
    FetchLimits limits;
  };
  static constexpr size_t kPartitionsPerStep = 16;

  [[nodiscard]] bool by_id() const { return context_->version() >= kFetchTopicIdsMinVersion; }
  [[nodiscard]] Instant deadline() const;

  [[nodiscard]] std::span<FetchPartition> read_items();
  bool continue_session();
  void forget_partitions(FetchSession& session);
  void complete_delayed_fetch(int32_t session_id);

  [[nodiscard]] FetchLimits request_limits() const;
  [[nodiscard]] bool can_complete(WaitPolicy wait_policy) const;
  void begin_attempt(FetchSession* fetch_session);
  void take_from_scratch();
  [[nodiscard]] std::vector<LogNumber> logs_changed_since_read() const;
  FetchRead read_partition(FetchPartition& item, FetchLimits& limits);
  bool add(FetchPartition& item, FetchLimits& limits, bool always);
  void recheck(FetchPartition& item);

  bool watch_logs(std::span<LogNumber>& logs);

  void respond();
  void respond_with_error(ErrorCode error) { context_->respond_with_error<wire::FetchResponse>(error); }
  void copy_small_slices(std::span<PartitionResult> parts);
  [[nodiscard]] const TopicImage* refresh_topic(const PartitionResult& part) const;
  void count_metrics(std::span<const PartitionResult> parts);
  [[nodiscard]] int32_t update_session(std::span<const PartitionResult> parts);
  std::span<wire::FetchResponse::Topic> group_by_topic(std::span<const PartitionResult> parts);
  std::span<wire::FetchResponse::NodeEndpoint> add_leader_hints(std::span<PartitionResult> parts);

  Services* services_;
  RequestContextPtr context_;
  const wire::FetchRequest* request_;
  Instant served_since_;
  // These are the partitions that the request names. An incremental fetch names only those that have changed.
  std::span<FetchPartition> items_;
  // The fetch session's id is 0 unless the request continues an existing session.
  int32_t session_id_ = 0;
  bool begins_session_ = false;

  std::span<PartitionResult> parts_;
  size_t part_count_ = 0;
  // This many bytes of records have been copied into the arena.
  size_t copied_size_ = 0;
  // The fetch continues reading at this index, in items_ or among the session's partitions that may have changed.
  size_t position_ = 0;
  // The fetch still has to read this many partitions before it can respond.
  size_t unread_count_ = 0;
  std::optional<PausedAttempt> paused_;
  // If the fetch has paused for a later turn, logs may have advanced since it read them.
  bool has_paused_ = false;
  // The fetch had read this many partitions of its response when it last paused for a later turn.
  size_t taken_count_ = 0;
  // These file slices hold the records that the fetch had read when it last paused for a later turn.
  std::vector<FileSlice> slices_;

  // These are the sums of the FetchTotals of all partitions, each as of its last read.
  int64_t accumulated_bytes_ = 0;
  int64_t cold_count_ = 0;
  // This counts the partitions that have no error or are still loading. Only a fetch without a session uses it.
  int64_t readable_count_ = 0;
  int64_t unconfirmed_count_ = 0;
  bool refused_ = false;
  bool has_awaited_bucket_ = false;
  bool has_remote_records_ = false;

  // While a fetch without a session is parked, this maps each log to its requested partition, sorted by log.
  std::span<WatchedLog> watched_;
};

// --- The request. Session epoch 0 creates a session, -1 closes it or asks for none, and any other continues it

bool FetchOperation::read_request() {
  constexpr int32_t kFirstEpoch = 0;
  constexpr int32_t kFinalEpoch = -1;
  const bool is_incremental = request_->session_epoch != kFirstEpoch && request_->session_epoch != kFinalEpoch;
  if (!ClientThrottle::admit_fetch(*context_)) {
    respond_with_error(is_incremental ? ErrorCode::fetch_session_id_not_found : ErrorCode::none);
    return false;
  }
  items_ = read_items();
  const FetchSession* named = services_->partitions->fetch_sessions.find(request_->session_id);
  const bool is_own = named != nullptr && named->owner == context_->principal();
  if (is_incremental && !is_own) {
    respond_with_error(ErrorCode::fetch_session_id_not_found);
    return false;
  }
  if (is_incremental) return continue_session();
  if (is_own) {
    complete_delayed_fetch(request_->session_id);
    services_->partitions->fetch_sessions.remove(request_->session_id);
  }
  begins_session_ = request_->session_epoch == kFirstEpoch;
  return true;
}

std::span<FetchPartition> FetchOperation::read_items() {
  size_t count = 0;
  for (const auto& topic : request_->topics) count += topic.partitions.size();
  const std::span<FetchPartition> items(
      static_cast<FetchPartition*>(context_->arena().allocate(count * sizeof(FetchPartition))), count);
  size_t at = 0;
  for (const auto& topic : request_->topics) {
    for (const auto& partition : topic.partitions) {
      FetchPartition item;
      if (by_id()) {
        item.topic_id = topic.topic_id;
      } else {
        item.name = topic.topic.view();
      }
      item.index = partition.partition;
      item.size_max = partition.partition_max_bytes;
      item.offset = Offset(partition.fetch_offset);
      item.current_leader_epoch = LeaderEpoch(partition.current_leader_epoch);
      item.last_fetched = LeaderEpoch(partition.last_fetched_epoch);
      items[at++] = item;
    }
  }
  return items;
}

// Answers the fetch that is parked in this session, because a session serves only one fetch at a time. Answering it may
// remove the session.
void FetchOperation::complete_delayed_fetch(int32_t session_id) {
  const FetchSession* fetch_session = services_->partitions->fetch_sessions.find(session_id);
  if (fetch_session == nullptr || fetch_session->parked == DelayedId(0)) return;
  services_->purgatory->wake(fetch_session->parked, DelayedOperation::Wake::completed);
}

bool FetchOperation::continue_session() {
  FetchSessions& sessions = services_->partitions->fetch_sessions;
  complete_delayed_fetch(request_->session_id);
  FetchSession* fetch_session = sessions.find(request_->session_id);
  const auto refuse = [&](ErrorCode error) {
    respond_with_error(error);
    return false;
  };
  if (fetch_session == nullptr) return refuse(ErrorCode::fetch_session_id_not_found);
  if (fetch_session->by_id != by_id()) return refuse(ErrorCode::fetch_session_topic_id_error);
  if (fetch_session->epoch != request_->session_epoch) return refuse(ErrorCode::invalid_fetch_session_epoch);
  fetch_session->begin_fetch(services_->now);
  session_id_ = fetch_session->id;
  for (const FetchPartition& item : items_) {
    if (sessions.upsert(*fetch_session, item)) continue;
    sessions.remove(session_id_);
    return refuse(ErrorCode::fetch_session_id_not_found);
  }
  forget_partitions(*fetch_session);
  if (fetch_session->size() == 0) {
    sessions.remove(session_id_);
    session_id_ = 0;
  }
  return true;
}

void FetchOperation::forget_partitions(FetchSession& session) {
  for (const auto& topic : request_->forgotten_topics_data) {
    for (const int32_t index : topic.partitions) {
      FetchSession::Key key{.topic_id = {}, .name = {}, .index = index};
      if (session.by_id) {
        key.topic_id = topic.topic_id;
      } else {
        key.name = topic.topic.view();
      }
      services_->partitions->fetch_sessions.forget(session, key);
    }
  }
}

// --- Attempts

FetchLimits FetchOperation::request_limits() const {
  constexpr wire::Version kReplicaStateMinVersion = 15;
  const int32_t replica_id =
      context_->version() >= kReplicaStateMinVersion ? request_->replica_state.replica_id : request_->replica_id;
  return {
      .auth = RequestAuthorizer(*services_, *context_),
      .isolation = request_->isolation_level == 1 ? Isolation::committed : Isolation::uncommitted,
      .version = context_->version(),
      .from_follower = replica_id >= 0,
      .includes_compaction = request_->ottla_include_compaction,
      .rack = request_->rack_id.view(),
      .size_left = std::min({int64_t{std::max(request_->max_bytes, 0)}, services_->fetch_size_max,
                             ClientThrottle::fetch_size_max(*context_), static_cast<int64_t>(limits::kFetchSizeMax)})};
}

// Decides from the fetch's running totals whether it can be answered, so no partition has to be read again.
bool FetchOperation::can_complete(WaitPolicy wait_policy) const {
  const bool enough = accumulated_bytes_ >= std::max(request_->min_bytes, 0) ||
                      accumulated_bytes_ >= request_limits().size_left || has_remote_records_;
  const bool only_cold = cold_count_ > 0 && accumulated_bytes_ == 0;
  // In a session any partition may get records, also those that this fetch has not looked at.
  const bool readable = session_id_ != 0 || readable_count_ > 0;
  if (refused_ || !readable || (enough && !only_cold)) return true;
  return wait_policy == WaitPolicy::no_wait || (wait_policy == WaitPolicy::for_disk && !only_cold);
}

void FetchOperation::begin_attempt(FetchSession* fetch_session) {
  part_count_ = position_ = taken_count_ = 0;
  refused_ = has_paused_ = false;
  slices_.clear();
  unread_count_ = fetch_session != nullptr ? fetch_session->dirty_count() : items_.size();
  // The partitions whose logs have advanced are also marked dirty, and all dirty partitions are about to be read.
  if (fetch_session != nullptr) fetch_session->advanced.clear();
  // The partitions' results are allocated only once per fetch, because the arena never frees memory.
  if (!parts_.empty()) return;
  const size_t count = fetch_session != nullptr ? fetch_session->size() : items_.size();
  parts_ = std::span(static_cast<PartitionResult*>(context_->arena().allocate(count * sizeof(PartitionResult))), count);
}

// Moves the results so far out of the shared scratch memory, which other fetches use while this one is paused.
void FetchOperation::take_from_scratch() {
  const std::span<PartitionResult> parts = parts_.subspan(taken_count_, part_count_ - taken_count_);
  taken_count_ = part_count_;
  copy_small_slices(parts);
  std::ranges::move(services_->partitions->fetch_scratch.slices, std::back_inserter(slices_));
  for (PartitionResult& part : parts) {
    auto& aborted = part.response.aborted_transactions;
    if (aborted.is_null() || aborted->empty()) continue;
    aborted = wire::Array<wire::FetchResponse::AbortedTransaction>(context_->arena().copy_array(*aborted));
  }
  services_->partitions->fetch_scratch.clear();
}

// Returns the logs that have changed since the fetch read them. A fetch without a session does not watch its logs while
// it is paused for a later turn. A partition with an error has no high watermark, so it counts as changed.
std::vector<LogNumber> FetchOperation::logs_changed_since_read() const {
  std::vector<LogNumber> changed;
  for (const PartitionResult& part : parts_.first(part_count_)) {
    if (part.item->log == LogNumber(0)) continue;
    const Replica* replica = services_->partitions->replicas.find(part.item->log);
    if (replica == nullptr || !replica->is_leader() || part.item->totals.cold ||
        replica->high_watermark().value() != part.response.high_watermark) {
      changed.push_back(part.item->log);
    }
  }
  return changed;
}

bool FetchOperation::attempt(WaitPolicy wait_policy, bool may_pause) {
  FetchSession* fetch_session = session();
  if (session_id_ != 0 && fetch_session == nullptr) {
    respond_with_error(ErrorCode::fetch_session_id_not_found);
    return true;
  }
  services_->partitions->fetch_scratch.clear();
  FetchLimits limits = paused_.has_value() ? paused_->limits : request_limits();
  if (!std::exchange(paused_, std::nullopt).has_value()) begin_attempt(fetch_session);
  while (unread_count_ > 0) {
    const size_t count = std::min(unread_count_, kPartitionsPerStep);
    unread_count_ -= count;
    if (fetch_session != nullptr) {
      position_ = fetch_session->keep_dirty(position_, count, [&](FetchPartition& item) {
        const bool in_response = add(item, limits, false);
        return in_response || item.totals.cold || item.more;
      });
    } else {
      for (FetchPartition& item : items_.subspan(position_, count)) add(item, limits, true);
      position_ += count;
    }
    if (unread_count_ == 0 || !may_pause || services_->budget.has_left()) continue;
    take_from_scratch();
    paused_ = {.wait_policy = wait_policy, .limits = limits};
    has_paused_ = true;
    return false;
  }
  // While one partition waits for the followers to confirm the leadership, the records of the others wait too.
  // Otherwise a consumer of a busy partition would never learn that its offset in another partition is out of range.
  if (awaits_confirmation() ? wait_policy != WaitPolicy::no_wait : !can_complete(wait_policy)) return false;
  respond();
  return true;
}

// Reads one partition, and replaces its previous contribution to the fetch's totals.
FetchRead FetchOperation::read_partition(FetchPartition& item, FetchLimits& limits) {
  services_->metrics->fetch_read();
  FetchRead read = read_for_fetch(*services_, item, limits);
  // A read that returns records costs more of the turn's budget, because it takes a search and a system call.
  services_->budget.spend(read.records.size == 0 && !read.cold ? 1 : 8 + read.records.size / 4096);
  if (FetchSession* fetch_session = session()) {
    services_->partitions->fetch_sessions.watch(*fetch_session, item, read.log);
  } else {
    item.log = read.log;
  }
  item.more = read.more;
  const FetchTotals before = std::exchange(item.totals, {.size = read.records.size,
                                                         .cold = read.cold || read.loading,
                                                         .readable = read.response.error_code == 0 || read.loading,
                                                         .unconfirmed = read.unconfirmed,
                                                         .refused = read.refused});
  accumulated_bytes_ += item.totals.size - before.size;
  cold_count_ += int64_t{item.totals.cold} - int64_t{before.cold};
  readable_count_ += int64_t{item.totals.readable} - int64_t{before.readable};
  unconfirmed_count_ += int64_t{item.totals.unconfirmed} - int64_t{before.unconfirmed};
  refused_ |= read.refused;
  has_awaited_bucket_ |= read.remote && read.cold;
  has_remote_records_ |= read.remote && read.records.size > 0;
  return read;
}

// Reads one partition, and adds it to the response if it has records or changes, or if `always` is true. Returns
// whether the partition was added.
bool FetchOperation::add(FetchPartition& item, FetchLimits& limits, bool always) {
  FetchRead read = read_partition(item, limits);
  const bool has_changes = read.records.size > 0 || read.response.error_code != 0 || read.refused ||
                           read.response.high_watermark != item.sent_high_watermark ||
                           read.response.log_start_offset != item.sent_log_start;
  if (!always && !has_changes) return false;
  PartitionResult& part = parts_[part_count_++];
  part = {.item = &item, .response = read.response, .size = read.records.size};
  if (part.size == 0) return true;
  part.response.records = wire::Records::external(static_cast<size_t>(part.size));
  services_->partitions->fetch_scratch.slices.push_back(std::move(read.records));
  return true;
}

bool FetchOperation::recheck(LogNumber log, WaitPolicy wait_policy) {
  if (session_id_ != 0) {
    FetchSession* fetch_session = session();
    if (fetch_session == nullptr) return true;
    std::vector<uint32_t>& advanced = fetch_session->advanced;
    while (!advanced.empty() && services_->budget.has_left()) {
      FetchPartition& item = fetch_session->items[advanced.back()];
      advanced.pop_back();
      if (item.used) recheck(item);
    }
  } else {
    const auto at = std::lower_bound(watched_.begin(), watched_.end(), log,
                                     [](const WatchedLog& watched, LogNumber number) { return watched.log < number; });
    if (at != watched_.end() && at->log == log) recheck(items_[at->item]);
  }
  return !awaits_confirmation() && can_complete(wait_policy);
}

void FetchOperation::recheck(FetchPartition& item) {
  services_->partitions->fetch_scratch.clear();
  FetchLimits limits = request_limits();
  const int64_t others = accumulated_bytes_ - item.totals.size;
  limits.size_left = std::max<int64_t>(limits.size_left - others, 0);
  // If an earlier read returned one batch above the partition's size limit, this read must return that batch too.
  limits.at_least_one = others == 0 || item.totals.size > item.size_max;
  const bool cold_started = item.cold_started;
  const bool was_refused = refused_;
  const FetchRead read = read_partition(item, limits);
  // A preferred read replica is no reason to stop waiting while there is nothing to read. The next fetch will be
  // redirected to that replica.
  if (read.response.preferred_read_replica >= 0 && item.offset.value() >= read.response.high_watermark)
    refused_ = was_refused;
  // The records are read again when the fetch responds, and that read has to know that they were already loaded from
  // disk. It then takes them even if they have since left memory, and reports an error if the disk read failed.
  if (!item.totals.cold) item.cold_started = cold_started;
}

// --- Waiting for records

// A session remembers its parked fetch, so that an advancing log or the session's next fetch can wake it.
class DelayedFetch final : public DelayedOperation {
 public:
  using WaitPolicy = FetchOperation::WaitPolicy;

  DelayedFetch(FetchOperation&& operation, bool past_max_wait)
      : operation_(std::move(operation)), past_max_wait_(past_max_wait) {}
  ~DelayedFetch() override { leave_session(); }

  void set_parked_id(DelayedId id) {
    id_ = id;
    keep_waiting();
  }

  bool wake(Wake why, LogNumber log) override {
    leave_session();
    operation_.note_woken();
    switch (why) {
      case Wake::advanced: {
        if (operation_.abandoned()) return true;
        if (operation_.is_paused()) return resume();
        const WaitPolicy wait_policy = operation_.is_past_deadline() ? WaitPolicy::for_disk : WaitPolicy::for_records;
        const bool awaited_confirmation = operation_.awaits_confirmation();
        // Once the partitions together have min_bytes, the fetch responds even if the final read finds a little less.
        // Partitions return whole batches, which may fit the response's size limit worse together than one by one.
        if (operation_.recheck(log, wait_policy) && operation_.attempt(WaitPolicy::for_disk)) return true;
        if (operation_.is_paused()) {
          FetchOperation::wait(std::move(operation_), past_max_wait_);
          return true;
        }
        if (operation_.awaits_confirmation() && !awaited_confirmation) {
          // The fetch is parked anew, because waiting for the followers to confirm the leadership has its own deadline.
          FetchOperation::wait(std::move(operation_), true);
          return true;
        }
        keep_waiting();
        return false;
      }
      case Wake::deadline:
        if (!operation_.attempt(past_max_wait_ ? WaitPolicy::no_wait : WaitPolicy::for_disk)) {
          FetchOperation::wait(std::move(operation_), true);
        }
        return true;
      // Wake::completed means that the session's next fetch has arrived.
      case Wake::completed:
      case Wake::stopping: operation_.attempt(WaitPolicy::no_wait, false); return true;
    }
    OTTLA_UNREACHABLE("a reason to wake");
  }
  [[nodiscard]] bool is_read_only() const override { return true; }
  [[nodiscard]] bool abandoned() const override { return operation_.abandoned(); }
  [[nodiscard]] bool ends_early() const override {
    return operation_.is_half_closed() && !past_max_wait_ && !operation_.is_paused();
  }

 private:
  bool resume() {
    if (operation_.resume()) return true;
    if (operation_.is_paused()) {
      keep_waiting();
      return false;
    }
    FetchOperation::wait(std::move(operation_), past_max_wait_);
    return true;
  }
  void keep_waiting() {
    FetchSession* session = operation_.session();
    if (session != nullptr) session->parked = id_;
    if (operation_.is_paused() || (session != nullptr && !session->advanced.empty()))
      operation_.purgatory().wake_later(id_);
  }
  void leave_session() {
    if (FetchSession* session = operation_.session(); session != nullptr && session->parked == id_) {
      session->parked = DelayedId(0);
    }
  }

  FetchOperation operation_;
  DelayedId id_{0};
  bool past_max_wait_;
};

Instant FetchOperation::deadline() const {
  if (is_half_closed()) return services_->now;
  return context_->received() + Duration::from_ms(std::max(request_->max_wait_ms, 0));
}

void FetchOperation::wait(FetchOperation&& operation, bool past_max_wait) {
  constexpr Duration kDiskWaitMax = Duration::from_s(30);
  // A fetch waits only briefly for the followers to confirm the leadership, because one may be down for long and the
  // consumer's other partitions wait too. But the wait must cover a round trip to a distant follower, because the
  // consumer's next fetch asks for a new confirmation.
  constexpr Duration kConfirmationWaitMax = Duration::from_ms(500);
  std::span<LogNumber> logs;
  std::vector<LogNumber> changed;
  if (operation.session_id_ == 0 && !operation.is_paused()) {
    if (!operation.watch_logs(logs)) {
      if (!operation.attempt(WaitPolicy::no_wait)) wait(std::move(operation), true);
      return;
    }
    if (std::exchange(operation.has_paused_, false)) changed = operation.logs_changed_since_read();
  }
  past_max_wait |= operation.awaits_confirmation() && !operation.is_paused();
  Instant until = past_max_wait ? operation.context_->received() + kDiskWaitMax : operation.deadline();
  if (past_max_wait && operation.has_awaited_bucket_)
    until = operation.context_->received() + operation.services_->milliseconds(settings::kRemoteFetchMaxWaitMs);
  if (operation.awaits_confirmation()) until = operation.services_->now + kConfirmationWaitMax;
  if (operation.is_paused()) until = Instant::never();
  Purgatory& purgatory = operation.purgatory();
  auto* waiting = new (purgatory.memory()) DelayedFetch(std::move(operation), past_max_wait);
  const DelayedId id = purgatory.park(std::unique_ptr<DelayedOperation>(waiting), until, logs);
  waiting->set_parked_id(id);
  for (const LogNumber log : changed) purgatory.wake_later(id, log);
}

// Lists the logs that a parked request watches; a session watches its logs by itself. Returns false if the request
// names a partition twice. No real client does that, and each append would have to look at the partition as often as it
// is named. So such a request does not wait.
bool FetchOperation::watch_logs(std::span<LogNumber>& logs) {
  watched_ = context_->arena().array<WatchedLog>(items_.size());
  size_t count = 0;
  for (uint32_t at = 0; at < items_.size(); ++at) {
    if (items_[at].log != LogNumber(0)) watched_[count++] = {.log = items_[at].log, .item = at};
  }
  watched_ = watched_.first(count);
  std::sort(watched_.begin(), watched_.end(), [](const WatchedLog& a, const WatchedLog& b) { return a.log < b.log; });
  logs = context_->arena().array<LogNumber>(count);
  for (size_t at = 0; at < count; ++at) logs[at] = watched_[at].log;
  return std::adjacent_find(logs.begin(), logs.end()) == logs.end();
}

// --- The response

void FetchOperation::respond() {
  constexpr wire::Version kLeaderHintsMinVersion = 16;
  const std::span<PartitionResult> parts = parts_.first(part_count_);
  copy_small_slices(parts.subspan(taken_count_));
  std::vector<FileSlice>& slices = services_->partitions->fetch_scratch.slices;
  slices.insert(slices.begin(), std::make_move_iterator(slices_.begin()), std::make_move_iterator(slices_.end()));
  count_metrics(parts);
  services_->metrics->fetch_served(served_since_);
  wire::FetchResponse response;
  response.session_id = update_session(parts);
  if (refused_ && context_->version() >= kLeaderHintsMinVersion) response.node_endpoints = add_leader_hints(parts);
  response.responses = group_by_topic(parts);
  context_->respond(response, slices);
  if (response.session_id == 0 && session_id_ != 0) services_->partitions->fetch_sessions.remove(session_id_);
  services_->partitions->fetch_scratch.clear();
}

// Small slices of records are copied into the response, because a system call per slice costs more than the copy. That
// works only if the bytes are in memory, as recent ones are. The host reads the other slices.
void FetchOperation::copy_small_slices(std::span<PartitionResult> parts) {
  std::vector<FileSlice>& slices = services_->partitions->fetch_scratch.slices;
  auto next = slices.begin();
  for (PartitionResult& part : parts) {
    if (part.size == 0) continue;
    FileSlice& slice = *next++;
    const auto size = static_cast<size_t>(part.size);
    if (size >= limits::kSliceSizeMin || copied_size_ >= limits::kFetchCopiedSizeMax) continue;
    copied_size_ += size;
    const std::span<uint8_t> bytes(static_cast<uint8_t*>(context_->arena().allocate(size)), size);
    const auto read = slice.file->read_cached(slice.position, bytes);
    if (!read.ok() || *read != size) continue;
    part.response.records = wire::Records(BytesView(bytes.data(), size));
    slice = {};
  }
  std::erase_if(slices, [](const FileSlice& slice) { return slice.file == nullptr; });
}

const TopicImage* FetchOperation::refresh_topic(const PartitionResult& part) const {
  FetchLimits limits = request_limits();
  limits.auth = limits.auth.quiet();
  return find_fetched_topic(limits, *part.item).image;
}

bool has_same_topic(const FetchPartition& a, const FetchPartition& b) {
  // Topic names may be long, so their addresses are compared first.
  const bool is_same_text = a.name.data() == b.name.data() && a.name.size() == b.name.size();
  return (is_same_text || a.name == b.name) && a.topic_id == b.topic_id;
}

void FetchOperation::count_metrics(std::span<const PartitionResult> parts) {
  const FetchPartition* looked_up = nullptr;
  TopicMetrics* counts = nullptr;
  for (const PartitionResult& part : parts) {
    if (part.size == 0 && part.response.error_code == 0) continue;
    if (looked_up == nullptr || !has_same_topic(*looked_up, *part.item)) {
      const TopicImage* topic = refresh_topic(part);
      counts = topic == nullptr ? nullptr : &services_->metrics->topic(topic->name);
      looked_up = part.item;
    }
    if (counts == nullptr) continue;
    counts->bytes_out += static_cast<uint64_t>(part.size);
    if (part.response.error_code != 0) ++counts->failed_fetches;
  }
}

// The session remembers what this response contains, so that the next one need not repeat it. Returns the session's id,
// or 0 when there is none.
int32_t FetchOperation::update_session(std::span<const PartitionResult> parts) {
  size_t missing_count = 0;
  for (const PartitionResult& part : parts) {
    FetchPartition& item = *part.item;
    item.sent_high_watermark = part.response.high_watermark;
    item.sent_log_start = part.response.log_start_offset;
    item.returned_records = part.size > 0;
    item.failed = part.response.error_code != 0 || part.response.diverging_epoch.end_offset >= 0;
    // If the fetch has paused, it may have missed appends, so its new session must read every partition again.
    item.more |= begins_session_ && has_paused_;
    missing_count += item.log == LogNumber(0) ? 1 : 0;
  }
  if (missing_count > limits::kFetchSessionMissingMax) return 0;
  FetchSession* fetch_session =
      begins_session_ ? services_->partitions->fetch_sessions.create(items_, by_id(), services_->now) : session();
  if (fetch_session == nullptr) return 0;
  if (begins_session_) fetch_session->owner = {context_->principal().type, context_->principal().name};
  fetch_session->responded();
  return fetch_session->id;
}

std::span<wire::FetchResponse::Topic> FetchOperation::group_by_topic(std::span<const PartitionResult> parts) {
  wire::Arena& arena = context_->arena();
  const auto partitions = arena.array<wire::FetchResponse::Partition>(parts.size());
  const auto topics =
      arena.array<wire::FetchResponse::Topic>(session_id_ != 0 ? parts.size() : request_->topics.size());
  size_t count = 0;
  size_t begin = 0;
  for (size_t i = 0; i < parts.size(); ++i) {
    partitions[i] = parts[i].response;
    const bool last = i + 1 == parts.size() || !has_same_topic(*parts[i + 1].item, *parts[i].item);
    if (!last) continue;
    topics[count].topic = parts[i].item->name;
    topics[count].topic_id = parts[i].item->topic_id;
    topics[count].partitions = partitions.subspan(begin, i + 1 - begin);
    ++count;
    begin = i + 1;
  }
  return topics.first(count);
}

std::span<wire::FetchResponse::NodeEndpoint> FetchOperation::add_leader_hints(std::span<PartitionResult> parts) {
  LeaderEndpoints<wire::FetchResponse::NodeEndpoint> endpoints(*services_->image, context_->arena());
  for (PartitionResult& part : parts) {
    const auto error = static_cast<ErrorCode>(part.response.error_code);
    if (error != ErrorCode::not_leader_or_follower && error != ErrorCode::fenced_leader_epoch) continue;
    const TopicImage* topic = refresh_topic(part);
    if (topic == nullptr) continue;
    const CurrentLeader hint =
        services_->partitions->lookup.current_leader(*topic, PartitionIndex(part.item->index), context_->listener());
    part.response.current_leader = {.leader_id = hint.leader_id, .leader_epoch = hint.leader_epoch};
    endpoints.add(hint);
  }
  return endpoints.list();
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::FetchRequest& request) {
  using WaitPolicy = FetchOperation::WaitPolicy;
  FetchOperation operation(services, std::move(context), request);
  if (!operation.read_request()) return;
  const bool at_once = request.max_wait_ms <= 0;
  if (!operation.attempt(at_once ? WaitPolicy::for_disk : WaitPolicy::for_records))
    FetchOperation::wait(std::move(operation), at_once);
}

}  // namespace ottla::api::fetch
