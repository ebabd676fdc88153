// Checks the stored records of a data directory against their checksums, so that damage is found before a reader or a
// failover needs them. Damage quarantines a log, and ReplicaRepair takes over.
//
// A pass over all logs begins ottla.scrub.interval.ms after the last one has ended. The file `ottla.scrub` stores that
// time, so restarts neither postpone a pass for ever nor repeat it. Logs that were requested come first. One job runs
// at a time, and checks a piece of a segment. The rate is limited to ottla.scrub.bytes.per.second.
#pragma once

#include <optional>
#include <set>

#include "core/replication/replica/image_applier.h"

namespace ottla {

class Scrubber {
 public:
  Scrubber(LogDirectory& logs, ImageApplier& applier, const SettingValues& node, Instant now)
      : logs_(logs), applier_(applier), node_(node), started_(now) {}

  void request(const TopicPartition& partition) { requested_.insert(partition); }
  void tick(Instant now, Timestamp wall);
  [[nodiscard]] Instant next_deadline() const;
  // Call this for every finished job, before its owner takes the result. Jobs that the scrub did not start are ignored.
  void job_ended(JobId id, const Job& result, Instant now);

  // The reads that compare replicas across nodes count against the scrub's rate limit too. No read begins before
  // paid_until(), and each covers about piece_size() bytes.
  [[nodiscard]] int64_t piece_size() const;
  [[nodiscard]] Instant paid_until() const { return paid_until_; }
  void pay_for(int64_t size, Instant began);

  [[nodiscard]] size_t requested_count() const {
    return requested_.size() + (cursor_ && cursor_->is_requested ? 1 : 0);
  }
  [[nodiscard]] int64_t checked_size() const { return checked_size_; }
  [[nodiscard]] uint64_t pass_count() const { return pass_count_; }

 private:
  struct Cursor {
    TopicPartition partition;
    bool is_requested = false;
    // The log end when the scrub of this log began. It is fixed so that producers cannot prolong the scrub.
    std::optional<Offset> end{};
    // The base offset of the current segment.
    Offset base{0};
    int64_t position = 0;
    int64_t piece_size = 0;
    // The number of failed attempts to check the current piece.
    int failure_count = 0;
  };

  void begin_pass_if_due(Instant now, Timestamp wall);
  // Returns false if no log is left.
  bool take_next_log(Timestamp wall);
  // Returns false if the log is done.
  bool continue_log(Instant now);
  void on_failure(Log& log, IoError error);

  LogDirectory& logs_;
  ImageApplier& applier_;
  const SettingValues& node_;
  const Instant started_;
  std::set<TopicPartition> requested_;
  // The partition that the running pass over all logs has reached.
  std::optional<TopicPartition> pass_;
  // The time is unset until the file `ottla.scrub` has been read.
  std::optional<Timestamp> last_pass_end_;
  std::optional<Cursor> cursor_;
  std::optional<JobId> job_;
  Instant next_step_;
  Instant paid_until_;
  int64_t checked_size_ = 0;
  uint64_t pass_count_ = 0;
};

}  // namespace ottla
