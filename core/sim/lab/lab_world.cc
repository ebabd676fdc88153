#include "core/sim/lab/lab_world.h"

#include <algorithm>

#include "core/foundation/model/handles/groups.h"
#include "core/sim/lab/produce_refusals.h"
#include "core/sim/lab/table.h"

namespace ottla::sim {

namespace {

constexpr Duration kWaitMax = Duration::from_s(120);
constexpr Duration kShutdownStepMax = Duration::from_s(5);  // as for a real node

// Each topic of the coordinators has one partition, so that one node coordinates everything that a person looks at.
WorldOptions options_of(const LabOptions& lab, std::vector<size_t>& refusals) {
  WorldOptions options;
  options.machine_count = lab.node_count;
  options.trace = lab.trace;
  options.network.split_one_in = 0;
  options.network.slow_one_in = 0;
  options.machine.disk.history_max = 1;
  options.machine.disk.may_keep_unsynced = false;  // so that a power cut shows what a sync is for, with every seed
  options.machine.host = lab.node_count == 1 ? "node-1" : "node";  // a world numbers only the hosts of a cluster
  options.customize = [&refusals](SimMachine::Options& machine) {
    machine.make_interceptor = [&count = refusals[World::index_of(machine.node)]](Services& services, RequestPool&) {
      return make_produce_refuser(services, count);
    };
  };
  options.machine.settings = {{"ottla.default.durability", "replicated"},  // as in Kafka
                              {"offsets.topic.num.partitions", "1"},
                              {"transaction.state.log.num.partitions", "1"},
                              {"group.min.session.timeout.ms", "0"},
                              {"group.consumer.min.session.timeout.ms", "1"},
                              {"group.consumer.min.heartbeat.interval.ms", "1"}};
  for (const auto& [name, value] : lab.settings) options.machine.settings[name] = value;
  return options;
}

}  // namespace

LabWorld::LabWorld(const LabOptions& options)
    : refusals_(options.node_count),
      world_(options.seed, options_of(options, refusals_)),
      nodes_(options.node_count, NodeState::running) {
  world_.links().set_slow_one_in(0);
  for (size_t i = 0; i < node_count(); ++i) {
    world_.machine(i).jobs().set_delays(
        {.min = Duration::from_us(50), .max = Duration::from_us(500), .slow_one_in = 0});
    world_.machine(i).log().set_min_level(LogLevel::info);
    world_.machine(i).on_stopped = [this, i] {
      nodes_[i] = NodeState::stopped;
      if (on_stopped) on_stopped();
    };
  }
}

LabResult<> LabWorld::start() {
  for (size_t i = 0; i < node_count(); ++i) {
    if (world_.machine(i).start()) continue;
    // The settings come from no file, so they have no lines.
    constexpr std::string_view kLine = "line 0: ";
    std::string text = world_.machine(i).start_error();
    for (size_t at = text.find(kLine); at != text.npos; at = text.find(kLine, at)) text.erase(at, kLine.size());
    if (text.ends_with('\n')) text.pop_back();
    return Failure(LabError{ErrorCode::bad_setting, text});
  }
  session_ = Duration::from_ms(world_.machine().settings().get(settings::kGroupConsumerSessionTimeoutMs));
  if (wait([this] { return is_one_cluster(); })) return {};
  return Failure(LabError{ErrorCode::timed_out, "with these settings the nodes do not form a cluster"});
}

bool LabWorld::is_one_cluster() {
  const Broker& first = world_.machine().broker();
  for (size_t i = 0; i < node_count(); ++i) {
    if (!world_.machine(i).ready()) return false;
    const Broker& broker = world_.machine(i).broker();
    if (broker.quorum().leader == kNoBroker || broker.image()->end() != first.image()->end()) return false;
  }
  const BrokerMap& brokers = first.image()->brokers();
  return brokers.size() == node_count() &&
         std::ranges::none_of(brokers, [](const auto& broker) { return broker.second->fenced; });
}

void LabWorld::begin() {
  if (begun_) return;
  begun_ = true;
  zero_ = world_.clock().now();
}

bool LabWorld::wait(const std::function<bool()>& done) {
  const Instant limit = std::min(world_.clock().now() + kWaitMax, stop_at_.value_or(Instant::never()));
  const bool is_done = world_.run_until(done, limit - world_.clock().now());
  // A lab stops only at times that a person can name.
  if (const Duration rest = rounded_up(now()) - now(); rest > Duration()) world_.run(rest);
  return is_done || stop_at_ == limit;
}

LabResult<> LabWorld::check_change(BrokerId node, NodeState next) const {
  const NodeState now = state(node);
  const bool is_down = now == NodeState::killed || now == NodeState::lost_power || now == NodeState::stopped;
  const char* why = nullptr;
  if (next == NodeState::killed || next == NodeState::lost_power) {
    if (is_down) why = "is already stopped";
  } else if (now == NodeState::stopping) {
    why = "is still shutting down";
  } else if (next == now) {
    why = now == NodeState::running ? "is already running" : "is already paused";
  } else if (next == NodeState::paused && is_down) {
    why = "is not running, so it cannot be paused; restart it first";
  } else if (next == NodeState::stopping && now != NodeState::running) {
    why = is_down ? "is already stopped" : "is paused; resume it first";
  }
  if (why == nullptr) return {};
  return Failure(LabError{ErrorCode::invalid_state, "node " + std::to_string(node.value()) + " " + why});
}

LabResult<> LabWorld::change(const std::vector<BrokerId>& nodes, NodeState next) {
  for (const BrokerId node : nodes) OTTLA_TRY_DONE(check_change(node, next));
  // If no node stays, none could take over the partitions of another.
  const bool are_last = std::ranges::count(nodes_, NodeState::running) == std::ssize(nodes);
  for (const BrokerId node : nodes) {
    SimMachine& host = machine(node);
    remember_log_starts(node);
    switch (next) {
      case NodeState::running:
        if (state(node) == NodeState::paused) {
          host.resume();
        } else if (!host.start()) {
          return Failure(LabError{ErrorCode::invalid_state, "the node failed to start: " + host.start_error()});
        }
        break;
      case NodeState::paused: host.pause(kUntilResumed); break;
      case NodeState::killed: host.kill(); break;
      case NodeState::lost_power:
        host.cut_power();
        for (SimClient& client : world_.clients()) client.drop_connections_to(host);
        break;
      case NodeState::stopping:
        host.stop(kShutdownStepMax, are_last ? Broker::Stop::whole_cluster : Broker::Stop::one_node);
        break;
      case NodeState::stopped: OTTLA_UNREACHABLE("a node ends its shutdown by itself");
    }
    nodes_[World::index_of(node)] = next;
  }
  return {};
}

Offset LabWorld::log_start(BrokerId node, const TopicPartition& partition) {
  const Replica* replica = machine(node).running() ? BrokerView(machine(node).broker()).replica(partition) : nullptr;
  if (replica != nullptr && replica->ready()) return replica->log_start();
  const auto found = last_log_starts_.find({node, partition});
  return found == last_log_starts_.end() ? Offset(0) : found->second;
}

void LabWorld::remember_log_starts(BrokerId node) {
  image()->for_each_topic([&](const TopicImage& topic) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const TopicPartition partition{topic.name, PartitionIndex(static_cast<int32_t>(i))};
      if (const Offset start = log_start(node, partition); start > Offset(0))
        last_log_starts_[{node, partition}] = start;
    }
    return true;
  });
}

void LabWorld::cut(BrokerId first, BrokerId second, bool is_cut) {
  if (is_cut) {
    cuts_.insert(std::minmax(first, second));
    world_.links().cut(first, second);
    world_.links().cut(second, first);
  } else {
    cuts_.erase(std::minmax(first, second));
    world_.links().heal(first, second);
    world_.links().heal(second, first);
  }
}

const ImagePtr& LabWorld::image() {
  for (size_t i = 0; i < node_count(); ++i) {
    if (!world_.machine(i).ready()) continue;
    const ImagePtr& candidate = world_.machine(i).broker().image();
    if (image_ == nullptr || candidate->end() > image_->end()) image_ = candidate;
  }
  return image_;
}

const Broker* LabWorld::leader_of(const TopicPartition& partition) {
  const PartitionImage* found = image()->find_partition(partition.topic, partition.partition);
  if (found == nullptr || found->leader == kNoBroker || !machine(found->leader).ready()) return nullptr;
  return &machine(found->leader).broker();
}

const PartitionImage* LabWorld::find(Step& step, const TopicPartition& partition) {
  if (step.has_error()) return nullptr;
  std::vector<std::string> names;
  const TopicImage* topic = image()->find_topic(partition.topic);
  if (topic == nullptr) {
    image()->for_each_topic([&](const TopicImage& candidate) {
      if (!candidate.name.starts_with("__")) names.push_back(candidate.name);
      return true;
    });
    step.reject("there is no topic " + partition.topic +
                    (names.empty() ? std::string("; create one first") : suggest(partition.topic, names, "available:")),
                ErrorCode::unknown_topic_or_partition);
    return nullptr;
  }
  const PartitionImage* found = topic->find(partition.partition);
  if (found == nullptr) {
    step.reject("topic " + partition.topic + " has no partition " + std::to_string(partition.partition.value()) +
                    "; the last one is " + std::to_string(topic->partitions.size() - 1),
                ErrorCode::unknown_topic_or_partition);
  }
  return found;
}

}  // namespace ottla::sim
