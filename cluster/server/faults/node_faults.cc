#include "cluster/server/faults/node_faults.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/server/faults/disk_faults.h"
#include "cluster/server/node/local/under_replicated.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::faults {
namespace {

constexpr Duration kStopDrainMax = Duration::from_s(5);  // as after SIGTERM
constexpr Duration kStopTimeMax = Duration::from_s(30);  // then the node is killed, as a service manager would do

std::string link_name(size_t node, size_t other) {
  return "the link between nodes " + std::to_string(std::min(node, other)) + " and " +
         std::to_string(std::max(node, other));
}

// The key of a fault is the name of its node or link.
bool has_fault(const Context& context, const std::string& key) { return context.registry().find_key(key) != 0; }
void end_fault(const Context& context, const std::string& key) {
  (void)context.registry().take(context.registry().find_key(key));
}

bool is_link_cut(const Context& context, const LocalNodes& nodes, size_t node, size_t other) {
  return nodes.network().is_cut(context.id_of(node), context.id_of(other));
}

Node& unkilled_node(const LocalNodes& nodes, size_t number) {
  if (nodes.node(number) == nullptr) throw Error(ErrorCode::invalid_state, node_name(number) + " is not running");
  return *nodes.node(number);
}

std::string run_kill(Context& context, const Arguments& given) {
  const size_t number = context.node(given);
  return to_json(context.on_loop(
      [&](LocalNodes& nodes) { return kill_node(context, nodes, number, node_name(number) + " is killed"); }));
}

Fault begin_stop(const Context& context, const LocalNodes& nodes, size_t number) {
  Node& node = unkilled_node(nodes, number);
  if (node.paused()) throw Error(ErrorCode::invalid_state, node_name(number) + " is paused; resume it");
  Fault fault = context.registry().add({.description = node_name(number) + " is stopped", .key = node_name(number)});
  node.change([&](Broker&) { node.stop(kStopDrainMax); });
  return fault;
}

// It ignores the caller's deadline, because nothing else would remove the node once it has stopped.
void await_stop(const Context& context, size_t number, FaultId fault) {
  const Instant kill_at = monotonic_now() + kStopTimeMax;
  const auto has_ended = [&](LocalNodes& nodes) {
    if (context.registry().find_key(node_name(number)) != fault)
      throw Error(ErrorCode::invalid_state, node_name(number) + " was killed or healed while it was stopping");
    if (nodes.node(number)->stopped()) {
      nodes.kill(number);
      return true;
    }
    if (monotonic_now() < kill_at) return false;
    kill_node(context, nodes, number, node_name(number) + " is killed");
    throw Error(ErrorCode::timed_out, node_name(number) + " did not stop within " + std::to_string(kStopTimeMax.ms()) +
                                          " ms, and was killed");
  };
  while (!context.on_loop(has_ended)) context.sleep(Duration::from_ms(1));
}

Fault stop_node(const Context& context, size_t number) {
  Fault fault = context.on_loop([&](LocalNodes& nodes) { return begin_stop(context, nodes, number); });
  await_stop(context, number, fault.id);
  return fault;
}

void stop_and_restart(const Context& context, size_t number) {
  stop_node(context, number);
  context.on_loop([&](LocalNodes& nodes) { restart_node(context, nodes, number); });
  await_ready(context);
}

size_t await_controller(const Context& context) {
  size_t number = 0;
  context.wait([&](const LocalNodes& nodes) {
    const Node* node = find_controller(context, nodes);
    // The others name a controller that has restarted until they notice that.
    const BrokerId id = node == nullptr ? kNoBroker : node->broker().quorum().leader;
    if (id != kNoBroker) number = context.number_of(id.value());
    return id != kNoBroker && nodes.node(number) == node ? "" : "there is no controller";
  });
  return number;
}

std::string run_stop(Context& context, const Arguments& given) {
  return to_json(stop_node(context, context.node(given)));
}

std::string run_controller(Context& context, const Arguments&) {
  return to_json(admin::Fields{{"node", context.id_of(await_controller(context))}});
}

std::string run_add_node(Context& context, const Arguments&) {
  std::string address;
  const size_t number = context.on_loop([&](const LocalNodes& nodes) {
    if (!nodes.has_majority())
      throw Error(ErrorCode::invalid_state,
                  "no node can join, because too few nodes are running to elect a controller");
    const size_t added = context.control().add_node();
    address = nodes.node(added)->bootstrap();
    return added;
  });
  context.registry().note(node_name(number) + " was added");
  if (number == 2) stop_and_restart(context, 1);  // which gives it links
  context.wait([&](const LocalNodes& nodes) {
    const Node& node = unkilled_node(nodes, number);
    if (const auto& failed = node.failed()) throw Error(failed->code, failed->text);
    return node.readiness() == Readiness::ready ? "" : node_name(number) + " is running, but has not joined yet";
  });
  await_ready(context);
  return to_json(admin::Fields{{"node", number}, {"address", address}});
}

// Waits until the cluster can do without a node.
void await_whole_cluster(const Context& context) {
  context.wait([](const LocalNodes& nodes) {
    std::string problem = nodes.network().has_cuts() ? "a link is cut" : "";
    for (size_t number = 1; number <= nodes.count(); ++number) {
      const Node* node = nodes.node(number);
      if (node == nullptr || node->paused())
        problem = node_name(number) + (node == nullptr ? " is not running" : " is paused");
    }
    if (problem.empty()) return find_unhealed(nodes);
    throw Error(ErrorCode::invalid_state,
                "a rolling restart needs all nodes and links, but " + problem + "; heal the cluster first");
  });
}

// The controller comes last, so that there is only one election.
std::string run_rolling_restart(Context& context, const Arguments&) {
  const auto restart = [&](size_t number) {
    stop_and_restart(context, number);
    await_whole_cluster(context);
  };
  await_whole_cluster(context);
  const size_t controller = await_controller(context);
  for (size_t number = 1; number <= context.node_count(); ++number) {
    if (number != controller) restart(number);
  }
  restart(controller);
  return to_json(context.registry().note("all nodes have restarted, one at a time"));
}

std::string run_restart(Context& context, const Arguments& given) {
  const size_t number = context.node(given);
  context.on_loop([&](LocalNodes& nodes) { restart_node(context, nodes, number); });
  const Fault event = context.registry().note(node_name(number) + " has restarted");
  await_ready(context);
  return to_json(event);
}

std::string run_pause(Context& context, const Arguments& given) {
  const size_t number = context.node(given);
  return context.on_loop([&](LocalNodes& nodes) {
    Node& node = unkilled_node(nodes, number);
    const Fault fault =
        context.registry().add({.description = node_name(number) + " is paused", .key = node_name(number)});
    if (!node.paused()) node.pause();
    return to_json(fault);
  });
}

std::string run_resume(Context& context, const Arguments& given) {
  const size_t number = context.node(given);
  return context.on_loop([&](LocalNodes& nodes) {
    Node& node = unkilled_node(nodes, number);
    if (!node.paused()) throw Error(ErrorCode::invalid_state, node_name(number) + " is not paused");
    node.resume();
    end_fault(context, node_name(number));
    return to_json(context.registry().note(node_name(number) + " has resumed"));
  });
}

// The far ends of the links that a call changes. If it names none, these are all whose state is `is_cut`.
std::vector<size_t> link_ends(const Context& context, const LocalNodes& nodes, const Arguments& given, bool is_cut) {
  const size_t node = context.node(given);
  std::vector<size_t> ends;
  if (given.find("others") == nullptr) {
    for (size_t other = 1; other <= nodes.count(); ++other) {
      if (other != node && is_link_cut(context, nodes, node, other) == is_cut) ends.push_back(other);
    }
    return ends;
  }
  for (const int32_t id : given.ids("others")) {
    const size_t other = ends.emplace_back(context.number_of(id));
    if (other == node)
      throw Error(ErrorCode::invalid_argument, node_name(node) + " has no link to itself; expects two nodes");
    if (is_link_cut(context, nodes, node, other) != is_cut)
      throw Error(ErrorCode::invalid_state, link_name(node, other) + (is_cut ? " is not cut" : " is already cut"));
  }
  return ends;
}

std::string run_cut(Context& context, const Arguments& given) {
  const size_t node = context.node(given);
  return context.on_loop([&](LocalNodes& nodes) {
    std::vector<Fault> cuts;
    for (const size_t other : link_ends(context, nodes, given, false)) {
      const std::string link = link_name(node, other);
      cuts.push_back(context.registry().add({.description = link + " is cut", .key = link}));
      nodes.network().cut(context.id_of(node), context.id_of(other));
    }
    return to_json(cuts);
  });
}

std::string run_reconnect(Context& context, const Arguments& given) {
  const size_t node = context.node(given);
  return context.on_loop([&](LocalNodes& nodes) {
    std::vector<Fault> events;
    for (const size_t other : link_ends(context, nodes, given, true)) {
      nodes.network().heal(context.id_of(node), context.id_of(other));
      end_fault(context, link_name(node, other));
      events.push_back(context.registry().note(link_name(node, other) + " has healed"));
    }
    return to_json(events);
  });
}

std::string run_nodes(Context& context, const Arguments& given) {
  const size_t only = context.node(given);
  return context.on_loop([&](const LocalNodes& nodes) {
    JsonArray rows;
    for (size_t number = 1; number <= nodes.count(); ++number) {
      if (only != 0 && number != only) continue;
      const Node* node = nodes.node(number);
      const char* ended = nodes.has_stopped_cleanly(number) ? "stopped" : "killed";
      JsonArray cut_from;
      for (size_t other = 1; other <= nodes.count(); ++other) {
        if (is_link_cut(context, nodes, number, other)) cut_from.add(other);
      }
      const char* state = node == nullptr ? ended : node->paused() ? "paused" : "running";
      rows.add(Fields{{"id", context.id_of(number)}, {"state", state}, {"cutFrom", cut_from}});
    }
    return to_json(rows);
  });
}

}  // namespace

Fault kill_node(const Context& context, LocalNodes& nodes, size_t number, std::string description) {
  (void)unkilled_node(nodes, number);
  end_fault(context, node_name(number));  // it may be paused or stopping
  Fault fault = context.registry().add({.description = std::move(description), .key = node_name(number)});
  nodes.kill(number);
  return fault;
}

void restart_node(const Context& context, LocalNodes& nodes, size_t number) {
  if (const Node* node = nodes.node(number))
    throw Error(ErrorCode::invalid_state,
                node_name(number) + (node->paused() ? " is paused; resume it" : " is already running"));
  if (const auto started = nodes.start(number); !started.ok()) throw Error(started.error().code, started.error().text);
  end_fault(context, node_name(number));
}

void restore_nodes(const Context& context, LocalNodes& nodes) {
  for (size_t node = 1; node <= nodes.count() && nodes.network().has_cuts(); ++node) {
    for (size_t other = node + 1; other <= nodes.count(); ++other) {
      if (is_link_cut(context, nodes, node, other) && !has_fault(context, link_name(node, other)))
        nodes.network().heal(context.id_of(node), context.id_of(other));
    }
  }
  for (size_t number = 1; number <= nodes.count(); ++number) {
    if (has_fault(context, node_name(number))) continue;
    if (nodes.node(number) != nullptr && nodes.node(number)->readiness() == Readiness::stopping) nodes.kill(number);
    if (nodes.node(number) == nullptr) restart_node(context, nodes, number);
    if (nodes.node(number)->paused()) nodes.node(number)->resume();
  }
}

// A former controller that is cut off has an older epoch.
Node* find_controller(const Context& context, const LocalNodes& nodes) {
  if (!nodes.has_majority())
    throw Error(ErrorCode::invalid_state,
                "no leader can be elected, because too few nodes are running to elect a controller");
  QuorumView newest;
  for (const Node* node : nodes.nodes()) {
    const QuorumView view = node->broker().quorum();
    if (view.leader != kNoBroker && view.epoch > newest.epoch) newest = view;
  }
  Node* found = newest.leader == kNoBroker ? nullptr : nodes.node(context.number_of(newest.leader.value()));
  return found != nullptr && !found->paused() && found->ready() ? found : nullptr;
}

std::string find_unhealed(const LocalNodes& nodes) {
  const ImagePtr newest = newest_image(nodes);
  for (const Node* node : nodes.nodes()) {
    if (node->broker().image()->end() < newest->end()) return "not all nodes have the newest metadata";
  }
  return nodes.ready() ? find_under_replicated_partition(nodes) : "not all nodes are serving clients";
}

void await_ready(const Context& context) {
  context.wait([&](const LocalNodes& nodes) {
    if (const auto failed = nodes.failed()) throw Error(failed->code, failed->text);
    const bool may_wait = nodes.has_majority() && !nodes.network().has_cuts();
    return !may_wait || nodes.ready() ? find_unreported_disk(context, nodes) : "not all nodes are serving clients";
  });
}

Subject node_faults() {
  const Parameter node{"node", Parameter::number, "The node.", Parameter::required};
  const Parameter others{"others", Parameter::numbers, "The nodes at the other end. Defaults to all.",
                         Parameter::positional};
  return {{
      {"kill", "Kills a node, as kill -9 does.", run_kill, {node}},
      {"stop", "Shuts a node down cleanly, as SIGTERM does.", run_stop, {node}},
      {"restart", "Starts a stopped or killed node, with the same data and port.", run_restart, {node}},
      {"rolling_restart", "Stops and restarts each node in turn, and waits for the ISRs in between.",
       run_rolling_restart},
      {"add_node", "Starts an additional node, which joins the cluster.", run_add_node},
      {"controller", "Shows the active controller, waiting for an election if needed.", run_controller, {}, false},
      {"pause", "Pauses a node, as SIGSTOP pauses a process.", run_pause, {node}},
      {"resume", "Resumes a paused node.", run_resume, {node}},
      {"cut", "Cuts the links between a node and others. Clients still reach it.", run_cut, {node, others}},
      {"reconnect", "Heals the links between a node and others.", run_reconnect, {node, others}},
      {"nodes",
       "Shows which nodes are running, and which links are cut.",
       run_nodes,
       {{"node", Parameter::number, "Only this node.", Parameter::positional}},
       false},
  }};
}

}  // namespace ottla::faults
