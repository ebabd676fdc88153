// ListOffsets, versions 0 to 11.
//
// A negative timestamp names a special offset, which is returned at once. A time is searched by a job, one partition
// after the other, since it may have to read from the disk and to decompress. A record that the client may not read yet
// counts as not found.
//
//   -1  the end of what may be read: the high watermark, or the last stable offset for read_committed. For
//       replica id -2, which tools use, it is the log end, and followers serve it, too
//   -2  the log start       -4  the same, since everything is on the broker's own disk
//   -3  the first record with the largest timestamp among those that may be read. (Kafka takes the largest in the
//       log. So it returns a deleted offset if that one lies below the log start, and nothing if it may not be read
//       yet, as is usual for the newest record of a busy partition.)
//   -5, -6  offsets in tiered storage, which does not exist here: -1
//   other negative numbers, and those that the request's version does not have: UNSUPPORTED_VERSION
//
// Version 0 lists the offsets at which segments begin, newest first. A segment's time is that of its latest record
// there. Not supported: requests from followers (NOT_LEADER_OR_FOLLOWER).

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "core/broker/api/handlers.h"
#include "core/broker/auth/request_authorizer.h"
#include "core/broker/partition_access.h"
#include "core/broker/ready_wait.h"
#include "core/broker/services.h"
#include "core/io/job.h"
#include "core/log/read/offset_for_time.h"
#include "core/wire/messages/02_list_offsets.h"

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

// Whether the version has this kind of timestamp.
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

// One partition whose response needs a search.
struct Search {
  Response::Partition* result;
  LogNumber log;
  std::optional<Timestamp> timestamp;  // nothing: the record with the largest timestamp
  Offset end;                          // a record at or above it counts as not found
};

struct Operation {
  Services* services;
  RequestContextPtr context;
  Response response;
  std::span<Search> searches;  // those that are left
};

void continue_search(Operation&& operation);

class DelayedSearch final : public Parked {
 public:
  explicit DelayedSearch(Operation&& operation) : operation_(std::move(operation)) {}

  bool wake(Wake, LogNumber) override {  // at the deadline, or because the broker stops
    for (Search& search : operation_.searches) {
      search.result->error_code = static_cast<int16_t>(ErrorCode::request_timed_out);
    }
    operation_.context->respond(operation_.response);
    return true;
  }
  bool job_ended(const Job& job) override {
    const auto& search = finished<OffsetForTime>(job);
    // If the log was truncated meanwhile, the record that was found may be gone. The search is repeated then.
    const Replica* replica = operation_.services->replicas->find(operation_.searches[0].log);
    if (replica != nullptr && replica->log().generation() == search.generation()) {
      take(search);
      operation_.searches = operation_.searches.subspan(1);
    }
    continue_search(std::move(operation_));
    return true;
  }
  [[nodiscard]] bool is_read_only() const override { return true; }
  [[nodiscard]] bool abandoned() const override { return !operation_.context->open(); }

 private:
  void take(const OffsetForTime& search) {
    Response::Partition& result = *operation_.searches[0].result;
    if (search.error().has_value() || search.damage().has_value()) {
      result.error_code = static_cast<int16_t>(ErrorCode::kafka_storage_error);
    } else if (search.found().has_value() && search.found()->offset < operation_.searches[0].end) {
      result.offset = search.found()->offset.value();
      result.timestamp = search.found()->timestamp.ms();
      result.leader_epoch = search.found()->epoch.value();
    }
  }

  Operation operation_;
};

LogResult<JobId> start(const Search& search, Log& log) {
  if (!search.timestamp.has_value()) return log.start_latest_record(search.end);
  return log.start_offset_for_time(*search.timestamp, search.end);
}

// Begins the next search, or responds.
void continue_search(Operation&& operation) {
  while (!operation.searches.empty()) {
    const Search& next = operation.searches[0];
    Replica* replica = operation.services->replicas->find(next.log);
    const auto job = replica != nullptr && replica->ready() ? start(next, replica->log())
                                                            : LogResult<JobId>(Failure(LogError(LogError::not_ready)));
    if (job.ok()) {
      Services& services = *operation.services;
      services.parking->await_job(*job, std::make_unique<DelayedSearch>(std::move(operation)),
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

// Version 0.
void list_segments(const Log& log, int64_t timestamp, int32_t count_max, Offset end, wire::Arena& arena,
                   Response::Partition& result) {
  std::vector<std::pair<Offset, int64_t>> segments;
  for (size_t i = 0; i < log.segment_count(); ++i) {
    const Segment& segment = log.segment(i);
    segments.emplace_back(std::max(segment.base(), log.log_start()), segment.content().largest_timestamp().ms());
  }
  if (!log.active().empty()) segments.emplace_back(end, INT64_MAX);
  size_t count = 0;  // of the segments, from the oldest on, that are old enough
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

class OffsetLookup {
 public:
  OffsetLookup(const Request& request, RequestContext& context) : request_(request), context_(context) {}

  // Resolves a special offset, or returns the search that a time needs.
  std::optional<Search> find(const Request::Partition& partition, const Replica& replica, Response::Partition& result) {
    const Log& log = replica.log();
    const int64_t at = partition.timestamp;
    const Offset end = replica.readable_end(isolation());
    if (context_.version() == 0) {
      list_segments(log, at, partition.max_num_offsets, end, context_.arena(), result);
      return std::nullopt;
    }
    if (!is_supported(context_.version(), at)) return fail(result, ErrorCode::unsupported_version);
    switch (at) {
      case kEarliest:
      case kEarliestLocal: set_offset(result, log.log_start(), log.epochs().at(log.log_start())); return std::nullopt;
      case kLatestTiered:
      case kEarliestPending: return std::nullopt;
      default: break;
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

// Kafka refuses partitions that are named twice.
bool named_twice(const Request& request, const Request::Topic& topic, const Request::Partition& partition) {
  size_t count = 0;
  for (const Request::Topic& one : request.topics) {
    if (one.name != topic.name) continue;
    count += static_cast<size_t>(std::count_if(
        one.partitions.begin(), one.partitions.end(),
        [&](const Request::Partition& other) { return other.partition_index == partition.partition_index; }));
  }
  return count > 1;
}

void try_handle(Services& services, RequestContextPtr context, const Request& request, bool last_attempt) {
  wire::Arena& arena = context->arena();
  size_t count = 0;
  for (const Request::Topic& topic : request.topics) count += topic.partitions.size();
  const std::span<Search> searches(static_cast<Search*>(arena.allocate(count * sizeof(Search))), count);
  const std::span<LogNumber> waits(static_cast<LogNumber*>(arena.allocate(count * sizeof(LogNumber))), count);
  size_t search_count = 0;
  size_t wait_count = 0;
  OffsetLookup lookup(request, *context);
  const RequestAuthorizer auth(services, *context);
  const bool check_twice = count <= 1000;  // the time for it grows with the square of the count

  const auto topics = arena.array<Response::Topic>(request.topics.size());
  for (size_t i = 0; i < topics.size(); ++i) {
    const Request::Topic& topic = request.topics[i];
    const auto results = arena.array<Response::Partition>(topic.partitions.size());
    topics[i].name = topic.name;
    topics[i].partitions = results;
    const auto [allowed, image] = auth.find_topic(AclOperation::describe, topic.name.view());
    for (size_t j = 0; j < results.size(); ++j) {
      const Request::Partition& partition = topic.partitions[j];
      Response::Partition& result = results[j];
      result.partition_index = partition.partition_index;
      if (!allowed) {
        OffsetLookup::fail(result, ErrorCode::topic_authorization_failed);
        continue;
      }
      if (check_twice && named_twice(request, topic, partition)) {
        OffsetLookup::fail(result, ErrorCode::invalid_request);
        continue;
      }
      const auto find = request.replica_id == kDebuggingReplica ? access_replica : access_leader;
      const PartitionAccess access =
          find(services, image, PartitionIndex(partition.partition_index), LeaderEpoch(partition.current_leader_epoch));
      if (access.error != ErrorCode::none) {
        OffsetLookup::fail(result, access.error);
      } else if (request.replica_id >= 0 || (!access.replica->ready() && last_attempt)) {
        OffsetLookup::fail(result, ErrorCode::not_leader_or_follower);
      } else if (!access.replica->ready()) {
        waits[wait_count++] = access.number;
      } else if (const auto search = lookup.find(partition, *access.replica, result)) {
        searches[search_count++] = *search;
      }
    }
  }
  if (wait_count > 0) {
    return wait_until_ready(services, std::move(context), request, waits.first(wait_count), &try_handle);
  }
  Operation operation{
      .services = &services, .context = std::move(context), .response = {}, .searches = searches.first(search_count)};
  operation.response.topics = topics;
  continue_search(std::move(operation));
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ListOffsetsRequest& request) {
  try_handle(services, std::move(context), request, false);
}

}  // namespace ottla::api::list_offsets
