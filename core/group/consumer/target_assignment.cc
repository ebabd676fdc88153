// The target assignment, and the reconciliation of each member's current assignment with it.
#include <algorithm>

#include "core/assignor/assignor.h"
#include "core/group/consumer/consumer_groups.h"
#include "core/group/state/group_records.h"

namespace ottla {
namespace {

// The input of an assignor, together with the arrays that it points into.
class AssignorInput {
 public:
  AssignorInput(const MetadataImage& image, const std::set<std::string_view>& topics) {
    for (const std::string_view name : topics) {
      if (const TopicImage* topic = image.find_topic(name)) images_.push_back(topic);
    }
    std::sort(images_.begin(), images_.end(),
              [](const TopicImage* a, const TopicImage* b) { return assignor::topic_id_less(a->id, b->id); });
    for (const TopicImage* topic : images_) {
      topics_.push_back({.partition_count = static_cast<int32_t>(topic->partitions.size()), .racks = {}});
      index_by_id_[topic->id] = static_cast<uint32_t>(topics_.size() - 1);
      by_name_[topic->name] = static_cast<uint32_t>(topics_.size() - 1);
    }
  }

  // `matched`: the topics that the member's expression matches, if it has one.
  void add(const std::string& id, const ConsumerMember& member, const std::vector<std::string>* matched,
           const Partitions& owned) {
    MemberSpec& spec = specs_.emplace_back();
    spec.id = id;
    spec.instance = member.instance;
    for (const std::vector<std::string>* names : {&member.topics, matched}) {
      if (names == nullptr) continue;
      for (const std::string& name : *names) {
        const auto found = by_name_.find(name);
        if (found != by_name_.end()) spec.topics.emplace_back(found->second);
      }
    }
    std::sort(spec.topics.begin(), spec.topics.end());
    spec.topics.erase(std::unique(spec.topics.begin(), spec.topics.end()), spec.topics.end());
    for (const AssignedPartition& partition : owned) {
      const auto index = index_by_id_.find(partition.topic);
      if (index != index_by_id_.end()) spec.owned.push_back({assignor::TopicIndex(index->second), partition.partition});
    }
  }

  // One list for each member, in the order of add().
  std::vector<Partitions> assign(std::string_view by) const {
    std::vector<assignor::Member> members;
    for (const MemberSpec& spec : specs_) {
      assignor::Member& member = members.emplace_back();
      member.id = spec.id;
      if (spec.instance) member.instance_id = *spec.instance;
      member.topics = spec.topics;
      member.owned = spec.owned;
    }
    const assignor::Group group{.topics = topics_, .members = members};
    const assignor::Assignment given =
        by == "range" ? assignor::coordinator_range(group) : assignor::coordinator_uniform(group);
    std::vector<Partitions> assignments;
    for (const auto& partitions : given) {
      Partitions& mine = assignments.emplace_back();
      for (const assignor::Partition& one : partitions) mine.push_back({images_[one.topic.value()]->id, one.partition});
      std::sort(mine.begin(), mine.end());
    }
    return assignments;
  }

 private:
  struct MemberSpec {
    std::string id;
    std::optional<std::string> instance;
    std::vector<assignor::TopicIndex> topics;
    std::vector<assignor::Partition> owned;
  };
  std::vector<const TopicImage*> images_;
  std::vector<assignor::Topic> topics_;
  std::map<TopicId, uint32_t> index_by_id_;
  std::map<std::string_view, uint32_t> by_name_;
  std::vector<MemberSpec> specs_;
};

// The assignor that most members prefer. Without votes, and in a tie, it is the node's first.
std::string preferred_assignor(const std::map<std::string, size_t>& votes, const std::string& first) {
  std::string wanted = first;
  size_t most = 0;
  for (const auto& [name, count] : votes) {
    if (count < most || (count == most && name != first)) continue;
    wanted = name;
    most = count;
  }
  return wanted;
}

}  // namespace

// Computes the target assignment of the whole group, with the updated member, and returns that member's part.
Partitions ConsumerGroups::compute_target_assignment(MemberUpdate& update) {
  AssignorInput input(*context_.image, subscribed(update));
  std::vector<std::string> ids;
  std::map<std::string, size_t> votes;
  const auto add = [&](const std::string& id, const ConsumerMember& member, std::string_view stored_id) {
    const Partitions* target = hard_state_.member_targets.find(MemberKeyView(update.group, stored_id));
    const auto matched = member.pattern ? update.patterns.find(*member.pattern) : update.patterns.end();
    input.add(id, member, matched == update.patterns.end() ? nullptr : &matched->second,
              target == nullptr ? Partitions() : *target);
    ids.push_back(id);
    if (member.assignor) ++votes[*member.assignor];
  };
  hard_state_.consumer_members.for_each_from(MemberKeyView(update.group, {}),
                                             [&](const MemberKey& key, const auto& member) {
                                               if (key.group != update.group) return false;
                                               if (!update.has_id(key.member)) add(key.member, member, key.member);
                                               return true;
                                             });
  add(update.id, update.member, update.stored_id());

  const std::vector<Partitions> assignments =
      input.assign(preferred_assignor(votes, context_.settings.consumer_assignors.front()));
  for (size_t i = 0; i < ids.size(); ++i) {
    const MemberKeyView key(update.group, ids[i]);
    const Partitions* known = hard_state_.member_targets.find(key);
    if (known == nullptr || *known != assignments[i]) add_consumer_target_member(update.records, key, assignments[i]);
  }
  add_consumer_target(update.records, update.group, {.epoch = update.group_epoch, .computed_at = wall_});
  return assignments.back();
}

void ConsumerGroups::reconcile(MemberUpdate& update, const Partitions& target, int32_t target_epoch,
                               const std::optional<Partitions>& owned) const {
  const CurrentAssignment& current = update.current;
  if (current.state == CurrentAssignment::State::stable && current.epoch == target_epoch) return;
  // The member has not acknowledged its revocation yet.
  const bool revokes = current.state == CurrentAssignment::State::unrevoked &&
                       (!owned || !intersection(*owned, current.revoking).empty());
  if (revokes && current.epoch != 0) return;
  CurrentAssignment after = next_assignment(update, target, target_epoch, owned);
  if (after.epoch != current.epoch) after.previous_epoch = current.epoch;
  update.current = std::move(after);
}

// One step of the reconciliation. First the member revokes what is not in its target, then it gets the partitions that
// no other member owns.
CurrentAssignment ConsumerGroups::next_assignment(const MemberUpdate& update, const Partitions& target,
                                                  int32_t target_epoch, const std::optional<Partitions>& owned) const {
  CurrentAssignment after = update.current;
  after.assigned = intersection(update.current.assigned, target);
  const Partitions to_revoke = difference(update.current.assigned, after.assigned);
  if (!to_revoke.empty() && (!owned || !intersection(*owned, to_revoke).empty())) {
    after.state = CurrentAssignment::State::unrevoked;
    after.revoking = to_revoke;
    return after;
  }
  const Partitions wanted = difference(target, after.assigned);
  const Partitions held =
      owned_by_others(wanted, update.group, [&](std::string_view member) { return update.has_id(member); });
  after.assigned = union_of(after.assigned, difference(wanted, held));
  after.revoking.clear();
  after.epoch = target_epoch;
  after.state = held.empty() ? CurrentAssignment::State::stable : CurrentAssignment::State::unreleased;
  return after;
}

Partitions ConsumerGroups::owned_by_others(const Partitions& wanted, std::string_view group,
                                           const std::function<bool(std::string_view)>& is_member) const {
  Partitions held;
  if (wanted.empty()) return held;
  hard_state_.current_assignments.for_each_from(MemberKeyView(group, {}), [&](const MemberKey& key, const auto& other) {
    if (key.group != group) return false;
    if (is_member(key.member)) return true;
    held = union_of(held, intersection(wanted, other.assigned));
    held = union_of(held, intersection(wanted, other.revoking));
    return true;
  });
  return held;
}

bool ConsumerGroups::waits_on_unreleased_partitions(std::string_view group, std::string_view member) const {
  const CurrentAssignment& current = *hard_state_.current_assignments.find(MemberKeyView(group, member));
  const Partitions* target = hard_state_.member_targets.find(MemberKeyView(group, member));
  if (target == nullptr) return false;
  const Partitions wanted = difference(*target, current.assigned);
  return !owned_by_others(wanted, group, [&](std::string_view other) { return other == member; }).empty();
}

}  // namespace ottla
