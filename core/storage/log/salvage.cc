#include "core/storage/log/salvage.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "core/foundation/base/crc32c.h"
#include "core/foundation/base/crc32c_polynomial.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/limits/units.h"
#include "core/protocol/record/batch_check.h"
#include "core/storage/log/files/checkpoints.h"

namespace ottla {
namespace {

constexpr size_t kSalvageStepSize = limits::kMiB;
constexpr int64_t kSectorSize = 4096;
constexpr int64_t kSearchBlockSize = 64 * limits::kKiB;
constexpr size_t kExtractedSizeMax = limits::kMiB;  // and one batch
constexpr int64_t kReportedBytesMax = 16 * limits::kMiB;
// Wider damage has the checksum of one flipped bit by chance: in a batch of this size, once in 8,192 times.
constexpr size_t kCorrectedSizeMax = 64 * limits::kKiB;
constexpr int kSectorSizeMin = 512;

BatchView view_of(const Bytes& batch) { return BatchView::only(batch).value(); }

bool has_epoch(const LeaderEpochs& epochs, Offset offset, LeaderEpoch epoch) {
  const LeaderEpoch known = epochs.at(offset);
  if (known != kNoLeaderEpoch) return known == epoch;
  // The log has forgotten the epochs below its start, but none of them was higher than the first one that it knows.
  return epochs.empty() || epoch <= epochs.lines().front().epoch;
}

// Works out which batches a compacted log had in a gap, from the damaged bytes.
//
// Each replica compacts on its own. Another one may have a value whose tombstone is gone here, or aborted records whose
// marker is gone here. It may also lack a tombstone whose value is still here. So only the log's own batches are right.
class GapRestorer {
 public:
  GapRestorer(const Gap& gap, const LeaderEpochs& epochs, const std::map<Offset, Bytes>& donated)
      : gap_(gap), epochs_(epochs), donated_(donated) {}

  // Returns no batches unless they explain all the bytes.
  std::vector<Bytes> restore(BytesView damaged, bool ends_file) {
    std::vector<Bytes> batches;
    for (Offset end = gap_.start; !damaged.empty();) {
      Copy batch = restore_content(damaged);
      if (batch.empty()) return {};
      const bool was_damaged = BytesView(batch) != damaged.first(batch.size());
      damaged = damaged.from(batch.size());
      // A file that ends before the gap does was truncated, or the next one is missing.
      const bool ends_gap = ends_file && damaged.empty();
      if (!(was_damaged ? fits(batch, ends_gap) : restore_place(batch, ends_gap))) return {};
      if (view(batch).base_offset() < end) return {};
      end = view(batch).next_offset();
      batches.push_back(Bytes::copy_of(BytesView(batch)));
    }
    return batches;
  }

 private:
  friend Bytes ottla::correct_flipped_bit(BytesView damaged);
  using Copy = std::vector<uint8_t>;

  static BatchView view(const Copy& batch) { return BatchView::only(BytesView(batch)).value(); }
  static void flip(Copy& batch, size_t bit) { batch[bit / 8] ^= static_cast<uint8_t>(1U << (bit % 8)); }
  static uint32_t stored_crc(BytesView batch) { return load_be<uint32_t>(batch.data() + batch_format::kCrc); }
  static uint32_t syndrome_of(BytesView batch) {
    return stored_crc(batch) ^ crc32c(batch.from(batch_format::kAttributes));
  }

  // Another replica's batch with the offset and the checksum of this header, or null.
  [[nodiscard]] const Bytes* find_donated(BytesView header) const {
    const auto found = donated_.find(Offset(load_be<int64_t>(header.data() + batch_format::kBaseOffset)));
    return found != donated_.end() && stored_crc(found->second) == stored_crc(header) ? &found->second : nullptr;
  }

  // Returns the first batch with a checksum that matches, or nothing. Its offset and its epoch may still be damaged.
  Copy restore_content(BytesView damaged) {
    namespace format = batch_format;
    if (damaged.size() < format::kHeaderSize) return {};
    if (const Bytes* same = find_donated(damaged); same != nullptr && same->size() <= damaged.size())
      return {same->view().begin(), same->view().end()};
    const auto with_length = [&](uint32_t length) {
      const size_t size = format::kLengthEnd + length;
      return size >= format::kHeaderSize && size <= damaged.size() ? damaged.first(size) : BytesView();
    };
    const auto matches = [](BytesView batch) { return !batch.empty() && syndrome_of(batch) == 0; };
    const auto stored_length = load_be<uint32_t>(damaged.data() + format::kLength);
    BytesView bytes = with_length(stored_length);
    for (uint32_t bit = 1; bit != 0 && !matches(bytes); bit <<= 1) bytes = with_length(stored_length ^ bit);
    if (!matches(bytes)) bytes = with_length(stored_length);
    if (bytes.empty()) return {};
    Copy batch(bytes.begin(), bytes.end());
    store_be(batch.data() + format::kLength, static_cast<uint32_t>(batch.size() - format::kLengthEnd));
    batch[format::kMagic] = format::kMagicV2;
    correct_one_bit(batch);
    const auto corrected = BatchView::only(BytesView(batch));
    if (!corrected.ok() || (!matches(bytes) && !check_stored(*corrected, scratch_).ok())) return {};
    return batch;
  }

  // The change that a flipped bit makes to a CRC depends only on the bit's distance from the end.
  static void correct_one_bit(Copy& batch) {
    const uint32_t syndrome = syndrome_of(BytesView(batch));
    if (std::popcount(syndrome) <= 1)
      return store_be(batch.data() + batch_format::kCrc, stored_crc(BytesView(batch)) ^ syndrome);
    // A sector of zeros is the usual form of wider damage.
    if (batch.size() > kCorrectedSizeMax ||
        std::search_n(batch.begin(), batch.end(), kSectorSizeMin, uint8_t{0}) != batch.end())
      return;
    uint32_t change = 1;
    for (size_t bit = 8 * batch.size() - 1; bit >= 8 * batch_format::kAttributes; --bit) {
      change = crc32c_detail::times_x(change);
      if (change == syndrome) return flip(batch, bit);
    }
  }

  [[nodiscard]] bool fits(const Copy& copy, bool ends_gap) const {
    const BatchView batch = view(copy);
    const LeaderEpoch epoch = batch.leader_epoch();
    return batch.base_offset() >= gap_.start && batch.base_offset() < gap_.end &&
           (ends_gap ? batch.next_offset() == gap_.end : batch.next_offset() <= gap_.end) &&
           epoch >= gap_.epoch_before && epoch <= gap_.epoch_after && has_epoch(epochs_, batch.base_offset(), epoch);
  }

  // The checksum leaves out the offset and the epoch. One of their bits is corrected if another replica confirms the
  // result, or if nothing else fits the gap.
  bool restore_place(Copy& batch, bool ends_gap) const {
    if (find_donated(BytesView(batch)) != nullptr) return fits(batch, ends_gap);
    std::vector<size_t> fitting;
    std::vector<size_t> confirmed;
    for (size_t bit = 0; bit < 8 * batch_format::kMagic; ++bit) {
      if (bit / 8 >= batch_format::kLength && bit / 8 < batch_format::kLengthEnd) continue;
      flip(batch, bit);
      if (fits(batch, ends_gap)) (find_donated(BytesView(batch)) != nullptr ? confirmed : fitting).push_back(bit);
      flip(batch, bit);
    }
    if (confirmed.empty() && fits(batch, ends_gap)) return true;  // its neighbour is the damaged one
    const std::vector<size_t>& bits = confirmed.empty() ? fitting : confirmed;
    if (bits.size() == 1) flip(batch, bits.front());
    return bits.size() == 1;
  }

  const Gap& gap_;
  const LeaderEpochs& epochs_;
  const std::map<Offset, Bytes>& donated_;
  DecompressionScratch scratch_;
};

// A repair makes the journal's manifest look outdated. If it is interrupted, the next one still needs the epochs.
LeaderEpochs epochs_of_repair(const SideFileContent& side_file) {
  if (!side_file.repair.has_value()) return {};
  const auto epochs = LeaderEpochs::decode(BytesView::of(side_file.repair->epochs));
  return epochs.ok() ? *epochs : LeaderEpochs();
}

IoResult<> write_loss_report(Disk& disk, const DamagedLog& log, std::string_view prefix, OffsetRange offsets,
                             BytesView damaged, std::vector<MendJob::Loss>& losses) {
  const Offset first = std::max(offsets.start, log.log_start);
  if (first >= offsets.end) return {};
  const std::string number = std::to_string(first.value());
  const std::string index = log.directory.substr(log.directory.rfind('-'));
  MendJob::Loss loss{std::string(prefix) + log.topic_id.text() + index + "." + number, {first, offsets.end}};
  BytesBuffer report;
  report.append(BytesView::of(log.directory + " " + number + " " + std::to_string(offsets.end.value() - 1) + "\n"));
  report.append(damaged);
  OTTLA_TRY_DONE(replace_file(disk, loss.file, report.view()));
  losses.push_back(std::move(loss));
  return {};
}

}  // namespace

Bytes correct_flipped_bit(BytesView damaged) {
  return Bytes::copy_of(BytesView(GapRestorer({}, {}, {}).restore_content(damaged)));
}

// Reads the intact batches of a segment in order, and skips all other bytes.
class IntactBatches {
 public:
  // `file` is null if it is missing.
  IntactBatches(FilePtr file, int64_t size, const LogSurvey::Segment& segment, Offset trusted_end, LeaderEpochs epochs)
      : file_(std::move(file)),
        size_(size),
        offset_end_(segment.offset_end),
        trusted_end_(trusted_end),
        epochs_(std::move(epochs)),
        end_(segment.base) {}

  // Empty after the last one. In a compacted log, either of two batches that overlap may have the damaged offset. With
  // `skips_both`, the second one counts only if what follows it confirms its offset.
  IoResult<Bytes> next(bool skips_both = false) {
    skipped_ = {position_, size_};
    if (end_ >= offset_end_) return Bytes();
    // Above the trusted end a crash may have torn the tail, and nothing counts behind a hole.
    const bool is_tail = end_ >= trusted_end_;
    OTTLA_TRY(Found found, is_tail ? read_at(position_) : find_from(position_));
    while (!is_tail && !found.batch.empty() && view_of(found.batch).base_offset() != end_) {
      // Either batches are missing before this one, or its own offset is damaged.
      const BatchView batch = view_of(found.batch);
      OTTLA_TRY(Found after, find_from(found.position + std::ssize(found.batch)));
      const bool overlaps = !after.batch.empty() && view_of(after.batch).base_offset() <= batch.last_offset();
      const bool begins_tail = batch.base_offset() == trusted_end_ && found.position > position_;
      // Compaction may have left a gap at the trusted end. What follows confirms the offset then.
      const bool is_confirmed = !after.batch.empty() || batch.next_offset() == offset_end_;
      if (!overlaps && (batch.last_offset() < trusted_end_ || begins_tail || is_confirmed)) break;
      found = std::move(after);
      if (!overlaps || !skips_both) continue;
      const Offset second_end = view_of(found.batch).next_offset();
      if (second_end >= std::min(offset_end_, trusted_end_)) continue;
      OTTLA_TRY(Found third, find_from(found.position + std::ssize(found.batch)));
      if (third.batch.empty() || view_of(third.batch).base_offset() != second_end) found = std::move(third);
    }
    if (found.batch.empty()) return Bytes();
    skipped_.second = found.position;
    position_ = found.position + std::ssize(found.batch);
    end_ = view_of(found.batch).next_offset();
    last_epoch_ = view_of(found.batch).leader_epoch();
    return std::move(found.batch);
  }
  // Returns the offset after the batches that were read so far.
  [[nodiscard]] Offset end() const { return end_; }
  // The bytes that the last call has skipped.
  [[nodiscard]] int64_t skipped_size() const { return skipped_.second - skipped_.first; }
  [[nodiscard]] bool has_skipped() const { return skipped_size() > 0; }
  // Whether they are headers without records, as compaction leaves them. One of the two sizes of each may be damaged.
  [[nodiscard]] IoResult<bool> has_skipped_empty_batches() const {
    if (!has_skipped() || skipped_size() % kHeaderSize != 0 || skipped_size() > kReportedBytesMax) return false;
    OTTLA_TRY(const Bytes headers, read_skipped());
    for (int64_t at = 0; at < skipped_size(); at += kHeaderSize) {
      const uint8_t* header = headers.data() + at;
      // Zeros in the place of a longer batch have no record count either.
      const bool is_header = skipped_size() == kHeaderSize || header[batch_format::kMagic] == batch_format::kMagicV2;
      const bool counts_none = is_header && load_be<int32_t>(header + batch_format::kRecordCount) == 0;
      if (size_in(header) != kHeaderSize && !counts_none) return false;
    }
    return true;
  }
  IoResult<Bytes> read_skipped() const { return read(skipped_.first, std::min(skipped_size(), kReportedBytesMax)); }

 private:
  struct Found {
    int64_t position = 0;
    Bytes batch{};  // empty: there is none
  };

  IoResult<Bytes> read(int64_t position, int64_t size) const {
    BytesBuffer bytes;
    bytes.resize(static_cast<size_t>(size));
    const std::span<uint8_t> out(bytes.data(), bytes.size());
    const IoResult<> done = size == 0 ? IoResult<>() : read_exactly(*file_, position, out);
    if (done.ok()) return bytes.freeze();
    // A bad sector counts as damage. If the file's first and last byte cannot be read either, the whole disk may fail.
    std::array<uint8_t, 1> byte{};
    if (done.error() != IoError::io ||
        (!read_exactly(*file_, 0, byte).ok() && !read_exactly(*file_, size_ - 1, byte).ok()))
      return Failure(done.error());
    for (int64_t at = 0, count = 0; at < size; at += count) {
      count = std::min(kSectorSize - (position + at) % kSectorSize, size - at);
      const auto sector = out.subspan(static_cast<size_t>(at), static_cast<size_t>(count));
      if (!read_exactly(*file_, position + at, sector).ok()) std::ranges::fill(sector, 0);
    }
    return bytes.freeze();
  }
  static int64_t size_in(const uint8_t* header) {
    return int64_t{load_be<int32_t>(header + batch_format::kLength)} + int64_t{batch_format::kLengthEnd};
  }
  [[nodiscard]] bool is_plausible(const uint8_t* header, int64_t position) const {
    if (header[batch_format::kMagic] != batch_format::kMagicV2) return false;
    const Offset base(load_be<int64_t>(header + batch_format::kBaseOffset));
    const auto delta = load_be<int32_t>(header + batch_format::kLastOffsetDelta);
    const LeaderEpoch epoch(load_be<int32_t>(header + batch_format::kLeaderEpoch));
    const int64_t size = size_in(header);
    // A load would stop at an epoch that decreases.
    if (!epochs_.empty() && epochs_.at(base) == kNoLeaderEpoch && epoch < last_epoch_) return false;
    return size >= kHeaderSize && size <= std::min<int64_t>(size_ - position, limits::kBatchSizeMax) && base >= end_ &&
           delta >= 0 && delta < offset_end_ - base && (base >= trusted_end_ || has_epoch(epochs_, base, epoch));
  }
  IoResult<Found> read_at(int64_t position) const {
    if (size_ - position < kHeaderSize) return Found();
    OTTLA_TRY(const Bytes header, read(position, kHeaderSize));
    if (!is_plausible(header.data(), position)) return Found();
    OTTLA_TRY(Bytes batch, read(position, size_in(header.data())));
    const auto view = BatchView::only(batch);
    return view.ok() && view->crc_matches() ? Found{position, std::move(batch)} : Found();
  }
  // A record may hold bytes that look like a batch. So the damaged batch's own length is tried before a search.
  IoResult<Found> find_from(int64_t position) const {
    OTTLA_TRY(Found found, read_at(position));
    if (!found.batch.empty() || size_ - position < kHeaderSize) return found;
    OTTLA_TRY(const Bytes header, read(position, kHeaderSize));
    if (is_plausible(header.data(), position)) {
      const int64_t after = position + size_in(header.data());
      const Offset next(load_be<int64_t>(header.data()) +
                        load_be<int32_t>(header.data() + batch_format::kLastOffsetDelta) + 1);
      if (after == size_ && next == std::min(offset_end_, trusted_end_)) return Found();
      OTTLA_TRY(found, read_at(after));
      if (!found.batch.empty() && view_of(found.batch).base_offset() == next) return found;
    }
    for (int64_t start = position + 1; size_ - start >= kHeaderSize; start += kSearchBlockSize) {
      OTTLA_TRY(const Bytes block, read(start, std::min(kSearchBlockSize + kHeaderSize - 1, size_ - start)));
      for (int64_t at = 0; at + kHeaderSize <= std::ssize(block); ++at) {
        if (!is_plausible(block.data() + at, start + at)) continue;
        OTTLA_TRY(found, read_at(start + at));
        if (!found.batch.empty()) return found;
      }
    }
    return Found();
  }

  static constexpr int64_t kHeaderSize = batch_format::kHeaderSize;

  const FilePtr file_;
  const int64_t size_;
  const Offset offset_end_;
  const Offset trusted_end_;
  const LeaderEpochs epochs_;
  Offset end_;
  LeaderEpoch last_epoch_ = kNoLeaderEpoch;
  int64_t position_ = 0;
  std::pair<int64_t, int64_t> skipped_;
};

SegmentChecksum::SegmentChecksum(const DamagedLog& log, Offset base) {
  const auto listed = std::ranges::lower_bound(log.segments, base, {}, &SegmentEntry::base);
  if (listed == log.segments.end() || listed->base != base) return;
  size_left_ = listed->size;
  listed_crc_ = listed->crc;
}

void SegmentChecksum::add(BytesView batch) {
  if (size_left_ <= 0) return;
  size_left_ -= std::ssize(batch);
  crc_ = crc32c_extend(crc_, batch);
}

int64_t SegmentChecksum::flipped_offset_bit(uint32_t syndrome) const {
  if (syndrome == 0 || size_left_ < int64_t{batch_format::kHeaderSize}) return 0;
  uint32_t change = crc32c_combine(1, 0, static_cast<uint64_t>(size_left_) - batch_format::kLength);
  // From the end of the big-endian field. A CRC reads the highest bit of a byte last.
  for (int distance = 0; distance < 32; ++distance) {
    change = crc32c_detail::times_x(change);
    if (change == syndrome) return int64_t{1} << (distance ^ 7);
  }
  return 0;
}

void LogSurvey::align_start(const BatchView& batch) {
  if (segments.empty() || segments.front().exists || segments.front().base != log.log_start) return;
  if (batch.base_offset() >= log.log_start || batch.last_offset() < log.log_start) return;
  if (!has_epoch(log.epochs, log.log_start, batch.leader_epoch())) return;
  Segment& first = segments.front();
  first.base = first.gaps.front().start = batch.base_offset();
  if (!lacks(batch)) first.base = first.gaps.front().start = log.log_start;
}

// Two replicas that have the same leader epoch at an offset have the same record there.
bool LogSurvey::lacks(const BatchView& batch) const {
  const auto holds = [&](const Gap& gap) {
    return batch.base_offset() >= gap.start && batch.last_offset() < gap.end && batch.last_offset_delta() >= 0 &&
           batch.leader_epoch() >= gap.epoch_before && batch.leader_epoch() <= gap.epoch_after;
  };
  return has_epoch(log.epochs, batch.base_offset(), batch.leader_epoch()) && batch.crc_matches() &&
         std::ranges::any_of(segments,
                             [&](const Segment& segment) { return std::ranges::any_of(segment.gaps, holds); });
}

bool LogSurvey::is_complete_elsewhere(OffsetRange range) const {
  while (range.start < range.end) {
    const auto found = std::ranges::find_if(complete, [&](const OffsetRange& covered) {
      return covered.start <= range.start && range.start < covered.end;
    });
    if (found == complete.end()) return false;
    range.start = found->end;
  }
  return true;
}

SalvageJob::SalvageJob(Disk& disk, Marks& marks, std::string directory)
    : Job(JobPriority::request), directory_{.disk = disk, .marks = marks, .name = std::move(directory)} {}

SalvageJob::~SalvageJob() = default;

Job::Step SalvageJob::step() {
  const LoadResult<Step> next = advance();
  if (next.ok() && *next == Step::more) return Step::more;
  reader_.reset();
  if (next.ok()) return Step::done;
  const Damage* damage = std::get_if<Damage>(&next.error());
  error_ = damage != nullptr ? damage->what : describe(std::get<IoError>(next.error()), directory_.name);
  return Step::done;
}

std::vector<LogSurvey::Segment> SalvageJob::segments_of(const PartitionFiles& files) {
  std::vector<LogSurvey::Segment> segments;
  for (const Offset base : files.segments) segments.push_back({.base = base, .offset_end = kNoOffsetMax});
  for (size_t at = 1; at < segments.size(); ++at) segments[at - 1].offset_end = segments[at].base;
  return segments;
}

IoResult<> SalvageJob::open(const LogSurvey::Segment& segment, Offset trusted_end, const LeaderEpochs& epochs) {
  FilePtr file;
  int64_t size = 0;
  if (segment.exists) {
    OTTLA_TRY(file, directory_.disk.open(directory_.path(segment.base, kLogSuffix), Access::read));
    OTTLA_TRY(size, file->size());
  }
  reader_ = std::make_unique<IntactBatches>(std::move(file), size, segment, trusted_end, epochs);
  return {};
}

// --- The survey

SurveyJob::SurveyJob(Disk& disk, Marks& marks, DamagedLog log)
    : SalvageJob(disk, marks, log.directory), survey_{.log = std::move(log)} {}

LoadResult<> SurveyJob::list() {
  DamagedLog& log = survey_.log;
  OTTLA_TRY(log.topic_id, identify_topic(directory_, log.topic_id, false));
  OTTLA_TRY(PartitionFiles files, list_partition_directory(directory_));
  OTTLA_TRY_DONE(resolve_leftovers(directory_, true, files));
  // An import that has found damage may have learned from the side file how far the log reached.
  OTTLA_TRY(const auto side_file, read_side_file(directory_, log.topic_id));
  if (side_file.has_value() && side_file->change_count >= log.change_count) {
    if (side_file->change_count > log.change_count) {
      log.trusted_end = log.log_start = Offset(0);
      log.epochs = epochs_of_repair(*side_file);
      if (log.epochs.empty()) log.segments.clear();
    }
    log.change_count = side_file->change_count;
    log.log_start = std::max(log.log_start, side_file->log_start);
    log.trusted_end = std::max(log.trusted_end, side_file->synced_end);
  }
  std::vector<LogSurvey::Segment>& segments = survey_.segments = segments_of(files);
  // The producers of deleted records may still retry. A load learns of them from a snapshot and the segments behind it.
  auto kept = std::ranges::upper_bound(segments, log.log_start, {}, &LogSurvey::Segment::offset_end);
  while (kept != segments.begin() && kept != segments.end() && !std::ranges::binary_search(files.snapshots, kept->base))
    --kept;
  segments.erase(segments.begin(), kept);
  survey_.first_base = segments.empty() ? log.log_start : segments.front().base;
  const Offset first = segments.empty() ? kNoOffsetMax : segments.front().base;
  if (first > log.log_start)
    segments.insert(segments.begin(), {.base = log.log_start, .offset_end = first, .exists = false});
  return {};
}

LoadResult<Job::Step> SurveyJob::advance() {
  if (!next_.has_value()) {
    OTTLA_TRY_DONE(list());
    next_ = 0;
  }
  if (*next_ == survey_.segments.size()) {
    std::erase_if(survey_.segments, [](const LogSurvey::Segment& surveyed) {
      return surveyed.gaps.empty() && !surveyed.has_wrong_checksum;
    });
    return Step::done;
  }
  LogSurvey::Segment& segment = survey_.segments[*next_];
  const auto add_gap = [&](Offset start, Offset end) {
    segment.gaps.push_back({{start, end}, last_epoch_});
    open_gaps_.push_back(*next_);
  };
  if (reader_ == nullptr) {
    OTTLA_TRY_DONE(open(segment, survey_.log.trusted_end, survey_.log.epochs));
    checksum_ = SegmentChecksum(survey_.log, segment.base);
  }
  for (size_t size = 0; size < kSalvageStepSize;) {
    const Offset start = reader_->end();
    OTTLA_TRY(const Bytes batch, reader_->next(survey_.log.is_compacted));
    size += batch.size();
    if (!batch.empty()) {
      checksum_.add(batch);
      // Compaction leaves offsets out, but no bytes.
      if (reader_->has_skipped()) add_gap(start, view_of(batch).base_offset());
      last_epoch_ = view_of(batch).leader_epoch();
      for (const size_t segment_index : std::exchange(open_gaps_, {}))
        survey_.segments[segment_index].gaps.back().epoch_after = last_epoch_;
      continue;
    }
    // Offsets may jump further than an index can express, and then the next segment begins far away.
    const Offset end = std::min(segment.offset_end, survey_.log.trusted_end);
    if (start < end && end - segment.base <= INT32_MAX) add_gap(start, end);
    segment.has_wrong_checksum = checksum_.syndrome() != 0;
    reader_.reset();
    ++*next_;
    break;
  }
  return Step::more;
}

// --- Batches for another replica

ExtractJob::ExtractJob(Disk& disk, Marks& marks, std::vector<std::string> directories, OffsetRange wanted)
    : SalvageJob(disk, marks, ""), directories_(std::move(directories)), wanted_(wanted) {
  std::ranges::reverse(directories_);
}

LoadResult<Job::Step> ExtractJob::advance() {
  if (segments_.empty() && reader_ == nullptr) {
    if (directories_.empty()) return Step::done;
    directory_.name = std::move(directories_.back());
    directories_.pop_back();
    OTTLA_TRY(const PartitionFiles files, list_partition_directory(directory_));
    segments_ = segments_of(files);
    std::erase_if(segments_, [&](const auto& segment) { return segment.offset_end <= wanted_.start; });
    is_intact_ = !segments_.empty() && segments_.front().base <= wanted_.start;
    later_count_ = 0;
    std::ranges::reverse(segments_);
    return Step::more;
  }
  if (reader_ == nullptr) {
    OTTLA_TRY_DONE(open(segments_.back(), kNoOffsetMax, {}));
    segment_end_ = segments_.back().offset_end;
    segments_.pop_back();
  }
  for (size_t size = 0; size < kSalvageStepSize;) {
    OTTLA_TRY(Bytes batch, reader_->next());
    if (batch.empty()) {
      is_intact_ &= reader_->end() >= segment_end_;  // compaction keeps the last batch of a segment
      reader_.reset();
      break;
    }
    size += batch.size();
    const BatchView view = view_of(batch);
    const auto spans = [&](Offset offset) { return view.base_offset() < offset && offset < view.next_offset(); };
    if (reader_->has_skipped() && view.base_offset() > wanted_.start) is_intact_ = false;
    if (view.record_count() > 0 && (spans(wanted_.start) || spans(wanted_.end))) is_intact_ = false;  // it has diverged
    if (reader_->end() > wanted_.end) {
      // The first one could be a batch of the range whose offset is damaged.
      if (++later_count_ < 2) continue;
      is_complete_ |= is_intact_;
      segments_.clear();
      reader_.reset();
      break;
    }
    // An empty batch of the log may stand for one that the folder still has.
    const auto known = found_.find(view.base_offset());
    if (view.last_offset() < wanted_.start || known != found_.end() || view.record_count() == 0) continue;
    found_size_ += batch.size();
    found_.emplace(view.base_offset(), std::move(batch));
    while (found_.size() > 1 && found_size_ > kExtractedSizeMax) {
      const auto last = found_.extract(std::prev(found_.end()));
      found_size_ -= last.mapped().size();
      wanted_.end = last.key();
    }
  }
  return Step::more;
}

Bytes ExtractJob::batches() const {
  BytesBuffer all;
  for (const auto& [base, batch] : found_) all.append(batch);
  return all.freeze();
}

// --- Mending

MendJob::MendJob(Disk& disk, Marks& marks, LogSurvey survey, std::map<Offset, Bytes> donated, Timestamp now)
    : SalvageJob(disk, marks, survey.log.directory),
      survey_(std::move(survey)),
      donated_(std::move(donated)),
      last_timestamp_(now) {}

IoResult<> MendJob::note_repair(bool is_finished) {
  const DamagedLog& log = survey_.log;
  SideFileContent content;
  content.topic_id = log.topic_id;
  content.change_count = log.change_count + 1;
  content.log_start = log.log_start;
  content.synced_end = log.trusted_end;
  // No other file has what producers sent before their last batches.
  OTTLA_TRY(const auto before, read_side_file(directory_, log.topic_id));
  if (before.has_value() && before->change_count >= log.change_count) {
    content.snapshot_offset = before->snapshot_offset;
    content.snapshot_crc = before->snapshot_crc;
    content.windows = before->windows;
  }
  BytesBuffer epochs;
  log.epochs.encode(epochs);
  content.repair = {is_finished, std::string(epochs.view().text())};
  return write_side_file(directory_, content);
}

LoadResult<Job::Step> MendJob::advance() {
  if (!next_.has_value()) {
    OTTLA_TRY_DONE(note_repair(false));
    // The survey has skipped these segments, and the import would stop at their damage.
    OTTLA_TRY(const PartitionFiles files, list_partition_directory(directory_));
    for (const LogSurvey::Segment& segment : segments_of(files)) {
      if (segment.offset_end <= std::min(survey_.log.log_start, survey_.first_base))
        OTTLA_TRY_DONE(directory_.disk.unlink(directory_.path(segment.base, kLogSuffix)));
    }
    next_ = 0;
    return Step::more;
  }
  if (*next_ == survey_.segments.size()) {
    OTTLA_TRY_DONE(note_repair(true));
    return Step::done;
  }
  const LogSurvey::Segment& segment = survey_.segments[*next_];
  const std::string path = directory_.path(segment.base, kLogSuffix);

  if (reader_ == nullptr) {
    OTTLA_TRY_DONE(open(segment, survey_.log.trusted_end, survey_.log.epochs));
    OTTLA_TRY(out_, directory_.disk.create(path + std::string(kCleanedSuffix)));
    checksum_ = SegmentChecksum(survey_.log, segment.base);
    out_size_ = 0;
    out_end_ = segment.base;
    next_gap_ = 0;
  }
  for (size_t size = 0; size < kSalvageStepSize;) {
    const Offset start = reader_->end();
    OTTLA_TRY(const Bytes batch, reader_->next(survey_.log.is_compacted));
    if (next_gap_ < segment.gaps.size() && segment.gaps[next_gap_].start == start) {
      const Gap& gap = segment.gaps[next_gap_++];
      if (!batch.empty() && view_of(batch).base_offset() != gap.end) break;
      OTTLA_TRY_DONE(fill(gap));
    } else if (!batch.empty() && reader_->has_skipped()) {
      break;
    }
    if (!batch.empty()) {
      OTTLA_TRY_DONE(write(batch));
      size += batch.size();
      if (size >= kSalvageStepSize) return Step::more;
      continue;
    }
    if (next_gap_ < segment.gaps.size()) break;
    OTTLA_TRY_DONE(end_segment(segment));
    return Step::more;
  }
  return Failure(Damage{path + " has changed since it was read"});
}

IoResult<> MendJob::end_segment(const LogSurvey::Segment& segment) {
  const std::string path = directory_.path(segment.base, kLogSuffix);
  const std::string new_path = path + std::string(kCleanedSuffix);
  const OffsetRange offsets{segment.base, std::min(segment.offset_end, survey_.log.trusted_end)};
  reader_.reset();
  const bool is_second_time = std::exchange(syndrome_, 0) != 0;
  if (checksum_.syndrome() != 0 && !is_second_time) {
    syndrome_ = checksum_.syndrome();
    out_.reset();
    return directory_.disk.unlink(new_path);
  }
  OTTLA_TRY_DONE(std::exchange(out_, nullptr)->sync());
  if (checksum_.syndrome() != 0)
    OTTLA_TRY_DONE(write_loss_report(directory_.disk, survey_.log, kUnverifiedReportPrefix, offsets, {}, losses_));
  OTTLA_TRY_DONE(directory_.disk.rename(new_path, path));
  ++*next_;
  return directory_.sync();
}

IoResult<> MendJob::fill(Gap gap) {
  last_epoch_ = gap.epoch_before;
  const bool is_compacted = survey_.log.is_compacted;
  Bytes damaged;
  bool had_no_records = false;
  if (is_compacted) {
    const bool ends_file = reader_->end() == gap.start;
    // The file has all its bytes but a wrong checksum, so its last batch may have moved down and left this gap.
    if (!reader_->has_skipped() && checksum_.syndrome() != 0) {
      if (syndrome_ == 0) return {};  // the second pass moves it back
      const OffsetRange written{survey_.segments[*next_].base, gap.start};
      OTTLA_TRY_DONE(write_loss_report(directory_.disk, survey_.log, kUnverifiedReportPrefix, written, {}, losses_));
    }
    gap.start = std::max(gap.start, out_end_);
    if (!reader_->has_skipped() && gap.start >= gap.end) return {};
    OTTLA_TRY(damaged, reader_->read_skipped());
    if (std::ssize(damaged) == reader_->skipped_size()) {
      const std::vector<Bytes> own = GapRestorer(gap, survey_.log.epochs, donated_).restore(damaged, ends_file);
      for (const Bytes& batch : own) OTTLA_TRY_DONE(write(batch));
      if (!own.empty()) return {};
    }
    checksum_ = {};  // the segment gets other batches than it had
    OTTLA_TRY(had_no_records, reader_->has_skipped_empty_batches());
    // An empty batch may have kept a producer's last sequence, which only the other replicas know now.
    const bool has_producers = std::any_of(donated_.lower_bound(gap.start), donated_.lower_bound(gap.end),
                                           [](const auto& entry) { return view_of(entry.second).has_producer(); });
    if (had_no_records && !ends_file && !has_producers) return write_empty(gap);
  }
  int64_t donated_size = 0;
  for (Offset at = gap.start; at < gap.end;) {
    const auto next = donated_.lower_bound(at);
    const OffsetRange hole{at, next == donated_.end() ? gap.end : std::min(next->first, gap.end)};
    if (!is_compacted) OTTLA_TRY_DONE(report_loss(hole));
    OTTLA_TRY_DONE(write_empty(hole));
    if (hole.end == gap.end) break;
    OTTLA_TRY_DONE(write(next->second));
    donated_size += std::ssize(next->second);
    at = view_of(next->second).next_offset();
  }
  if (!is_compacted) return {};
  // Compaction has removed many of its offsets. So only the number of bytes shows whether something is missing.
  const bool has_all_values = survey_.is_complete_elsewhere(gap) || had_no_records ||
                              donated_size >= std::max<int64_t>(reader_->skipped_size(), 1);
  const std::string_view prefix = has_all_values ? kUnverifiedReportPrefix : kLossReportPrefix;
  return write_loss_report(directory_.disk, survey_.log, prefix, gap, damaged, losses_);
}

IoResult<> MendJob::report_loss(OffsetRange offsets) {
  if (offsets.start >= offsets.end) return {};
  OTTLA_TRY(const Bytes damaged, reader_->read_skipped());
  return write_loss_report(directory_.disk, survey_.log, kLossReportPrefix, offsets, damaged, losses_);
}

IoResult<> MendJob::write_empty(OffsetRange offsets) {
  namespace format = batch_format;
  const DamagedLog& log = survey_.log;
  // One batch for each leader epoch, so that followers learn the same epochs.
  for (Offset at = offsets.start; at < offsets.end;) {
    const LeaderEpoch epoch = std::max(log.epochs.at(at), last_epoch_);
    const auto next = std::ranges::upper_bound(log.epochs.lines(), at, {}, &EpochStart::start_offset);
    const Offset end = next == log.epochs.lines().end() ? offsets.end : std::min(offsets.end, next->start_offset);
    std::array<uint8_t, format::kHeaderSize> batch{};
    store_be(batch.data() + format::kBaseOffset, at.value());
    store_be(batch.data() + format::kLength, static_cast<int32_t>(format::kHeaderSize - format::kLengthEnd));
    store_be(batch.data() + format::kLeaderEpoch, epoch.value());
    batch[format::kMagic] = format::kMagicV2;
    store_be(batch.data() + format::kLastOffsetDelta, static_cast<int32_t>(end - at - 1));
    store_be(batch.data() + format::kBaseTimestamp, int64_t{-1});
    store_be(batch.data() + format::kMaxTimestamp, last_timestamp_.ms());
    store_be(batch.data() + format::kProducerId, int64_t{-1});
    store_be(batch.data() + format::kProducerEpoch, int16_t{-1});
    store_be(batch.data() + format::kBaseSequence, int32_t{-1});
    store_be(batch.data() + format::kCrc, crc32c(BytesView(batch).from(format::kAttributes)));
    checksum_ = {};
    OTTLA_TRY_DONE(write(BytesView(batch)));
    at = end;
  }
  return {};
}

IoResult<> MendJob::write(BytesView batch) {
  BytesBuffer corrected;
  if (const int64_t bit = checksum_.flipped_offset_bit(syndrome_); bit != 0) {
    corrected.append(batch);
    store_be(corrected.data(), load_be<int64_t>(batch.data()) ^ bit);
    batch = corrected.view();
  }
  checksum_.add(batch);
  OTTLA_TRY_DONE(out_->write(out_size_, batch));
  out_size_ += std::ssize(batch);
  const BatchView view = BatchView::only(batch).value();
  out_end_ = view.next_offset();
  last_epoch_ = view.leader_epoch();
  last_timestamp_ = view.max_timestamp();
  return {};
}

}  // namespace ottla
