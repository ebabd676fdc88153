// Checks the batches that a copier sends from another cluster to a mirror topic, before the leader appends them the way
// a follower would. A follower can trust its leader, but these bytes come from a client. The topic's rules for
// producers do not apply, because the source cluster has already accepted the batches, and they must not change.
#pragma once

#include <string>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/io/job.h"
#include "core/foundation/model/errors.h"
#include "core/foundation/model/ids.h"
#include "core/protocol/record/decompression_scratch.h"

namespace ottla {

class MirrorCheckJob final : public Job {
 public:
  static constexpr std::string_view kName = "mirror check";

  // The batches for one partition.
  struct Run {
    Bytes unchecked;
    // The offset at which the batches checked so far end.
    Offset end;
    ErrorCode error = ErrorCode::none;
    std::string message{};
  };

  MirrorCheckJob(std::vector<Run> runs, size_t uncompressed_size_max)
      : runs_(std::move(runs)), uncompressed_size_max_(uncompressed_size_max) {}

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] const std::vector<Run>& runs() const { return runs_; }

 private:
  // Checks the next batch of one partition, and returns how many bytes that check has read.
  size_t check_next_batch(Run& run);

  std::vector<Run> runs_;
  size_t next_run_ = 0;
  const size_t uncompressed_size_max_;
  DecompressionScratch scratch_;
};

}  // namespace ottla
