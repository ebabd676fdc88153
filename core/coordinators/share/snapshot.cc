#include "core/coordinators/share/snapshot.h"

#include <algorithm>
#include <array>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/varint.h"
#include "core/foundation/model/limits/shares.h"

namespace ottla {
namespace {

// A range's delivery count and its DeadLetterCause share one number.
constexpr int64_t kDeadLetterCauseCount = 3;

void append_snapshot_number(std::string& out, int64_t number) {
  std::array<uint8_t, kVarlongMax> bytes;
  out += BytesView(bytes.data(), write_varlong(bytes.data(), number)).text();
}

class ShareSnapshotReader {
 public:
  explicit ShareSnapshotReader(std::string_view bytes) : rest_(BytesView::of(bytes)) {}

  // Returns 0 and fails if the next number is missing or outside these bounds.
  int64_t number(int64_t first, int64_t last) {
    const auto [value, used] = read_varlong(rest_.data(), rest_.size());
    rest_ = rest_.from(used);
    has_failed_ |= used == 0 || value < first || value > last;
    return has_failed_ ? 0 : value;
  }
  [[nodiscard]] bool has_failed() const { return has_failed_; }
  [[nodiscard]] std::string_view rest() const { return rest_.text(); }

 private:
  BytesView rest_;
  bool has_failed_ = false;
};

}  // namespace

ShareBacklog backlog_of(const ShareSnapshot& snapshot, Offset log_start, Offset high_watermark) {
  const auto count = [&](Offset first, Offset end) { return std::max<int64_t>(0, end - std::max(first, log_start)); };
  ShareBacklog backlog{.waiting = count(snapshot.next, high_watermark)};
  for (const UnfinishedRange& range : snapshot.unfinished) {
    backlog.unfinished += count(range.first, range.end);
  }
  return backlog;
}

// The ranges descend from `next`, so that only one number is as large as an offset.
std::string encode_share_snapshot(const ShareSnapshot& snapshot) {
  OTTLA_ASSERT(snapshot.unfinished.size() <= limits::kShareRangesMax, snapshot.unfinished.size());
  std::string out;
  append_snapshot_number(out, snapshot.next.value());
  append_snapshot_number(out, snapshot.leader_epoch.value());
  append_snapshot_number(out, snapshot.dead_count);
  append_snapshot_number(out, std::ssize(snapshot.unfinished));
  Offset above = snapshot.next;
  for (auto range = snapshot.unfinished.rbegin(); range != snapshot.unfinished.rend(); ++range) {
    OTTLA_ASSERT(range->first < range->end && range->end <= above, range->first.value(), above.value());
    append_snapshot_number(out, above - range->end);
    append_snapshot_number(out, range->end - range->first);
    append_snapshot_number(out, range->delivery_count * kDeadLetterCauseCount + static_cast<int>(range->dead_letter));
    above = range->first;
  }
  append_snapshot_number(out, std::ssize(snapshot.epochs));
  for (const auto& [epoch, start] : snapshot.epochs) {
    append_snapshot_number(out, epoch.value());
    append_snapshot_number(out, snapshot.next - start);
  }
  const auto problem = std::string_view(snapshot.dead_letter_problem).substr(0, limits::kDeadLetterProblemSizeMax);
  append_snapshot_number(out, std::ssize(problem));
  out += problem;
  return out;
}

std::optional<ShareSnapshot> decode_share_snapshot(std::string_view bytes) {
  ShareSnapshotReader reader(bytes);
  ShareSnapshot snapshot;
  int64_t above = reader.number(-1, INT64_MAX);
  snapshot.next = Offset(above);
  snapshot.leader_epoch = LeaderEpoch(static_cast<int32_t>(reader.number(-1, INT32_MAX)));
  snapshot.dead_count = reader.number(0, INT64_MAX);
  snapshot.unfinished.resize(static_cast<size_t>(reader.number(0, limits::kShareRangesMax)));
  for (auto range = snapshot.unfinished.rbegin(); range != snapshot.unfinished.rend(); ++range) {
    range->end = Offset(above -= reader.number(0, above));
    range->first = Offset(above -= reader.number(1, above));
    const int64_t state = reader.number(0, (INT16_MAX + 1) * kDeadLetterCauseCount - 1);
    range->delivery_count = static_cast<int16_t>(state / kDeadLetterCauseCount);
    range->dead_letter = static_cast<DeadLetterCause>(state % kDeadLetterCauseCount);
  }
  snapshot.epochs.resize(static_cast<size_t>(reader.number(0, ShareSnapshot::kEpochsMax)));
  for (auto& [epoch, start] : snapshot.epochs) {
    epoch = LeaderEpoch(static_cast<int32_t>(reader.number(-1, INT32_MAX)));
    start = snapshot.next - reader.number(1, snapshot.next.value());
  }
  const int64_t problem_size = reader.number(0, limits::kDeadLetterProblemSizeMax);
  if (reader.has_failed() || std::ssize(reader.rest()) != problem_size) return std::nullopt;
  snapshot.dead_letter_problem = reader.rest();
  return snapshot;
}

}  // namespace ottla
