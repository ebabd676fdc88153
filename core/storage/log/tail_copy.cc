#include "core/storage/log/tail_copy.h"

#include <algorithm>
#include <utility>

#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/units.h"
#include "core/storage/log/files/segment_files.h"

namespace ottla {

TailCopy::TailCopy(Disk& disk, const Log& log, Offset start, std::string folder)
    : disk_(disk),
      start_(start),
      folder_(std::move(folder)),
      report_file_(std::string(kTruncationReportPrefix) + log.topic_id().text() + "-" +
                   std::to_string(log.partition().partition.value()) + "." + std::to_string(start.value())),
      report_(log.directory() + " " + std::to_string(start.value()) + " " + std::to_string(log.log_end().value() - 1) +
              "\n" + folder_ + "\n") {
  OTTLA_ASSERT(log.state() == LogState::ready && start < log.log_end(), start, log.log_end());
  for (size_t at = log.segments.count(); at > 0 && log.segments[at - 1].end() > start; --at) {
    const Segment& segment = log.segments[at - 1];
    sources_.push_back({segment_file_path(log.directory(), segment.base(), kLogSuffix), segment.size()});
  }
}

Job::Step TailCopy::step() {
  const IoResult<bool> is_done = advance();
  if (is_done.ok() && !*is_done) return Step::more;
  if (!is_done.ok()) error_ = is_done.error();
  from_ = to_ = nullptr;
  return Step::done;
}

IoResult<bool> TailCopy::advance() {
  if (!std::exchange(has_folder_, true)) {
    OTTLA_TRY_DONE(disk_.make_directory(folder_));
  } else if (!sources_.empty()) {
    OTTLA_TRY_DONE(to_ == nullptr ? find_start() : copy_some());
  } else {
    OTTLA_TRY_DONE(disk_.sync_directory(folder_));
    OTTLA_TRY_DONE(replace_file(disk_, report_file_, BytesView::of(report_)));  // this syncs the folder's name, too
    return true;
  }
  return false;
}

IoResult<> TailCopy::find_start() {
  constexpr int kHeadersPerStepMax = 4096;
  if (from_ == nullptr) {
    OTTLA_TRY(from_, disk_.open(sources_.back().path, Access::read));
    position_ = written_size_ = 0;
  }
  BatchHeaderIterator headers(*from_, position_, sources_.back().size, true);
  BatchHeaderIterator::Header header;
  for (int count = 0; count < kHeadersPerStepMax; ++count) {
    OTTLA_TRY(const bool has_more, headers.next(header));
    if (!has_more) {
      from_ = nullptr;
      sources_.pop_back();
      break;
    }
    if (header.last >= start_) {
      OTTLA_TRY(to_, disk_.create(segment_file_path(folder_, header.base, kLogSuffix)));
      break;
    }
    position_ = header.position + header.size;
  }
  return {};
}

IoResult<> TailCopy::copy_some() {
  BytesBuffer bytes;
  bytes.resize(static_cast<size_t>(std::min<int64_t>(sources_.back().size - position_, limits::kMiB)));
  OTTLA_TRY_DONE(read_exactly(*from_, position_, {bytes.data(), bytes.size()}));
  OTTLA_TRY_DONE(to_->write(written_size_, bytes.view()));
  position_ += std::ssize(bytes);
  written_size_ += std::ssize(bytes);
  if (position_ < sources_.back().size) return {};
  sources_.pop_back();
  from_ = nullptr;
  return std::exchange(to_, nullptr)->sync();
}

}  // namespace ottla
