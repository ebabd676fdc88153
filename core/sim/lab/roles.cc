#include "core/sim/lab/roles.h"

#include <algorithm>

#include "core/foundation/base/parse_integer.h"
#include "core/foundation/model/topic_name.h"

namespace ottla::sim {

std::vector<BrokerId> Roles::all_nodes() const {
  std::vector<BrokerId> all;
  for (size_t i = 1; i <= world_.node_count(); ++i) all.emplace_back(static_cast<int32_t>(i));
  return all;
}

TopicPartition Roles::partition(const std::string& default_topic) {
  TopicPartition found{step_.text("topic", default_topic),
                       PartitionIndex(static_cast<int32_t>(step_.integer("partition", 0, 0, INT32_MAX)))};
  if (found.topic.empty()) step_.reject("this role needs a topic; create one first");
  return found;
}

BrokerId Roles::leader() {
  const TopicPartition which = partition(first_topic_);
  const PartitionImage* image = world_.find(step_, which);
  if (image == nullptr) return kNoBroker;
  if (image->leader == kNoBroker)
    step_.reject(which.text() + " has no leader at this moment", ErrorCode::leader_not_available);
  return image->leader;
}

// An experiment with a follower should not depend on whether it also disturbs the controller.
BrokerId Roles::follower() {
  const TopicPartition which = partition(first_topic_);
  const PartitionImage* image = world_.find(step_, which);
  if (image == nullptr) return kNoBroker;
  BrokerId found = kNoBroker;
  for (const BrokerId replica : image->replicas()) {
    const bool is_in_isr = std::ranges::find(image->isr(), replica) != image->isr().end();
    if (replica == image->leader || !is_in_isr || world_.state(replica) != LabWorld::NodeState::running) continue;
    if (replica != controller()) return replica;
    found = replica;
  }
  if (found == kNoBroker)
    step_.reject(which.text() + " has no running follower in its ISR at this moment", ErrorCode::invalid_state);
  return found;
}

// A former leader that is cut off may not know yet that there is a later epoch.
BrokerId Roles::controller() const {
  QuorumView latest;
  for (const BrokerId node : all_nodes()) {
    if (!world_.machine(node).ready()) continue;
    const QuorumView view = world_.machine(node).broker().quorum();
    if (view.leader == node && view.epoch > latest.epoch) latest = view;
  }
  return latest.leader;
}

BrokerId Roles::coordinator() {
  const PartitionImage* image = world_.image()->find_partition(std::string(kOffsetsTopic), PartitionIndex(0));
  if (image != nullptr && image->leader != kNoBroker) return image->leader;
  step_.reject(
      image == nullptr ? "there is no coordinator before the first consumer" : "there is no coordinator at this moment",
      ErrorCode::invalid_state);
  return kNoBroker;
}

BrokerId Roles::find(const std::string& word, const std::vector<std::string>& others) {
  if (word == "leader") return leader();
  if (word == "follower") return follower();
  if (word == "coordinator") return coordinator();
  if (word == "controller") {
    const BrokerId found = controller();
    if (found == kNoBroker) step_.reject("there is no controller at this moment", ErrorCode::invalid_state);
    return found;
  }
  const size_t count = world_.node_count();
  const auto number = parse_integer<size_t>(word);
  if (number && *number >= 1 && *number <= count) return BrokerId(static_cast<int32_t>(*number));
  std::vector<std::string> names{"leader", "follower", "controller", "coordinator"};
  names.insert(names.end(), others.begin(), others.end());
  const std::string numbers = count == 1 ? "the only one is node 1" : "the nodes are 1 to " + std::to_string(count);
  step_.reject("there is no node " + word +
               (number ? "; " + numbers : suggest(word, names, numbers + ", and it also accepts")));
  return kNoBroker;
}

BrokerId Roles::node() {
  const BrokerId found = find(step_.word("a node: its number, or a role such as leader"), {});
  return found == kNoBroker ? BrokerId(1) : found;
}

std::vector<BrokerId> Roles::nodes(const std::function<bool(BrokerId)>& applies,
                                   const std::vector<std::string>& others) {
  for (const char* role : {"leader", "follower", "owner"}) {
    if (!step_.has(role)) continue;
    const std::string topic = step_.text(role, "");
    step_.reject("there is no " + std::string(role) + "=" + topic + " here; did you mean " + role + " topic=" + topic +
                 "?");
  }
  const std::string word = step_.word("a node: its number, or a role such as leader");
  std::vector<BrokerId> found;
  if (word == "all") {
    found = all_nodes();
    if (applies) std::erase_if(found, [&](BrokerId node) { return !applies(node); });
    if (found.empty()) step_.reject("this applies to no node at this moment", ErrorCode::invalid_state);
  } else {
    std::vector<std::string> names = others;
    names.emplace_back("all");
    for (const std::string& item : split_list(word)) {
      const BrokerId node = find(item, names);
      if (std::ranges::find(found, node) == found.end()) found.push_back(node);
    }
  }
  if (step_.has_error()) return {};
  std::string numbers;
  for (const BrokerId node : found) numbers += (numbers.empty() ? "" : ",") + std::to_string(node.value());
  step_.resolve_word(numbers);
  return found;
}

Roles::Links Roles::links_between(const std::vector<BrokerId>& first, const std::vector<BrokerId>& second) {
  std::set<std::pair<BrokerId, BrokerId>> found;
  for (const BrokerId one : first) {
    for (const BrokerId other : second) {
      if (one != other) found.emplace(std::min(one, other), std::max(one, other));
    }
  }
  if (found.empty() && !step_.has_error()) {
    step_.reject(world_.node_count() == 1
                     ? std::string("a single node has no links; slow delays its responses to clients")
                     : "expects two nodes, not node " + std::to_string(first.front().value()) + " twice");
  }
  return {found.begin(), found.end()};
}

Roles::Links Roles::links() {
  const std::vector<BrokerId> first = nodes();
  if (step_.words_left() == 0) step_.reject("expects a second node, or all");
  return links_between(first, nodes());
}

Roles::Links Roles::links_to_all() { return links_between(nodes(), all_nodes()); }

std::string Roles::owner() {
  (void)step_.word("a member");
  const std::string name = step_.text("group", groups_.empty() ? "" : groups_.front().group());
  const auto group = std::ranges::find(groups_, name, &GroupHistory::group);
  if (group == groups_.end()) {
    std::vector<std::string> names;
    for (const GroupHistory& known : groups_) names.push_back(known.group());
    step_.reject(names.empty() ? std::string("an owner needs a group; add a consumer first")
                               : "there is no group " + name + suggest(name, names, "available:"));
    return {};
  }
  const std::vector<TopicPartition> partitions = group->partitions();
  const TopicPartition which = partition(partitions.empty() ? first_topic_ : partitions.front().topic);
  if (world_.find(step_, which) == nullptr) return {};
  const LabMember* member = group->owner(which);
  if (member == nullptr) {
    step_.reject("no member of " + name + " reads " + which.text() + " at this moment", ErrorCode::invalid_state);
    return {};
  }
  step_.resolve_word(member->name());
  return member->name();
}

}  // namespace ottla::sim
