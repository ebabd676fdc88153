// Computes a LogDigest, the hashes by which replicas are compared, from the files of a log. It reads in steps of about
// a MiB, and changes nothing.
//
// The digest of keys is a sum of hashes, so neither the order of the keys nor the number of passes affects it. A map
// remembers what each key has added to the sum, and a newer record takes that back. If the keys do not fit into the
// map, the pass begins again for half of all hashes, and further passes do the rest.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/storage/cleanup/compaction_pass.h"
#include "core/storage/log/log_digest.h"

namespace ottla {

class DigestPass final : private SegmentScan::Visitor {
 public:
  struct Input {
    Disk* disk = nullptr;
    std::string directory;
    // These are the segments that overlap the offsets to be hashed, in order.
    std::vector<CompactionSource> sources;
    DigestRange range;
    // Hashing by key skips aborted records, so it needs all aborted transactions that overlap the offset range.
    std::vector<AbortedTransaction> aborted;
    HashSecret secret{};
    size_t map_size_max = 0;
  };
  // Returns the segments to hash from a ready log. The log must not be compacted until they are hashed.
  static std::vector<CompactionSource> sources_of(const Log& log, const DigestRange& range);

  explicit DigestPass(Input input);

  // Runs one step, and returns the number of bytes that it has read. The pass fails if `is_cancelled` is set.
  int64_t step(const std::atomic<bool>& is_cancelled);
  // Must be called before each job. The job's reads may bring damaged bytes into the page cache, so the log has to
  // check those bytes again before it serves them.
  void announce_read(Log& log, int64_t size) const;
  [[nodiscard]] bool is_within_segment() const { return scan_.has_value(); }
  [[nodiscard]] bool has_ended() const { return has_ended_; }
  // Says why the pass has failed. It is empty if digest() is the result.
  [[nodiscard]] const std::string& error() const { return error_; }
  [[nodiscard]] const LogDigest& digest() const { return digest_; }

 private:
  void visit(const BatchView& batch, SegmentContent& content) override;
  void add_batch(const BatchView& batch);
  void add_keys(const BatchView& batch);
  void mark_compacted(Offset start, Offset end);
  void begin_pass();
  void end_pass();
  void fail(std::string_view why);
  [[nodiscard]] std::string source_path() const;

  Input input_;
  LogDigest digest_;
  std::string error_;
  bool has_ended_ = false;
  const std::atomic<bool>* is_cancelled_ = nullptr;

  size_t source_ = 0;
  std::optional<SegmentScan> scan_;
  Offset next_offset_{0};

  // The current pass over the log covers only the keys whose hashes are in [first_hash_, first_hash_ + hash_span_].
  uint64_t first_hash_ = 0;
  uint64_t hash_span_ = UINT64_MAX;
  std::optional<OffsetMap> keys_;
  uint64_t key_sum_ = 0;
  bool is_map_full_ = false;
  std::optional<CompactionTransactions> transactions_;
  DecompressionScratch scratch_;
};

// Runs a pass to the end of a segment, or until it has read `size_max` bytes. The owner starts the next job with the
// same pass.
class DigestJob final : public Job {
 public:
  static constexpr std::string_view kName = "digest log";

  DigestJob(std::unique_ptr<DigestPass> pass, int64_t size_max)
      : Job(JobPriority::background), pass_(std::move(pass)), size_max_(size_max) {}
  Step step() override {
    read_size_ += pass_->step(is_cancelled());
    return pass_->has_ended() || !pass_->is_within_segment() || read_size_ >= size_max_ ? Step::done : Step::more;
  }
  [[nodiscard]] std::string_view name() const override { return kName; }

  [[nodiscard]] int64_t read_size() const { return read_size_; }
  [[nodiscard]] std::unique_ptr<DigestPass> take_pass() { return std::move(pass_); }

 private:
  std::unique_ptr<DigestPass> pass_;
  int64_t size_max_;
  int64_t read_size_ = 0;
};

}  // namespace ottla
