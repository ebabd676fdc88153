#include "core/sim/lab/recording/node_recorder.h"

#include <algorithm>

namespace ottla::sim {

namespace {

struct NodeStateWords {
  const char* name;
  const char* event;
  Tone tone;
};

NodeStateWords words_of_node(LabWorld& world, BrokerId node) {
  using enum LabWorld::NodeState;
  switch (world.state(node)) {
    case running:
      if (!world.machine(node).ready()) return {"starting", "starts", Tone::neutral};
      return {"running", "is running again", Tone::good};
    case paused: return {"paused", "is paused", Tone::bad};
    case stopping: return {"stopping", "begins to shut down", Tone::neutral};
    case stopped: return {"stopped", "has shut down", Tone::neutral};
    case killed: return {"killed", "is killed", Tone::bad};
    case lost_power: return {"powered off", "loses power", Tone::bad};
  }
  OTTLA_UNREACHABLE("a state without a text");
}

}  // namespace

void NodeRecorder::sample(BrokerId node) {
  StateObject& state = recording_.state()["nodes"][node.value()];
  recording_.add_work(1);
  sample_faults(node, state);
  sample_quorum(node, state);
  const BrokerImage* image = world_.image()->find_broker(node);
  if (image == nullptr) return;
  state.set("rack", image->rack);
  if (!state.set("fenced", image->fenced) || !image->fenced) return;
  recording_.add_event("fenced", Layer::quorum, Tone::neutral,
                       "The controller counts " + node_text(node) + " as down, and fences it");
  if (is_killed_in_plain_sight(node)) recording_.add_note(KafkaDifference::refused_port);
}

void NodeRecorder::sample_faults(BrokerId node, StateObject& state) {
  const auto add_event = [&](Tone tone, const std::string& what) {
    recording_.add_event("node", Layer::steps, tone, capitalized(node_text(node)) + " " + what);
  };
  const NodeStateWords words = words_of_node(world_, node);
  if (state.set("state", words.name)) add_event(words.tone, words.event);
  const SimMachine& machine = world_.machine(node);
  if (state.set("slow", machine.is_slow() ? JsonText(machine.slow_by()) : JsonText())) {
    machine.is_slow() ? add_event(Tone::bad, "now reacts up to " + Step::text_of(machine.slow_by()) + " ms later")
                      : add_event(Tone::good, "is no longer slow");
  }
  if (state.set("disk_full", machine.has_full_disks()))
    machine.has_full_disks() ? add_event(Tone::bad, "has a full disk") : add_event(Tone::good, "has disk space again");
}

// A node that is down keeps its epoch and its vote, which are on its disk.
void NodeRecorder::sample_quorum(BrokerId node, StateObject& state) {
  SimMachine& machine = world_.machine(node);
  const QuorumView quorum = machine.running() ? machine.broker().quorum() : QuorumView();
  if (state.set("controller", quorum.leader == node) && quorum.leader == node) {
    recording_.add_event("controller", Layer::quorum, Tone::good,
                         capitalized(node_text(node)) + " has won the election, and is the controller");
    if (controller_ != kNoBroker && is_killed_in_plain_sight(controller_))
      recording_.add_note(KafkaDifference::election_timeout);
    controller_ = node;
  }
  if (quorum.epoch == kNoLeaderEpoch) return;
  state.set("voter", quorum.is_voter);
  state.set("epoch", quorum.epoch);
  const BrokerId vote = BrokerView(machine.broker()).vote();
  if (state.set("voted_for", vote) && vote == node)
    recording_.add_event("candidate", Layer::quorum, Tone::neutral, capitalized(node_text(node)) + " asks for votes");
}

// Across a cut, nobody sees that its port refuses connections.
bool NodeRecorder::is_killed_in_plain_sight(BrokerId node) const {
  return world_.state(node) == LabWorld::NodeState::killed &&
         std::ranges::none_of(all_nodes(world_), [&](BrokerId other) { return world_.is_cut(node, other); });
}

void NodeRecorder::sample_links() {
  std::vector<std::pair<BrokerId, BrokerId>> cut;
  std::vector<std::pair<BrokerId, BrokerId>> healed;
  StateObject& links = recording_.state()["links"];
  for (const BrokerId first : all_nodes(world_)) {
    for (const BrokerId second : all_nodes(world_)) {
      if (second <= first) continue;
      const std::string name = std::to_string(first.value()) + "-" + std::to_string(second.value());
      const bool is_cut = world_.is_cut(first, second);
      const Duration latency = world_.world().links().added_latency(first, second);
      const bool has_fault = is_cut || latency > Duration();
      if (!has_fault && !links.has(name)) continue;
      StateObject& link = links[name];
      link.set("nodes", std::vector{first, second});
      if (link.set("cut", is_cut)) (is_cut ? cut : healed).emplace_back(first, second);
      if (link.set("latency", latency > Duration() ? JsonText(latency) : JsonText())) {
        recording_.add_event("link", Layer::steps, Tone::neutral,
                             "Messages between " + node_text(first) + " and " + node_text(second) + " take " +
                                 (latency > Duration() ? Step::text_of(latency) + " ms longer" : "the usual time"));
      }
      if (!has_fault) links.erase(name);
    }
  }
  add_link_event(cut, true);
  add_link_event(healed, false);
}

void NodeRecorder::add_link_event(const std::vector<std::pair<BrokerId, BrokerId>>& links, bool is_cut) {
  if (links.empty()) return;
  std::string text = std::to_string(links.size()) + " links are " + (is_cut ? "cut" : "healed");
  for (const BrokerId node : {links.front().second, links.front().first}) {
    std::vector<std::string> others;
    for (const auto& [first, second] : links) {
      if (first == node || second == node) others.push_back(std::to_string((first == node ? second : first).value()));
    }
    if (others.size() < links.size()) continue;
    text = capitalized(node_text(node)) + (is_cut ? " is cut off from node" : " is no longer cut off from node") +
           (others.size() > 1 ? "s " : " ") + join_list(others);
  }
  recording_.add_event("link", Layer::steps, is_cut ? Tone::bad : Tone::good, text);
}

}  // namespace ottla::sim
