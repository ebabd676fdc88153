#include "core/sim/world/workloads/group_requests.h"

#include "core/client/partitions_by_topic.h"

namespace ottla::sim {

void build_offset_commit(const MemberIdentity& as, const TopicPartition& partition, Offset offset,
                         wire::OffsetCommitRequest& request, wire::Arena& arena) {
  auto& entry = only_partition(request, arena, partition);
  entry.partition_index = partition.partition.value();
  entry.committed_offset = offset.value();
  request.group_id = arena.copy(as.group);
  request.member_id = arena.copy(as.member);
  request.generation_id_or_member_epoch = as.epoch;
  if (as.instance) request.group_instance_id = arena.copy(*as.instance);
}

void build_offset_fetch(const std::string& group, const TopicPartition& partition, wire::OffsetFetchRequest& request,
                        wire::Arena& arena) {
  const auto topics = arena.array<wire::OffsetFetchRequest::Topic>(1);
  topics[0].name = arena.copy(partition.topic);
  topics[0].partition_indexes = arena.single(partition.partition.value());
  const auto groups = arena.array<wire::OffsetFetchRequest::Group>(1);
  groups[0].group_id = arena.copy(group);
  groups[0].topics = topics;
  request.groups = groups;
  request.require_stable = true;
}

std::pair<ErrorCode, Offset> parse_offset_fetch(const wire::OffsetFetchResponse& response) {
  const auto& group = response.groups[0];
  if (group.error_code != 0) return {error_from_wire(group.error_code), Offset(-1)};
  const auto& partition = group.topics[0].partitions[0];
  return {error_from_wire(partition.error_code), Offset(partition.committed_offset)};
}

}  // namespace ottla::sim
