// Fetch sessions (KIP-227): the broker remembers what a client fetches, so that the client's next request names only
// what changes and the response only what is new.
//
// A session watches the logs of its partitions for its whole lifetime. When a log advances, its partition becomes
// dirty. A fetch looks only at dirty partitions, so a thousand idle ones cost nothing. A partition stays dirty while it
// has something to return. After it has returned records, it moves to the back of the list, so that every partition
// gets a turn.
//
// The number of sessions is limited, and so are their partitions and their memory. A new session may evict one that has
// been idle for two minutes, or a smaller one that is at least two minutes old. Otherwise the client fetches without a
// session (id 0). So does a client that names many partitions which it cannot read on this broker.
//
// No ACL covers a session's id, and it is short enough to be guessed. So unlike in Kafka, a session exists only for the
// user who has created it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/broker/runtime/purgatory.h"
#include "core/foundation/base/entropy.h"
#include "core/foundation/base/hash_map.h"
#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/memory_account.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"
#include "core/foundation/model/principal.h"

namespace ottla {

// What a fetch found in one partition when it last read it. The fetch adds these values up over all its partitions.
struct FetchTotals {
  // The size of the records in bytes.
  int64_t size = 0;
  // `cold` is set while the records are being read from disk or the log is being loaded.
  bool cold = false;
  // `readable` is set if waiting may bring records from this partition.
  bool readable = false;
  // `unconfirmed` is set while an out-of-range offset waits for the followers to confirm the leadership. `refused` is
  // set if the client must get an error or a redirect without delay.
  bool unconfirmed = false;
  bool refused = false;
};

// What a client requests from one partition, and what it last received for that partition.
struct FetchPartition {
  // The client identifies the topic either by name or by id.
  std::string_view name;
  TopicId topic_id;
  int32_t index = 0;
  int32_t size_max = 0;
  Offset offset;
  LeaderEpoch current_leader_epoch = kNoLeaderEpoch;
  LeaderEpoch last_fetched = kNoLeaderEpoch;
  // The log in which the partition was last found, or 0 if it was not found.
  LogNumber log{0};
  // Before an offset beyond the log end is refused, the followers must confirm the leadership. These are the leader
  // epoch and the number of that check.
  LeaderEpoch probe_epoch = kNoLeaderEpoch;
  uint64_t probe_number = 0;
  // `cold_started` is set once a cold read has been started for this offset.
  bool cold_started = false;
  // `more` is set if the partition had records that could not be returned.
  bool more = false;
  bool returned_records = false;
  // `failed` is set if the response has an error or a diverging epoch for the partition.
  bool failed = false;
  int64_t sent_high_watermark = -1;
  int64_t sent_log_start = -1;
  FetchTotals totals;

  // In a fetch session, `used` says that this slot holds a partition, and `dirty` that the slot is in the dirty list.
  bool used = true;
  bool dirty = false;
};

class FetchSession {
 public:
  struct Key {
    TopicId topic_id;
    std::string_view name;
    int32_t index;
    friend bool operator==(const Key&, const Key&) = default;
    [[nodiscard]] auto fields() const { return std::tie(topic_id, name, index); }
  };

  int32_t id = 0;
  Principal owner;
  // The epoch that the session's next request must have.
  int32_t epoch = 1;
  // `by_id` is set if the client identifies topics by id instead of by name.
  bool by_id = false;
  // The fetch that is waiting in this session, or 0 if there is none.
  DelayedId parked{0};
  std::vector<FetchPartition> items;
  // The slots of the items whose logs advanced while a fetch was waiting, and that the fetch has not read since.
  std::vector<uint32_t> advanced;

  [[nodiscard]] size_t size() const { return slots_.size(); }

  // Advances the session's epoch when its next request arrives.
  void begin_fetch(Instant now);
  [[nodiscard]] size_t dirty_count() const { return dirty_.size(); }
  // Calls `stays` for `count` dirty items, starting at position `from` in the dirty list. An item for which `stays`
  // returns false is no longer dirty. Returns the position of the next item to visit.
  template <class Stays>
  size_t keep_dirty(size_t from, size_t count, Stays&& stays);
  // Updates the dirty list after a response was sent. Items that returned records move to the back. Items in `advanced`
  // stay dirty.
  void responded();

 private:
  friend class FetchSessions;

  void mark_dirty(uint32_t slot);

  MemoryAccount memory_;
  Instant created_;
  Instant used_;
  // The slots of the dirty items, in the order in which they are served. Some slots may no longer be in use.
  std::vector<uint32_t> dirty_;
  HashMap<Key, uint32_t> slots_;
  std::vector<uint32_t> free_;
  // Owns the topic names that the items point to, and counts the items that use each name.
  std::map<std::string, uint32_t, std::less<>> names_;
};

template <class Stays>
size_t FetchSession::keep_dirty(size_t from, size_t count, Stays&& stays) {
  size_t kept = from;
  for (size_t at = from; at < from + count; ++at) {
    const uint32_t slot = dirty_[at];
    FetchPartition& item = items[slot];
    item.dirty = item.used && stays(item);
    if (item.dirty) dirty_[kept++] = slot;
  }
  dirty_.erase(dirty_.begin() + static_cast<ptrdiff_t>(kept), dirty_.begin() + static_cast<ptrdiff_t>(from + count));
  return kept;
}

class FetchSessions {
 public:
  static constexpr Duration kEvictableAfter = Duration::from_s(120);

  FetchSessions(size_t sessions_max, Purgatory& purgatory, Entropy& entropy, LogSink& sink,
                size_t memory_max = SIZE_MAX)
      : sessions_max_(sessions_max), memory_max_(memory_max), purgatory_(purgatory), entropy_(entropy), sink_(sink) {}

  // Creates a session with the items in their state after the first response. Returns null if the cache is full.
  FetchSession* create(std::span<const FetchPartition> items, bool by_id, Instant now);
  FetchSession* find(int32_t id);
  void remove(int32_t id);

  // Adds the item to the session or updates it, and marks it dirty. Returns false if the cache is full or the topic
  // name is too long.
  bool upsert(FetchSession& session, const FetchPartition& item);
  void forget(FetchSession& session, const FetchSession::Key& key);
  // Records which log holds the item's partition, so that the item becomes dirty when that log advances.
  void watch(FetchSession& session, FetchPartition& item, LogNumber log);

  void on_log_advanced(LogNumber log);
  // Wakes the waiting fetches that have unknown partitions. Call it when partitions have been added to the cluster.
  void partitions_added();

  [[nodiscard]] size_t count() const { return sessions_.size(); }
  [[nodiscard]] size_t memory_size() const { return memory_.size(); }
  [[nodiscard]] size_t partition_count() const { return partition_count_; }

 private:
  struct Watcher {
    int32_t session;
    uint32_t item;
  };

  [[nodiscard]] bool has_space_for(size_t partition_count) const;
  bool evict_one(size_t size, Instant now);
  void unwatch(const FetchSession& session, uint32_t slot);
  [[nodiscard]] int32_t new_id();

  size_t sessions_max_;
  size_t memory_max_;
  MemoryAccount memory_;
  Purgatory& purgatory_;
  Entropy& entropy_;
  LogSink& sink_;
  std::map<int32_t, std::unique_ptr<FetchSession>> sessions_;
  CounterMap<LogNumber, std::vector<Watcher>> watchers_;
  size_t partition_count_ = 0;
  // This vector is empty between calls, and is a member only to reuse its memory.
  std::vector<DelayedId> waking_;
};

}  // namespace ottla
