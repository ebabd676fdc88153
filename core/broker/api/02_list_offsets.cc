// ListOffsets, versions 0 to 11.
//
// A negative timestamp names a special offset, which is returned at once. A real timestamp is searched for by a job,
// one partition after the other, because the search may have to read from disk and decompress. A record that the client
// may not read yet counts as not found. The offsets that only the bucket has are searched first, for all partitions at once.
//
//   -1  the end of what may be read: the high watermark, or the last stable offset for read_committed. For
//       replica id -2, which tools use, it is the log end, and followers serve it, too
//   -2  the log start offset
//   -3  the first record with the largest timestamp among those that may be read. (Kafka takes the largest in the
//       log. So it returns a deleted offset if that one lies below the log start, and nothing if it may not be read
//       yet, as is usual for the newest record of a busy partition.)
//   -4  the first offset on the broker's own disk
//   -5  the last offset in the bucket, or -1 if nothing was uploaded. Once the bucket's records are all deleted, it lies
//       below the log start and has no epoch, as in Kafka. (Kafka never counts records that were deleted before their
//       upload, and forgets the offset with a restart.)
//   -6  the first offset that has yet to be uploaded, or -1 if the partition is not tiered
//   other negative numbers, and those that the request's version does not have: UNSUPPORTED_VERSION
//
// Version 0 lists the base offsets of segments, newest first. In that version a segment's time is the largest timestamp
// in the segment.
//
// Every replica id except -2 is treated as a consumer, because Ottla's followers never send ListOffsets. kafka-python
// 3.0.0 to 3.0.11 sends replica id 0. Kafka takes that for a follower and returns the log end, which the consumer may
// not read yet.

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "core/broker/api/handlers.h"
#include "core/broker/api/request_steps.h"
#include "core/broker/api/services.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/partitions/remote_access.h"
#include "core/foundation/base/hash_map.h"
#include "core/foundation/io/job.h"
#include "core/foundation/model/handles/tiering.h"
#include "core/foundation/model/limit_report.h"
#include "core/protocol/wire/messages/02_list_offsets.h"
#include "core/storage/log/read/offset_for_time.h"

namespace ottla::api::list_offsets {
namespace {

using Request = wire::ListOffsetsRequest;
using Response = wire::ListOffsetsResponse;

constexpr int64_t kLatest = -1;
constexpr int64_t kEarliest = -2;
constexpr int64_t kLargestTimestamp = -3;
constexpr int64_t kEarliestLocal = -4;
constexpr int64_t kLatestTiered = -5;
constexpr int64_t kEarliestPending = -6;
constexpr int32_t kDebuggingReplica = -2;
constexpr wire::Version kOffsetNotAvailableMinVersion = 5;
constexpr Duration kSearchWaitMax = Duration::from_s(30);

// Returns whether this version of the request supports this special timestamp.
bool is_supported(wire::Version version, int64_t timestamp) {
  if (timestamp >= 0) return true;
  switch (timestamp) {
    case kLatest:
    case kEarliest: return true;
    case kLargestTimestamp: return version >= 7;
    case kEarliestLocal: return version >= 8;
    case kLatestTiered: return version >= 9;
    case kEarliestPending: return version >= 11;
    default: return false;
  }
}

// Describes one partition whose offset has to be searched for.
struct Search {
  Response::Partition* result;
  LogNumber log;
  // Without a timestamp, the search finds the record with the largest timestamp.
  std::optional<Timestamp> timestamp;
  // A record at or above this offset counts as not found.
  Offset end;
  // A failed search for a timestamp is repeated only once.
  bool has_failed = false;
  // This is the index of the search's part in Operation::remote, if the partition is tiered.
  std::optional<size_t> remote{};
};

struct Operation {
  Services* services;
  RequestContextPtr context;
  Response response;
  // These searches have not been completed yet.
  std::span<Search> searches;
  std::vector<RemoteSearch> remote{};
  Instant remote_deadline{};
};

void continue_search(Operation&& operation);

// Sets the result of the operation's first search.
void set_result(const Operation& operation, bool has_failed, RecordSearch::Failed why,
                const std::optional<RecordSearch::Found>& found) {
  Response::Partition& result = *operation.searches[0].result;
  if (why == RecordSearch::Failed::exceeds_memory) {
    const Services& services = *operation.services;
    report_limit(*services.sink, Limit::job_memory, operation.context->account_name(), services.memory.of_one_job());
    result.error_code = static_cast<int16_t>(ErrorCode::message_too_large);
  } else if (why == RecordSearch::Failed::exceeds_record_size) {
    result.error_code = static_cast<int16_t>(ErrorCode::invalid_record);
  } else if (has_failed) {
    result.error_code = static_cast<int16_t>(ErrorCode::kafka_storage_error);
  } else if (found.has_value() && found->offset < operation.searches[0].end) {
    result.offset = found->offset.value();
    result.timestamp = found->timestamp.ms();
    result.leader_epoch = found->epoch.value();
  }
}

class DelayedSearch final : public DelayedOperation {
 public:
  explicit DelayedSearch(Operation&& operation, JobQueue::Handle job = {})
      : operation_(std::move(operation)), job_(std::move(job)) {}

  // Only a request that waits for the bucket watches a log.
  bool wake(Wake why, LogNumber) override {
    if (why == Wake::advanced) {
      continue_search(std::move(operation_));
      return true;
    }
    for (Search& search : operation_.searches) {
      search.result->error_code = static_cast<int16_t>(ErrorCode::request_timed_out);
    }
    operation_.context->respond(operation_.response);
    return true;
  }
  bool job_ended(const Job& job) override {
    const auto& search = finished<OffsetForTime>(job);
    // If the log was truncated meanwhile, the record that was found may be gone. The search is repeated then.
    const Replica* replica = operation_.services->partitions->replicas.find(operation_.searches[0].log);
    // The segment may have been deleted or compacted before the job opened it, so a failed search is repeated once.
    const bool may_be_stale = search.damage().has_value() || (search.error() && *search.error() == IoError::not_found);
    const bool is_repeated = may_be_stale && !std::exchange(operation_.searches[0].has_failed, true);
    if (replica != nullptr && replica->log().generation() == search.generation() && !is_repeated) {
      const Search& done = operation_.searches[0];
      const auto found =
          done.remote.has_value() ? operation_.remote[*done.remote].result(search.found()) : search.found();
      set_result(operation_, search.has_failed(), search.search().failed(), found);
      operation_.searches = operation_.searches.subspan(1);
    }
    continue_search(std::move(operation_));
    return true;
  }
  [[nodiscard]] bool is_read_only() const override { return true; }
  [[nodiscard]] bool abandoned() const override { return !operation_.context->open(); }

 private:
  Operation operation_;
  JobQueue::Handle job_;
};

LogResult<JobId> start(const Search& search, Log& log) {
  if (!search.timestamp.has_value()) return log.reader.start_latest_record(search.end);
  return log.reader.start_offset_for_time(*search.timestamp, search.end);
}

// Returns true if the search has nothing more to wait for in the bucket.
bool advance_remote(Operation& operation, Search& search, const Replica& replica) {
  if (!search.remote.has_value()) {
    if (replica.log_start() >= replica.local_start()) return true;
    search.remote = operation.remote.size();
    operation.remote.emplace_back(search.timestamp, search.end);
  }
  return operation.remote[*search.remote].advance(operation.services->partitions->remote_reader, replica);
}

// Begins the next search, or responds if none is left.
void continue_search(Operation&& operation) {
  while (!operation.searches.empty()) {
    Search& next = operation.searches[0];
    Replica* replica = operation.services->partitions->replicas.find(next.log);
    if (replica != nullptr && replica->ready() && !advance_remote(operation, next, *replica)) {
      Purgatory& purgatory = *operation.services->purgatory;
      const Instant deadline = operation.remote_deadline;
      purgatory.park(std::make_unique<DelayedSearch>(std::move(operation)), deadline, {&next.log, 1});
      return;
    }
    if (next.remote.has_value() && operation.remote[*next.remote].is_final()) {
      const RemoteSearch& remote = operation.remote[*next.remote];
      set_result(operation, remote.has_failed(), remote.record_failure(), remote.result(std::nullopt));
      operation.searches = operation.searches.subspan(1);
      continue;
    }
    const auto job = replica != nullptr && replica->ready() ? start(next, replica->log())
                                                            : LogResult<JobId>(Failure(LogError(LogError::not_ready)));
    if (job.ok()) {
      Services& services = *operation.services;
      JobQueue::Handle handle = services.jobs->assign_to(operation.context->account_name(), *job);
      services.purgatory->await_job(*job, std::make_unique<DelayedSearch>(std::move(operation), std::move(handle)),
                                    services.now + kSearchWaitMax);
      return;
    }
    next.result->error_code =
        static_cast<int16_t>(replica == nullptr ? ErrorCode::not_leader_or_follower : ErrorCode::kafka_storage_error);
    operation.searches = operation.searches.subspan(1);
  }
  operation.context->respond(operation.response);
}

void set_offset(Response::Partition& result, Offset offset, LeaderEpoch epoch) {
  result.offset = offset.value();
  result.leader_epoch = epoch.value();
}

// Answers a version 0 request, which lists the base offsets of segments.
void list_segments(const Replica& replica, int64_t timestamp, int32_t count_max, Offset end, wire::Arena& arena,
                   Response::Partition& result) {
  const Log& log = replica.log();
  std::vector<std::pair<Offset, int64_t>> segments;
  if (replica.log_start() < replica.local_start())
    segments.emplace_back(replica.log_start(), replica.remote()->root.all.largest_timestamp.ms());
  for (size_t i = 0; i < log.segments.count(); ++i) {
    const Segment& segment = log.segments[i];
    segments.emplace_back(std::max(segment.base(), log.log_start()), segment.content().largest_timestamp().ms());
  }
  if (!log.segments.active().empty()) segments.emplace_back(end, INT64_MAX);
  // This counts the segments whose time is at or before the requested timestamp, starting from the oldest.
  size_t count = 0;
  if (timestamp == kLatest) {
    count = segments.size();
  } else if (timestamp == kEarliest) {
    count = 1;
  } else {
    while (count < segments.size() && segments[count].second <= timestamp) ++count;
  }
  const auto offsets = arena.array<int64_t>(std::min(count, static_cast<size_t>(std::max(count_max, 0))));
  for (size_t i = 0; i < offsets.size(); ++i) offsets[i] = std::min(segments[count - 1 - i].first, end).value();
  result.old_style_offsets = offsets;
}

// Resolves the special offsets at which a tier begins or ends. The epoch of an offset is -1 if it is not known without
// asking the bucket.
void find_tier_bound(const Replica& replica, int64_t at, Response::Partition& result) {
  const RemoteLog* remote = replica.remote().get();
  const auto set = [&](Offset offset) {
    const bool is_root_start = offset < replica.local_start() && offset == remote->root.start;
    set_offset(result, offset, is_root_start ? remote->root.start_epoch : replica.log().epochs().at(offset));
  };
  if (at == kEarliest) set(replica.log_start());
  if (at == kEarliestLocal) set(std::max(replica.local_start(), replica.log_start()));
  if (at == kLatestTiered && remote != nullptr && remote->version() > 0)
    set_offset(result, remote->end() - 1, remote->has_records() ? remote->root.all.last_epoch : kNoLeaderEpoch);
  if (at == kEarliestPending && replica.is_tiered())
    set(remote != nullptr ? remote->upload_offset() : replica.log_start());
}

class OffsetLookup {
 public:
  OffsetLookup(const Request& request, RequestContext& context) : request_(request), context_(context) {}

  // Resolves a special offset at once, or returns the search that is needed to find the offset.
  std::optional<Search> find(const Request::Partition& partition, const Replica& replica, Response::Partition& result) {
    const int64_t at = partition.timestamp;
    const Offset end = replica.readable_end(isolation());
    if (context_.version() == 0) {
      list_segments(replica, at, partition.max_num_offsets, end, context_.arena(), result);
      return std::nullopt;
    }
    if (!is_supported(context_.version(), at)) return fail(result, ErrorCode::unsupported_version);
    if (at == kEarliest || at <= kEarliestLocal) {
      find_tier_bound(replica, at, result);
      return std::nullopt;
    }
    if (isolation() != Isolation::log_end && !replica.is_high_watermark_current()) {
      return fail(result, context_.version() >= kOffsetNotAvailableMinVersion ? ErrorCode::offset_not_available
                                                                              : ErrorCode::leader_not_available);
    }
    if (at == kLatest) {
      set_offset(result, end, replica.leader_epoch());
      return std::nullopt;
    }
    Search search{.result = &result, .log = replica.number(), .timestamp = std::nullopt, .end = end};
    if (at != kLargestTimestamp) search.timestamp = Timestamp::from_ms(at);
    return search;
  }

  static std::optional<Search> fail(Response::Partition& result, ErrorCode error) {
    result.error_code = static_cast<int16_t>(error);
    return std::nullopt;
  }

 private:
  [[nodiscard]] Isolation isolation() const {
    if (request_.replica_id == kDebuggingReplica) return Isolation::log_end;
    return request_.isolation_level == 1 ? Isolation::committed : Isolation::uncommitted;
  }

  const Request& request_;
  RequestContext& context_;
};

size_t partition_count(const Request& request) {
  size_t count = 0;
  for (const Request::Topic& topic : request.topics) count += topic.partitions.size();
  return count;
}

// Finds the partitions that a request names more than once. Kafka refuses all their entries.
class Repetitions {
 public:
  Repetitions(const Request& request, wire::Arena& arena)
      : first_entries_(arena.array<uint32_t>(request.topics.size())),
        keys_(arena.array<uint64_t>(partition_count(request))) {
    HashMap<std::string_view, uint32_t> names;
    size_t count = 0;
    for (uint32_t at = 0; at < request.topics.size(); ++at) {
      first_entries_[at] = *names.try_emplace(request.topics[at].name.view(), at).first;
      for (const Request::Partition& partition : request.topics[at].partitions) keys_[count++] = key(at, partition);
    }
    std::ranges::sort(keys_);
  }

  // `topic` is an index into the request's topics.
  [[nodiscard]] bool contains(size_t topic, const Request::Partition& partition) const {
    const auto first = std::ranges::lower_bound(keys_, key(topic, partition));
    return first + 1 != keys_.end() && first[1] == first[0];
  }

 private:
  [[nodiscard]] uint64_t key(size_t topic, const Request::Partition& partition) const {
    return uint64_t{first_entries_[topic]} << 32 | static_cast<uint32_t>(partition.partition_index);
  }

  // For each topic entry of the request, this holds the index of the first entry with the same name.
  std::span<uint32_t> first_entries_;
  // The keys of all requested partitions are sorted, so repeated ones are adjacent.
  std::span<uint64_t> keys_;
};

class OffsetListing : public PartitionSteps<Request, Response> {
 public:
  using PartitionSteps::PartitionSteps;
  [[nodiscard]] bool abandoned() const { return !context_->open(); }

  int64_t step() {
    const Request::Topic& topic = current_topic();
    const Run run = take_run(topic.partitions.size());
    topics_[run.topic] = {.name = topic.name, .partitions = results_};
    const auto [allowed, image] = authorizer_for(run).find_topic(AclOperation::describe, topic.name.view());
    size_t listed_count = 0;
    for (size_t at = run.begin; at < run.end; ++at) {
      const Request::Partition& partition = topic.partitions[at];
      Response::Partition& result = results_[at];
      result.partition_index = partition.partition_index;
      if (!allowed) {
        OffsetLookup::fail(result, ErrorCode::topic_authorization_failed);
      } else if (repetitions_.contains(run.topic, partition)) {
        OffsetLookup::fail(result, ErrorCode::invalid_request);
      } else {
        look_up(image, partition, result);
      }
      listed_count += result.old_style_offsets.size();
    }
    return 1 + static_cast<int64_t>(listed_count / 32) + run.size();
  }

  void finish(bool is_stopping) {
    if (wait_for_logs(is_stopping, &handle)) return;
    Operation operation{.services = &services_,
                        .context = std::move(context_),
                        .response = {},
                        .searches = searches_.first(search_count_)};
    operation.response.topics = topics_;
    if (is_stopping) {
      DelayedSearch(std::move(operation)).wake(DelayedOperation::Wake::stopping, LogNumber(0));
      return;
    }
    operation.remote_deadline = services_.now + services_.milliseconds(settings::kRemoteListOffsetsTimeoutMs);
    for (Search& search : operation.searches) {
      const Replica* replica = services_.partitions->replicas.find(search.log);
      if (replica != nullptr && replica->ready()) advance_remote(operation, search, *replica);
    }
    continue_search(std::move(operation));
  }

 private:
  void look_up(const TopicImage* topic, const Request::Partition& partition, Response::Partition& result) {
    const PartitionIndex index(partition.partition_index);
    const LeaderEpoch epoch(partition.current_leader_epoch);
    const PartitionAccess access = request_.replica_id == kDebuggingReplica
                                       ? services_.partitions->lookup.access_replica(topic, index, epoch)
                                       : services_.partitions->lookup.access_leader(topic, index, epoch);
    if (const ErrorCode error = check_ready(true, access); error != ErrorCode::none) {
      OffsetLookup::fail(result, error);
    } else if (const auto search = OffsetLookup(request_, *context_).find(partition, *access.replica, result)) {
      searches_[search_count_++] = *search;
    }
  }

  Repetitions repetitions_{request_, context_->arena()};
  size_t count_ = partition_count(request_);
  std::span<Search> searches_{static_cast<Search*>(context_->arena().allocate(count_ * sizeof(Search))), count_};
  size_t search_count_ = 0;
};

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ListOffsetsRequest& request) {
  DelayedSteps<OffsetListing>::run(services, {services, std::move(context), request});
}

}  // namespace ottla::api::list_offsets
