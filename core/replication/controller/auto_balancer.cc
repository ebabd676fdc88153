#include "core/replication/controller/auto_balancer.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "core/foundation/model/handles/controller.h"
#include "core/foundation/model/node_event.h"
#include "core/replication/balance/planner.h"
#include "core/replication/controller/partition_change.h"
#include "core/replication/controller/replica_placer.h"

namespace ottla {
namespace {

using NodeState = AutoBalancer::NodeState;

constexpr Duration kBalancerInterval = Duration::from_ms(250);
constexpr Duration kReplanDelayMin = Duration::from_s(1);
constexpr size_t kMovesAtOnceMax = 64;

bool is_away(NodeState state) { return state == NodeState::down || state == NodeState::dead; }

std::vector<BrokerId> replicas_of(const PartitionImage& partition) {
  return {partition.replicas().begin(), partition.replicas().end()};
}

class PlanJob final : public Job {
 public:
  static constexpr std::string_view kName = AutoBalancer::kJobName;
  PlanJob(ImagePtr image, AutoBalancer::Nodes nodes, std::map<BrokerId, DiskUsage> usage, bool balances)
      : Job(JobPriority::background),
        image_(std::move(image)),
        nodes_(std::move(nodes)),
        usage_(std::move(usage)),
        balances_(balances) {}

  Step step() override {
    std::map<std::pair<TopicId, PartitionIndex>, int64_t> sizes;
    std::vector<balance::Broker> brokers;
    for (const auto& [id, state] : nodes_) {
      const BrokerImage* broker = image_->find_broker(id);
      const DiskUsage& usage = usage_[id];
      brokers.push_back({.id = id.value(),
                         .rack = broker->rack.value_or(""),
                         .machine = broker->machine,
                         .takes_replicas = state == NodeState::up,
                         .is_drained = state == NodeState::dead,
                         .free_size = broker->full.empty() ? usage.free_size : -1});
      for (const DiskUsage::Partition& large : usage.largest) {
        int64_t& size = sizes[{large.topic, large.index}];
        size = std::max(size, large.size);
      }
    }
    std::vector<balance::Partition> partitions;
    std::vector<std::pair<const TopicImage*, PartitionIndex>> names;
    image_->for_each_topic([&](const TopicImage& topic) {
      for (size_t at = 0; at < topic.partitions.size(); ++at) {
        const PartitionIndex index(static_cast<int32_t>(at));
        const PartitionImage& image = topic.partitions[at];
        // Its replica may be on a broker that was unregistered.
        if (!std::ranges::all_of(image.replicas(), [&](BrokerId id) { return nodes_.contains(id); })) continue;
        const auto size = sizes.find({topic.id, index});
        balance::Partition partition{
            .replicas = {},
            .size = size != sizes.end() ? size->second : std::max<int64_t>(usage_[image.leader].usual_size, 0),
            .is_pinned = image.is_pinned || image.leader == kNoBroker || image.is_reassigning()};
        for (const BrokerId id : image.replicas()) {
          partition.replicas.push_back(id.value());
          // A move could take away a replica that is in sync, and leave one that is not.
          partition.is_pinned |= !contains(image.isr(), id) && nodes_.at(id) != NodeState::dead;
        }
        partitions.push_back(std::move(partition));
        names.emplace_back(&topic, index);
      }
      return true;
    });
    for (const balance::Move& move : balance::plan_what_is_possible(brokers, partitions, balances_)) {
      const auto [topic, index] = names[move.partition];
      moves.push_back({.topic = topic->id, .index = index, .from = replicas_of(*topic->find(index)), .to = {}});
      for (const int32_t id : move.replicas) moves.back().to.emplace_back(id);
    }
    image_.reset();
    return Step::done;
  }
  [[nodiscard]] std::string_view name() const override { return kName; }

  std::deque<PlannedMove> moves;

 private:
  ImagePtr image_;
  AutoBalancer::Nodes nodes_;
  std::map<BrokerId, DiskUsage> usage_;
  bool balances_;
};

std::string partition_count_text(size_t count) {
  return std::to_string(count) + (count == 1 ? " partition" : " partitions");
}

}  // namespace

Duration AutoBalancer::delay() const { return Duration::from_ms(node_.get(settings::kBalanceDelayMs)); }

size_t AutoBalancer::dead_count() const {
  return std::ranges::count_if(nodes_, [](const auto& entry) { return entry.second == NodeState::dead; });
}

std::vector<PlannedMove> AutoBalancer::step(const ImagePtr& image, const BrokerSessions& sessions, Instant now) {
  next_step_ = now + kBalancerInterval;
  status_.clear();
  if (image->brokers().size() < 2 || image->feature(kOttlaVersion) < ottla_version::kRepair) return {};
  observe_nodes(*image, sessions, now);
  if (!node_.get(settings::kBalanceAuto)) {
    planned_.clear();
    job_.reset();
    next_plan_ = now;
    if (node_.source(settings::kBalanceAuto.name) == ConfigSource::dynamic_default_broker)
      status_ = "Automatic moves are paused. `ottla balance --resume` turns them on.";
    return {};
  }
  if (const std::string outage = find_outage(*image); !outage.empty()) {
    if (dead_count() > 0) status_ = "The replicas of dead nodes are not rebuilt, because " + outage + ".";
    return {};
  }
  const auto running = static_cast<size_t>(image->counts().partitions().reassigning);
  if (StuckMoves stuck = running == 0 ? StuckMoves() : find_stuck_moves(*image); running > stuck.other_count) {
    if (dead_count() > 0)
      status_ = "The replicas of dead nodes will be rebuilt when the running reassignments are complete.";
    if (is_moving_)
      status_ = "The controller is moving " + partition_count_text(running + planned_.size()) +
                ". `ottla balance --pause` stops it.";
    if (!stuck.changed.empty())
      sink_.warn("cancelling or changing moves that are waiting for a dead or full node",
                 {{"partitions", stuck.changed.size()}});
    if (!stuck.changed.empty() || !is_moving_) planned_.clear();
    return std::move(stuck.changed);
  }
  std::vector<PlannedMove> moves = take_planned_moves(*image);
  is_moving_ = !moves.empty();
  started_count_ += moves.size();
  if (moves.empty()) plan_if_due(image, now);
  return moves;
}

// A node that is down and has no replicas is of no concern.
void AutoBalancer::observe_nodes(const MetadataImage& image, const BrokerSessions& sessions, Instant now) {
  const auto dead_after = Duration::from_ms(node_.get(settings::kBalanceDeadNodeMs));
  Nodes nodes;
  for (const auto& [id, broker] : image.brokers()) {
    if (broker->directories.empty()) continue;
    if (is_active(image, id) && sessions.has_session(id, broker->epoch)) {
      down_since_.erase(id);
      nodes.emplace(id, is_cordoned(image, id) ? NodeState::cordoned : NodeState::up);
    } else if (image.counts().of(id).replicas > 0) {
      const Instant since = down_since_.try_emplace(id, now).first->second;
      nodes.emplace(id, broker->fenced && now - since >= dead_after ? NodeState::dead : NodeState::down);
    }
  }
  if (nodes == nodes_) return;
  nodes_ = std::move(nodes);
  std::erase_if(down_since_, [&](const auto& entry) { return !nodes_.contains(entry.first); });
  std::erase_if(usage_, [&](const auto& entry) { return image.find_broker(entry.first) == nullptr; });
  changed_at_ = next_plan_ = now;
  planned_.clear();
  job_.reset();
}

std::string AutoBalancer::find_outage(const MetadataImage& image) const {
  size_t away_count = 0;
  std::map<std::string_view, bool> is_rack_up;
  for (const auto& [id, state] : nodes_) {
    away_count += is_away(state) ? 1 : 0;
    if (const std::optional<std::string>& rack = image.find_broker(id)->rack) is_rack_up[*rack] |= !is_away(state);
  }
  if (away_count > 0 && away_count * 3 >= nodes_.size()) return "at least a third of the nodes are down";
  if (is_rack_up.size() == nodes_.size()) return {};  // each node has a rack to itself
  for (const auto& [rack, is_up] : is_rack_up) {
    if (!is_up) return "all nodes of rack " + std::string(rack) + " are down";
  }
  return {};
}

AutoBalancer::StuckMoves AutoBalancer::find_stuck_moves(const MetadataImage& image) const {
  StuckMoves stuck;
  const auto has_full = [](const auto& entry) { return !entry.second->full.empty(); };
  if (dead_count() == 0 && std::ranges::none_of(image.brokers(), has_full)) return stuck;
  const auto is_dead = [&](BrokerId id) { return nodes_.contains(id) && nodes_.at(id) == NodeState::dead; };
  const DurabilityPolicies policies(image, node_);
  const auto visit = [&](const TopicImage& topic, PartitionIndex index, const PartitionImage& partition) {
    const auto is_in_sync = [&](BrokerId id) { return contains(partition.isr(), id); };
    const auto cannot_join = [&](BrokerId id) {
      if (!nodes_.contains(id) || is_in_sync(id) || contains(partition.elr(), id)) return false;
      return is_dead(id) || has_full_directory(partition, {id, {}, image.find_broker(id)->full});
    };
    PlannedMove move{topic.id, index, replicas_of(partition), replicas_of(partition)};
    bool may_change = !partition.is_pinned && partition.leader != kNoBroker;
    std::vector<BrokerId> incoming(partition.adding().begin(), partition.adding().end());
    std::erase_if(incoming, [&](BrokerId id) { return contains(partition.removing(), id); });
    if (std::ranges::any_of(incoming, cannot_join)) {
      std::erase_if(move.to, [&](BrokerId id) { return contains(partition.adding(), id); });
    } else if (partition.leader != kNoBroker) {
      // If the move needs a replica on a dead node or a full disk, one that was to go stays in its place.
      const auto is_lost = [&](BrokerId id) { return is_dead(id) || cannot_join(id); };
      std::erase_if(move.to, [&](BrokerId id) { return contains(partition.removing(), id); });
      const size_t live_count = std::ranges::count_if(move.to, std::not_fn(is_lost));
      if (live_count == move.to.size()) return;
      const int64_t min_isr = policies.of(image.configs(ConfigResource::Type::topic, topic.name)).min_isr;
      const bool has_enough =
          partition.removing().empty() || live_count >= effective_min_isr(min_isr, move.to.size(), 0);
      if (has_enough && std::ranges::none_of(incoming, is_dead)) return;
      const auto spare = std::ranges::find_if(partition.removing(), is_in_sync);
      may_change &= spare != partition.removing().end();
      if (may_change) *std::ranges::find_if(move.to, is_lost) = *spare;
    }
    may_change ? stuck.changed.push_back(std::move(move)) : void(++stuck.other_count);
  };
  image.for_each_topic([&](const TopicImage& topic) {
    for (size_t at = 0; topic.counts.reassigning > 0 && at < topic.partitions.size(); ++at) {
      if (stuck.changed.size() == kMovesAtOnceMax) return false;
      const PartitionImage& partition = topic.partitions[at];
      if (partition.is_reassigning()) visit(topic, PartitionIndex(static_cast<int32_t>(at)), partition);
    }
    return true;
  });
  return stuck;
}

// If somebody has changed a partition since the plan, its other moves may be wrong, too.
std::vector<PlannedMove> AutoBalancer::take_planned_moves(const MetadataImage& image) {
  std::vector<PlannedMove> moves;
  for (; !planned_.empty() && moves.size() < kMovesAtOnceMax; planned_.pop_front()) {
    const PartitionImage* partition = image.find_partition(planned_.front().topic, planned_.front().index);
    if (partition == nullptr || partition->is_pinned || partition->leader == kNoBroker ||
        !std::ranges::equal(partition->replicas(), planned_.front().from)) {
      planned_.clear();
      break;
    }
    moves.push_back(std::move(planned_.front()));
  }
  return moves;
}

void AutoBalancer::plan_if_due(const ImagePtr& image, Instant now) {
  const auto has = [&](NodeState state) {
    return std::ranges::any_of(nodes_, [&](const auto& entry) { return entry.second == state; });
  };
  const Duration wait = changed_at_ + delay() - now;
  const bool balances = wait <= Duration() && !has(NodeState::down);
  const auto is_empty = [&](const auto& entry) {
    return entry.second == NodeState::up && image->counts().of(entry.first).replicas == 0;
  };
  if (const auto empty = std::ranges::find_if(nodes_, is_empty);
      empty != nodes_.end() && wait > Duration() && image->partition_count() > nodes_.size()) {
    status_ = "Node " + std::to_string(empty->first.value()) + " gets its share of the replicas in " +
              std::to_string(wait.s() + 1) + " s. `ottla balance --plan` shows the moves.";
  }
  if (job_.has_value() || now < next_plan_ || (!balances && !has(NodeState::dead))) return;
  for (const auto& [id, state] : nodes_) {
    if (!is_away(state) && !usage_.contains(id)) return;
  }
  auto job = std::make_unique<PlanJob>(image, nodes_, usage_, balances);
  if (jobs_ != nullptr) {
    job_ = jobs_->start(std::move(job));
    return;
  }
  run_to_completion(*job);
  take_plan(*job, now);
}

void AutoBalancer::completed(JobId id, Job& result, Instant now) {
  if (job_ != id) return;
  job_.reset();
  take_plan(result, now);
}

void AutoBalancer::take_plan(Job& result, Instant now) {
  planned_ = std::move(finished<PlanJob>(result).moves);
  next_plan_ = now + std::max(planned_.empty() ? delay() : Duration(), kReplanDelayMin);
  if (planned_.empty()) return;
  next_step_ = now;
  report_event(sink_, dead_count() > 0 ? NodeEvent::dead_nodes_rebuilt : NodeEvent::nodes_balanced,
               {{"partitions", planned_.size()}, {"dead_nodes", dead_count()}});
}

void AutoBalancer::on_refused(Instant now) {
  planned_.clear();
  is_moving_ = false;
  next_plan_ = now + std::max(delay(), kReplanDelayMin);
}

}  // namespace ottla
