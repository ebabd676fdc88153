// Runs one share-partition at the leader of its partition. It loads and saves the state, ends locks, sends dead
// letters, and tells the requests that wait for records or for a save.
//
// If a save fails or the leader epoch changes, the state is dropped with all its locks, and the next fetch loads it
// again. Requests are called only from poll(), so they may use every other function without being reentered.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "core/broker/share/dead_letters.h"
#include "core/broker/share/record_acquirer.h"
#include "core/broker/share/share_context.h"

namespace ottla {

class Replica;

// A request that waits.
class ShareWaiter {
 public:
  virtual ~ShareWaiter() = default;
  // The partition may have records or an error. The fetch asks for them, and stops waiting if it gets either.
  virtual void on_available(SharePartitionLeader& partition) = 0;
  virtual void on_save_ended(SharePartitionLeader& partition, bool is_committed) = 0;
};

// Where a session keeps its fetch while that waits for records.
struct ShareWaitSlot {
  ShareWaiter* fetch = nullptr;
  uint64_t number = 0;  // the lowest has waited longest
};

class SharePartitionLeader {
 public:
  SharePartitionLeader(ShareContext& context, SharePartitionKey key);
  ~SharePartitionLeader();
  SharePartitionLeader(const SharePartitionLeader&) = delete;
  SharePartitionLeader& operator=(const SharePartitionLeader&) = delete;

  [[nodiscard]] const SharePartitionKey& key() const { return key_; }

  // --- For sessions and requests. They pin the object while they point to it.
  void pin() { ++pin_count_; }
  void unpin();
  void subscribe(const ShareWaitSlot& slot);
  void unsubscribe(const ShareWaitSlot& slot) { std::erase(slots_, &slot); }
  // Acquires nothing while the state loads. The errors are those that a ShareFetch may have for a partition.
  Result<Acquisition, ErrorCode> acquire(ShareFetchLimits& limits, TurnBudget& budget);
  // Whether the latest acquire() found nothing only because work is under way: loading the state, reading from the
  // disk, or skipping a long run of offsets.
  [[nodiscard]] bool is_busy() const { return is_busy_; }
  // Returns the state so that the caller can change it, and requests a poll. Returns null if the state is not loaded.
  SharePartition* change();
  [[nodiscard]] const SharePartition* state() const { return state_.has_value() ? &*state_ : nullptr; }
  // Rises when the state is dropped.
  [[nodiscard]] uint64_t generation() const { return *generation_; }
  void await_save(SaveSequence save, std::shared_ptr<ShareWaiter> waiter);
  // Keeps a reason until the dead letters of its records are written. It is not saved. The state must be loaded.
  void keep(const FailureReason& reason) { reasons_.keep(*state_, reason); }
  // Loads the state, and calls on_available() once: when it is there, when it cannot be loaded, or after some seconds.
  void await_state(std::shared_ptr<ShareWaiter> waiter);
  // Refuses all offsets unless the log has them. Call it from on_available(), and await the save.
  Result<SharePartition::Revival, SharePartition::Refusal> revive(std::span<const Offset> offsets);

  // --- For the owner
  void request_poll();
  void on_timer();
  void poll();
  // Whether the object may be destroyed.
  [[nodiscard]] bool is_unused() const;

 private:
  struct SaveWait {
    uint64_t generation;
    SaveSequence save;
    std::shared_ptr<ShareWaiter> waiter;
  };

  struct StateWait {
    Instant deadline;
    std::shared_ptr<ShareWaiter> waiter;
  };

  // Wraps a callback, which then runs only if the state has not been dropped meanwhile. A poll follows.
  template <class Callback>
  auto guarded(Callback callback);
  // As guarded(). The callback also counts as one of the node's dead-letter writes in flight until it is called.
  template <class Callback>
  auto counted(Callback callback);
  Result<Replica*, ErrorCode> refresh();
  void drop();
  void load();
  void on_load_failed(ErrorCode error);
  [[nodiscard]] bool has_load_failed() const { return load_error_ != ErrorCode::none && now() < next_load_; }
  void end_state_waits(bool is_leader);
  void install(Replica& replica);
  void settle_start(Replica& replica);
  void skip_deleted(const Replica& replica);
  [[nodiscard]] Offset readable_end(const Replica& replica) const;
  [[nodiscard]] bool has_available(const Replica& replica) const;
  bool wake_oldest_fetch();
  void end_save_waits();
  void save(const Log& log);
  void prepare_dead_letters(Log& log);
  void send_dead_letters(const DeadLetterJob& letters);
  void report_dead_letter_problem(const std::string& problem);
  void report_dropped(const Replica& replica);
  void poll_at(Instant at);
  [[nodiscard]] Instant now() const { return context_.broker.now; }

  ShareContext& context_;
  const SharePartitionKey key_;
  ShareSettings settings_;
  std::shared_ptr<uint64_t> generation_ = std::make_shared<uint64_t>(0);  // callbacks watch its lifetime
  LeaderEpoch leader_epoch_ = kNoLeaderEpoch;

  bool is_loading_ = false;   // the coordinator or a search of the log has yet to respond
  bool must_reload_ = false;  // even without a fetch, because the dropped state had work left
  Instant next_load_;
  ErrorCode load_error_ = ErrorCode::none;  // for the next fetch
  ShareToken token_ = kNoShareToken;
  std::optional<ShareSnapshot> loaded_;  // until it becomes the state

  std::optional<SharePartition> state_;
  std::optional<RecordAcquirer> acquirer_;
  bool is_busy_ = false;
  Instant next_save_;
  Instant next_token_check_;
  DeadReasons reasons_;
  SliceReader dead_letter_reader_;
  Instant next_dead_letters_;  // never() while some are in flight

  size_t pin_count_ = 0;
  std::vector<const ShareWaitSlot*> slots_;
  std::vector<StateWait> state_waits_;  // the oldest first
  std::vector<SaveWait> save_waits_;    // in the order of their saves
  bool is_due_ = false;
  decltype(ShareContext::by_log)::iterator log_entry_;
  decltype(ShareContext::timers)::iterator timer_;
};

}  // namespace ottla
