#include "core/replication/controller/image_jobs.h"

#include "core/foundation/model/limits/units.h"
#include "core/protocol/record/batch_view.h"

namespace ottla {

namespace {

int64_t comparison_work(const ImagePtr& image) {
  constexpr size_t kPartitionsPerWork = 16;
  return image == nullptr ? 0
                          : static_cast<int64_t>(image->topic_count() + image->partition_count() / kPartitionsPerWork);
}

}  // namespace

ImageLoad::ImageLoad(ImagePtr before, ReplicatedLog::Snapshot snapshot)
    : Job(JobPriority::metadata),
      before_(std::move(before)),
      snapshot_(std::move(snapshot)),
      loading_(std::make_unique<MetadataDelta>(MetadataImage::empty())) {
  constexpr size_t kSnapshotBytesPerWork = 32;
  work_ = comparison_work(before_) + static_cast<int64_t>(snapshot_.batches.size() / kSnapshotBytesPerWork);
}

ImageLoad::ImageLoad(ImagePtr before, ImagePtr image)
    : Job(JobPriority::metadata), before_(std::move(before)), image_(std::move(image)) {
  work_ = comparison_work(before_) + comparison_work(image_);
}

Job::Step ImageLoad::step() {
  if (loading_ == nullptr) {
    if (before_ != nullptr) changes_ = MetadataDelta::between(std::exchange(before_, nullptr), image_);
    return Step::done;
  }
  const auto applied = apply_some();
  if (applied.ok()) return Step::more;
  error_ = applied.error().text;
  return Step::done;
}

MetadataResult<> ImageLoad::apply_some() {
  Bytes& left = snapshot_.batches;
  size_t size = 0;
  while (size < std::min(left.size(), limits::kMiB)) {
    const auto batch = BatchView::first_of(left.view().from(size));
    size = batch.ok() ? size + batch->size() : left.size();  // the delta says what is wrong
  }
  OTTLA_TRY_DONE(loading_->apply_snapshot(left.view().first(size), scratch_));
  left = left.slice_of(left.view().from(size));
  if (!left.empty()) return {};
  loading_->advance_to(snapshot_.end, snapshot_.epoch);
  OTTLA_TRY(image_, loading_->finish());
  loading_.reset();
  return {};
}

}  // namespace ottla
