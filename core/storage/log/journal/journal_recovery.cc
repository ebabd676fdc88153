#include "core/storage/log/journal/journal_recovery.h"

#include <algorithm>
#include <map>
#include <utility>

#include "core/foundation/base/crc32c.h"
#include "core/foundation/model/limits/log.h"
#include "core/foundation/model/limits/units.h"
#include "core/protocol/record/batch_view.h"
#include "core/storage/log/load/partition_directory.h"

namespace ottla {
namespace {

class JournalReplay {
 public:
  JournalReplay(Disk& disk, Marks& marks, bool was_stopped) : disk_(disk), marks_(marks), was_stopped_(was_stopped) {}

  IoResult<> read(const JournalFile& name, bool is_last) {
    JournalEnd& end = found_.end;
    OTTLA_TRY(const FilePtr file, disk_.open(name.name(), Access::read));
    OTTLA_TRY(end.file_size, file->size());
    end.position = end.last_position = end.checkpoint_size = 0;
    end.is_checkpointed = name.number == 1;
    found_.ends_with_shutdown = false;
    FrameReader frames(*file, end.file_size, name.salt);
    // After a clean shutdown no frame can follow, so the unused rest of the file need not be searched.
    while (!(is_last && was_stopped_ && found_.ends_with_shutdown && is_last_frame(*file, name))) {
      OTTLA_TRY(const std::optional<FrameReader::Frame> frame, frames.next());
      if (!frame.has_value()) break;
      if (take(*frame, name.number)) end.last_position = frame->position;
    }
    return {};
  }

  RecoveredJournal finish(std::vector<JournalFile> files) {
    if (bad_frame_.has_value()) marks_.hit(Mark::last_frame_bad);
    for (auto& [id, log] : logs_) {
      log.is_in_doubt |= bad_frame_.has_value() && bad_frame_->has(id);
      found_.logs.push_back(std::move(log));
    }
    found_.ends_with_shutdown &= !bad_frame_.has_value();
    found_.end.files = std::move(files);
    return std::move(found_);
  }

 private:
  // The next start continues in the same file. So a shutdown's frame may be followed by those of a later process.
  [[nodiscard]] bool is_last_frame(const File& file, const JournalFile& name) const {
    const int64_t position = found_.end.position;
    std::array<uint8_t, kFrameHeaderSize> head{};
    if (!read_exactly(file, position, head).ok()) return false;
    std::array<uint8_t, sizeof name.salt> salt{};
    store_be(salt.data(), name.salt);
    return std::search(head.begin(), head.end(), salt.begin(), salt.end()) == head.end();
  }

  // Returns whether the frame is intact.
  bool take(const FrameReader::Frame& frame, uint32_t file) {
    JournalEnd& end = found_.end;
    if (frame.condition == FrameReader::Condition::bad_header) {
      bad_frame_ = LogFilter::all();
      return false;
    }
    if (frame.header.number != end.last_frame + 1) {
      // Either frames are damaged, or a checkpoint has freed their file. In that case whole manifests follow.
      const bool is_known = bad_frame_.has_value() && frame.header.number == end.last_frame + 2;
      lose_records(is_known ? *bad_frame_ : LogFilter::all());
    }
    bad_frame_.reset();
    end.last_frame = frame.header.number - 1;
    end.position = frame.position;
    found_.ends_with_shutdown = false;
    if (frame.condition == FrameReader::Condition::bad_body) {
      bad_frame_ = frame.header.logs;
      return false;
    }
    ++end.last_frame;
    end.last_served = frame.header.position;
    end.position += frame_size(frame.body.size());
    for (ByteReader body(frame.body); body.left() > 0;) {
      if (!decode_record(body, record_)) {
        lose_records(LogFilter::all());
        return true;
      }
      const size_t position = static_cast<size_t>(frame.position) + kFrameHeaderSize + frame.body.size() - body.left();
      take_record({.file = file, .position = static_cast<uint32_t>(position)});
    }
    return true;
  }

  void take_record(JournalAddress at) {
    JournalEnd& end = found_.end;
    end.last_id = std::max(end.last_id, record_.id);
    found_.ends_with_shutdown = record_.kind == RecordKind::shutdown;
    if (ends_checkpoint(record_.kind)) {
      // A log that this file does not name was removed, in a file that is freed.
      std::erase_if(logs_, [&](const auto& entry) { return entry.second.file != at.file; });
      end.is_checkpointed = true;
      end.checkpoint_size = end.position;
    } else if (has_manifest(record_.kind)) {
      logs_[record_.id] = {.manifest = std::move(record_.manifest), .is_in_doubt = false, .file = at.file};
    } else if (record_.kind == RecordKind::remove) {
      logs_.erase(record_.id);
    } else if (const auto found = logs_.find(record_.id); found != logs_.end()) {
      found->second.file = at.file;
      if (!apply(record_, at, found->second.manifest)) lose_manifest(found->second);
    }
  }

  void lose_records(const LogFilter& filter) {
    for (auto& [id, log] : logs_) {
      if (filter.has(id)) lose_manifest(log);
    }
  }

  static void lose_manifest(RecoveredLog& log) {
    log.manifest.begin_import(Offset(0));
    log.is_in_doubt = true;
  }

  Disk& disk_;
  Marks& marks_;
  const bool was_stopped_;
  RecoveredJournal found_;
  std::map<ManifestId, RecoveredLog> logs_;
  std::optional<LogFilter> bad_frame_;  // since the last intact frame
  JournalRecord record_;
};

// A batch's checksum leaves out its base offset and its leader epoch. Returns whether the two say that the same records
// were stored again later. They are damaged instead if no segment can span the distance, as after a torn write, or if
// `rest` does not confirm them. A power cut may have torn it, and then only the copies have the acknowledged batches.
bool is_stored_again(const BatchView& stored, const BatchView& copy, BytesView rest, bool is_last_copy) {
  if (stored.base_offset() < copy.base_offset() || stored.leader_epoch() < copy.leader_epoch()) return false;
  if (stored.base_offset() == copy.base_offset() && stored.leader_epoch() == copy.leader_epoch()) return false;
  if (stored.base_offset() - copy.base_offset() > INT32_MAX || !stored.crc_matches()) return false;
  const auto next = BatchView::first_of(rest);
  if (!next.ok()) return rest.empty() && is_last_copy;
  return next->base_offset() > stored.last_offset() && next->leader_epoch() >= stored.leader_epoch();
}

// Whether the first batch that differs from its copy is one that compaction or a later leader has written. No crash
// leaves that. So the journal is older than the file, and the side file that would say so is missing.
IoResult<bool> has_later_batch(const File& file, int64_t size, int64_t position, BytesView copies, bool is_import) {
  BytesBuffer bytes;
  bytes.resize(std::min(static_cast<size_t>(size - position), copies.size() + limits::kMiB));
  OTTLA_TRY_DONE(read_exactly(file, position, {bytes.data(), bytes.size()}));
  for (size_t at = 0;;) {
    const auto copy = BatchView::first_of(copies.from(at));
    const auto stored = BatchView::first_of(bytes.view().from(at));
    if (!copy.ok() || !stored.ok()) return false;
    if (stored->size() == copy->size() && stored->crc() == copy->crc()) {
      at += copy->size();
      // An import has no checksum of the segment, so it would serve a damaged header that stays.
      if (!is_import && is_stored_again(*stored, *copy, bytes.view().from(at), at == copies.size())) return true;
      continue;
    }
    return stored->crc_matches() &&
           (stored->base_offset() > copy->base_offset() || stored->leader_epoch() > copy->leader_epoch() ||
            stored->record_count() <= stored->last_offset_delta());
  }
}

}  // namespace

std::vector<JournalFile> find_journal_files(const std::vector<DirectoryEntry>& entries) {
  std::vector<JournalFile> files;
  for (const DirectoryEntry& entry : entries) {
    if (const auto file = JournalFile::parse(entry.name); file.has_value() && !entry.is_directory)
      files.push_back(*file);
  }
  return files;
}

IoResult<> rewrite_last_frame(Disk& disk, const JournalEnd& end) {
  OTTLA_TRY(const FilePtr file, disk.open(end.files.back().name(), Access::read_write));
  BytesBuffer frame;
  frame.resize(static_cast<size_t>(std::min(end.position, end.file_size) - end.last_position));
  OTTLA_TRY_DONE(read_exactly(*file, end.last_position, {frame.data(), frame.size()}));
  // A full disk must not keep the node from starting.
  const IoResult<> written = file->write(end.last_position, frame.view());
  if (!written.ok() && written.error() != IoError::no_space) return written;
  OTTLA_TRY_DONE(file->sync());
  return disk.sync_directory("");
}

IoResult<RecoveredJournal> read_journal(Disk& disk, Marks& marks, std::vector<JournalFile> files, bool was_stopped) {
  OTTLA_ASSERT(std::ranges::is_sorted(files, {}, &JournalFile::number));
  JournalReplay replay(disk, marks, was_stopped);
  for (const JournalFile& file : files) OTTLA_TRY_DONE(replay.read(file, &file == &files.back()));
  return replay.finish(std::move(files));
}

RedoJob::RedoJob(Disk& disk, Marks& marks, std::vector<JournalFile> files, const LogManifest& manifest, bool syncs)
    : disk_(disk),
      marks_(marks),
      files_(std::move(files)),
      directory_(manifest.partition.text()),
      topic_id_(manifest.topic_id),
      change_count_(manifest.status.change_count),
      copies_(manifest.copies),
      is_new_(manifest.status.is_new),
      is_import_(manifest.needs_import()),
      syncs_(syncs) {
  OTTLA_ASSERT(!copies_.empty(), directory_);
}

Job::Step RedoJob::step() {
  const IoResult<> done = redo_segment();
  if (!done.ok()) error_ = done.error();
  if (done.ok() && next_ < copies_.size()) return Step::more;
  journal_.reset();
  return Step::done;
}

IoResult<> RedoJob::redo_segment() {
  const PartitionDirectory directory{.disk = disk_, .marks = marks_, .name = directory_};
  if (next_ == 0) {
    OTTLA_TRY(const bool is_newer, has_changed_since(directory, topic_id_, change_count_ + 1));
    if (is_newer) next_ = copies_.size();
    if (is_newer) return {};
    if (syncs_ && is_new_) OTTLA_TRY_DONE(disk_.sync_directory(""));
  }
  const JournalCopy& first = copies_[next_];
  const size_t start = next_;
  while (next_ < copies_.size() && copies_[next_].base == first.base) ++next_;
  const std::string path = directory.path(first.base, kLogSuffix);
  auto opened = disk_.open(path, Access::read_write);
  if (!opened.ok() && opened.error() == IoError::not_found) {
    if (first.position > 0) return {};  // the load reports that synced bytes are missing
    opened = disk_.create(path);
  }
  OTTLA_TRY(const FilePtr file, std::move(opened));
  OTTLA_TRY(int64_t size, file->size());
  BytesBuffer run;  // neighbours are written together
  int64_t position = first.position;
  bool is_superseded = false;
  const auto write_run = [&]() -> IoResult<> {
    if (run.empty() || position > size || is_superseded) return {};
    OTTLA_TRY(is_superseded, has_later_batch(*file, size, position, run.view(), is_import_));
    if (is_superseded) return {};  // the load reports that the file differs from the journal
    size = std::max(size, position + std::ssize(run));
    marks_.hit(Mark::copy_redone);
    return file->write(position, run.view());
  };
  for (size_t index = start; index < next_; ++index) {
    const JournalCopy& copy = copies_[index];
    if (copy.position != position + std::ssize(run) || run.size() >= limits::kJournalRoundSizeMax) {
      OTTLA_TRY_DONE(write_run());
      run.clear();
      position = copy.position;
    }
    OTTLA_TRY(const bool is_intact, read_copy(copy, run));
    if (!is_intact) marks_.hit(Mark::copy_damaged);
  }
  OTTLA_TRY_DONE(write_run());
  if (is_superseded) next_ = copies_.size();
  if (!syncs_) return {};
  OTTLA_TRY_DONE(file->sync());
  return first.position == 0 ? directory.sync() : IoResult<>();
}

// Appends nothing if the copy is damaged or missing. The segment may still have these bytes; its checksum will tell.
IoResult<bool> RedoJob::read_copy(const JournalCopy& copy, BytesBuffer& out) {
  if (journal_ == nullptr || journal_number_ != copy.address.file) {
    const auto name = std::ranges::find(files_, copy.address.file, &JournalFile::number);
    if (name == files_.end()) return false;
    OTTLA_TRY(journal_, disk_.open(name->name(), Access::read));
    journal_number_ = name->number;
  }
  const size_t before = out.size();
  OTTLA_TRY(const size_t count, journal_->read(copy.address.position, {out.extend(copy.size), copy.size}));
  if (count == copy.size && crc32c(out.view().from(before)) == copy.crc) return true;
  out.resize(before);
  return false;
}

}  // namespace ottla
