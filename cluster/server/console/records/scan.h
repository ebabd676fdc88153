// Reads ranges of offsets as the session's user, and shows each record to a function without a copy.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/clients/admin/topics.h"
#include "cluster/server/console/session.h"
#include "core/protocol/record/record_iterator.h"

namespace ottla::console {

struct Range {
  Offset start{0};
  Offset end{0};

  [[nodiscard]] int64_t size() const { return std::max<int64_t>(end - start, 0); }
};
using Ranges = std::map<TopicPartition, Range>;

struct BoundsQuery {
  std::string topic;
  // The query covers `count` partitions, beginning with the index `first`.
  size_t first = 0;
  size_t count = 1;
  std::optional<Timestamp> since{};  // the ranges begin at this time
};
struct Bounds {
  // The number of partitions in the whole topic.
  size_t partition_count = 0;
  Ranges ranges{};                     // from the log start to the last stable offset
  std::vector<int32_t> unavailable{};  // partitions whose leaders have not responded
  Uuid topic_id{};
};
// Also waits until the session's client knows this topic and these partitions. Its cache may be minutes old.
admin::Metadata fetch_topic(Call& call, const std::string& topic);
Bounds fetch_bounds(Call& call, const BoundsQuery& query);

struct ScannedRecord {
  enum class Kind : uint8_t { committed, aborted, marker };

  const TopicPartition& partition;
  const BatchView& batch;
  const RecordView& record;
  Kind kind;
};

struct ScanOptions {
  Instant deadline;
  bool is_bulk = false;         // the ranges are long, so each fetch is large
  bool shows_aborted = false;   // and the markers of transactions
  bool passes_ends = false;     // the records that came along with a range's last one are shown, too
  bool ignores_errors = false;  // a partition with an error counts as not finished
};
// Shows the records of each partition in their order. Returns the partitions that it has not finished by the deadline.
// Throws an admin::Error for a partition that cannot be read.
std::vector<TopicPartition> scan(Call& call, Ranges ranges, const ScanOptions& options,
                                 const std::function<void(const ScannedRecord&)>& visit);

}  // namespace ottla::console
