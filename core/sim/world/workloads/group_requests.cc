#include "core/sim/world/workloads/group_requests.h"

namespace ottla::sim {

void build_offset_commit(const MemberIdentity& as, const TopicPartition& partition, Offset offset,
                         wire::OffsetCommitRequest& request, wire::Arena& arena) {
  const auto topics = only_topic<wire::OffsetCommitRequest::Topic>(arena, partition.topic);
  const auto partitions = arena.array<wire::OffsetCommitRequest::Partition>(1);
  partitions[0].partition_index = partition.partition.value();
  partitions[0].committed_offset = offset.value();
  topics[0].partitions = partitions;
  request.group_id = arena.copy(as.group);
  request.member_id = arena.copy(as.member);
  request.generation_id_or_member_epoch = as.epoch;
  if (as.instance) request.group_instance_id = arena.copy(*as.instance);
  request.topics = topics;
}

void build_offset_fetch(const std::string& group, const TopicPartition& partition, wire::OffsetFetchRequest& request,
                        wire::Arena& arena) {
  const auto topics = only_topic<wire::OffsetFetchRequest::Topic>(arena, partition.topic);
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
