// Fetch sessions (KIP-227): the broker remembers what a client fetches, so that the client's next request names only
// what changes and the response only what is new.
//
// A session watches the logs of its partitions for its whole lifetime. A log that advances makes its partition dirty,
// and a fetch looks at dirty partitions alone: a thousand idle ones cost nothing. A partition stays dirty while it has
// something to return, and moves behind the others when it has returned records, so that each has its turn.
//
// The sessions are bounded in number, and so are their partitions and their memory. A new session may take the place of one
// that was not used for two minutes, or of a smaller one that is at least as old. Otherwise the client fetches
// without a session (id 0). So does a client that names many partitions which it cannot read here.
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

// What a fetch found in one partition when it last looked there. The fetch keeps sums of these.
struct FetchTotals {
  int64_t size = 0;          // of the records
  bool cold = false;         // the records are being read from the disk, or the log is being loaded
  bool readable = false;     // records may come
  bool unconfirmed = false;  // as FetchRead::unconfirmed
  bool refused = false;      // as FetchRead::refused
};

// What a client wants of one partition, and what it last received about it.
struct FetchPartition {
  std::string_view name;  // the client names the topic by this or by its id
  TopicId topic_id;
  int32_t index = 0;
  int32_t size_max = 0;
  Offset offset;
  LeaderEpoch current_leader_epoch = kNoLeaderEpoch;
  LeaderEpoch last_fetched = kNoLeaderEpoch;
  LogNumber log{0};  // where the partition was found last; 0: nowhere
  // For an offset beyond the log's end: the leader epoch and the number of the leadership probe.
  LeaderEpoch probe_epoch = kNoLeaderEpoch;
  uint64_t probe_number = 0;
  bool cold_started = false;      // a cold read was started for this offset
  bool more = false;              // there were records that could not be returned
  bool returned_records = false;  // the response has records of it
  bool failed = false;            // the response has an error or a diverging epoch for it
  int64_t sent_high_watermark = -1;
  int64_t sent_log_start = -1;
  FetchTotals totals;

  // In a session:
  bool used = true;    // the slot is taken
  bool dirty = false;  // the slot is in the list of dirty ones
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
  int32_t epoch = 1;    // which the next request must have
  bool by_id = false;   // the client names topics by id
  DelayedId parked{0};  // the fetch that waits in this session; 0: none
  std::vector<FetchPartition> items;
  std::vector<uint32_t>
      advanced;  // slots of items whose logs advanced while a fetch waited, until it has looked at them

  [[nodiscard]] size_t size() const { return slots_.size(); }

  // The next request of the session is here.
  void begin_fetch(Instant now);
  [[nodiscard]] size_t dirty_count() const { return dirty_.size(); }
  // Calls `stays` with `count` dirty items from position `from` on, in the order in which partitions have their turn.
  // An item for which it returns false is no longer dirty. Returns the position of the next one.
  template <class Stays>
  size_t keep_dirty(size_t from, size_t count, Stays&& stays);
  // A response was sent. Items that returned records move behind the others. Those in `advanced` stay dirty.
  void responded();

 private:
  friend class FetchSessions;

  void mark_dirty(uint32_t slot);

  MemoryAccount memory_;
  Instant created_;
  Instant used_;
  std::vector<uint32_t> dirty_;  // slots of dirty items in the order of their turns; some may be unused by now
  HashMap<Key, uint32_t> slots_;
  std::vector<uint32_t> free_;
  std::map<std::string, uint32_t, std::less<>> names_;  // the names that items point to, with the number of items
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

  // Adds the item, or changes what is wanted of it, and makes it dirty. False: the cache is full, or no topic can have
  // that name.
  bool upsert(FetchSession& session, const FetchPartition& item);
  void forget(FetchSession& session, const FetchSession::Key& key);
  // The item's partition is in this log now. The item becomes dirty when the log advances.
  void watch(FetchSession& session, FetchPartition& item, LogNumber log);

  void on_log_advanced(LogNumber log);
  // Call it when partitions were added. Those that a session has not found so far may exist now.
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
  std::vector<DelayedId> waking_;  // empty between two calls; kept for its memory
};

}  // namespace ottla
