#include "cluster/server/faults/disk_faults.h"

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "cluster/server/faults/node_faults.h"
#include "cluster/server/faults/request_faults.h"
#include "cluster/server/node/local/under_replicated.h"
#include "core/broker/power_cut.h"

namespace ottla::faults {
namespace {

class DiskStates final : public State {
 public:
  struct OfNode {
    Duration sync_delay;
    std::optional<bool> is_full;          // nothing: no fault has set it
    std::vector<UnsyncedTails> unsynced;  // what a killed node has left in the page cache
  };
  OfNode& of(size_t number) { return nodes_[number]; }
  void add_sync_delay(size_t number, Duration delay) { of(number).sync_delay = of(number).sync_delay + delay; }

  void configure(size_t number, NodeOptions& options) override { options.sync_delay = &of(number).sync_delay; }
  void on_started(size_t number, Node& node) override {
    of(number).unsynced.clear();
    if (of(number).is_full == true) node.change([](Broker& broker) { broker.set_disks_full(true); });
  }
  void on_kill(size_t number, const Node& node) override { of(number).unsynced = node.broker().unsynced_tails(); }
  void close() override {
    for (auto& [number, node] : nodes_) node.sync_delay = Duration();
  }

 private:
  std::map<size_t, OfNode> nodes_;
};

// --- Slow disks

// A write is a direct call on the loop that all nodes share. So the delay holds back what would be written: the
// requests of clients, and the batches of leaders.
intercept::RulePtr slow_writes_rule(BrokerId node, Duration delay, const std::string& description) {
  constexpr int16_t kProduce = 0, kOffsetCommit = 8, kEndTxn = 26, kTxnOffsetCommit = 28;
  auto rule = std::make_shared<intercept::Rule>();
  rule->description = description;
  rule->filter.node = node;
  rule->filter.api_keys = {kProduce, kOffsetCommit, kEndTxn, kTxnOffsetCommit};
  rule->delay = delay;
  rule->is_cumulative = true;
  return rule;
}

std::string run_slow_disk(Context& context, const Arguments& given) {
  const size_t number = context.node(given);
  const BrokerId id = context.id_of(number);
  const auto delay = Duration::from_ms(static_cast<int64_t>(given.count("delayMs", 0, 1, INT32_MAX)));
  const std::string description =
      node_name(number) + " has a disk with a delay of " + std::to_string(delay.ms()) + " ms";
  const intercept::RulePtr rule = slow_writes_rule(id, delay, description);
  const auto undo = [=](Context& healing) {
    healing.on_loop([&](LocalNodes& nodes) {
      request_rules(healing).remove(rule);
      nodes.network().remove_replication_delay(id, delay);
      healing.state<DiskStates>().add_sync_delay(number, Duration() - delay);
    });
  };
  return context.on_loop([&](LocalNodes& nodes) {
    const Fault fault = context.registry().add({.description = description, .undo = undo});
    request_rules(context).add(rule);
    nodes.network().add_replication_delay(id, delay);
    context.state<DiskStates>().add_sync_delay(number, delay);
    return to_json(fault);
  });
}

// --- Full disks

void set_disk_full(const Context& context, const LocalNodes& nodes, size_t number, bool is_full) {
  context.state<DiskStates>().of(number).is_full = is_full;
  if (Node* node = nodes.node(number)) node->change([&](Broker& broker) { broker.set_disks_full(is_full); });
}

void await_disk_reports(const Context& context) {
  context.wait([&](const LocalNodes& nodes) { return find_unreported_disk(context, nodes); });
}

std::string run_full_disk(Context& context, const Arguments& given) {
  const size_t number = context.node(given);
  const std::string description = node_name(number) + " has a full disk";
  const auto undo = [number](Context& healing) {
    healing.on_loop([&](LocalNodes& nodes) { set_disk_full(healing, nodes, number, false); });
    await_disk_reports(healing);
  };
  const Fault fault = context.on_loop([&](LocalNodes& nodes) {
    Fault added = context.registry().add({.description = description, .undo = undo, .key = description});
    set_disk_full(context, nodes, number, true);
    return added;
  });
  await_disk_reports(context);
  return to_json(fault);
}

// --- Power cuts

struct NodeWithoutPower {
  size_t number;
  bool was_up;
  std::vector<UnsyncedTails> directories;
};

// No node has a turn between the first one's end and the last one's.
std::vector<NodeWithoutPower> power_off(const Context& context, LocalNodes& nodes, const std::set<size_t>& numbers) {
  std::vector<NodeWithoutPower> all;
  for (const size_t number : numbers) {
    const bool was_up = nodes.node(number) != nullptr;
    if (was_up) kill_node(context, nodes, number, node_name(number) + " has no power");
    all.push_back({number, was_up, std::exchange(context.state<DiskStates>().of(number).unsynced, {})});
  }
  return all;
}

// It copies files, so it does not run on the loop.
void lose_unsynced_tails(const UnsyncedTails& unsynced) {
  const auto disk = open_posix_disk(unsynced.directory);
  const IoResult<> done = disk.ok() ? cut_power(**disk, unsynced) : IoResult<>(Failure(disk.error()));
  if (!done.ok()) throw Error(code_of(done.error()), describe(done.error(), unsynced.directory));
}

std::string lose_unsynced_records(const Context& context, const std::vector<NodeWithoutPower>& nodes) {
  JsonArray lost;
  for (const NodeWithoutPower& node : nodes) {
    int64_t count = 0;
    for (const UnsyncedTails& directory : node.directories) {
      lose_unsynced_tails(directory);
      for (const UnsyncedTail& tail : directory.tails) {
        lost.add(Fields{{"node", context.id_of(node.number)}} + admin::partition_fields(tail.partition) +
                 Fields{{"start", tail.start}, {"end", tail.end}});
        count += tail.end - tail.start;
      }
    }
    context.registry().note(node_name(node.number) + " lost " + std::to_string(count) +
                            (count == 1 ? " record" : " records") + " in a power cut");
  }
  return to_json(Fields{{"lost", lost}});
}

std::set<size_t> given_nodes_or_all(const Context& context, const Arguments& given) {
  std::set<size_t> numbers;
  if (given.find("nodes") == nullptr) {
    for (size_t number = 1; number <= context.node_count(); ++number) numbers.insert(number);
    return numbers;
  }
  for (const int32_t id : given.ids("nodes")) numbers.insert(context.number_of(id));
  if (numbers.empty()) Arguments::refuse("nodes", "at least one node; leave it out for all");
  return numbers;
}

std::string run_power_cut(Context& context, const Arguments& given) {
  const std::set<size_t> numbers = given_nodes_or_all(context, given);
  const bool restarts = given.flag("restart", true);
  const auto without_power = context.on_loop([&](LocalNodes& nodes) { return power_off(context, nodes, numbers); });
  std::string lost = lose_unsynced_records(context, without_power);
  if (!restarts) return lost;
  context.on_loop([&](LocalNodes& nodes) {
    for (const NodeWithoutPower& node : without_power) {
      if (node.was_up) restart_node(context, nodes, node.number);
    }
  });
  await_ready(context);
  if (context.registry().active().empty()) context.wait(find_under_replicated_partition);
  return lost;
}

}  // namespace

std::string find_unreported_disk(const Context& context, const LocalNodes& nodes) {
  if (!nodes.has_majority() || nodes.network().has_cuts() || nodes.failed()) return "";
  for (size_t number = 1; number <= nodes.count(); ++number) {
    const std::optional<bool> is_full = context.state<DiskStates>().of(number).is_full;
    if (!is_full.has_value() || nodes.node(number) == nullptr || nodes.node(number)->paused()) continue;
    for (const Node* node : nodes.nodes()) {
      const BrokerImage* known = node->broker().image()->find_broker(context.id_of(number));
      if (node->paused() || (known != nullptr && known->full.empty() != *is_full)) continue;
      // A single node commits its own report in its next turn, for which an idle one has no reason.
      nodes.node(number)->change([](Broker&) {});
      return "not all nodes know the state of the disk of " + node_name(number);
    }
  }
  return "";
}

Subject disk_faults() {
  const Parameter node{"node", Parameter::number, "The node.", Parameter::required};
  const Parameter delay{"delayMs", Parameter::duration, "The delay added to each.", Parameter::required};
  const Parameter nodes{"nodes", Parameter::numbers, "The nodes. Defaults to all.", Parameter::positional};
  const Parameter restart{"restart", Parameter::flag, "Whether the nodes restart immediately. By default they do."};
  return {{
              {"slow_disk", "Delays a node's writes and syncs of records.", run_slow_disk, {node, delay}},
              {"full_disk", "Leaves a node with no disk space for produced records.", run_full_disk, {node}},
              {"power_cut",
               "Kills nodes at the same instant, losing the records that they have not synced.",
               run_power_cut,
               {nodes, restart}},
          },
          make_state<DiskStates>};
}

}  // namespace ottla::faults
