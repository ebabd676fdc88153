// A share-partition in the memory of its leader: which records are unfinished, who holds them, and how often they were
// delivered. It is a value that knows no log and no clock. docs/internals/share-groups.md has the states of a record.
//
// No response may leave before the state that it rests on is committed. So acquire() and acknowledge() name a save, and
// the caller responds when is_committed() holds for it. Nothing is rolled back: if a save fails, the caller drops the
// object and loads the state again.
//
//   const SaveSequence save = partition.acquire(session, batch, demand, acquired);
//   if (partition.needs_save()) send(partition.begin_save(), partition.snapshot());
//   partition.save_committed();                                      // when the coordinator has responded
//   if (partition.is_committed(save)) partition.deliver(acquired, now);
#pragma once

#include <array>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/coordinators/share/snapshot.h"
#include "core/foundation/base/result.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/errors.h"

namespace ottla {

using ShareSessionId = StrongId<struct ShareSessionIdTag, uint64_t>;
// Saves count from 1 after a load. The load itself is 0, and so is always committed.
using SaveSequence = int64_t;

struct DeliveryRules {
  int16_t delivery_count_max = 5;
  int64_t unfinished_max = 2000;
  Duration lock_duration = Duration::from_s(30);
  Duration backoff{};
  Duration backoff_max{};
  bool allows_renewal = true;
  bool has_dead_letters = false;

  friend auto operator<=>(const DeliveryRules&, const DeliveryRules&) = default;
};

// What can happen to a record. `skipped` offsets have nothing to deliver, and `deleted` ones fell below the log start.
enum class ShareOutcome : uint8_t {
  delivered,
  accepted,
  released,
  rejected,
  renewed,
  expired,
  exhausted,
  dead_lettered,
  skipped,
  deleted,
  revived
};
using ShareOutcomeCounts = std::array<int64_t, static_cast<size_t>(ShareOutcome::revived) + 1>;

class SharePartition {
 public:
  struct Offsets {
    Offset first;
    Offset end;
  };
  struct LogBounds {
    Offset start;
    Offset end;
    Offset epoch_end;  // its divergence_offset() from the snapshot; unused if that has no leader epoch
  };
  // What one response can still take, from all its partitions.
  struct Demand {
    int64_t count = 0;
    bool is_exact = true;  // otherwise the count is rounded up to the end of a batch
    bool has_records = false;
    bool is_reduced = false;  // for records that have failed often
  };
  // All but the last have the protocol's numbers. `unstarted` is a release that takes the attempt back.
  enum class Verdict : int8_t { gap, accept, release, reject, renew, unstarted };
  struct Acknowledgement {
    Offset first;
    Offset end;
    Verdict verdict;
  };
  // Records that have died while the group has no dead-letter topic.
  struct Dropped {
    int64_t count = 0;
    Offset last{0};

    friend auto operator<=>(const Dropped&, const Dropped&) = default;
  };
  struct Revival {
    int32_t handled_count = 0;    // so many of the first offsets are going to be delivered
    int32_t revived_count = 0;    // those of them that were finished or dead
    std::string_view obstacle{};  // a literal: why the next one has to wait
    SaveSequence save = 0;
  };
  struct Refusal {
    ErrorCode error = ErrorCode::none;
    std::string_view message{};  // a literal
  };

  // `acquired` records wait for their response to leave, and are `locked` from then on. `dead` ones wait for their dead
  // letter. No range is `finished` between two calls.
  enum class State : uint8_t { available, acquired, locked, backing_off, dead, finished };
  // How the last attempt of a dead record has ended, if not by an acknowledgement. It is not saved.
  enum class Ending : uint8_t { other, lock_expired, session_ended };
  struct Status {
    State state = State::available;
    int16_t delivery_count = 0;
    DeadLetterCause cause = DeadLetterCause::none;
    ShareSessionId holder{0};
    Instant until = Instant::never();  // the end of the lock or of the back-off
    SaveSequence dead_since = 0;
    Ending ending = Ending::other;

    friend auto operator<=>(const Status&, const Status&) = default;
  };
  struct Range {
    Offset first;
    Offset end;
    Status status;

    friend auto operator<=>(const Range&, const Range&) = default;
  };

  // The snapshot's `next` must be settled. Whatever it says about offsets that the log has lost is forgotten.
  SharePartition(const ShareSnapshot& loaded, LeaderEpoch leader_epoch, const LogBounds& log,
                 const DeliveryRules& rules);
  void set_rules(const DeliveryRules& rules);

  // --- Delivery
  // The lowest offset from `from` on that could be acquired if the log has it.
  [[nodiscard]] std::optional<Offset> first_available(Offset from = Offset(0)) const;
  // Acquires available records of one batch, which begins at or below next(). They are taken off the demand, and
  // appended to `acquired`. Each must be passed to deliver() or to undo() later.
  SaveSequence acquire(ShareSessionId session, Offsets batch, Demand& demand, std::vector<UnfinishedRange>& acquired);
  // The response leaves, so the locks begin to run.
  void deliver(std::span<const UnfinishedRange> acquired, Instant now);
  // The response cannot leave, so the attempt does not count.
  void undo(std::span<const UnfinishedRange> acquired);
  // Applies all acknowledgements or none. They ascend and do not overlap.
  Result<SaveSequence, Refusal> acknowledge(ShareSessionId session, std::span<const Acknowledgement> acknowledgements,
                                            Instant now);
  // Releases the session's locks.
  void end_session(ShareSessionId session, Instant now);
  // Ends the locks and the back-offs that are due.
  void expire(Instant now);
  [[nodiscard]] Instant next_deadline() const;
  // Finishes offsets without delivery, except those that are held or dead. They begin at or below next(). Returns how
  // many it has finished.
  int64_t skip(Offsets offsets, ShareOutcome why = ShareOutcome::skipped);

  // --- Dead letters
  // The dead records that a committed save lists as such.
  [[nodiscard]] std::vector<UnfinishedRange> due_dead_letters() const;
  void dead_letters_committed(std::span<const UnfinishedRange> written);
  // Returns whether the problem is another one than before.
  bool set_dead_letter_problem(std::string_view problem);
  // Makes finished and dead records available with a delivery count of 0, in this order, until one has to wait. A
  // record that is going to be delivered anyway stays as it is.
  Revival revive(std::span<const Offset> offsets, bool are_letters_in_flight);

  // --- Saves. One is in flight at a time, and what happens meanwhile goes into the next.
  SaveSequence request_save() { return requested_ = begun_ + 1; }
  [[nodiscard]] bool needs_save() const { return requested_ > begun_ && begun_ == committed_; }
  SaveSequence begin_save() { return ++begun_; }
  void save_committed() { committed_ = begun_; }
  [[nodiscard]] bool is_committed(SaveSequence save) const { return save <= committed_; }
  [[nodiscard]] ShareSnapshot snapshot() const;

  [[nodiscard]] Offset start() const { return ranges_.empty() ? next_ : ranges_.front().first; }
  [[nodiscard]] Offset next() const { return next_; }
  [[nodiscard]] std::span<const Range> ranges() const { return ranges_; }
  [[nodiscard]] bool is_held_by(ShareSessionId session) const;
  // Whether nothing is lost if the object is dropped: all is saved, and every unfinished record is available.
  [[nodiscard]] bool is_idle() const;
  // What has happened since the last call.
  ShareOutcomeCounts take_counts() {
    dropped_ = Dropped();
    return std::exchange(counts_, {});
  }
  // Since the last take_counts().
  [[nodiscard]] Dropped dropped() const { return dropped_; }

  friend auto operator<=>(const SharePartition&, const SharePartition&) = default;

 private:
  // The index of the first range that ends above `offset`.
  [[nodiscard]] size_t index_of(Offset offset) const;
  size_t split_at(Offset offset);
  // Splits ranges at both offsets, and returns those in between.
  std::span<Range> isolate(Offset first, Offset end);
  // Removes finished ranges and merges equal neighbours.
  void coalesce();

  [[nodiscard]] bool is_last_attempt(const Range& range) const;
  [[nodiscard]] int halvings(const Range& range) const;
  [[nodiscard]] Refusal check(ShareSessionId session, const Acknowledgement& acknowledgement) const;
  void apply(Range& range, Verdict verdict, Instant now);
  void release(Range& range, Ending ending, Instant now);
  void make_available(Range& range);
  void give_up(Range& range, DeadLetterCause cause);
  void finish(Range& range);
  void count(ShareOutcome outcome, int64_t records) { counts_[static_cast<size_t>(outcome)] += records; }

  DeliveryRules rules_;
  LeaderEpoch leader_epoch_;
  Offset next_;
  std::vector<Range> ranges_;  // the unfinished records, ascending
  int64_t unfinished_count_ = 0;
  int64_t dead_count_;
  std::string dead_letter_problem_;
  SaveSequence requested_ = 0;
  SaveSequence begun_ = 0;
  SaveSequence committed_ = 0;
  ShareOutcomeCounts counts_{};
  Dropped dropped_;
};

}  // namespace ottla
