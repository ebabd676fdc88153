// advance_time: ages what the cluster holds (core/foundation/model/time_advances.h), and waits until the nodes have caught up.
#include <algorithm>
#include <chrono>
#include <map>
#include <thread>

#include "cluster/server/faults/context.h"
#include "cluster/server/node/local/under_replicated.h"
#include "core/broker/time_catch_up.h"
#include "core/foundation/model/limits/local_clusters.h"
#include "core/foundation/model/topic_name.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::faults {
namespace {

using PartitionEnds = std::map<TimeAdvances::Partition, RecordPosition>;

struct TimeState final : State {
  void configure(size_t, NodeOptions& options) override { options.time_advances = &advances; }
  TimeAdvances advances;
};

// The brokers that the newest metadata count as alive. It lives for one step on the loop.
class UnfencedBrokers {
 public:
  UnfencedBrokers(const Context& context, const LocalNodes& nodes) : image_(newest_image(nodes)) {
    for (size_t number = 1; number <= nodes.count(); ++number) {
      const BrokerImage* known = image_->find_broker(context.id_of(number));
      if (known == nullptr || known->fenced) continue;
      const Node* node = nodes.node(number);
      if (node == nullptr || node->paused() || !node->ready()) {
        unsettled_ = "the controller has not fenced " + node_name(number) + ", which is not serving";
      } else if (node->broker().image()->end() < image_->end()) {
        unsettled_ = node_name(number) + " lacks the latest metadata";
      } else {
        brokers_[known->id] = node->broker().time_catch_up();
      }
    }
    if (brokers_.empty() && unsettled_.empty()) unsettled_ = "no node is serving";
  }

  // Why leaders may be about to change; empty if they are not.
  [[nodiscard]] const std::string& unsettled() const { return unsettled_; }

  // Internal topics are left out: their coordinators decide what expires.
  [[nodiscard]] PartitionEnds partition_ends() const {
    PartitionEnds ends;
    image_->for_each_topic([&](const TopicImage& topic) {
      for (size_t at = 0; at < topic.partitions.size() && !is_internal_topic(topic.name); ++at) {
        const PartitionIndex index(static_cast<int32_t>(at));
        const PartitionImage& partition = topic.partitions[at];
        // Without a leader, or before its log is recovered, all records are from earlier epochs.
        const auto log = log_range(partition.leader, topic, index);
        if (log.has_value() && log->end == Offset(0)) continue;
        ends[{topic.id, index}] = {partition.leader_epoch, log.has_value() ? log->end : Offset(0)};
      }
      return true;
    });
    return ends;
  }

  // What the latest round waits for; empty if it has ended.
  [[nodiscard]] std::string find_pending(const PartitionEnds& ends) const {
    if (!unsettled_.empty()) return unsettled_;
    for (const auto& [id, broker] : brokers_) {
      if (const std::string what = broker->waits_for(); !what.empty()) return waits(id, what);
    }
    for (const auto& [partition, end] : ends) {
      const TopicImage* topic = image_->find_topic(partition.first);
      if (topic == nullptr) continue;
      const BrokerId id = find_lagging(*topic, partition.second, end.offset);
      if (id != kNoBroker)
        return waits(id, "the replication of " + TopicPartition{topic->name, partition.second}.text());
    }
    return {};
  }

 private:
  static std::string waits(BrokerId id, const std::string& what) {
    return node_name(static_cast<size_t>(id.value())) + " is waiting for " + what;
  }

  [[nodiscard]] std::optional<TimeCatchUp::LogRange> log_range(BrokerId id, const TopicImage& topic,
                                                               PartitionIndex index) const {
    const auto found = brokers_.find(id);
    return found == brokers_.end() ? std::nullopt : found->second->log_range(topic, index);
  }

  // A follower that lacks its leader's log start, or records below `end`.
  [[nodiscard]] BrokerId find_lagging(const TopicImage& topic, PartitionIndex index, Offset end) const {
    const PartitionImage& partition = *topic.find(index);
    const auto leader = log_range(partition.leader, topic, index);
    if (!leader.has_value()) return kNoBroker;
    for (const BrokerId id : partition.replicas()) {
      const auto log = log_range(id, topic, index);
      if (log.has_value() && (log->start < leader->start || log->end < std::min(end, leader->end))) return id;
    }
    return kNoBroker;
  }

  ImagePtr image_;
  std::map<BrokerId, const TimeCatchUp*> brokers_;
  std::string unsettled_;
};

Duration amount_of_advance(const Arguments& given) {
  const JsonValue& value = *given.find("byMs");
  const int64_t ms = value.integer().value_or(0);
  if (ms < 1 || ms > limits::kAddedAgeMsMax)
    Arguments::refuse("byMs", "from 1 ms to 200 years, in whole milliseconds, not " + value.dump());
  return Duration::from_ms(ms);
}

// In the largest unit that gives a whole number: "8 days", "36 hours".
std::string text_of_advance(Duration amount) {
  constexpr std::pair<int64_t, const char*> kUnits[] = {
      {86'400'000, "day"}, {3'600'000, "hour"}, {60'000, "minute"}, {1000, "second"}};
  for (const auto& [ms, name] : kUnits) {
    if (amount.ms() % ms == 0) return admin::count_text(static_cast<size_t>(amount.ms() / ms), name);
  }
  return std::to_string(amount.ms()) + " ms";
}

void check_can_advance(const LocalNodes& nodes, const TimeAdvances& advances) {
  if (!nodes.has_majority()) {
    throw Error(ErrorCode::invalid_state,
                "time cannot advance without a quorum: half or more of the voters are killed or paused");
  }
  if (advances.count() == limits::kTimeAdvancesMax) {
    throw Error(ErrorCode::invalid_state,
                "the time of one cluster can advance at most " + std::to_string(limits::kTimeAdvancesMax) + " times");
  }
}

// Returns where the aged records end.
PartitionEnds age_cluster(const Context& context, TimeAdvances& advances, Duration amount) {
  PartitionEnds ends;
  context.wait([&](LocalNodes& nodes) {
    check_can_advance(nodes, advances);
    const UnfencedBrokers brokers(context, nodes);
    if (!brokers.unsettled().empty()) return "time has not advanced, because " + brokers.unsettled();
    ends = brokers.partition_ends();
    advances.advance(amount, wall_now(), ends);
    // What the brokers stamp from now on must have a later millisecond.
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
    return std::string();
  });
  return ends;
}

void run_catch_up_round(const Context& context, TimeAdvances& advances, const PartitionEnds& ends) {
  context.on_loop([&](LocalNodes&) { advances.begin_round(); });
  context.wait([&](LocalNodes& nodes) {
    const std::string pending = UnfencedBrokers(context, nodes).find_pending(ends);
    return pending.empty() ? pending : "time has advanced, but " + pending;
  });
}

std::string run_advance_time(Context& context, const Arguments& given) {
  const Duration amount = amount_of_advance(given);
  TimeAdvances& advances = context.state<TimeState>().advances;
  const PartitionEnds ends = age_cluster(context, advances, amount);
  const Fault event = context.registry().note("time has advanced by " + text_of_advance(amount));
  run_catch_up_round(context, advances, ends);
  // The first round has aborted transactions that held back compaction and offsets, and has raised the followers' log starts.
  run_catch_up_round(context, advances, ends);
  return to_json(event);
}

}  // namespace

Subject time_faults() {
  return {{{"advance_time",
            "Ages the cluster's data, and waits for retention, compaction and expiration.",
            run_advance_time,
            {{"byMs", Parameter::duration, "How much older everything becomes.", Parameter::required}}}},
          make_state<TimeState>};
}

}  // namespace ottla::faults
