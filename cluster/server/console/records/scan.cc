#include "cluster/server/console/records/scan.h"

#include "core/foundation/os/posix_clock.h"

namespace ottla::console {
namespace {

// A broker handles a fetch in one turn, and other clients wait meanwhile. So even large fetches are small.
constexpr int32_t kFetchSizeMax = 2 << 20;
constexpr int32_t kBulkPartitionSizeMax = 1 << 20;
constexpr int32_t kPartitionSizeMax = 64 << 10;

// A fetcher of the session's client, for as long as this object lives.
class OwnFetcher {
 public:
  OwnFetcher(Call& call, const Ranges& ranges, bool is_bulk) : call_(call), ranges_(ranges) {
    const SharedClient::Locked client = call_.cluster()->lock();
    // Every broker may send that much at a time.
    const size_t buffer_size = std::min<size_t>(call.budget().received_size_max / 2, size_t{4} * kFetchSizeMax);
    const size_t broker_count = std::clamp<size_t>(client->metadata().brokers().size(), 1, ranges.size());
    fetcher_ =
        &client->add_fetcher({.bytes_max = std::min(kFetchSizeMax, static_cast<int32_t>(buffer_size / broker_count)),
                              .partition_bytes_max = is_bulk ? kBulkPartitionSizeMax : kPartitionSizeMax,
                              .read_committed = true,
                              .sessions = false,
                              .buffer_size_max = buffer_size,
                              .reset = std::nullopt});
    for (const auto& [partition, range] : ranges) {
      if (client->metadata().find(partition) == nullptr) client->admin().refresh_metadata();
      fetcher_->assign(partition, range.start, range.end);
    }
    client.wake();
  }
  ~OwnFetcher() {
    const SharedClient::Locked client = call_.cluster()->lock();
    for (const auto& [partition, range] : ranges_) fetcher_->remove(partition);
    client->remove(*fetcher_);
  }
  OwnFetcher(const OwnFetcher&) = delete;
  OwnFetcher& operator=(const OwnFetcher&) = delete;

  bool take(CompletedFetch& fetched, Instant deadline) {
    call_.check_open();
    SharedClient::Locked client = call_.cluster()->lock();
    while (monotonic_now() < deadline) {
      if (fetcher_->take(fetched)) {
        client.wake();  // its buffer has space again
        return true;
      }
      call_.wait(client);
    }
    return false;
  }

 private:
  Call& call_;
  const Ranges ranges_;
  Fetcher* fetcher_;
};

// Thrown inside a fetch, whose records may take long to decompress and to decode.
struct PastDeadline {};

// As for_each_record() of a consumer, but it can also show what a consumer must not see.
Result<void, BatchError> show_records(const CompletedFetch& fetched, Offset end, bool shows_aborted,
                                      DecompressionScratch& scratch, size_t batch_size_max,
                                      const std::function<void(const ScannedRecord&)>& visit) {
  using Kind = ScannedRecord::Kind;
  AbortedBatches aborted(fetched.aborted);
  for (BytesView rest = fetched.records.view(); !rest.empty();) {
    OTTLA_TRY(const BatchView batch, BatchView::first_of(rest));
    rest = rest.from(batch.size());
    if (!batch.crc_matches()) return Failure(BatchError(BatchErrorKind::crc_mismatch));
    if (batch.base_offset() >= end) break;
    const Kind kind = aborted.contain(batch)         ? Kind::aborted
                      : batch.attributes().control() ? Kind::marker
                                                     : Kind::committed;
    if (batch.last_offset() < fetched.position || (kind != Kind::committed && !shows_aborted)) continue;
    RecordIterator records(batch, scratch, batch_size_max);
    for (RecordView record;;) {
      OTTLA_TRY(const bool has_more, records.next(record));
      if (!has_more || record.offset() >= end) break;
      if (record.offset() >= fetched.position) visit({fetched.partition, batch, record, kind});
    }
  }
  return {};
}

}  // namespace

admin::Metadata fetch_topic(Call& call, const std::string& topic) {
  admin::Metadata metadata = call.read([&](admin::Admin admin) { return admin::fetch_metadata(admin, {topic}); });
  const Instant deadline = std::min(call.deadline(), monotonic_now() + Duration::from_s(3));
  SharedClient::Locked client = call.cluster()->lock();
  while (const ClientTopic* cached = client->metadata().find(topic)) {
    if (cached->id == metadata.topics.front().id && cached->partitions.size() >= metadata.partitions.size()) break;
    if (monotonic_now() >= deadline)
      throw admin::Error(ErrorCode::timed_out, "the brokers do not agree on topic " + topic + " yet; try again");
    client->metadata().need_topic(topic);  // the cache stops asking for a topic that was deleted
    client->admin().refresh_metadata();
    client.wake();
    call.wait(client);
  }
  return metadata;
}

Bounds fetch_bounds(Call& call, const BoundsQuery& query) {
  admin::Metadata metadata = fetch_topic(call, query.topic);
  admin::check_partition(metadata, query.topic, static_cast<int32_t>(query.first));
  Bounds bounds{.partition_count = metadata.partitions.size(), .topic_id = metadata.topics.front().id};
  std::erase_if(metadata.partitions, [&](const admin::PartitionInfo& partition) {
    return static_cast<size_t>(partition.index) < query.first ||
           static_cast<size_t>(partition.index) >= query.first + query.count;
  });
  admin::OffsetQuery wanted{{}, {query.since.value_or(kOffsetEarliest), kOffsetLatest}};
  metadata = call.read([&](admin::Admin admin) { return admin::add_offsets(admin, metadata, wanted); });
  for (const admin::PartitionInfo& partition : metadata.partitions) {
    const auto& [start, end] = std::tie(partition.offsets[0], partition.offsets[1]);
    if (start && end) {
      bounds.ranges[partition.id()] = {*start < Offset(0) ? *end : *start, *end};  // -1: all records are older
    } else {
      bounds.unavailable.push_back(partition.index);
    }
  }
  return bounds;
}

std::vector<TopicPartition> scan(Call& call, Ranges ranges, const ScanOptions& options,
                                 const std::function<void(const ScannedRecord&)>& visit) {
  std::erase_if(ranges, [](const auto& range) { return range.second.size() == 0; });
  std::vector<TopicPartition> unfinished;
  if (ranges.empty()) return unfinished;
  OwnFetcher fetcher(call, ranges, options.is_bulk);
  DecompressionScratch scratch;
  const size_t batch_size_max = call.budget().batch_size_max;
  const std::function<void(const ScannedRecord&)> visit_in_time = [&](const ScannedRecord& scanned) {
    constexpr size_t kSizeBetweenChecks = 4096;
    if ((call.work_size += scanned.record.size()) > kSizeBetweenChecks) {
      call.work_size = 0;
      call.check_open();
      if (monotonic_now() >= options.deadline) throw PastDeadline();
    }
    visit(scanned);
  };
  for (CompletedFetch fetched; !ranges.empty() && fetcher.take(fetched, options.deadline);) {
    const auto range = ranges.find(fetched.partition);
    if (range == ranges.end()) continue;
    ErrorCode error = fetched.error;
    const Offset end = options.passes_ends ? Offset(INT64_MAX) : range->second.end;
    try {
      const auto shown = error != ErrorCode::none ? Result<void, BatchError>()
                                                  : show_records(fetched, end, options.shows_aborted, scratch,
                                                                 batch_size_max, visit_in_time);
      if (!shown.ok()) error = ErrorCode::corrupt_message;
      if (!shown.ok() && shown.error().kind == BatchErrorKind::uncompressed_too_large && !options.ignores_errors) {
        throw LimitError("partition " + fetched.partition.text() + ": the batches from offset " +
                             std::to_string(fetched.position.value()),
                         batch_size_max);
      }
    } catch (const PastDeadline&) {
      break;
    }
    if (error == ErrorCode::none) {
      if (fetched.is_drained || fetched.next() >= range->second.end) ranges.erase(range);
      continue;
    }
    // Retention may have deleted the records since the caller has fetched the bounds. Its next call gets new ones.
    if (!options.ignores_errors && error != ErrorCode::offset_out_of_range) {
      throw admin::response_error(
          error, "partition " + fetched.partition.text() + ", from offset " + std::to_string(fetched.position.value()));
    }
    unfinished.push_back(fetched.partition);
    ranges.erase(range);
  }
  for (const auto& [partition, range] : ranges) unfinished.push_back(partition);
  return unfinished;
}

}  // namespace ottla::console
