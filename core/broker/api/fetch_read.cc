#include "core/broker/api/fetch_read.h"

#include <algorithm>

#include "core/broker/partitions/partition_module.h"
#include "core/broker/partitions/remote_access.h"
#include "core/storage/log/files/checksums.h"

namespace ottla {
namespace {

// Sets the error, and gives the other fields the values that Kafka returns with an error.
void refuse(FetchRead& read, ErrorCode error, const FetchLimits& limits) {
  constexpr wire::Version kStorageErrorMinVersion = 6;
  if (error == ErrorCode::kafka_storage_error && limits.version < kStorageErrorMinVersion) {
    // An older client does not know KAFKA_STORAGE_ERROR, but retries on this error.
    error = ErrorCode::not_leader_or_follower;
  }
  read.response.error_code = static_cast<int16_t>(error);
  read.response.high_watermark = -1;
  read.response.last_stable_offset = -1;
  read.response.log_start_offset = -1;
  read.response.records = wire::empty;
  read.records = {};
  read.refused = true;
}

// A consumer that is ahead of this leader may have read from a newer leader. OFFSET_OUT_OF_RANGE would make it reset
// its position to the earliest or the latest offset. So this broker first confirms that it is still the leader.
bool needs_leadership_check(Replica& replica, FetchPartition& item) {
  const bool is_ahead = item.offset > replica.log().log_end() || item.last_fetched > replica.leader_epoch();
  if (!is_ahead || !replica.is_leader()) return false;
  if (item.probe_epoch != replica.leader_epoch()) {
    item.probe_epoch = replica.leader_epoch();
    item.probe_number = replica.request_leadership_check();
  }
  return !replica.has_confirmed(item.probe_number);
}

// Checks for divergence as in KIP-595. The logs diverge if the epoch of the reader's last record ended earlier in this
// log, or is unknown here.
bool diverges(const FetchPartition& item, const Log& log, FetchRead& read, const FetchLimits& limits) {
  // A follower whose records were all deleted has no epoch to compare. The check is made when its next batch arrives.
  if (item.last_fetched == kNoLeaderEpoch || log.epochs().empty()) return false;
  const EpochEnd end = log.segments.epoch_end(item.last_fetched);
  if (end.epoch == kNoLeaderEpoch || end.end_offset < Offset(0)) {
    refuse(read, ErrorCode::offset_out_of_range, limits);
    return true;
  }
  if (end.epoch >= item.last_fetched && end.end_offset >= item.offset) return false;
  read.response.diverging_epoch = {.epoch = end.epoch.value(), .end_offset = end.end_offset.value()};
  // The response is sent at once, because the reader has to truncate its log before it can continue.
  read.refused = true;
  return true;
}

// Adds those of the aborted transactions that overlap the offsets [start, end) to the response.
void set_aborted(Services& services, std::span<const AbortedTransaction> all, Offset start, Offset end,
                 FetchRead& read) {
  const auto aborted =
      services.partitions->fetch_scratch.aborted.array<wire::FetchResponse::AbortedTransaction>(all.size());
  size_t count = 0;
  for (const AbortedTransaction& transaction : all) {
    if (transaction.last_offset < start || transaction.first_offset >= end) continue;
    aborted[count++] = {.producer_id = transaction.producer_id.value(),
                        .first_offset = transaction.first_offset.value()};
  }
  read.response.aborted_transactions = wire::Array<wire::FetchResponse::AbortedTransaction>(aborted.first(count));
}

// A small batch may overlap thousands of aborted transactions, so their list also counts against the size limit.
void take_records(Services& services, FileSlice records, FetchRead& read, FetchLimits& limits) {
  const auto aborted_count = static_cast<int64_t>(read.response.aborted_transactions.or_empty().size());
  services.budget.spend(aborted_count / 32);
  limits.size_left -= std::min(limits.size_left, records.size + 16 * aborted_count);
  limits.at_least_one = false;
  read.records = std::move(records);
}

// Adds the aborted transactions to the response. Returns false if they are not all in memory, in which case either a
// job has started to read them from disk or the response has an error.
bool list_aborted(Services& services, Log& log, const FetchPartition& item, Offset end, FetchRead& read,
                  const FetchLimits& limits) {
  auto found = log.reader.aborted_in(item.offset, end);
  if (!found.ok()) {
    refuse(read, error_code(found.error()), limits);
    return false;
  }
  if (found->needs_cold_read) {
    read.cold = services.partitions->cold_reads.start(log, {.offset = found->cold_offset, .end = end, .size_max = 1});
    if (!read.cold) refuse(read, ErrorCode::kafka_storage_error, limits);
    return false;
  }
  set_aborted(services, found->aborted, item.offset, end, read);
  return true;
}

void read_records(Services& services, Log& log, FetchPartition& item, Offset end, FetchRead& read,
                  FetchLimits& limits) {
  const bool waited = item.cold_started && !services.partitions->cold_reads.pending(log.number(), item.offset);
  const ReadRequest request{.offset = item.offset,
                            .end = end,
                            .size_max = std::min<int64_t>(std::max(item.size_max, 0), limits.size_left),
                            .at_least_one = limits.at_least_one,
                            .may_block = waited,
                            .is_kept = true};
  // After a read from disk, the log may have to verify a whole chunk of the segment again, which costs extra work.
  if (waited) services.budget.spend(kChunkSize / 4096);
  auto found = log.reader.read(request);
  if (!found.ok()) return refuse(read, error_code(found.error()), limits);
  if (found->needs_cold_read) {
    // If the records are still not in memory right after a job has read them, the disk has failed. If they are missing
    // at a later time, their segment may just have dropped its indexes again.
    const bool has_failed = waited && (item.totals.cold || item.totals.refused);
    if (has_failed || !services.partitions->cold_reads.start(log, request)) {
      item.cold_started = false;
      return refuse(read, ErrorCode::kafka_storage_error, limits);
    }
    item.cold_started = true;
    read.cold = true;
    return;
  }
  item.cold_started = false;
  if (found->records.size == 0) return;
  if (limits.isolation == Isolation::committed && !list_aborted(services, log, item, found->end_max, read, limits)) {
    return;
  }
  take_records(services, std::move(found->records), read, limits);
}

// A failure is never OFFSET_OUT_OF_RANGE, because that would make the consumer skip the records.
void read_remote_records(Services& services, const Replica& replica, const FetchPartition& item, Offset end,
                         FetchRead& read, FetchLimits& limits) {
  using Outcome = remote::RemoteRead::Outcome;
  remote::RemoteRead found = services.partitions->remote_reader.read(
      remote_source(replica), {.offset = item.offset,
                               .end = end,
                               .size_max = std::min<int64_t>(std::max(item.size_max, 0), limits.size_left),
                               .at_least_one = limits.at_least_one});
  if (found.outcome == Outcome::failed) return refuse(read, ErrorCode::kafka_storage_error, limits);
  read.remote = true;
  read.cold = found.outcome == Outcome::pending;
  if (found.read.records.size == 0) return;
  if (limits.isolation == Isolation::committed)
    set_aborted(services, found.block->aborted, item.offset, found.read.end_max, read);
  take_records(services, std::move(found.read.records), read, limits);
}

// Returns a replica in the consumer's rack that is up, is in sync and has the offset. Returns kNoBroker if the consumer
// should stay with the leader.
BrokerId preferred_read_replica(const Services& services, const PartitionImage& partition, const Replica& leader,
                                Offset offset, std::string_view rack) {
  BrokerId found = kNoBroker;
  for (const BrokerId id : partition.isr()) {
    const BrokerImage* broker = services.image->find_broker(id);
    if (broker == nullptr || broker->fenced || broker->rack != rack) continue;
    if (id == services.self) return kNoBroker;
    if (leader.can_serve(id, offset)) found = id;
  }
  return found;
}

// A follower in the ISR serves any consumer that comes to it. A follower that has fallen behind sends consumers back to
// the leader, or they would wait for records that others read long ago. As in Kafka, only the leader needs
// replica.selector.class.
bool serves_as_follower(const Services& services, const TopicImage* topic, PartitionIndex index) {
  const PartitionImage* partition = topic == nullptr ? nullptr : topic->find(index);
  return partition != nullptr && std::ranges::find(partition->isr(), services.self) != partition->isr().end();
}

}  // namespace

TopicLookup find_fetched_topic(const FetchLimits& limits, const FetchPartition& item) {
  const Permission permission =
      limits.from_follower ? Permission::on_cluster(AclOperation::cluster_action) : AclOperation::read;
  return limits.version >= kFetchTopicIdsMinVersion ? limits.auth.find_topic(permission, item.topic_id)
                                                    : limits.auth.find_topic(permission, item.name);
}

FetchRead read_for_fetch(Services& services, FetchPartition& item, FetchLimits& limits) {
  constexpr wire::Version kFollowerMinVersion = 11;
  FetchRead read;
  read.response.partition_index = item.index;
  read.response.records = wire::empty;
  read.response.aborted_transactions = wire::null;
  const bool by_id = limits.version >= kFetchTopicIdsMinVersion;
  const auto [allowed, topic] = find_fetched_topic(limits, item);
  if (!allowed) {
    refuse(read, ErrorCode::topic_authorization_failed, limits);
    return read;
  }
  const PartitionIndex index(item.index);
  const bool any_replica = limits.version >= kFollowerMinVersion && serves_as_follower(services, topic, index);
  const PartitionAccess access =
      any_replica ? services.partitions->lookup.access_replica(topic, index, item.current_leader_epoch)
                  : services.partitions->lookup.access_leader(topic, index, item.current_leader_epoch);
  read.log = access.number;
  // A leadership confirmation that was requested for another log does not count, because a recreated topic reuses the
  // same leader epochs.
  if (read.log != item.log) item.probe_epoch = kNoLeaderEpoch;
  if (access.error != ErrorCode::none) {
    const bool unknown = access.error == ErrorCode::unknown_topic_or_partition;
    refuse(read, topic == nullptr && by_id ? ErrorCode::unknown_topic_id : access.error, limits);
    // An unknown partition does not end the fetch, because it may be created while the fetch waits for other
    // partitions.
    read.refused = !unknown;
    return read;
  }
  // Ottla's brokers do not replicate with Fetch, so a client that claims to be a follower cannot be one.
  if (limits.from_follower) {
    refuse(read, ErrorCode::not_leader_or_follower, limits);
    return read;
  }
  Replica& replica = *access.replica;
  if (!replica.ready()) {
    refuse(read, ErrorCode::not_leader_or_follower, limits);
    read.refused = false;
    read.loading = true;
    return read;
  }
  if (needs_leadership_check(replica, item)) {
    refuse(read, ErrorCode::not_leader_or_follower, limits);
    read.unconfirmed = true;
    return read;
  }
  Log& log = replica.log();
  // A follower's image may be too old to say that the leader has these records in the bucket.
  const bool is_remote = item.offset < replica.local_start();
  if (is_remote && !replica.is_leader()) {
    refuse(read, ErrorCode::not_leader_or_follower, limits);
    return read;
  }
  if (item.offset < replica.log_start()) {
    refuse(read, ErrorCode::offset_out_of_range, limits);
    return read;
  }
  read.response.high_watermark = replica.high_watermark().value();
  read.response.last_stable_offset = replica.last_stable_offset().value();
  read.response.log_start_offset = replica.log_start().value();
  // Records that this replica copied as a follower may already have been compacted. So the response says that
  // tombstones may be missing anywhere below the start of the current leader epoch.
  if (limits.includes_compaction && !log.epochs().empty()) {
    read.response.ottla_removed_tombstones_end =
        log.compaction.removed_tombstones_end(log.epochs().lines().back().start_offset).value();
  }
  if (limits.isolation == Isolation::committed) read.response.aborted_transactions = wire::empty;
  // Divergence is checked before the log end offset, so that a reader learns where its epoch ended even if its offset
  // is beyond the log end.
  if (diverges(item, log, read, limits)) return read;
  if (item.offset > log.log_end()) {
    refuse(read, replica.is_leader() ? ErrorCode::offset_out_of_range : ErrorCode::offset_not_available, limits);
    return read;
  }
  if (replica.is_leader() && services.fetch_from_follower && !is_remote && !limits.rack.empty()) {
    const BrokerId closest =
        preferred_read_replica(services, *topic->find(PartitionIndex(item.index)), replica, item.offset, limits.rack);
    if (closest != kNoBroker) {
      read.response.preferred_read_replica = closest.value();
      read.refused = true;
      // The session's next fetch reads this partition again, because a consumer that cannot reach the preferred replica
      // returns to the session without naming the partition.
      read.more = true;
      return read;
    }
  }
  const Offset end = replica.readable_end(limits.isolation);
  if (item.offset >= end) return read;
  if (limits.size_left > 0 || limits.at_least_one) {
    is_remote ? read_remote_records(services, replica, item, end, read, limits)
              : read_records(services, log, item, end, read, limits);
  }
  read.more = read.records.size == 0 && !read.refused;
  return read;
}

}  // namespace ottla
