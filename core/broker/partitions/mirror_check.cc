#include "core/broker/partitions/mirror_check.h"

#include "core/foundation/model/limits/mirrors.h"
#include "core/foundation/model/limits/units.h"
#include "core/protocol/record/batch_check.h"
#include "core/storage/log/producer_state.h"

namespace ottla {
namespace {

// Checks the rules beyond check_stored() on which the log's offsets and producer state rely. Returns the violation, or
// an empty string if there is none.
std::string_view find_mirror_violation(const BatchView& batch, Offset end) {
  if (batch.base_offset() < end) return "It begins before the end of the previous batch, or of the log.";
  if (batch.next_offset() > Offset(limits::kMirroredOffsetMax)) return "Its offsets are above 2^62.";
  const BatchAttributes attributes = batch.attributes();
  if (attributes.control() &&
      (!attributes.transactional() || batch.record_count() > 1 || batch.compression() != CompressionType::none))
    return "It is a control batch, but not the marker of a transaction.";
  if (batch.has_producer() && !ProducerBatch::of(batch).ok()) return "Its sequence or its marker is malformed.";
  return {};
}

}  // namespace

size_t MirrorCheckJob::check_next_batch(Run& run) {
  const auto refuse = [&](ErrorCode error, std::string_view why) {
    run.error = error;
    run.message = "The batch after offset " + std::to_string(run.end.value()) + " is refused. " + std::string(why);
    run.unchecked = {};
    // It is unknown how much the failed check has read, so it counts as the largest possible batch.
    return uncompressed_size_max_;
  };
  const auto batch = BatchView::first_of(run.unchecked);
  if (!batch.ok()) return refuse(error_code(batch.error().kind), batch_error_message(batch.error().kind));
  const auto facts = check_stored(*batch, scratch_, uncompressed_size_max_);
  if (!facts.ok()) return refuse(error_code(facts.error().kind), batch_error_message(facts.error().kind));
  if (const auto why = find_mirror_violation(*batch, run.end); !why.empty())
    return refuse(ErrorCode::invalid_record, why);
  const size_t size = batch->size();
  run.end = batch->next_offset();
  run.unchecked = run.unchecked.slice(size, run.unchecked.size() - size);
  return size + facts->records_size;
}

Job::Step MirrorCheckJob::step() {
  for (size_t size = 0; next_run_ < runs_.size();) {
    if (size >= limits::kMiB) return Step::more;
    Run& run = runs_[next_run_];
    size += check_next_batch(run);
    if (run.unchecked.empty()) ++next_run_;
  }
  return Step::done;
}

}  // namespace ottla
