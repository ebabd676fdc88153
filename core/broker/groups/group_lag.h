// Measures the lag of the groups that this broker coordinates, in the background. A scrape only reads the result.
//
// A round walks through all committed offsets in batches. For each batch it asks the leaders for their high watermarks,
// and waits for their responses. No log is loaded or read for this. If a leader does not respond, the last known end
// offsets of its partitions are used. The lag of a share group is the number of records that it has not finished.
//
// The lag in seconds is the time since this broker first saw an end offset above the committed one. So it is a lower
// bound for the age of the oldest unread record, and begins again at 0 when another broker becomes the coordinator.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/broker/peers/end_offsets_messages.h"
#include "core/broker/runtime/broker_state.h"
#include "core/coordinators/group/state/group_state.h"

namespace ottla {

class GroupCoordinators;
class LogBoundsRouter;

// Keeps samples of a partition's end offset, each with the time when it was first seen. When it is full, it drops the
// sample whose loss causes the smallest relative error in the ages.
class EndOffsetHistory {
 public:
  // With this many samples over a week, the ages of neighbouring samples differ by about 50 %.
  static constexpr size_t kSamplesMax = 32;

  void add(Offset end, Instant now);
  [[nodiscard]] std::optional<Offset> end() const {
    return samples_.empty() ? std::nullopt : std::optional(samples_.back().end);
  }
  // Returns a lower bound for the age of the record at this offset, or 0 if it does not exist yet.
  [[nodiscard]] Duration age_of(Offset offset, Instant now) const;
  // Drops the samples that are needed only for the ages of records below this offset.
  void forget_below(Offset offset);

 private:
  struct Sample {
    Offset end;
    Instant seen_at;
  };
  // The samples are sorted by both offset and time.
  std::vector<Sample> samples_;
};

class GroupLagMonitor {
 public:
  struct Lag {
    // The Prometheus labels of the series.
    std::string labels;
    int64_t records = 0;
    Duration time{};
  };
  struct Result {
    // There is one entry per group and topic. All pairs beyond limits::kGroupTopicsWithMetricsMax share the last entry.
    std::vector<Lag> topics;
    // Only the first ottla.metrics.partitions.max partitions get an entry.
    std::vector<Lag> partitions;
  };

  // The references must outlive this object. The monitor does nothing unless `is_enabled` is true.
  GroupLagMonitor(const BrokerState& broker, GroupCoordinators& groups, LogBoundsRouter& log_bounds, bool is_enabled,
                  int64_t turn_work_max);

  void tick();
  [[nodiscard]] Instant next_deadline() const { return due_; }

  // Returns the lags from the last complete round.
  [[nodiscard]] const Result& result() const { return result_; }

 private:
  using Partition = EndOffsetsRequest::Partition;
  struct Commit {
    OffsetKey key;
    Partition partition;
    Offset offset;
    // For a share group, `share` is the state of the share-partition, and `offset` is its start offset.
    std::optional<ShareSnapshot> share{};
  };
  struct Watched {
    EndOffsetHistory history;
    Offset log_start{0};
    // The last round in which a group had a committed offset in this partition, and the lowest such offset in that
    // round.
    uint64_t round = 0;
    Offset least_committed;
  };
  struct Round {
    // The partition of __consumer_offsets whose committed offsets are read next.
    PartitionIndex coordinator{0};
    // The next offset key to read, or nothing once all offsets of the current coordinator have been read.
    std::optional<OffsetKey> from = first_key_of({});
    std::optional<SharePartitionKey> shares_from{std::in_place};
    bool has_walked = false;
    std::vector<Commit> batch;
    // The number of requests for the current batch that have no response yet.
    size_t awaited_count = 0;
    std::set<BrokerId> unresponsive;
    Result result;
    // The group and the topic of the last entry in result.topics.
    std::pair<std::string, std::string> last_summed;
    std::optional<Partition> pruned_to;
  };

  void read_batch(Round& round);
  void read_offsets(Round& round, const GroupState& state, size_t& left) const;
  void read_shares(Round& round, const ShareState& state, size_t& left) const;
  void request_ends(Round& round);
  void on_bounds(BrokerId leader, const std::vector<Partition>& partitions, const EndOffsetsResponse& bounds);
  void add_batch(Round& round);
  bool prune(Round& round);

  const BrokerState& broker_;
  GroupCoordinators& groups_;
  LogBoundsRouter& log_bounds_;
  const size_t batch_count_max_;
  // The time of the next step of the lag measurement. It is Instant::never() while responses are outstanding.
  Instant due_;
  std::optional<Round> round_;
  uint64_t round_number_ = 0;
  std::map<Partition, Watched> watched_;
  Result result_;
};

}  // namespace ottla
