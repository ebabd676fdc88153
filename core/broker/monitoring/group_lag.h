// Measures the lag of the groups that this broker coordinates, in the background. A scrape only reads the result.
//
// A round walks through all committed offsets in batches. For each batch it asks the leaders for their high watermarks,
// and waits for their responses. No log is loaded or read for this. If a leader does not respond, the last known end of
// its partitions counts. The lag of a share group is the number of records that it has not finished.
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
  static constexpr size_t kSamplesMax = 32;  // over a week, neighbours then differ in age by about half

  void add(Offset end, Instant now);
  [[nodiscard]] std::optional<Offset> end() const {
    return samples_.empty() ? std::nullopt : std::optional(samples_.back().end);
  }
  // Returns a lower bound for the age of the record at this offset, or 0 if it does not exist yet.
  [[nodiscard]] Duration age_of(Offset offset, Instant now) const;
  // Nobody will ask for the ages of records below this offset.
  void forget_below(Offset offset);

 private:
  struct Sample {
    Offset end;
    Instant seen_at;
  };
  std::vector<Sample> samples_;  // both members rise
};

class GroupLagMonitor {
 public:
  struct Lag {
    std::string labels;  // of its series
    int64_t records = 0;
    Duration time{};
  };
  struct Result {
    // For each group and topic. Those beyond limits::kGroupTopicsWithMetricsMax share the last one.
    std::vector<Lag> topics;
    std::vector<Lag> partitions;  // the first ottla.metrics.partitions.max
  };

  // The references must outlive this object. It does nothing unless `is_enabled`.
  GroupLagMonitor(const BrokerState& broker, GroupCoordinators& groups, LogBoundsRouter& log_bounds, bool is_enabled,
                  int64_t turn_work_max);

  void tick();
  [[nodiscard]] Instant next_deadline() const { return due_; }

  // Of the last complete round.
  [[nodiscard]] const Result& result() const { return result_; }

 private:
  using Partition = EndOffsetsRequest::Partition;
  struct Commit {
    OffsetKey key;
    Partition partition;
    Offset offset;
    std::optional<ShareSnapshot> share{};  // of a share group; `offset` is its start offset
  };
  struct Watched {
    EndOffsetHistory history;
    Offset log_start{0};
    uint64_t round = 0;      // the last in which a group had an offset here
    Offset least_committed;  // in that round
  };
  struct Round {
    PartitionIndex coordinator{0};                     // where the walk continues
    std::optional<OffsetKey> from = first_key_of({});  // nothing: it has read all of that coordinator
    std::optional<SharePartitionKey> shares_from{std::in_place};
    bool has_walked = false;
    std::vector<Commit> batch;
    size_t awaited_count = 0;  // the requests for the batch that have no response yet
    std::set<BrokerId> unresponsive;
    Result result;
    std::pair<std::string, std::string> last_summed;  // the group and the topic of result.topics.back()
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
  Instant due_;  // of the next step; never while responses are awaited
  std::optional<Round> round_;
  uint64_t round_number_ = 0;
  std::map<Partition, Watched> watched_;
  Result result_;
};

}  // namespace ottla
