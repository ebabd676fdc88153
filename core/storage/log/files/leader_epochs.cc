#include "core/storage/log/files/leader_epochs.h"

#include <algorithm>

#include "core/foundation/model/limits/log.h"
#include "core/storage/log/files/checkpoint_text.h"

namespace ottla {

bool LeaderEpochs::assign(LeaderEpoch epoch, Offset start) {
  OTTLA_ASSERT(epoch >= LeaderEpoch(0) && start >= Offset(0), epoch, start);
  if (!lines_.empty() && lines_.back().epoch == epoch && lines_.back().start_offset <= start) return false;
  while (!lines_.empty() && (lines_.back().epoch >= epoch || lines_.back().start_offset >= start)) lines_.pop_back();
  // When there are too many entries, the oldest is dropped. Its records then belong to no epoch, as if retention had
  // removed them.
  if (lines_.size() == limits::kLeaderEpochsMax) lines_.erase(lines_.begin());
  lines_.push_back({epoch, start});
  return true;
}

LeaderEpoch LeaderEpochs::latest() const { return lines_.empty() ? kNoLeaderEpoch : lines_.back().epoch; }

LeaderEpoch LeaderEpochs::at(Offset offset) const {
  const auto above = std::partition_point(lines_.begin(), lines_.end(),
                                          [&](const EpochStart& line) { return line.start_offset <= offset; });
  return above == lines_.begin() ? kNoLeaderEpoch : std::prev(above)->epoch;
}

EpochEnd LeaderEpochs::end_of(LeaderEpoch epoch, Offset log_end) const {
  if (epoch < LeaderEpoch(0) || lines_.empty() || epoch > latest()) return {};
  if (epoch == latest()) return {epoch, log_end};
  const auto above =
      std::partition_point(lines_.begin(), lines_.end(), [&](const EpochStart& line) { return line.epoch <= epoch; });
  // The epoch is older than the first line, so nothing that its leader wrote is left here. A follower with that epoch
  // continues from the first line's start.
  if (above == lines_.begin()) return {epoch, above->start_offset};
  return {std::prev(above)->epoch, above->start_offset};
}

bool LeaderEpochs::truncate_end(Offset end) {
  const size_t count = lines_.size();
  while (!lines_.empty() && lines_.back().start_offset >= end) lines_.pop_back();
  return lines_.size() != count;
}

bool LeaderEpochs::truncate_start(Offset start) {
  const auto above = std::partition_point(lines_.begin(), lines_.end(),
                                          [&](const EpochStart& line) { return line.start_offset <= start; });
  if (above == lines_.begin()) return false;
  const auto holder = std::prev(above);
  if (holder == lines_.begin() && holder->start_offset == start) return false;
  holder->start_offset = start;
  lines_.erase(lines_.begin(), holder);
  return true;
}

void LeaderEpochs::encode(BytesBuffer& out) const {
  append_checkpoint_header(out, lines_.size());
  for (const EpochStart& line : lines_) {
    append_decimal(out, line.epoch.value());
    append_text(out, " ");
    append_decimal(out, line.start_offset.value());
    append_text(out, "\n");
  }
}

FormatResult<LeaderEpochs> LeaderEpochs::decode(BytesView bytes) {
  OTTLA_TRY(CheckpointText text,
            read_checkpoint_text(bytes, limits::kLeaderEpochFileSizeMax, limits::kLeaderEpochsMax));
  LeaderEpochs epochs;
  epochs.lines_.reserve(text.count);
  for (size_t i = 0; i < text.count; ++i) {
    std::string_view line = *take_until(text.lines, '\n');
    const auto epoch_text = take_until(line, ' ');
    if (!epoch_text) return Failure(FormatError::bad_text);
    const auto epoch = read_decimal(*epoch_text, INT32_MAX);
    const auto start = read_decimal(line);
    if (!epoch || !start) return Failure(FormatError::bad_number);
    const EpochStart entry{LeaderEpoch(static_cast<int32_t>(*epoch)), Offset(*start)};
    if (!epochs.lines_.empty() &&
        (entry.epoch <= epochs.lines_.back().epoch || entry.start_offset <= epochs.lines_.back().start_offset)) {
      return Failure(FormatError::not_ascending);
    }
    epochs.lines_.push_back(entry);
  }
  return epochs;
}

}  // namespace ottla
