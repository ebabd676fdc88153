// The base of the jobs that work on a bucket. Each step makes at most one request, so the simulator can let anything
// happen between two of them.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string>

#include "core/foundation/io/bucket.h"
#include "core/foundation/io/job.h"
#include "core/storage/remote/format.h"

namespace ottla::remote {

// What jobs have asked of the bucket, for the metrics.
struct Traffic {
  enum Request : uint8_t { put, get, list, remove };
  static constexpr std::array<std::string_view, 4> kRequestNames = {"put", "get", "list", "delete"};

  std::array<uint64_t, kRequestNames.size()> requests{};
  std::array<uint64_t, kRequestNames.size()> failures{};
  uint64_t written_size = 0;
  uint64_t read_size = 0;

  void add(const Traffic& other);
};

// The owner of a job sets this flag when the job must not make another request.
using StopFlag = std::shared_ptr<std::atomic<bool>>;

class BucketJob : public Job {
 public:
  Step step() final;
  [[nodiscard]] bool uses_bucket() const final { return true; }

  void set_stop_flag(StopFlag flag) { stop_ = std::move(flag); }

  // The job's other results count only if there is no error.
  [[nodiscard]] const std::optional<BucketError>& error() const { return error_; }
  [[nodiscard]] const Traffic& traffic() const { return traffic_; }

 protected:
  // The bucket outlives the job.
  BucketJob(Bucket& bucket, JobPriority priority) : Job(priority), bucket_(bucket) {}

  // Takes the next step. After an error that may pass, the step is repeated a few times, so it must change nothing
  // before its request has succeeded.
  virtual BucketResult<Step> advance() = 0;

  BucketResult<> put(const std::string& key, BytesView bytes);
  BucketResult<Bytes> get(const std::string& key, std::optional<Bucket::Range> range);
  BucketResult<> remove(const std::string& key);

  // Lists a folder in several steps.
  struct Cursor {
    std::string after{};
    bool is_done = false;
  };
  BucketResult<std::vector<std::string>> list(const std::string& folder, Cursor& cursor,
                                              Bucket::Listed what = Bucket::Listed::objects);
  // Adds the next roots of the folder to `roots`.
  BucketResult<> list_roots(const RemoteFolder& folder, Cursor& cursor, std::vector<UploadId>& roots);

  BucketResult<RootPtr> get_root(const RemoteFolder& folder, const UploadId& upload);
  BucketResult<RootPtr> get_committed_root(const RemoteLog& log);
  BucketResult<IndexPagePtr> get_page(const RemoteFolder& folder, const IndexEntry& entry);
  // The entries point to blocks that follow each other in one object.
  BucketResult<std::vector<Block>> get_blocks(const RemoteFolder& folder, std::span<const IndexEntry> entries);

  [[nodiscard]] Failure<BucketError> damage(const std::string& key, std::string_view why) const;

 private:
  template <class T>
  BucketResult<T> counted(Traffic::Request request, BucketResult<T> result);

  Bucket& bucket_;
  StopFlag stop_;
  std::optional<BucketError> error_;
  int failed_attempts_ = 0;
  Traffic traffic_;
};

}  // namespace ottla::remote
