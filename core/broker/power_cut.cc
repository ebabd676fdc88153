#include "core/broker/power_cut.h"

#include <algorithm>
#include <array>
#include <utility>

#include "core/broker/control/boot_file.h"
#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/units.h"
#include "core/storage/log/files/segment_files.h"
#include "core/storage/log/log_directory.h"
#include "core/storage/log/read/batch_header_iterator.h"

namespace ottla {
namespace {

IoResult<int64_t> size_of_batches_below(const File& segment, Offset end) {
  OTTLA_TRY(const int64_t size, segment.size());
  BatchHeaderIterator batches(segment, 0, size, true);
  for (BatchHeaderIterator::Header batch;;) {
    OTTLA_TRY(const bool has_more, batches.next(batch));
    if (!has_more) return size;
    if (batch.base >= end) return batch.position;
  }
}

// The segment is replaced by a copy, because truncating it would change pages that sendfile has passed to a socket, and
// a client would read damaged batches.
IoResult<> replace_by_synced_part(Disk& disk, const std::string& path, Offset synced_end) {
  OTTLA_TRY(const FilePtr segment, disk.open(path, Access::read));
  OTTLA_TRY(const int64_t size, size_of_batches_below(*segment, synced_end));
  OTTLA_TRY_DONE(write_replacement(disk, path, {}));
  OTTLA_TRY(const FilePtr copy, disk.open(path + std::string(kReplacementSuffix), Access::read_write));
  std::vector<uint8_t> buffer;
  for (int64_t position = 0; position < size; position += std::ssize(buffer)) {
    buffer.resize(static_cast<size_t>(std::min<int64_t>(size - position, limits::kMiB)));
    OTTLA_TRY_DONE(read_exactly(*segment, position, buffer));
    OTTLA_TRY_DONE(copy->write(position, BytesView(buffer)));
  }
  if (size > 0) OTTLA_TRY_DONE(copy->sync());
  return commit_replacement(disk, path);
}

// The journal frame must be erased, or recovery would write its copies of the lost batches back into the segments.
IoResult<> erase_frame(Disk& disk, const JournalFile& name, FrameNumber number) {
  const IoResult<FilePtr> file = disk.open(name.name(), Access::read_write);
  if (!file.ok()) return file.error() == IoError::not_found ? IoResult<>() : Failure(file.error());
  OTTLA_TRY(const int64_t size, (*file)->size());
  for (FrameReader frames(**file, size, name.salt);;) {
    OTTLA_TRY(const std::optional<FrameReader::Frame> frame, frames.next());
    if (!frame.has_value()) return {};
    if (frame->header.number != number) continue;
    const std::array<uint8_t, kFrameHeaderSize> zeros{};
    OTTLA_TRY_DONE((*file)->write(frame->position, BytesView(zeros)));
    return (*file)->sync();
  }
}

}  // namespace

UnsyncedTails find_unsynced_tails(LogDirectory& logs) {
  UnsyncedTails found{std::string(logs.disk.name())};
  // During a checkpoint, the journal frame that is being written survives the power cut. That frame may end the
  // checkpoint, and the older journal file may already have been deleted.
  const std::vector<JournalFile>& journal = logs.journal.files();
  const bool keeps_frame = journal.size() > 1;
  TopicPartition position{};
  logs.visit_from(position, [&](const Log& log) {
    if (log.state() != LogState::ready || log.is_metadata_log()) return true;
    const Offset listed_end = log.manifest().end();
    UnsyncedTail tail{log.partition(),
                      keeps_frame ? listed_end : std::max(log.durability.synced_end(), log.segments[0].base()),
                      log.log_end()};
    if (tail.start < listed_end) found.frame.emplace(journal.back(), logs.journal.durable_frame() + 1);
    for (size_t at = log.segments.count(); at > 0 && log.segments[at - 1].end() > tail.start; --at)
      tail.segments.push_back(log.segments[at - 1].base());
    if (!tail.segments.empty()) found.tails.push_back(std::move(tail));
    return true;
  });
  return found;
}

IoResult<> cut_power(Disk& disk, const UnsyncedTails& unsynced) {
  OTTLA_TRY(const auto lock, disk.lock());
  // The machine's boot id does not change in an injected power cut. Removing the boot file keeps the next broker, even
  // one in a later process, from concluding that the page cache has survived.
  OTTLA_TRY_DONE(unlink_if_exists(disk, std::string(kBootFile)));
  if (unsynced.frame.has_value()) OTTLA_TRY_DONE(erase_frame(disk, unsynced.frame->first, unsynced.frame->second));
  for (const UnsyncedTail& tail : unsynced.tails) {
    for (const Offset base : tail.segments) {
      const std::string path = segment_file_path(tail.partition.text(), base, kLogSuffix);
      OTTLA_TRY_DONE(replace_by_synced_part(disk, path, tail.start));
    }
  }
  return {};
}

}  // namespace ottla
