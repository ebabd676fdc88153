// Jobs that work on whole metadata images. That work grows with the cluster, so it runs outside the event loop. Images
// are immutable, and any thread may read them or drop the last reference.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "core/foundation/io/job.h"
#include "core/metadata/delta.h"
#include "core/protocol/record/decompression_scratch.h"
#include "core/storage/log/replicated_log.h"

namespace ottla {

// Builds an image from a snapshot, or takes an existing image, and computes its changes from an earlier image.
class ImageLoad final : public Job {
 public:
  static constexpr std::string_view kName = "load metadata image";

  // `before` is the image to compute the changes from, or null if nobody needs them.
  ImageLoad(ImagePtr before, ReplicatedLog::Snapshot snapshot);
  ImageLoad(ImagePtr before, ImagePtr image);

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }

  // Returns the approximate cost of all steps, in the units of core/foundation/base/turn_budget.h.
  [[nodiscard]] int64_t work() const { return work_; }
  [[nodiscard]] const std::optional<std::string>& error() const { return error_; }
  [[nodiscard]] const ImagePtr& image() const { return image_; }
  std::unique_ptr<MetadataDelta> take_changes() { return std::move(changes_); }

 private:
  MetadataResult<> apply_some();

  ImagePtr before_;
  // Batches are removed from this snapshot as they are applied to the new image.
  ReplicatedLog::Snapshot snapshot_;
  std::unique_ptr<MetadataDelta> loading_;
  DecompressionScratch scratch_;
  int64_t work_ = 0;
  std::optional<std::string> error_;
  ImagePtr image_;
  std::unique_ptr<MetadataDelta> changes_;
};

// Destroys a delta, which also frees the parts of the previous image that no other image shares.
class DeltaRelease final : public Job {
 public:
  static constexpr std::string_view kName = "release metadata image";

  explicit DeltaRelease(std::unique_ptr<MetadataDelta> delta)
      : Job(JobPriority::background), delta_(std::move(delta)) {}

  Step step() override {
    delta_.reset();
    return Step::done;
  }
  [[nodiscard]] std::string_view name() const override { return kName; }

 private:
  std::unique_ptr<MetadataDelta> delta_;
};

}  // namespace ottla
