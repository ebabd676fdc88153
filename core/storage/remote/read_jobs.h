// The jobs that read a remote log. Each descends the index itself, so it makes progress whatever the cache evicts.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "core/storage/log/read/record_search.h"
#include "core/storage/remote/bucket_job.h"

namespace ottla::remote {

// The parts of an index that a job has read, for the cache.
struct LoadedIndex {
  RootPtr root;
  std::vector<std::pair<ObjectId, IndexPagePtr>> pages;
};

// Returns the blocks that one request reads: the one at `first`, and those after it in its object while they fit.
// An offset in the middle of the first block comes from a seek, and gets only that block. The others would delay its
// first record, and hold memory for five seconds although nobody may want them.
std::span<const IndexEntry> blocks_of_request(const IndexPage& page, IndexPage::const_iterator first, Offset offset,
                                              int64_t size_max);

// Reads the block that covers an offset, and some of the next ones.
class LoadBlocks final : public BucketJob {
 public:
  static constexpr std::string_view kName = "load remote blocks";

  // `page` is the lowest page in memory that covers the offset, or null if not even the root is.
  LoadBlocks(Bucket& bucket, RemoteLogPtr log, IndexPagePtr page, Offset offset, int64_t size_max)
      : BucketJob(bucket, JobPriority::request),
        log_(std::move(log)),
        page_(std::move(page)),
        offset_(offset),
        size_max_(size_max) {}

  [[nodiscard]] std::string_view name() const override { return kName; }

  [[nodiscard]] const LoadedIndex& index() const { return index_; }
  // There are no blocks if the first one is larger than `size_max`. needed_size() then says what to ask for.
  std::vector<Block> take_blocks() { return std::move(blocks_); }
  [[nodiscard]] int64_t needed_size() const { return needed_size_; }

 private:
  BucketResult<Step> advance() override;

  const RemoteLogPtr log_;
  IndexPagePtr page_;
  const Offset offset_;
  const int64_t size_max_;
  LoadedIndex index_;
  std::vector<Block> blocks_;
  int64_t needed_size_ = 0;
};

// Searches the offsets [start, end) of a remote log, as OffsetForTime does those of a local one.
class SearchByTime final : public BucketJob {
 public:
  static constexpr std::string_view kName = "search remote log";

  SearchByTime(Bucket& bucket, RemoteLogPtr log, const RootPtr& root, const RecordSearch& search, size_t codec_size_max)
      : BucketJob(bucket, JobPriority::request), log_(std::move(log)), search_(search), scratch_(codec_size_max) {
    if (root != nullptr) enter(entries_of(root));
  }

  [[nodiscard]] std::string_view name() const override { return kName; }

  [[nodiscard]] const LoadedIndex& index() const { return index_; }
  [[nodiscard]] const RecordSearch& search() const { return search_; }

 private:
  BucketResult<Step> advance() override;
  void enter(const IndexPagePtr& page);

  const RemoteLogPtr log_;
  RecordSearch search_;
  DecompressionScratch scratch_;
  bool has_root_ = false;
  // The entries that remain to be visited, with the next one at the back.
  std::vector<IndexEntry> unvisited_;
  LoadedIndex index_;
};

// Finds the topics in a bucket, whichever cluster has written them.
class ListTopics final : public BucketJob {
 public:
  static constexpr std::string_view kName = "list remote topics";

  struct Topic {
    TopicId id;
    // The root of one of its partitions. If it is null, `problem` says why.
    RootPtr root{};
    std::string problem{};
    // Each partition has the id of its folder here, or zero if it has none.
    std::vector<Uuid> folder_ids{};
  };

  // The job lists at most `count_max` topics whose folders sort after `after`.
  ListTopics(Bucket& bucket, std::string after, size_t count_max)
      : BucketJob(bucket, JobPriority::request), topics_cursor_{.after = std::move(after)}, count_max_(count_max) {}

  [[nodiscard]] std::string_view name() const override { return kName; }

  [[nodiscard]] const std::vector<Topic>& topics() const { return topics_; }
  // The listing continues after this name. It is empty if there are no more topics.
  [[nodiscard]] const std::string& next_cursor() const { return next_cursor_; }

 private:
  struct Candidate {
    RemoteFolder folder;
    std::vector<UploadId> roots{};
    Cursor cursor{};
  };

  BucketResult<Step> advance() override;
  BucketResult<> list_topics();
  // Returns true when the topic is done.
  BucketResult<bool> describe(Topic& topic);
  void choose_folders(Topic& topic) const;

  Cursor topics_cursor_;
  const size_t count_max_;
  bool has_topics_ = false;
  std::vector<Topic> topics_;
  std::string next_cursor_;
  size_t described_count_ = 0;
  Cursor folders_cursor_;
  std::vector<Candidate> candidates_;
  size_t examined_count_ = 0;
};

}  // namespace ottla::remote
