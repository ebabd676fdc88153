// Fetches the partitions that the caller assigns. It has a position for each partition, and one fetch in flight for
// each broker. Records wait in a buffer until the caller takes them. It knows nothing of groups.
//
//   fetcher.assign(partition, Offset(0));
//   ...
//   while (fetcher.take(fetched)) ...          // batches as the broker sent them, in order
//
// With a rack it fetches from the preferred read replica, if the leader names one (KIP-392). It returns to the leader
// after an error of that replica, and after a while in any case, so that the leader can name another one.
//
// The position advances when a response arrives, not when it is taken. It uses fetch sessions if the broker supports
// them.
//
// Each fetch names the leader epoch of the last fetched batch. So the leader reports it if its log was truncated below
// the position, as after an unclean election. This takes version 12 of Fetch, and no request of its own.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/client/admin.h"
#include "core/client/network/metadata.h"
#include "core/client/offset_and_epoch.h"
#include "core/protocol/record/record_iterator.h"

namespace ottla {

struct FetcherOptions {
  Duration wait_max = Duration::from_ms(500);
  int32_t bytes_min = 1;
  int32_t bytes_max = 50 * 1024 * 1024;
  int32_t partition_bytes_max = 1024 * 1024;
  bool read_committed = false;  // the isolation level: without records of open and aborted transactions
  bool checks_crcs = true;
  bool sessions = true;
  size_t buffer_size_max = size_t{64} * 1024 * 1024;
  Duration retry_backoff = Duration::from_ms(50);  // after a failure
  std::string rack{};
  // Where a position that is out of range is reset to. Without this the partition stops with offset_out_of_range.
  // With it, a truncated log is read again from where it diverges.
  std::optional<Timestamp> reset = kOffsetEarliest;
  // The first fetch after assign() does not wait for records, so that end_offset() is known soon.
  bool first_fetch_at_once = false;
};

// An aborted transaction among the fetched records: the producer's records from `first` on, up to its marker.
struct FetchedAbortedTransaction {
  ProducerId producer;
  Offset first;
};

// The result of a fetch from one partition. With an error there are no records.
struct CompletedFetch {
  TopicPartition partition;
  ErrorCode error = ErrorCode::none;  // offset_out_of_range, or another non-retriable error
  Offset position{0};                 // the fetch offset; the first batch may begin below it
  Offset high_watermark{-1};
  Offset log_start{-1};
  std::optional<OffsetAndEpoch> truncated_to{};  // with offset_out_of_range: where the log diverges from what was read
  std::vector<FetchedAbortedTransaction> aborted{};  // only with read_committed
  bool is_drained = false;  // there are no batches from `position` on, and no limit has cut the response short
  Bytes records;
  bool checks_crcs = true;      // in for_each_record()
  BrokerId source = kNoBroker;  // the leader, or the preferred read replica

  // The offset after everything that was fetched, transaction markers and aborted records included.
  [[nodiscard]] Offset next() const;
  // Calls visit(OffsetAndEpoch) with the position after each batch that ends beyond `position`.
  template <class Visit>
  void for_each_position(Visit&& visit) const;
};

// Leaves out a partial batch at the end: Kafka fills its response up to the size limit. The next fetch begins there.
BytesView whole_batches(BytesView bytes);

// Finds batches of aborted transactions. contain() must be called for all batches, in order.
class AbortedBatches {
 public:
  explicit AbortedBatches(const std::vector<FetchedAbortedTransaction>& aborted) : left_(aborted) {}
  bool contain(const BatchView& batch);

 private:
  std::vector<FetchedAbortedTransaction> left_;  // those whose marker has not come yet
};

// Calls visit(const BatchView&, const RecordView&) for the records from the position on, without control records and
// aborted ones. It stops at damaged bytes, and returns what is wrong with them.
template <class Visit>
Result<void, BatchError> for_each_record(const CompletedFetch& fetched, DecompressionScratch& scratch, Visit&& visit);

class Fetcher {
 public:
  Fetcher(ClientNetwork& network, ClientMetadata& metadata, ClientAdmin& admin, FetcherOptions options)
      : network_(network), metadata_(metadata), admin_(admin), options_(std::move(options)) {}
  Fetcher(const Fetcher&) = delete;
  Fetcher& operator=(const Fetcher&) = delete;

  // Reads from an offset, or from where `reset` says, and up to `end` if there is one. `epoch` is that of the position.
  void assign(const TopicPartition& partition, std::optional<Offset> from, std::optional<Offset> end = std::nullopt,
              LeaderEpoch epoch = kNoLeaderEpoch);
  void remove(const TopicPartition& partition);
  [[nodiscard]] std::optional<Offset> position(const TopicPartition& partition) const;
  // As the last response had it: the last stable offset with read_committed, otherwise the high watermark.
  [[nodiscard]] std::optional<Offset> end_offset(const TopicPartition& partition) const;
  // take() leaves in the buffer what was fetched from these offsets on, until the next call replaces them.
  void hold_from(std::map<TopicPartition, Offset> offsets) { held_from_ = std::move(offsets); }

  void tick();
  [[nodiscard]] Instant next_deadline() const;
  bool take(CompletedFetch& fetched);
  // The next take() returns this.
  void put_back(CompletedFetch fetched);
  [[nodiscard]] bool has_buffered() const;  // that take() would return
  // Whether a request is still in flight.
  [[nodiscard]] bool awaits_response() const;
  // The number of errors in responses, of partitions and of whole requests.
  [[nodiscard]] uint64_t failure_count() const { return failures_; }

 private:
  struct FetchState {
    std::optional<OffsetAndEpoch> position;  // none while it is being reset
    std::optional<Offset> end;
    bool resetting = false;
    bool was_requested = false;
    // True if the assigned position has to be validated. It is then fetched once, even if it is at the end.
    bool needs_validation = false;
    bool has_failed = false;  // it has stopped with an error; the caller must assign or remove the partition
    uint64_t generation = 0;
    Instant not_before;
    BrokerId preferred_replica = kNoBroker;  // as named by the leader
    Instant preferred_replica_until;
    bool needs_leader = false;  // a follower has refused the position, so the leader must serve the next fetch itself
  };
  // A partition as the broker's fetch session has it. Incremental requests contain only changes.
  struct SessionPartition {
    OffsetAndEpoch position;
    LeaderEpoch leader_epoch = kNoLeaderEpoch;
    TopicId topic_id;
    friend bool operator==(const SessionPartition&, const SessionPartition&) = default;
  };
  struct Session {
    bool in_flight = false;
    int32_t id = 0;
    int32_t epoch = 0;  // 0 asks for a new session
    std::map<TopicPartition, SessionPartition> partitions;
    Instant not_before;
  };
  struct RequestedPosition {
    OffsetAndEpoch position;
    uint64_t generation = 0;
  };
  struct LastResponse {
    Offset end;
    TopicId topic_id;  // zero below version 13
  };
  using RequestedPositions = std::map<TopicPartition, RequestedPosition>;

  [[nodiscard]] BrokerId source_of(const FetchState& fetch_state, const ClientPartition& known) const;
  [[nodiscard]] bool is_held(const TopicPartition& partition, Offset position) const;
  [[nodiscard]] bool was_recreated(const TopicPartition& partition, const TopicId& id) const;
  void reset_position(const TopicPartition& partition, FetchState& fetch_state);
  void fetch(BrokerId broker, Session& session);
  void on_response(BrokerId broker, const ClientResponse& raw_response, const RequestedPositions& requested);
  void fail_partition(const TopicPartition& partition, FetchState& fetch_state, ErrorCode error);
  void drop_fetched(const TopicPartition& partition);
  [[nodiscard]] bool may_be_loading(const CompletedFetch& fetched, Offset readable_end) const;
  void confirm_drained(CompletedFetch fetched, RequestedPosition requested);
  void on_partition_data(const TopicPartition& partition, CompletedFetch&& fetched,
                         const RequestedPositions& requested);

  ClientNetwork& network_;
  ClientMetadata& metadata_;
  ClientAdmin& admin_;
  FetcherOptions options_;
  std::map<TopicPartition, FetchState> fetch_states_;
  std::map<TopicPartition, LastResponse>
      last_responses_;  // they outlive remove(): a fetch session does not repeat them
  std::map<TopicPartition, Offset> held_from_;
  std::map<BrokerId, Session> sessions_;
  std::deque<CompletedFetch> buffer_;
  size_t buffer_size_ = 0;
  uint64_t next_generation_ = 1;
  size_t pending_resets_ = 0;  // ListOffsets requests in flight
  uint64_t failures_ = 0;
};

template <class Visit>
void CompletedFetch::for_each_position(Visit&& visit) const {
  Offset next = position;
  for (BytesView rest = records.view(); !rest.empty();) {
    const auto batch = BatchView::first_of(rest);
    if (!batch.ok()) break;  // for_each_record() reports it
    rest = rest.from(batch->size());
    if (batch->next_offset() <= next) continue;
    next = batch->next_offset();
    visit(OffsetAndEpoch{next, batch->leader_epoch()});
  }
}

template <class Visit>
Result<void, BatchError> for_each_record(const CompletedFetch& fetched, DecompressionScratch& scratch, Visit&& visit) {
  BytesView rest = fetched.records.view();
  AbortedBatches aborted(fetched.aborted);
  while (!rest.empty()) {
    OTTLA_TRY(const BatchView batch, BatchView::first_of(rest));
    rest = rest.from(batch.size());
    if (fetched.checks_crcs && !batch.crc_matches()) return Failure(BatchError(BatchErrorKind::crc_mismatch));
    if (aborted.contain(batch) || batch.attributes().control() || batch.last_offset() < fetched.position) continue;
    RecordIterator records(batch, scratch);
    RecordView record;
    for (;;) {
      OTTLA_TRY(const bool more, records.next(record));
      if (!more) break;
      if (record.offset() >= fetched.position) visit(batch, record);
    }
  }
  return {};
}

}  // namespace ottla
