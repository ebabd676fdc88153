// What people ask about groups of the consumer protocol.
#include "core/group/consumer_groups.h"

namespace ottla {
namespace {

using Described = wire::ConsumerGroupDescribeResponse;

}  // namespace

std::string_view ConsumerGroups::state(std::string_view group) const {
  if (is_empty(group)) return "Empty";
  const TargetAssignmentMetadata* target = hard_.consumer_targets.find(group);
  const int32_t epoch = hard_.consumer_groups.find(group)->epoch;
  if (target == nullptr || target->epoch < epoch) return "Assigning";
  bool reconciled = true;
  hard_.current_assignments.for_each_from(MemberKeyView(group, {}), [&](const MemberKey& key, const auto& current) {
    if (key.group != group) return false;
    reconciled = current.state == CurrentAssignment::State::stable && current.epoch == epoch;
    return reconciled;
  });
  return reconciled ? "Stable" : "Reconciling";
}

void ConsumerGroups::describe(std::string_view group, wire::Arena& arena, Described::Group& out) const {
  out.group_id = group;
  const ConsumerGroup* known = hard_.consumer_groups.find(group);
  if (known == nullptr) {
    out.error_code = static_cast<int16_t>(ErrorCode::group_id_not_found);
    out.error_message = wire::String("There is no such consumer group.");
    return;
  }
  const auto list = [&](const Partitions* partitions) {
    Described::Assignment assignment;
    if (partitions == nullptr) return assignment;
    const auto topics = arena.array<Described::TopicPartitions>(partitions->size());
    size_t count = 0;
    for (size_t start = 0; start < partitions->size();) {
      size_t end = start;
      while (end < partitions->size() && (*partitions)[end].topic == (*partitions)[start].topic) ++end;
      const auto indexes = arena.array<int32_t>(end - start);
      for (size_t i = start; i < end; ++i) indexes[i - start] = (*partitions)[i].partition.value();
      const TopicImage* topic = context_.image->find_topic((*partitions)[start].topic);
      topics[count].topic_id = (*partitions)[start].topic;
      if (topic != nullptr) topics[count].topic_name = arena.copy(topic->name);
      topics[count++].partitions = indexes;
      start = end;
    }
    assignment.topic_partitions = topics.first(count);
    return assignment;
  };
  const TargetAssignmentMetadata* target = hard_.consumer_targets.find(group);
  out.group_state = state(group);
  out.group_epoch = known->epoch;
  out.assignment_epoch = target == nullptr ? 0 : target->epoch;
  out.assignor_name = std::string_view(context_.settings.consumer_assignors.front());
  const auto members = arena.array<Described::Member>(member_count(group));
  size_t at = 0;
  hard_.consumer_members.for_each_from(MemberKeyView(group, {}),
                                       [&](const MemberKey& key, const ConsumerMember& member) {
                                         if (key.group != group) return false;
                                         Described::Member& one = members[at++];
                                         one.member_id = std::string_view(key.member);
                                         if (member.instance)
                                           one.instance_id = wire::String(std::string_view(*member.instance));
                                         if (member.rack) one.rack_id = wire::String(std::string_view(*member.rack));
                                         one.client_id = std::string_view(member.client_id);
                                         one.client_host = std::string_view(member.client_host);
                                         const auto names = arena.array<wire::String>(member.topics.size());
                                         for (size_t i = 0; i < names.size(); ++i)
                                           names[i] = std::string_view(member.topics[i]);
                                         one.subscribed_topic_names = names;
                                         if (member.pattern)
                                           one.subscribed_topic_regex = wire::String(std::string_view(*member.pattern));
                                         const CurrentAssignment* current = hard_.current_assignments.find(key);
                                         if (current != nullptr) one.member_epoch = current->epoch;
                                         one.assignment = list(current == nullptr ? nullptr : &current->assigned);
                                         one.target_assignment = list(hard_.member_targets.find(key));
                                         one.member_type = member.classic ? 0 : 1;
                                         if (member.assignor) out.assignor_name = std::string_view(*member.assignor);
                                         return true;
                                       });
  out.members = members;
}

}  // namespace ottla
