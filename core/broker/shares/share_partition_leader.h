// Runs one share-partition on the leader of its partition. It loads and saves the state, expires locks, sends dead
// letters, and notifies the requests that wait for records or for a save.
//
// If a save fails or the leader epoch changes, the state is dropped with all its locks, and the next fetch loads it
// again. Waiting requests are notified only from poll(), so they may call every other function without being reentered.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "core/broker/partitions/remote_access.h"
#include "core/broker/shares/dead_letters.h"
#include "core/broker/shares/record_acquirer.h"
#include "core/broker/shares/share_context.h"

namespace ottla {

class Replica;

// A request that waits for a share-partition's records, its state or a save.
class ShareWaiter {
 public:
  virtual ~ShareWaiter() = default;
  // Signals that the partition may have records or an error. The fetch tries to acquire records, and stops waiting if
  // it gets either.
  virtual void on_available(SharePartitionLeader& partition) = 0;
  virtual void on_save_ended(SharePartitionLeader& partition, bool is_committed) = 0;
};

// The slot in which a session keeps its fetch while the fetch waits for records.
struct ShareWaitSlot {
  ShareWaiter* fetch = nullptr;
  // The fetch with the lowest number has waited longest.
  uint64_t number = 0;
};

class SharePartitionLeader {
 public:
  SharePartitionLeader(ShareContext& context, SharePartitionKey key);
  ~SharePartitionLeader();
  SharePartitionLeader(const SharePartitionLeader&) = delete;
  SharePartitionLeader& operator=(const SharePartitionLeader&) = delete;

  [[nodiscard]] const SharePartitionKey& key() const { return key_; }

  // --- For sessions and requests
  // A session or a request pins this object for as long as it points to it.
  void pin() { ++pin_count_; }
  void unpin();
  void subscribe(const ShareWaitSlot& slot);
  void unsubscribe(const ShareWaitSlot& slot) { std::erase(slots_, &slot); }
  // Acquires records, or nothing while the state is loading. An error is one that a ShareFetch response allows for a
  // partition.
  Result<Acquisition, ErrorCode> acquire(ShareFetchLimits& limits, TurnBudget& budget);
  // Whether the latest acquire() found nothing only because work is under way: loading the state, reading from the
  // disk, or skipping a long run of offsets.
  [[nodiscard]] bool is_busy() const { return is_busy_; }
  // Returns the state so that the caller can change it, and requests a poll. Returns null if the state is not loaded.
  SharePartition* change();
  [[nodiscard]] const SharePartition* state() const { return state_.has_value() ? &*state_ : nullptr; }
  // The generation is incremented whenever the state is dropped.
  [[nodiscard]] uint64_t generation() const { return *generation_; }
  void await_save(SaveSequence save, std::shared_ptr<ShareWaiter> waiter);
  // Keeps a failure reason in memory until the dead letters of its records are written. The state must be loaded.
  void keep(const FailureReason& reason) { reasons_.keep(*state_, reason); }
  // Loads the state, and calls on_available() once when the load succeeds, fails or has taken several seconds.
  void await_state(std::shared_ptr<ShareWaiter> waiter);
  // Makes finished and dead records available again. If the log lacks any of the offsets, all are refused. Call this
  // from on_available(), and then await the save.
  Result<SharePartition::Revival, SharePartition::Refusal> revive(std::span<const Offset> offsets);

  // --- For the owner
  void request_poll();
  void on_timer();
  void poll();
  // Whether the share-partition is unpinned and has no work left, so that it may be destroyed.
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

  // Wraps a callback so that it runs only if the state has not been dropped in the meantime. The wrapper also requests
  // a poll.
  template <class Callback>
  auto guarded(Callback callback);
  // Like guarded(), but also counts as one of the node's dead-letter writes in flight until the callback is called.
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
  void prepare_dead_letters(Replica& replica);
  void send_dead_letters(const DeadLetterJob& letters);
  void report_dead_letter_problem(const std::string& problem);
  void report_dropped(const Replica& replica);
  void poll_at(Instant at);
  [[nodiscard]] Instant now() const { return context_.broker.now; }

  ShareContext& context_;
  const SharePartitionKey key_;
  ShareSettings settings_;
  // Callbacks hold a weak pointer to the generation, which expires when the state is dropped.
  std::shared_ptr<uint64_t> generation_ = std::make_shared<uint64_t>(0);
  LeaderEpoch leader_epoch_ = kNoLeaderEpoch;

  // The state is loading until the coordinator has responded, and while the log is searched for the start offset.
  bool is_loading_ = false;
  // The search for the start offset begins with the part of the log that is in the bucket.
  std::optional<RemoteSearch> remote_search_;
  // If the dropped state had work left, it must be reloaded even without a fetch.
  bool must_reload_ = false;
  Instant next_load_;
  // The error of a failed load is kept for the next fetch.
  ErrorCode load_error_ = ErrorCode::none;
  ShareToken token_ = kNoShareToken;
  // The loaded snapshot is kept here until it is installed as the state.
  std::optional<ShareSnapshot> loaded_;

  std::optional<SharePartition> state_;
  std::optional<RecordAcquirer> acquirer_;
  bool is_busy_ = false;
  Instant next_save_;
  Instant next_token_check_;
  DeadReasons reasons_;
  SliceReader dead_letter_reader_;
  // The time for the next dead letters is Instant::never() while some are in flight.
  Instant next_dead_letters_;

  size_t pin_count_ = 0;
  std::vector<const ShareWaitSlot*> slots_;
  // The requests that wait for the state to load, from oldest to newest.
  std::vector<StateWait> state_waits_;
  // The requests that wait for a save, in the order of their saves.
  std::vector<SaveWait> save_waits_;
  bool is_due_ = false;
  decltype(ShareContext::by_log)::iterator log_entry_;
  decltype(ShareContext::timers)::iterator timer_;
};

}  // namespace ottla
