// A share-partition in the memory of its leader: which records are unfinished, who holds them, and how often they were
// delivered. It is a value that knows no log and no clock. docs/internals/share-groups.md has the states of a record.
//
// No response may be sent before the state that it depends on is committed. So acquire() and acknowledge() return the
// number of a save, and the caller responds when is_committed() holds for that number. Nothing is rolled back. If a
// save fails, the caller drops the object and loads the state again.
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
// Saves are numbered from 1 after a load. The load itself has the number 0, which always counts as committed.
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
    // The log may differ from the one that the snapshot describes from this offset on (divergence_offset()). The offset
    // is unused if the snapshot has no leader epoch.
    Offset epoch_end;
  };
  // Says how many more records one fetch response can take, across all its partitions.
  struct Demand {
    int64_t count = 0;
    // If this is false, the response may exceed `count` to finish a batch.
    bool is_exact = true;
    bool has_records = false;
    // True once `count` was lowered because the response takes records whose delivery has failed often.
    bool is_reduced = false;
  };
  // All verdicts but `unstarted` have the protocol's numbers. `unstarted` releases a record without counting the
  // delivery attempt.
  enum class Verdict : int8_t { gap, accept, release, reject, renew, unstarted };
  struct Acknowledgement {
    Offset first;
    Offset end;
    Verdict verdict;
  };
  // Counts the records that were rejected or ran out of attempts while the group had no dead-letter topic.
  struct Dropped {
    int64_t count = 0;
    Offset last{0};

    friend auto operator<=>(const Dropped&, const Dropped&) = default;
  };
  struct Revival {
    // The first `handled_count` of the offsets passed to revive() will be delivered. `revived_count` of those had been
    // finished or dead.
    int32_t handled_count = 0;
    int32_t revived_count = 0;
    // Says why the first unhandled offset cannot be redelivered yet. The text is a string literal.
    std::string_view obstacle{};
    SaveSequence save = 0;
  };
  struct Refusal {
    ErrorCode error = ErrorCode::none;
    // The error message is a string literal, so the view never dangles.
    std::string_view message{};
  };

  // Records are `acquired` until their response is sent, and `locked` from then on. `dead` records wait for their dead
  // letter to be written. Ranges are `finished` only during a call, which removes them.
  enum class State : uint8_t { available, acquired, locked, backing_off, dead, finished };
  // Says how the last delivery attempt of a dead record ended, if no acknowledgement ended it. The value is not saved.
  enum class Ending : uint8_t { other, lock_expired, session_ended };
  struct Status {
    State state = State::available;
    int16_t delivery_count = 0;
    DeadLetterCause cause = DeadLetterCause::none;
    ShareSessionId holder{0};
    // The lock or the back-off ends at this time.
    Instant until = Instant::never();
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

  // The snapshot's `next` must not be kUnsettled. The constructor ignores what the snapshot says about offsets that the
  // log has lost.
  SharePartition(const ShareSnapshot& loaded, LeaderEpoch leader_epoch, const LogBounds& log,
                 const DeliveryRules& rules);
  void set_rules(const DeliveryRules& rules);

  // --- Delivery
  // Returns the lowest offset at or after `from` that could be acquired if the log has it.
  [[nodiscard]] std::optional<Offset> first_available(Offset from = Offset(0)) const;
  // Acquires the available records of one batch, which begins at or below next(). The records are subtracted from the
  // demand and appended to `acquired`. Each range must later be passed to deliver() or to undo().
  SaveSequence acquire(ShareSessionId session, Offsets batch, Demand& demand, std::vector<UnfinishedRange>& acquired);
  // Starts the lock timeouts of acquired records, because their response is being sent.
  void deliver(std::span<const UnfinishedRange> acquired, Instant now);
  // Gives back acquired records whose response cannot be sent. The delivery attempt does not count.
  void undo(std::span<const UnfinishedRange> acquired);
  // Applies all acknowledgements or none. Their ranges must be sorted and must not overlap.
  Result<SaveSequence, Refusal> acknowledge(ShareSessionId session, std::span<const Acknowledgement> acknowledgements,
                                            Instant now);
  // Releases the session's locks.
  void end_session(ShareSessionId session, Instant now);
  // Ends the locks and the back-offs that are due.
  void expire(Instant now);
  [[nodiscard]] Instant next_deadline() const;
  // Finishes a range of offsets without delivering them, except for records that a consumer holds or that wait for
  // their dead letter. The range begins at or below next(). Returns the number of offsets that were finished.
  int64_t skip(Offsets offsets, ShareOutcome why = ShareOutcome::skipped);

  // --- Dead letters
  // Returns the dead records whose dead letters may be written, because a committed save lists them as dead.
  [[nodiscard]] std::vector<UnfinishedRange> due_dead_letters() const;
  void dead_letters_committed(std::span<const UnfinishedRange> written);
  // Sets why dead letters cannot be written. Returns whether the reason has changed.
  bool set_dead_letter_problem(std::string_view problem);
  // Makes finished and dead records available again with a delivery count of 0. It takes the offsets in the given
  // order, and stops at the first that has to wait. A record that will be delivered anyway stays as it is.
  Revival revive(std::span<const Offset> offsets, bool are_letters_in_flight);

  // --- Saves. Only one save is in flight at a time, and changes in the meantime go into the next save.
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
  // Returns whether the object can be dropped without loss, because everything is saved and every unfinished record is
  // available.
  [[nodiscard]] bool is_idle() const;
  // Returns how many records had each outcome since the last call.
  ShareOutcomeCounts take_counts() {
    dropped_ = Dropped();
    return std::exchange(counts_, {});
  }
  // Returns the records that were given up without a dead letter since the last take_counts().
  [[nodiscard]] Dropped dropped() const { return dropped_; }

  friend auto operator<=>(const SharePartition&, const SharePartition&) = default;

 private:
  // Returns the index of the first range that ends above `offset`.
  [[nodiscard]] size_t index_of(Offset offset) const;
  size_t split_at(Offset offset);
  // Splits the ranges of unfinished records at `first` and `end`, and returns the ranges in between.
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
  // The ranges hold the unfinished records in ascending order.
  std::vector<Range> ranges_;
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
