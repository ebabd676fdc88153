// The jobs that delete objects. Each works on a committed record, and what it may delete by that record no later one
// leads to. So such a job may run beside an upload, and on a broker that no longer leads.
#pragma once

#include <map>
#include <vector>

#include "core/storage/remote/bucket_job.h"

namespace ottla::remote {

// Deletes what rule 4 allows: first the roots, and then the objects.
class Sweep final : public BucketJob {
 public:
  static constexpr std::string_view kName = "sweep remote folder";

  enum class Scope : uint8_t {
    roots,
    // The job also deletes the uploads below the root's start.
    expired,
    // The job compares the whole folder with the index. It finds the objects of failed uploads, and missing ones.
    everything,
  };

  // `roots` are those that the folder had when rule 5 was last checked.
  Sweep(Bucket& bucket, RemoteLogPtr log, std::vector<UploadId> roots, Scope scope, RootPtr committed);

  [[nodiscard]] std::string_view name() const override { return kName; }

  [[nodiscard]] Scope scope() const { return scope_; }
  // The range covers all offsets whose objects the folder lacks, and is empty if there are none.
  [[nodiscard]] RemoteRange missing() const { return missing_; }

 private:
  // The blocks of an upload lie in consecutive objects.
  struct UsedObjects {
    Offset start{INT64_MAX};
    int32_t first = INT32_MAX;
    int32_t last = -1;
    int32_t found_count = 0;
  };

  BucketResult<Step> advance() override;
  void note_entries(const IndexPage& page);
  void judge(const ObjectId& object);

  const RemoteLogPtr log_;
  const Scope scope_;
  const RootPtr committed_;
  // The keys are deleted from the back.
  std::vector<std::string> doomed_;
  bool has_read_root_ = false;
  std::vector<IndexEntry> unread_pages_;
  std::map<UploadId, UsedObjects> used_;
  Cursor cursor_;
  RemoteRange missing_;
};

// Deletes everything in the folder of a tombstone, unless rule 5 applies to it. That may take hours, so the rule is
// checked again before each page of the listing. The committed root goes last, because
// without it the next attempt would take the folder for somebody else's.
class EmptyFolder final : public BucketJob {
 public:
  static constexpr std::string_view kName = "empty remote folder";

  EmptyFolder(Bucket& bucket, RemoteLogPtr tombstone)
      : BucketJob(bucket, JobPriority::background), log_(std::move(tombstone)) {}

  [[nodiscard]] std::string_view name() const override { return kName; }

  // Says why the folder was left as it is. The text is empty if it was emptied.
  [[nodiscard]] const std::string& skip_reason() const { return skip_reason_; }

 private:
  BucketResult<Step> advance() override;

  const RemoteLogPtr log_;
  Cursor roots_cursor_;
  std::vector<UploadId> roots_;
  Cursor data_cursor_;
  std::vector<std::string> doomed_;
  std::string skip_reason_;
};

}  // namespace ottla::remote
