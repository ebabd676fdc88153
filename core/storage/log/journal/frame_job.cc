#include "core/storage/log/journal/frame_job.h"

#include <algorithm>
#include <array>

#include "core/foundation/base/crc32c.h"
#include "core/foundation/model/limits/units.h"

namespace ottla {
namespace {

constexpr std::array<uint8_t, 16 * limits::kKiB> kJournalZeros{};
constexpr size_t kZeroPartsInWrite = 8;

BytesView journal_zeros(int64_t size) {
  return BytesView(kJournalZeros).first(std::min(static_cast<size_t>(size), kJournalZeros.size()));
}

}  // namespace

Job::Step FrameJob::step() {
  const IoResult<bool> more = advance();
  if (more.ok() && *more) return Step::more;
  error = more.ok() ? std::nullopt : std::optional(more.error());
  phase_ = Phase::sync_names;
  return Step::done;
}

IoResult<bool> FrameJob::advance() {
  const bool tidies = !to_free.empty() || spare_size > 0;
  switch (phase_) {
    case Phase::sync_names:
      if (syncs_names) OTTLA_TRY_DONE(disk_.sync_directory(""));
      phase_ = Phase::write;
      if (syncs_names) return true;
      [[fallthrough]];
    case Phase::write:
      if (file == nullptr) OTTLA_TRY_DONE(open());
      OTTLA_TRY_DONE(write());
      phase_ = Phase::sync;
      return true;
    case Phase::sync:
      OTTLA_TRY_DONE(file->sync());
      phase_ = is_first ? Phase::sync_own_name : Phase::tidy;
      return is_first || tidies;
    case Phase::sync_own_name:
      OTTLA_TRY_DONE(disk_.sync_directory(""));
      phase_ = Phase::tidy;
      return tidies;
    case Phase::tidy: break;
  }
  // If a crash undoes a rename, recovery reads the file before the checkpoint that replaces it. What fails here is tried
  // again later.
  std::erase_if(to_free, [&](const JournalFile& old) { return !disk_.rename(old.name(), kSpareJournalFile).ok(); });
  if (spare_size > 0 && !reserve_spare().ok()) spare_size = 0;
  return false;
}

IoResult<> FrameJob::open() {
  const std::string path = file_name.name();
  auto opened = disk_.open(path, Access::read_write);
  if (!opened.ok() && opened.error() == IoError::not_found && is_first) {
    const IoResult<> renamed = disk_.rename(kSpareJournalFile, path);
    if (!renamed.ok() && renamed.error() != IoError::not_found) return renamed;
    opened = renamed.ok() ? disk_.open(path, Access::read_write) : disk_.create(path);
  }
  OTTLA_TRY(FilePtr found, std::move(opened));
  OTTLA_TRY(file_size, found->size());
  file = std::move(found);
  return {};
}

IoResult<> FrameJob::write() {
  OTTLA_ASSERT(position % kFrameAlignment == 0 && header.body_size == body.size(), position, body.size());
  header.body_crc = crc32c(body.view());
  encoded_header_.clear();
  encode_frame_header(header, encoded_header_);
  const int64_t size = frame_size(body.size());
  const int64_t padding = size - std::ssize(encoded_header_) - std::ssize(body);
  // The space comes first. So a full disk leaves nothing of the frame, and it can go to another file.
  OTTLA_TRY_DONE(grow(position + size));
  const BytesView parts[] = {encoded_header_.view(), body.view(), journal_zeros(padding)};
  OTTLA_TRY_DONE(file->write(position, parts));
  if (file_size >= size_min) return {};
  // On a disk that is nearly full, retention needs the space more.
  constexpr int64_t kFreeSpaceFactor = 8;
  const IoResult<DiskSpace> space = disk_.space();
  if (space.ok() && space->available < kFreeSpaceFactor * (size_wanted - file_size)) return {};
  const IoResult<> grown = grow(size_wanted);
  return !grown.ok() && grown.error() == IoError::no_space ? IoResult<>() : grown;
}

IoResult<> FrameJob::grow(int64_t size) {
  while (file_size < size) {
    std::array<BytesView, kZeroPartsInWrite> parts;
    int64_t end = file_size;
    for (BytesView& part : parts) end += std::ssize(part = journal_zeros(size - end));
    OTTLA_TRY_DONE(file->write(file_size, parts));
    file_size = end;
  }
  return {};
}

IoResult<> FrameJob::reserve_spare() {
  auto opened = disk_.open(kSpareJournalFile, Access::read_write);
  if (!opened.ok() && opened.error() == IoError::not_found) opened = disk_.create(kSpareJournalFile);
  OTTLA_TRY(const FilePtr spare, std::move(opened));
  const IoResult<> reserved = spare->preallocate(spare_size);
  return !reserved.ok() && reserved.error() == IoError::unsupported ? IoResult<>() : reserved;
}

}  // namespace ottla
