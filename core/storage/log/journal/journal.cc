#include "core/storage/log/journal/journal.h"

#include <algorithm>
#include <utility>

#include "core/foundation/model/limits/log.h"
#include "core/foundation/model/limits/units.h"
#include "core/foundation/model/topic_name.h"
#include "core/storage/log/journal/frame_job.h"

namespace ottla {
namespace {

constexpr Duration kJournalDelays[] = {Duration(), Duration::from_ms(100), Duration::from_s(1)};  // by Urgency
constexpr Duration kFrameRetryDelay = Duration::from_ms(100);
constexpr uint32_t kFrameFailuresMax = 3;
constexpr int64_t kGrowthStepMin = 128 * limits::kKiB;
constexpr int64_t kJournalReserveSize = 64 * limits::kKiB;
constexpr int64_t kUsualManifestSize = 256;
constexpr int64_t kRecordOverheadSize = 128;
// A copy takes memory until its segment is synced. So it counts as this much more, which limits their number.
constexpr int64_t kCopyCharge = 256;

}  // namespace

Journal::Journal(Disk& disk, Jobs& jobs, LogSink& sink, Entropy& entropy, int64_t file_size_max)
    : disk_(disk), jobs_(jobs), sink_(sink), entropy_(entropy), file_size_max_(file_size_max) {
  OTTLA_ASSERT(file_size_max >= 4 * kFrameAlignment, file_size_max);
}

Journal::~Journal() = default;

void Journal::open(JournalEnd end) {
  OTTLA_ASSERT(files_.empty() && records_.empty());
  files_ = std::move(end.files);
  last_id_ = end.last_id;
  position_ = end.last_served;
  last_frame_ = durable_frame_ = end.last_frame;
  if (files_.empty()) return add_file();
  OTTLA_ASSERT(end.position % kFrameAlignment == 0 && end.checkpoint_size <= end.position, end.position);
  open_.position = end.position;
  open_.size = end.file_size;
  open_.manifests_size = end.checkpoint_size;
  open_.is_checkpointed = end.is_checkpointed;
}

void Journal::add_file() {
  std::array<uint8_t, sizeof(uint64_t)> salt{};
  entropy_.fill(salt);
  // A salt of zero would be found in every unused block.
  files_.push_back(
      {.number = files_.empty() ? 1 : files_.back().number + 1, .salt = load_be<uint64_t>(salt.data()) | 1});
  older_size_ += open_.position;
  open_ = {};
  spare_size_ = 0;
}

// --- Records

JournalRecord& Journal::begin_record(RecordKind kind, ManifestId id, const LogStatus& status) {
  record_.reset(kind, id, status);
  return record_;
}

void Journal::note_record(ManifestId id, Urgency urgency) {
  OTTLA_ASSERT(id != ManifestId() && id <= last_id_, id, last_id_);
  logs_.add(id);
  if (std::ssize(records_) >= growth_step() / 2) urgency = Urgency::now;
  due_ = std::min(due_, now_ + kJournalDelays[static_cast<size_t>(urgency)]);
}

// The controller writes positions into the metadata log, so that log must not change them.
void Journal::note_change(const LogManifest& manifest) {
  changes_partitions_ |= broker_epoch_ >= 0 && manifest.partition.topic != kMetadataTopic;
}

JournalAddress Journal::address() const {
  const size_t position = static_cast<size_t>(open_.position) + kFrameHeaderSize + records_.size();
  OTTLA_ASSERT(position <= UINT32_MAX, position);
  return {.file = files_.back().number, .position = static_cast<uint32_t>(position)};
}

void Journal::append(const JournalRecord& record, LogManifest& manifest, Urgency urgency) {
  OTTLA_ASSERT(record.kind != RecordKind::batches || is_idle());
  OTTLA_ASSERT(
      record.status.change_count == manifest.status.change_count + (record.kind == RecordKind::replace ? 1 : 0),
      record.status.change_count, manifest.status.change_count);
  const Offset end_before = manifest.end();
  const int64_t count_before = std::ssize(manifest.segments);
  encode_record(record, records_);
  const bool fits = apply(record, address(), manifest);
  OTTLA_ASSERT(fits, text(record.kind), manifest.partition.topic, manifest.partition.partition);
  OTTLA_ASSERT(manifest.end() >= end_before, manifest.end(), end_before);  // only a truncation lowers it
  note_record(record.id, urgency);
  note_change(manifest);
  open_.added_size += (std::ssize(manifest.segments) - count_before) * int64_t{kEncodedEntrySize};
  open_.copy_count += record.batches.empty() ? 0 : 1;
  for (const BytesView part : record.batches) metrics_.copied_size += part.size();
}

void Journal::append_manifest(RecordKind kind, const LogManifest& manifest, Urgency urgency) {
  OTTLA_ASSERT(kind != RecordKind::truncate || (manifest.status.intent == Intent::truncate && manifest.copies.empty()));
  const int64_t before = std::ssize(records_);
  encode_record(kind, manifest, records_);
  // An import may find any number of segments.
  open_.added_size += std::max<int64_t>(std::ssize(records_) - before - kUsualManifestSize, 0);
  open_.added_size += kind == RecordKind::create ? kUsualManifestSize : 0;
  note_record(manifest.id, urgency);
  note_change(manifest);
}

void Journal::append_removal(const LogManifest& manifest) {
  encode_record(begin_record(RecordKind::remove, manifest.id, manifest.status), records_);
  note_record(manifest.id, Urgency::now);
  syncs_names_ = true;
}

void Journal::defer(LogNumber log, Urgency urgency) {
  deferred_.push_back(log);
  due_ = std::min(due_, now_ + kJournalDelays[static_cast<size_t>(urgency)]);
}

std::optional<LogNumber> Journal::take_deferred() {
  if (deferred_.empty()) return std::nullopt;
  const LogNumber log = deferred_.front();
  deferred_.pop_front();
  return log;
}

FrameNumber Journal::await(const JournalWaiter& waiter) {
  OTTLA_ASSERT(!records_.empty() && due_ <= now_);
  waiters_.push_back(waiter);
  return next_frame();
}

// --- Space

int64_t Journal::used_size() const { return open_.position - open_.manifests_size + open_.copy_count * kCopyCharge; }

int64_t Journal::reserve_size() const { return std::min(kJournalReserveSize, file_size_max_ / 4); }

// A journal that is hardly used stays small.
int64_t Journal::growth_step() const {
  return std::min(
      {std::max(open_.position, kGrowthStepMin), int64_t{limits::kJournalRoundSizeMax}, file_size_max_ / 4});
}

int64_t Journal::copy_size_max() const {
  const bool is_full = (used_size() >= file_size_max_ && !open_.is_checkpointed) || open_.cannot_grow ||
                       files_.size() > limits::kJournalFilesMax;
  if (is_full || failed_ != nullptr) return 0;
  return growth_step() / 2;
}

// The space is allocated already, so a full disk cannot hold up a frame with copies.
bool Journal::has_room(int64_t copy_size) const {
  const int64_t size = std::ssize(records_) + kRecordOverheadSize + copy_size;
  return size <= int64_t{limits::kJournalRoundSizeMax} && open_.position + size + reserve_size() <= open_.size;
}

// --- Frames

Instant Journal::due() const {
  if (is_writing()) return Instant::never();
  return failed_ != nullptr ? retry_at_ : due_;
}

std::unique_ptr<FrameJob> Journal::make_frame() {
  OTTLA_ASSERT(!is_writing());
  if (failed_ != nullptr) return std::move(failed_);
  OTTLA_ASSERT(last_frame_ == durable_frame_, last_frame_, durable_frame_);
  OTTLA_ASSERT(!frees_files_ || open_.is_checkpointed);
  auto frame = written_ != nullptr ? std::move(written_) : std::make_unique<FrameJob>(disk_);
  frame->body.clear();
  frame->waiters.clear();
  frame->to_free.clear();
  std::swap(frame->body, records_);
  std::swap(frame->waiters, waiters_);
  frame->file_name = files_.back();
  frame->file = open_.file;
  frame->file_size = open_.size;
  frame->is_first = open_.position == 0;
  frame->position = open_.position;
  frame->header = {.salt = files_.back().salt,
                   .number = ++last_frame_,
                   .body_size = static_cast<uint32_t>(frame->body.size()),
                   .logs = std::exchange(logs_, {}),
                   .position = position_};
  if (std::exchange(changes_partitions_, false)) frame->header.position = {broker_epoch_, last_frame_};
  frame->has_copies = std::exchange(frame->copied_size, metrics_.copied_size) != metrics_.copied_size;
  frame->syncs_names = std::exchange(syncs_names_, false);
  open_.position += frame_size(frame->body.size());
  frame->size_min = open_.position + reserve_size() + growth_step();
  frame->size_wanted = frame->size_min + growth_step();
  frame->ends_checkpoint = std::exchange(frees_files_, false);
  if (frame->ends_checkpoint) {
    std::copy_if(files_.begin(), files_.end() - 1, std::back_inserter(frame->to_free),
                 [&](const JournalFile& file) { return !needed_files_.contains(file.number); });
  }
  const int64_t spare_size = 2 * reserve_size() + open_.manifests_size + std::max<int64_t>(open_.added_size, 0);
  frame->spare_size = open_.is_checkpointed && spare_size > spare_size_ ? spare_size + spare_size / 2 : 0;
  // Only the last frame can be in doubt after a crash. So a frame that somebody waits for does not stay the last.
  const bool needs_next = !frame->waiters.empty() || !deferred_.empty();
  due_ = needs_next ? now_ + kJournalDelays[static_cast<size_t>(Urgency::soon)] : Instant::never();
  return frame;
}

void Journal::write_frame(JobPriority priority) {
  std::unique_ptr<FrameJob> frame = make_frame();
  frame->set_priority(priority);
  job_ = jobs_.start(std::move(frame));
}

IoResult<> Journal::write_frame_now() {
  OTTLA_ASSERT(waiters_.empty());
  const std::unique_ptr<FrameJob> frame = make_frame();
  run_to_completion(*frame);
  if (frame->error.has_value()) return Failure(*frame->error);
  on_written(*frame);
  return {};
}

std::optional<Journal::Completion> Journal::completed(JobId id, JobResult& job) {
  if (job_ != id) return std::nullopt;
  job_.reset();
  FrameJob& frame = finished<FrameJob>(*job);
  std::unique_ptr<FrameJob> owned(static_cast<FrameJob*>(job.release()));
  if (const std::optional<IoError> error = frame.error) {
    on_failed(std::move(owned));
    return Completion{.error = error, .waiters = {}};
  }
  on_written(frame);
  // A checkpoint's frames may be large.
  if (frame.body.capacity() > 2 * limits::kJournalRoundSizeMax) frame.body = BytesBuffer();
  std::swap(frame.waiters, notified_);
  written_ = std::move(owned);
  return Completion{.error = std::nullopt, .waiters = notified_};
}

void Journal::on_written(FrameJob& frame) {
  OTTLA_ASSERT(frame.header.number == durable_frame_ + 1, frame.header.number, durable_frame_);
  OTTLA_ASSERT(frame.file_name.number == files_.back().number && frame.file_size >= open_.position, frame.file_size);
  durable_frame_ = frame.header.number;
  position_ = frame.header.position;
  failure_count_ = 0;
  open_.file = std::move(frame.file);
  open_.size = frame.file_size;
  open_.cannot_grow = frame.file_size < frame.size_min;
  spare_size_ = std::max(spare_size_, frame.spare_size);
  for (const JournalFile& freed : frame.to_free) {
    OTTLA_ASSERT(!needed_files_.contains(freed.number) && freed.number < files_.back().number, freed.number);
    std::erase_if(files_, [&](const JournalFile& file) { return file.number == freed.number; });
  }
  if (files_.size() == 1) older_size_ = 0;
  ++metrics_.frame_count;
  metrics_.written_size += static_cast<uint64_t>(frame_size(frame.body.size()));
}

// The first attempts follow at once. A full disk is no failure of the disk, and neither is a lack of descriptors.
void Journal::on_failed(std::unique_ptr<FrameJob> frame) {
  OTTLA_ASSERT(failed_ == nullptr && frame->header.number == durable_frame_ + 1, frame->header.number, durable_frame_);
  const IoError error = *frame->error;
  const std::string what = describe(error, frame->file_name.name());
  if (error == IoError::no_space && frame->file_size < open_.position && open_.is_checkpointed && !frame->is_first &&
      !frame->ends_checkpoint && !frees_files_) {
    // The disk is full, and the spare file has the space that this one lacks. A frame with copies always fits.
    OTTLA_ASSERT(!frame->has_copies, frame->file_size, open_.position);
    add_file();
    open_.is_checkpointed = false;
    open_.position = frame->size_min = frame->size_wanted = frame_size(frame->body.size());
    frame->file_name = files_.back();
    frame->header.salt = files_.back().salt;
    frame->file.reset();
    frame->position = frame->file_size = frame->spare_size = 0;
    frame->is_first = true;
    retry_at_ = now_;
    failed_ = std::move(frame);
    return;
  }
  if (failure_count_++ == 0) sink_.warn("cannot write the journal; retrying", {{"error", what}});
  const bool is_late = failure_count_ > kFrameFailuresMax;
  if (is_late && error != IoError::no_space && error != IoError::too_many_files) failure_ = what;
  retry_at_ = is_late ? now_ + kFrameRetryDelay : now_;
  failed_ = std::move(frame);
}

// --- Checkpoints

bool Journal::needs_checkpoint() const { return !open_.is_checkpointed || used_size() >= file_size_max_; }

void Journal::begin_checkpoint() {
  OTTLA_ASSERT(is_idle() && !frees_files_);
  if (open_.is_checkpointed && open_.position > 0) add_file();
  open_.is_checkpointed = false;
  needed_files_.clear();
}

void Journal::append_to_checkpoint(const LogManifest& manifest) {
  OTTLA_ASSERT(!open_.is_checkpointed);
  const size_t before = records_.size();
  encode_record(RecordKind::manifest, manifest, records_);
  note_record(manifest.id, Urgency::now);
  open_.manifests_size += static_cast<int64_t>(records_.size() - before);
  for (const JournalCopy& copy : manifest.copies) needed_files_.insert(copy.address.file);
}

void Journal::end_checkpoint(bool is_shutdown) {
  OTTLA_ASSERT(!open_.is_checkpointed);
  encode_record(begin_record(is_shutdown ? RecordKind::shutdown : RecordKind::checkpoint, {}, {}), records_);
  due_ = now_;
  open_.is_checkpointed = frees_files_ = true;
  ++metrics_.checkpoint_count;
}

JournalMetrics Journal::metrics() const {
  JournalMetrics metrics = metrics_;
  metrics.size = older_size_ + open_.position;
  return metrics;
}

}  // namespace ottla
