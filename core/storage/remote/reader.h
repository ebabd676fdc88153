// Serves the offsets below a leader's local start from the bucket, through a cache of blocks and index pages in memory.
// A read never waits: it starts a load, and the log's readers are woken when that ends. The load outlives the request.
//
// A new block stays in the cache until it is first read, or for five seconds, so that its reader finds it. All other
// entries are evicted when memory is needed, the least recently used first. One load may always run, whatever its size,
// unless unread blocks have already filled the memory.
#pragma once

#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "core/foundation/base/log_rate_limiter.h"
#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/token_bucket.h"
#include "core/foundation/io/memory_file.h"
#include "core/foundation/model/settings_values.h"
#include "core/storage/log/log_number.h"
#include "core/storage/log/log_types.h"
#include "core/storage/remote/layout.h"
#include "core/storage/remote/read_jobs.h"

namespace ottla::remote {

// The remote log of a leader. Its blocks do not change within a leader epoch.
struct Source {
  LogNumber log;
  LeaderEpoch epoch;
  RemoteLogPtr remote;
  // The reader reads ahead only below this offset.
  Offset local_start;
};

struct RemoteRead {
  enum class Outcome : uint8_t { found, pending, failed };

  Outcome outcome = Outcome::pending;
  // The slice is a part of one block, and is empty for the same reasons as that of a local read.
  LogRead read{};
  // The slice's block has the aborted transactions. Those of the local log may already be deleted, or not yet known.
  std::shared_ptr<const Block> block{};
};

// A search by time in progress. Dropping it cancels the search, unless that has begun.
struct Search {
  Source source;
  RecordSearch records;
  bool is_done = false;
  // The bucket has failed. `records` says whether a record has.
  bool has_failed = false;
};

class Reader {
 public:
  struct Options {
    // Without a bucket every read fails.
    Bucket* bucket = nullptr;
    Layout layout{};
    size_t memory_size_max = 0;
    // A search may use this much memory for decompression.
    size_t codec_size_max = 0;
    // Is called with a log whose readers should try again. It must not call the reader.
    std::function<void(LogNumber)> wake;
  };

  // The last failure, until a later read of that log succeeds or nobody has tried for a while.
  struct Problem {
    std::string text;
    Instant since;
    Instant last;
  };

  // The references outlive this object. `now` is the broker's current time.
  Reader(Options options, const SettingValues& node, Jobs& jobs, LogSink& sink, const Instant& now)
      : options_(std::move(options)), node_(node), jobs_(jobs), sink_(sink), now_(now) {}

  // The offset is at or above the log start, and below the local start.
  RemoteRead read(const Source& source, const ReadRequest& request);
  [[nodiscard]] std::shared_ptr<const Search> search(const Source& source, const RecordSearch& records);

  // --- For the rounds, which share the cache and its memory

  // Returns null unless the committed root is in memory.
  [[nodiscard]] RootPtr find_root(const RemoteLog& log) const;
  void replace_root(const RemoteLog& before, const RootPtr& root);
  // The memory of the objects that are being uploaded.
  void set_upload_size(size_t size);
  // Returns the logs for which the bucket lacked an object since the last call.
  std::vector<LogNumber> take_missed() { return std::exchange(missed_, {}); }

  // --- For the broker

  [[nodiscard]] bool is_idle() const {
    return index_.empty() && loads_.empty() && failed_loads_.empty() && problems_.empty();
  }
  void tick();
  [[nodiscard]] Instant next_deadline() const;
  // Returns false if the job was not started here.
  bool completed(JobId id, Job& job);

  [[nodiscard]] size_t memory_size() const { return unread_size_ + evictable_size_ + loading_size_ + upload_size_; }
  [[nodiscard]] const Traffic& traffic() const { return traffic_; }
  [[nodiscard]] const std::map<LogNumber, Problem>& problems() const { return problems_; }

 private:
  // A block's key has its folder's id and its end. A load's has its start instead. A page's key has its upload's nonce,
  // no log, and its number, which is -1 for the root.
  struct Key {
    LogNumber log{0};
    LeaderEpoch epoch = kNoLeaderEpoch;
    Uuid id;
    int64_t position = 0;

    [[nodiscard]] bool is_of_same_log(const Key& other) const {
      return log == other.log && epoch == other.epoch && id == other.id;
    }
    friend auto operator<=>(const Key&, const Key&) = default;
  };
  struct CachedBlock;
  struct Item {
    Key key;
    // One of the three pointers is set.
    RootPtr root{};
    IndexPagePtr page{};
    std::shared_ptr<const CachedBlock> block{};
    size_t size = 0;
    bool is_unread = false;
    Instant used_at{};
  };
  struct Load {
    Source source;
    // The load is known to cover the offsets up to this one.
    Offset end;
    int64_t size = 0;
    bool is_ahead = false;
    // A failed load stays for a moment, so that its readers learn of the failure and do not flood the bucket.
    Instant failed_until = Instant::never();

    [[nodiscard]] bool has_failed() const { return failed_until != Instant::never(); }
  };

  static Key key_of(const Source& source, Offset offset);
  static Key key_of(const ObjectId& page) { return {.id = page.upload.nonce, .position = page.number}; }

  // --- The cache
  Item* find_block(const Source& source, Offset offset);
  // Returns the lowest page in memory that covers the offset, or null.
  IndexPagePtr find_page(const RemoteLog& log, Offset offset);
  void touch(const Key& key);
  void insert(Item item);
  void insert(const LoadedIndex& index);
  void erase(const Key& key);
  void evict_for(size_t size);

  // --- Loads and searches
  [[nodiscard]] std::map<Key, Load>::iterator find_load(const Source& source, Offset offset);
  [[nodiscard]] Load plan_load(const Source& source, Offset offset);
  [[nodiscard]] size_t load_count(const Source& source) const;
  [[nodiscard]] size_t free_thread_count() const;
  [[nodiscard]] int64_t request_size() const;
  void read_ahead(const Source& source, Offset from);
  void start_waiting();
  void start_load(const Key& key);
  void on_loaded(const Key& key, LoadBlocks& job);
  void note_outcome(const Source& source, const std::optional<BucketError>& error);

  const Options options_;
  const SettingValues& node_;
  Jobs& jobs_;
  LogSink& sink_;
  const Instant& now_;

  // Both lists have the item that was used longest ago first.
  std::list<Item> unread_;
  std::list<Item> evictable_;
  std::map<Key, std::list<Item>::iterator> index_;
  size_t unread_size_ = 0;
  size_t evictable_size_ = 0;
  size_t loading_size_ = 0;
  size_t upload_size_ = 0;

  std::map<Key, Load> loads_;
  std::deque<Key> waiting_loads_;
  std::map<JobId, Key> running_loads_;
  std::deque<std::pair<Instant, Key>> failed_loads_;
  std::deque<std::weak_ptr<Search>> waiting_searches_;
  std::map<JobId, std::shared_ptr<Search>> running_searches_;
  TokenBucket rate_;

  Traffic traffic_;
  std::map<LogNumber, Problem> problems_;
  std::vector<LogNumber> missed_;
  LogRateLimiter warnings_;
};

}  // namespace ottla::remote
