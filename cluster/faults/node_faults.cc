#include "cluster/faults/node_faults.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/faults/disk_faults.h"

namespace ottla::faults {
namespace {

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
  if (nodes.node(number) == nullptr) throw Error(ErrorCode::invalid_state, node_name(number) + " does not run");
  return *nodes.node(number);
}

std::string run_kill(Context& context, const Arguments& given) {
  const size_t number = context.node(given);
  return to_json(context.on_loop(
      [&](LocalNodes& nodes) { return kill_node(context, nodes, number, node_name(number) + " is killed"); }));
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
      throw Error(ErrorCode::invalid_state, link_name(node, other) + (is_cut ? " is not cut" : " is cut already"));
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
    std::string text;
    JsonWriter json(text);
    json.begin_array();
    for (size_t number = 1; number <= nodes.count(); ++number) {
      if (only != 0 && number != only) continue;
      const Node* node = nodes.node(number);
      json.begin_object();
      json.key("id"), json.number(context.id_of(number).value());
      json.key("state"), json.string(node == nullptr ? "killed" : node->paused() ? "paused" : "running");
      json.key("cutFrom"), json.begin_array();
      for (size_t other = 1; other <= nodes.count(); ++other) {
        if (is_link_cut(context, nodes, number, other)) json.number(other);
      }
      json.end_array();
      json.end_object();
    }
    json.end_array();
    return text;
  });
}

}  // namespace

Fault kill_node(const Context& context, LocalNodes& nodes, size_t number, std::string description) {
  if (unkilled_node(nodes, number).paused()) end_fault(context, node_name(number));
  Fault fault = context.registry().add({.description = std::move(description), .key = node_name(number)});
  nodes.kill(number);
  return fault;
}

void restart_node(const Context& context, LocalNodes& nodes, size_t number) {
  if (const Node* node = nodes.node(number))
    throw Error(ErrorCode::invalid_state,
                node_name(number) + (node->paused() ? " is paused; resume it" : " runs already"));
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
    if (nodes.node(number) != nullptr && nodes.node(number)->failed()) nodes.kill(number);
    if (nodes.node(number) == nullptr) restart_node(context, nodes, number);
    if (nodes.node(number)->paused()) nodes.node(number)->resume();
  }
}

void await_ready(const Context& context) {
  context.wait([&](const LocalNodes& nodes) {
    if (const auto failed = nodes.failed()) throw Error(failed->code, failed->text);
    const bool may_wait = nodes.has_majority() && !nodes.network().has_cuts();
    return !may_wait || nodes.ready() ? find_unreported_disk(context, nodes) : "not all nodes serve clients";
  });
}

Subject node_faults() {
  const Parameter node{"node", Parameter::number, "The node.", Parameter::required};
  const Parameter others{"others", Parameter::numbers, "The nodes at the other ends; by default all.",
                         Parameter::positional};
  return {{
      {"kill", "Ends a node, as kill -9 ends a process.", run_kill, {node}},
      {"restart", "Starts a killed node, with its data and at its port.", run_restart, {node}},
      {"pause", "Pauses a node, as SIGSTOP pauses a process.", run_pause, {node}},
      {"resume", "Resumes a paused node.", run_resume, {node}},
      {"cut", "Cuts the links between a node and others. Clients still reach it.", run_cut, {node, others}},
      {"reconnect", "Heals the links between a node and others.", run_reconnect, {node, others}},
      {"nodes",
       "Shows which nodes run, and which links are cut.",
       run_nodes,
       {{"node", Parameter::number, "Only this node.", Parameter::positional}},
       false},
  }};
}

}  // namespace ottla::faults
