// Appends batches to a Log and rolls its segments. It owns the producer state, which decides what a leader accepts.
//
// An append is one write, and allocates nothing in steady state. A failed write leaves the log as it was, and the next
// append may succeed.
#pragma once

#include <optional>
#include <span>

#include "core/storage/log/log_types.h"

namespace ottla {

struct LoadedLog;

class LogAppender {
 public:
  LogAppender(Log& log, LogHost& host, size_t producers_max) : log_(log), host_(host), producers_(producers_max) {}
  ~LogAppender();
  LogAppender(const LogAppender&) = delete;
  LogAppender& operator=(const LogAppender&) = delete;

  LogResult<AppendedBatch> append_as_leader(const LeaderAppend& append);
  // Appends a prefix of these batches with one write, and returns its length. It stops before a batch that is refused,
  // is a duplicate or needs a new segment, and appends none if the write fails. append_as_leader() handles those cases.
  size_t append_together(std::span<const LeaderAppend> appends, std::span<AppendedBatch> appended);
  // Returns whether batches of `size` bytes in total fit into the active segment without a roll. `last` is the last of
  // those batches.
  [[nodiscard]] bool has_room(int64_t size, const LeaderAppend& last) const;
  // Returns the header with which a leader stores a well-formed batch at offset `first`.
  [[nodiscard]] static BatchHeader stored_header(const LeaderAppend& append, Offset first);
  // Appends whole batches from the leader at their own offsets and epochs. The caller has checked them (check_stored),
  // and the first starts at or above the log end. After a failure, the log end shows which of them were appended.
  LogResult<> append_as_follower(const Bytes& batches, Timestamp now);
  // Begins a new segment, unless the active one is empty.
  LogResult<> roll();
  // Frees the disk space that is reserved beyond the active segment's end.
  void release_preallocation();

  [[nodiscard]] const ProducerState& producers() const { return producers_; }
  VerificationGuard start_verification(ProducerId producer, ProducerEpoch epoch) {
    return producers_.start_verification(producer, epoch);
  }
  void drop_verification(ProducerId producer, VerificationGuard guard) {
    producers_.drop_verification(producer, guard);
  }
  void expire_producers(Timestamp now);
  // Notes which batches are too old for a retry, and forgets their producers if the data directory has too many.
  void limit_producers(Instant now);
  // Takes over the leader's offset below which no producer retries a batch. A follower that is catching up receives old
  // batches, and cannot know their age.
  void adopt_retries_start(Offset of_leader);

  // --- For the other parts of the log

  LogResult<> begin_first_segment(Offset base);
  // The high watermark never falls, so transactions that ended below it can be forgotten.
  void forget_transactions_below(Offset high_watermark) { producers_.remove_replicated_transactions(high_watermark); }
  void on_log_start_raised();
  // Takes the producers of a finished load. After a failed sync (`is_rewrite`) it also appends the unsynced batches
  // again, and takes the log offline if that fails.
  void on_loaded(LoadedLog& loaded, bool is_truncation, bool is_rewrite);
  void unload();

 private:
  LogResult<> write(std::span<const BytesView> parts, int64_t size);
  LogResult<> roll_back_write(File& file, IoError cause);
  void preallocate_ahead(File& file, int64_t end);
  // Updates the log after a batch was written. `header` is the one in the file.
  void apply_appended(const BatchHeader& header, const std::optional<ProducerBatch>& producer, Bytes body);
  void rewrite_unsynced();

  LogResult<> begin_segment(Offset base);
  // Returns whether a test has advanced the cluster's clock between the last record and this batch. If so, the two must
  // not share a segment.
  [[nodiscard]] bool follows_time_advance(RecordPosition batch) const;
  // Returns why the log must roll before it appends `size` bytes, if it must. The active segment must not be empty.
  [[nodiscard]] std::optional<Mark> roll_reason(int64_t size, Timestamp largest, Timestamp now) const;
  LogResult<> maybe_roll(int64_t size, Offset first_offset, Offset last_offset, Timestamp largest, Timestamp now);
  LogResult<> roll_for_offset_gap(Offset first_offset, Offset last_offset);
  bool undo_offset_gap_roll();

  [[nodiscard]] bool has_room_for(ProducerId producer);
  void raise_retries_start(Offset start);
  void forget_excess_producers();
  // Updates the host's total number of producers.
  void count_producers();

  Log& log_;
  LogHost& host_;
  ProducerState producers_;
  // This log has contributed this many producers to the host's total.
  size_t counted_producers_ = 0;
  RecentEnds recent_ends_;
  // The flag is set if the last write has failed.
  bool append_failing_ = false;
};

}  // namespace ottla
