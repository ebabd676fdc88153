#include "core/replication/raft/snapshot_file.h"

#include <algorithm>
#include <charconv>

#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/quorum.h"
#include "core/foundation/model/limits/units.h"
#include "core/protocol/record/batch_check.h"
#include "core/protocol/record/batch_patch.h"
#include "core/protocol/record/control_records.h"
#include "core/protocol/record/record_iterator.h"

namespace ottla {

namespace {

constexpr std::string_view kSuffix = ".checkpoint";
constexpr size_t kOffsetDigits = 20;
constexpr size_t kEpochDigits = 10;

void append_digits(std::string& name, int64_t number, size_t digits) {
  char text[kOffsetDigits];
  const auto [end, error] = std::to_chars(text, text + sizeof text, number);
  name.append(digits - static_cast<size_t>(end - text), '0').append(text, end);
}

template <class T>
std::optional<T> read_digits(std::string_view text) {
  T number{};
  if (!std::all_of(text.begin(), text.end(), [](char c) { return c >= '0' && c <= '9'; })) return std::nullopt;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() ? std::optional(number) : std::nullopt;
}

// Gives the batches the offsets from `next` on.
void append_snapshot_batches(BytesView batches, LeaderEpoch epoch, Offset& next, BytesBuffer& out) {
  while (!batches.empty()) {
    const auto batch = BatchView::first_of(batches);
    OTTLA_ASSERT(batch.ok());
    batches = batches.from(batch->size());
    const size_t start = out.size();
    out.append(batch->bytes());
    const std::span<uint8_t> copy(out.data() + start, batch->size());
    set_base_offset(copy, next);
    set_leader_epoch(copy, epoch);
    next += int64_t{batch->last_offset_delta()} + 1;
  }
}

// Which records a control batch of a snapshot has.
struct ControlRecords {
  bool header = false;
  bool footer = false;
};
FormatResult<ControlRecords> read_control(const BatchView& batch, DecompressionScratch& scratch,
                                          QuorumMembers& members) {
  ControlRecords found;
  RecordIterator records(batch, scratch);
  RecordView record;
  bool first = true;
  while (true) {
    const auto more = records.next(record);
    if (!more.ok()) return Failure(FormatError::bad_text);
    if (!*more) return found;
    const auto type = record.has_key() ? read_control_key(*record.key()) : ControlRecordType::unknown;
    if (!type.ok()) return Failure(FormatError::bad_text);
    if (*type == ControlRecordType::snapshot_header) found.header = first;
    if (*type == ControlRecordType::snapshot_footer) found.footer = true;
    if (*type == ControlRecordType::kraft_voters && record.has_value()) {
      OTTLA_TRY(members, read_voters(*record.value()));
    }
    first = false;
  }
}

}  // namespace

std::string snapshot_file_name(const SnapshotId& id) {
  OTTLA_ASSERT(id.is_valid(), id.end, id.epoch);
  std::string name;
  append_digits(name, id.end.value(), kOffsetDigits);
  name += '-';
  append_digits(name, id.epoch.value(), kEpochDigits);
  return name.append(kSuffix);
}

std::optional<SnapshotId> parse_snapshot_file_name(std::string_view name) {
  if (name.size() != kOffsetDigits + 1 + kEpochDigits + kSuffix.size() || !name.ends_with(kSuffix)) return std::nullopt;
  if (name[kOffsetDigits] != '-') return std::nullopt;
  const auto end = read_digits<int64_t>(name.substr(0, kOffsetDigits));
  const auto epoch = read_digits<int32_t>(name.substr(kOffsetDigits + 1, kEpochDigits));
  if (!end.has_value() || !epoch.has_value()) return std::nullopt;
  return SnapshotId{.end = Offset(*end), .epoch = LeaderEpoch(*epoch)};
}

void encode_snapshot(const ReplicatedLog::Snapshot& snapshot, const QuorumMembers& members, Timestamp now,
                     BytesBuffer& out) {
  BatchBuilder builder;
  Offset next(append_snapshot_start(members, snapshot.last_timestamp, snapshot.epoch, now, builder, out));
  append_snapshot_batches(snapshot.batches, snapshot.epoch, next, out);
  append_snapshot_end(next, snapshot.epoch, now, builder, out);
}

FormatResult<Bytes> decode_snapshot(const SnapshotId& id, const Bytes& bytes, QuorumMembers& members) {
  DecompressionScratch scratch;
  size_t records_start = 0;
  Offset next(0);
  for (BytesView rest = bytes; !rest.empty();) {
    const auto batch = BatchView::first_of(rest);
    if (!batch.ok()) return Failure(FormatError::size_mismatch);
    if (!check_stored(*batch, scratch).ok()) return Failure(FormatError::bad_checksum);
    if (batch->base_offset() != next || batch->leader_epoch() != id.epoch) return Failure(FormatError::bad_identity);
    const bool first = rest.size() == bytes.size();
    const size_t start = bytes.size() - rest.size();
    next = batch->next_offset();
    rest = rest.from(batch->size());
    if (!batch->attributes().control()) {
      if (first) return Failure(FormatError::bad_text);
      continue;
    }
    OTTLA_TRY(const ControlRecords found, read_control(*batch, scratch, members));
    if (found.header != first || found.footer != rest.empty()) return Failure(FormatError::bad_text);
    // There are control batches at the two ends, and nowhere else.
    if (found.footer) return bytes.slice(records_start, start - records_start);
    if (!first) return Failure(FormatError::bad_text);
    records_start = bytes.size() - rest.size();
  }
  return Failure(FormatError::too_short);
}

Job::Step QuorumFilesRead::step() { return has_listed_ ? read_newest() : list_files(); }

Job::Step QuorumFilesRead::list_files() {
  has_listed_ = true;
  const auto bytes =
      read_whole_file(disk_, directory_ + "/" + std::string(kQuorumStateFile), limits::kQuorumStateSizeMax);
  if (bytes.ok()) {
    auto state = decode_quorum_state(*bytes);
    state_damaged_ = !state.ok();
    if (state.ok()) state_ = std::move(*state);
  } else if (bytes.error() == IoError::too_large || bytes.error() == IoError::short_read) {
    state_damaged_ = true;
  } else if (bytes.error() != IoError::not_found) {
    error_ = bytes.error();
    return Step::done;
  }
  const auto entries = disk_.list(directory_);
  if (!entries.ok()) {
    error_ = entries.error();
    return Step::done;
  }
  for (const DirectoryEntry& entry : *entries) {
    if (entry.is_directory) continue;
    if (const auto id = parse_snapshot_file_name(entry.name)) unread_.push_back(*id);
  }
  std::sort(unread_.begin(), unread_.end());
  return unread_.empty() ? Step::done : Step::more;
}

// Reads snapshots from the newest on, until one is good. Older ones count as good until they are needed.
Job::Step QuorumFilesRead::read_newest() {
  const SnapshotId id = unread_.back();
  unread_.pop_back();
  const auto bytes = read_whole_file(disk_, directory_ + "/" + snapshot_file_name(id), limits::kSnapshotSizeMax);
  if (!bytes.ok() && bytes.error() != IoError::too_large && bytes.error() != IoError::short_read) {
    error_ = bytes.error();
    return Step::done;
  }
  QuorumMembers members;
  const auto batches =
      bytes.ok() ? decode_snapshot(id, *bytes, members) : FormatResult<Bytes>(Failure(FormatError::size_mismatch));
  if (!batches.ok()) {
    damaged_.push_back(id);
    return unread_.empty() ? Step::done : Step::more;
  }
  members_ = members;
  snapshot_ = ReplicatedLog::Snapshot{.end = id.end, .epoch = id.epoch, .last_timestamp = {}, .batches = *batches};
  valid_ = std::exchange(unread_, {});
  valid_.push_back(id);
  return Step::done;
}

Job::Step VoteSave::step() {
  if (std::exchange(is_directory_new_, false)) {
    const auto synced = disk_.sync_directory(parent_path(directory_));
    if (synced.ok()) return Step::more;
    error_ = synced.error();
    return Step::done;
  }
  BytesBuffer bytes;
  encode_quorum_state(state_, bytes);
  const auto written = replace_file(disk_, directory_ + "/" + std::string(kQuorumStateFile), bytes.view());
  if (!written.ok()) error_ = written.error();
  return Step::done;
}

// Returns true when the file is complete.
bool SnapshotSave::encode_some() {
  constexpr size_t kStepSize = limits::kMiB;
  BatchBuilder builder;
  if (bytes_.empty()) {
    next_offset_ =
        Offset(append_snapshot_start(members_, snapshot_.last_timestamp, snapshot_.epoch, now_, builder, bytes_));
    append_snapshot_batches(snapshot_.batches, snapshot_.epoch, next_offset_, bytes_);
  }
  for (const size_t step_end = bytes_.size() + kStepSize; snapshot_.next_batch != nullptr;) {
    if (bytes_.size() >= step_end) return false;
    const Bytes batch = snapshot_.next_batch();
    append_snapshot_batches(batch, snapshot_.epoch, next_offset_, bytes_);
    if (batch.empty()) snapshot_.next_batch = nullptr;  // what it holds is freed here, and not on the loop
  }
  append_snapshot_end(next_offset_, snapshot_.epoch, now_, builder, bytes_);
  return true;
}

Job::Step SnapshotSave::step() {
  if (!saved_) {
    if (!encode_some()) return Step::more;
    const BytesBuffer bytes = std::move(bytes_);
    const auto written = replace_file(disk_, directory_ + "/" + snapshot_file_name(id()), bytes.view());
    if (!written.ok()) {
      error_ = written.error();
      // Half a snapshot would only take space on a disk that may be full.
      (void)disk_.unlink(directory_ + "/" + snapshot_file_name(id()) + std::string(kReplacementSuffix)).ok();
      return Step::done;
    }
    saved_ = true;
  } else if (unlinked_ < obsolete_.size()) {
    // If one cannot be deleted, the next start finds it, and a later snapshot deletes it.
    (void)disk_.unlink(directory_ + "/" + snapshot_file_name(obsolete_[unlinked_++])).ok();
  }
  return unlinked_ == obsolete_.size() ? Step::done : Step::more;
}

Job::Step SnapshotChunkRead::step() {
  if (const auto done = read(); !done.ok()) error_ = done.error();
  return Step::done;
}

IoResult<> SnapshotChunkRead::read() {
  constexpr int64_t kChunkSizeMax = 256 * static_cast<int64_t>(limits::kKiB);
  OTTLA_TRY(const FilePtr file, disk_.open(directory_ + "/" + snapshot_file_name(id_), Access::read));
  OTTLA_TRY(size_, file->size());
  if (position_ < 0 || position_ >= size_) return Failure(IoError(IoError::short_read, IoOperation::read));
  BytesBuffer bytes;
  bytes.resize(static_cast<size_t>(std::min(size_ - position_, kChunkSizeMax)));
  OTTLA_TRY(const size_t count, file->read(position_, std::span<uint8_t>(bytes.data(), bytes.size())));
  if (count != bytes.size()) return Failure(IoError(IoError::short_read, IoOperation::read));
  bytes_ = bytes.freeze();
  return {};
}

Job::Step SnapshotStore::step() {
  const auto batches = decode_snapshot(id_, bytes_, members_);
  is_damaged_ = !batches.ok();
  if (is_damaged_) return Step::done;
  snapshot_ = {.end = id_.end, .epoch = id_.epoch, .last_timestamp = {}, .batches = *batches};
  const auto written = replace_file(disk_, directory_ + "/" + snapshot_file_name(id_), bytes_);
  if (!written.ok()) {
    error_ = written.error();
    return Step::done;
  }
  // If one cannot be deleted, the next start finds it, and a later snapshot deletes it.
  for (const SnapshotId& old : obsolete_) {
    if (old != id_) (void)disk_.unlink(directory_ + "/" + snapshot_file_name(old)).ok();
  }
  return Step::done;
}

}  // namespace ottla
