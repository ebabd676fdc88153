// Which leader wrote which part of the log, as in Kafka's leader-epoch-checkpoint. A line (epoch, start offset) says
// that the leader of that epoch wrote everything from that offset up to the next line's. Both numbers rise strictly
// from line to line.
//
// The file is text: "0\n<count>\n", and then "<epoch> <start offset>\n" for each line.
#pragma once

#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/model/ids.h"
#include "core/storage/log/log_error.h"

namespace ottla {

struct EpochStart {
  LeaderEpoch epoch = kNoLeaderEpoch;
  Offset start_offset;

  friend bool operator==(const EpochStart&, const EpochStart&) = default;
};

// The result of an OffsetForLeaderEpoch lookup: the largest known epoch at or below the requested one, and the offset
// at which the next epoch starts. It is {kNoLeaderEpoch, -1} if there is no such epoch.
struct EpochEnd {
  LeaderEpoch epoch = kNoLeaderEpoch;
  Offset end_offset{-1};

  friend bool operator==(const EpochEnd&, const EpochEnd&) = default;
};

class LeaderEpochs {
 public:
  // Notes that `epoch` starts at `start`, unless it is already the latest epoch. The newer entry wins, so entries with
  // the same or a higher offset or epoch are dropped. Returns true if anything changed.
  bool assign(LeaderEpoch epoch, Offset start);

  // Returns the latest leader epoch, or kNoLeaderEpoch if there is none.
  [[nodiscard]] LeaderEpoch latest() const;
  // Returns the leader epoch of an offset, or kNoLeaderEpoch if the offset is below the first epoch's start.
  [[nodiscard]] LeaderEpoch at(Offset offset) const;
  [[nodiscard]] EpochEnd end_of(LeaderEpoch epoch, Offset log_end) const;

  // Drops the epochs that start at or above `end`. Returns true if anything changed.
  bool truncate_end(Offset end);
  // Drops the epochs that end before `start`, and makes the epoch that covers `start` begin there. Returns true if
  // anything changed.
  bool truncate_start(Offset start);

  [[nodiscard]] const std::vector<EpochStart>& lines() const { return lines_; }
  [[nodiscard]] bool empty() const { return lines_.empty(); }

  void encode(BytesBuffer& out) const;
  static FormatResult<LeaderEpochs> decode(BytesView bytes);

  friend bool operator==(const LeaderEpochs&, const LeaderEpochs&) = default;

 private:
  std::vector<EpochStart> lines_;
};

}  // namespace ottla
