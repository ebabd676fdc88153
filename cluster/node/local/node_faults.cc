#include "cluster/node/local/node_faults.h"

namespace ottla {
namespace {

Failure<StartError> wrong_state(std::string text) {
  return Failure(StartError{std::move(text), ErrorCode::invalid_state});
}

std::string node_name(int32_t number) { return "node " + std::to_string(number); }

}  // namespace

Result<NodeFaults::State, StartError> NodeFaults::state(int32_t number) const {
  if (number < 1 || static_cast<size_t>(number) > nodes_.count()) {
    return Failure(
        StartError{"there is no " + node_name(number) + "; the cluster has " +
                       (nodes_.count() == 1 ? "only node 1" : "nodes 1 to " + std::to_string(nodes_.count())),
                   ErrorCode::invalid_argument});
  }
  const ottla::Node* node = nodes_.node(static_cast<size_t>(number));
  return node == nullptr ? State::killed : node->paused() ? State::paused : State::running;
}

Result<Node*, StartError> NodeFaults::find_running(int32_t number) const {
  OTTLA_TRY(const State found, state(number));
  if (found == State::killed) return wrong_state(node_name(number) + " does not run");
  return nodes_.node(static_cast<size_t>(number));
}

NodeFaults::Outcome NodeFaults::kill(int32_t number) {
  OTTLA_TRY_DONE(find_running(number));
  nodes_.kill(static_cast<size_t>(number));
  return {};
}

NodeFaults::Outcome NodeFaults::start(int32_t number) {
  OTTLA_TRY(const State found, state(number));
  if (found != State::killed) return wrong_state(node_name(number) + " runs already");
  return nodes_.start(static_cast<size_t>(number));
}

NodeFaults::Outcome NodeFaults::pause(int32_t number) {
  OTTLA_TRY(ottla::Node * node, find_running(number));
  if (node->paused()) return wrong_state(node_name(number) + " is paused already");
  node->pause();
  return {};
}

NodeFaults::Outcome NodeFaults::resume(int32_t number) {
  OTTLA_TRY(ottla::Node * node, find_running(number));
  if (!node->paused()) return wrong_state(node_name(number) + " is not paused");
  node->resume();
  return {};
}

NodeFaults::Outcome NodeFaults::check_link(int32_t one, int32_t other, bool is_cut) const {
  OTTLA_TRY_DONE(state(one));
  OTTLA_TRY_DONE(state(other));
  if (one == other)
    return Failure(
        StartError{node_name(one) + " has no link to itself; expects two nodes", ErrorCode::invalid_argument});
  if (nodes_.network().is_cut(BrokerId(one), BrokerId(other)) == is_cut) return {};
  return wrong_state("the link between nodes " + std::to_string(one) + " and " + std::to_string(other) +
                     (is_cut ? " is not cut" : " is cut already"));
}

NodeFaults::Outcome NodeFaults::cut(int32_t one, int32_t other) {
  OTTLA_TRY_DONE(check_link(one, other, false));
  nodes_.network().cut(BrokerId(one), BrokerId(other));
  return {};
}

NodeFaults::Outcome NodeFaults::heal(int32_t one, int32_t other) {
  OTTLA_TRY_DONE(check_link(one, other, true));
  nodes_.network().heal(BrokerId(one), BrokerId(other));
  return {};
}

NodeFaults::Outcome NodeFaults::set_links(int32_t number, bool are_cut) {
  OTTLA_TRY_DONE(state(number));
  for (int32_t other = 1; static_cast<size_t>(other) <= nodes_.count(); ++other) {
    if (other == number || nodes_.network().is_cut(BrokerId(number), BrokerId(other)) == are_cut) continue;
    OTTLA_TRY_DONE(are_cut ? cut(number, other) : heal(number, other));
  }
  return {};
}

std::vector<console::Faults::Node> NodeFaults::nodes() const {
  constexpr const char* kStates[] = {"running", "paused", "killed"};
  std::vector<console::Faults::Node> all;
  const auto count = static_cast<int32_t>(nodes_.count());
  for (int32_t number = 1; number <= count; ++number) {
    all.push_back({count == 1 ? only_id_ : number, kStates[static_cast<size_t>(state(number).value())]});
    for (int32_t other = 1; other <= count; ++other) {
      if (nodes_.network().is_cut(BrokerId(number), BrokerId(other))) all.back().cut_from.push_back(other);
    }
  }
  return all;
}

Result<void, std::string> NodeFaults::inject(std::string_view fault, int32_t node) {
  const int32_t number = nodes_.count() == 1 && node == only_id_ ? 1 : node;
  const Outcome outcome = fault == "kill"      ? kill(number)
                          : fault == "restart" ? start(number)
                          : fault == "pause"   ? pause(number)
                          : fault == "resume"  ? resume(number)
                          : fault == "isolate" || fault == "heal"
                              ? set_links(number, fault == "isolate")
                              : wrong_state("fault: expects kill, restart, pause, resume, isolate or heal");
  if (!outcome.ok()) return Failure(outcome.error().text);
  return {};
}

}  // namespace ottla
