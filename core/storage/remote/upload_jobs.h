// The jobs of an upload. The leader inspects the folder, encodes and puts the objects, and then writes a root. None of
// it counts until the controller has committed that root.
#pragma once

#include <optional>
#include <vector>

#include "core/foundation/io/file.h"
#include "core/storage/remote/bucket_job.h"

namespace ottla::remote {

// Lists the roots of a folder, and reads the one on which the next commit builds.
class InspectFolder final : public BucketJob {
 public:
  static constexpr std::string_view kName = "inspect remote folder";

  // `committed` is the committed root if that is in memory.
  InspectFolder(Bucket& bucket, RemoteLogPtr log, RootPtr committed)
      : BucketJob(bucket, JobPriority::background), log_(std::move(log)), committed_(std::move(committed)) {}

  [[nodiscard]] std::string_view name() const override { return kName; }

  [[nodiscard]] const std::vector<UploadId>& roots() const { return roots_; }
  // For an owned log this is the committed root. For any other it is the root with the highest end and version whose
  // upload is complete. It is null if the folder has no such root.
  [[nodiscard]] const RootPtr& root() const { return root_; }
  // The root with the highest end may be that of a failed upload, and its owner may have deleted records since. So this
  // is the highest log start of all roots that are as recent.
  [[nodiscard]] Offset log_start() const { return std::max(log_start_, root_ == nullptr ? Offset(0) : root_->start); }

 private:
  BucketResult<Step> advance() override;
  BucketResult<Step> find_newest();
  void find_rivals();

  const RemoteLogPtr log_;
  const RootPtr committed_;
  Cursor roots_cursor_;
  std::vector<UploadId> roots_;
  RootPtr root_;
  // The candidates are tried from the back of roots_, which the listing has sorted.
  size_t rejected_count_ = 0;
  Cursor objects_cursor_;
  int32_t object_count_ = 0;
  // The other recent roots that have yet to be read, once root_ is chosen.
  std::optional<std::vector<UploadId>> rivals_;
  Offset log_start_{0};
};

// Finds out whether the source of an attached partition has folders that the attach has not seen. It gets them when it
// grows, when its tiering is turned off and on, and if it had no folder at the attach.
class CompareFolders final : public BucketJob {
 public:
  static constexpr std::string_view kName = "compare remote folders";

  // `newest` is the highest root of `folder`. Unless `lists_all` is set, the job lists only this partition's folders.
  CompareFolders(Bucket& bucket, const RemoteFolder& folder, const UploadId& newest, bool lists_all);

  [[nodiscard]] std::string_view name() const override { return kName; }

  [[nodiscard]] bool has_newer_folder() const { return has_newer_folder_; }
  // The source has at least this many partitions.
  [[nodiscard]] int32_t partition_count() const { return partition_count_; }

 private:
  BucketResult<Step> advance() override;

  const RemoteFolder folder_;
  const UploadId newest_;
  const bool lists_all_;
  Cursor folders_cursor_;
  // The other folders of the partition whose roots have yet to be listed.
  std::vector<RemoteFolder> others_;
  Cursor roots_cursor_;
  bool has_newer_folder_ = false;
  int32_t partition_count_ = 0;
};

// Reads batches from a segment, checks each, and divides them into the blocks of one object. It uses only the disk.
class EncodeObject final : public Job {
 public:
  static constexpr std::string_view kName = "encode remote object";

  struct Input {
    ObjectId object;
    // The slice has whole batches from `start` on, and none at or above `end_max`. Without a slice, the offsets up to
    // `end_max` have no batches. The object then gets one without records, which takes consumers past them.
    FileSlice batches;
    Offset start;
    // A segment or the upload ends here.
    Offset end_max;
    // The epoch of the batch without records.
    LeaderEpoch epoch = kNoLeaderEpoch;
    std::vector<AbortedTransaction> aborted{};
    int64_t block_size = 0;
    // The markers that are pending at `start`.
    PendingMarkers pending_markers{};
  };

  explicit EncodeObject(Input input) : Job(JobPriority::background), input_(std::move(input)) {}

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }

  // The text is empty after a success.
  [[nodiscard]] const std::string& error() const { return error_; }
  [[nodiscard]] const IndexPage& entries() const { return entries_; }
  Bytes take_bytes() { return out_.freeze(); }
  // Returns the markers that are pending at the object's end.
  PendingMarkers take_pending_markers() { return std::move(input_.pending_markers); }

 private:
  Result<void, std::string> append_batches(IndexEntry& entry);
  Result<void, std::string> read_until(size_t first, size_t size);
  void mark_aborted();

  Input input_;
  BytesBuffer out_;
  IndexPage entries_;
  std::string error_;
};

class PutObject final : public BucketJob {
 public:
  static constexpr std::string_view kName = "put remote object";

  PutObject(Bucket& bucket, std::string key, Bytes bytes)
      : BucketJob(bucket, JobPriority::background), key_(std::move(key)), bytes_(std::move(bytes)) {}

  [[nodiscard]] std::string_view name() const override { return kName; }

 private:
  BucketResult<Step> advance() override;

  const std::string key_;
  const Bytes bytes_;
};

// Drops the entries below the root's start, moves full runs of entries into new pages, and puts the root.
class WriteRoot final : public BucketJob {
 public:
  static constexpr std::string_view kName = "write remote root";

  // The root's entries are those of the root before, followed by those of the upload.
  WriteRoot(Bucket& bucket, Root root, size_t page_entry_count)
      : BucketJob(bucket, JobPriority::background),
        root_(std::make_shared<Root>(std::move(root))),
        page_entry_count_(static_cast<ptrdiff_t>(page_entry_count)),
        has_new_blocks_(root_->object_count > 0) {}

  [[nodiscard]] std::string_view name() const override { return kName; }

  [[nodiscard]] RootPtr root() const { return root_; }

 private:
  BucketResult<Step> advance() override;
  [[nodiscard]] IndexPage::iterator find_full_run() const;

  const std::shared_ptr<Root> root_;
  const ptrdiff_t page_entry_count_;
  const bool has_new_blocks_;
};

}  // namespace ottla::remote
