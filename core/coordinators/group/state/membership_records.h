// Writes the records of consumer groups and streams groups, and reads their values.
#pragma once

#include "core/coordinators/group/state/group_records.h"
#include "core/protocol/wire/records/consumer_group.h"
#include "core/protocol/wire/records/streams_group.h"

namespace ottla {

// Names Kafka's record type for each map of a MembershipState.
template <class State>
struct MembershipRecordTypes;
template <>
struct MembershipRecordTypes<ConsumerState> {
  using GroupKey = wire::ConsumerGroupMetadataKey;
  using GroupValue = wire::ConsumerGroupMetadataValue;
  using TargetMetadataKey = wire::ConsumerGroupTargetAssignmentMetadataKey;
  using TargetMetadataValue = wire::ConsumerGroupTargetAssignmentMetadataValue;
  using MemberKey = wire::ConsumerGroupMemberMetadataKey;
  using MemberValue = wire::ConsumerGroupMemberMetadataValue;
  using TargetKey = wire::ConsumerGroupTargetAssignmentMemberKey;
  using TargetValue = wire::ConsumerGroupTargetAssignmentMemberValue;
  using AssignmentKey = wire::ConsumerGroupCurrentMemberAssignmentKey;
  using AssignmentValue = wire::ConsumerGroupCurrentMemberAssignmentValue;
};
template <>
struct MembershipRecordTypes<StreamsState> {
  using GroupKey = wire::StreamsGroupMetadataKey;
  using GroupValue = wire::StreamsGroupMetadataValue;
  using TargetMetadataKey = wire::StreamsGroupTargetAssignmentMetadataKey;
  using TargetMetadataValue = wire::StreamsGroupTargetAssignmentMetadataValue;
  using MemberKey = wire::StreamsGroupMemberMetadataKey;
  using MemberValue = wire::StreamsGroupMemberMetadataValue;
  using TargetKey = wire::StreamsGroupTargetAssignmentMemberKey;
  using TargetValue = wire::StreamsGroupTargetAssignmentMemberValue;
  using AssignmentKey = wire::StreamsGroupCurrentMemberAssignmentKey;
  using AssignmentValue = wire::StreamsGroupCurrentMemberAssignmentValue;
};

template <class State, class Types = MembershipRecordTypes<State>>
void add_target_metadata(CoordinatorRecords& records, std::string_view group, const TargetAssignmentMetadata& value) {
  add_record(records, typename Types::TargetMetadataKey{group},
             typename Types::TargetMetadataValue{value.epoch, value.computed_at.ms()}, 0);
}
template <class State, class Types = MembershipRecordTypes<State>>
void add_member_tombstones(CoordinatorRecords& records, const MemberKeyView& key) {
  add_tombstone(records, typename Types::AssignmentKey{key.group, key.member});
  add_tombstone(records, typename Types::TargetKey{key.group, key.member});
  add_tombstone(records, typename Types::MemberKey{key.group, key.member});
}
template <class State, class Types = MembershipRecordTypes<State>>
void add_group_tombstones(CoordinatorRecords& records, std::string_view group) {
  add_tombstone(records, typename Types::TargetMetadataKey{group});
  add_tombstone(records, typename Types::GroupKey{group});
}

// --- Consumer groups
void add_group(CoordinatorRecords& records, std::string_view group, const ConsumerGroup& value);
void add_member(CoordinatorRecords& records, const MemberKeyView& key, const ConsumerMember& value);
void add_target(CoordinatorRecords& records, const MemberKeyView& key, const Partitions& value);
void add_current_assignment(CoordinatorRecords& records, const MemberKeyView& key,
                            const CurrentAssignment<AssignedPartition>& value);
void add_consumer_pattern(CoordinatorRecords& records, const PatternKeyView& key, const ConsumerPattern& value);
void add_consumer_pattern_tombstone(CoordinatorRecords& records, const PatternKeyView& key);

ConsumerGroup read_value(const wire::ConsumerGroupMetadataValue& record);
ConsumerMember read_value(const wire::ConsumerGroupMemberMetadataValue& record);
Partitions read_value(const wire::ConsumerGroupTargetAssignmentMemberValue& record);
CurrentAssignment<AssignedPartition> read_value(const wire::ConsumerGroupCurrentMemberAssignmentValue& record);
ConsumerPattern read_value(const wire::ConsumerGroupRegularExpressionValue& record);

// --- Streams groups
void add_group(CoordinatorRecords& records, std::string_view group, const StreamsGroup& value);
void add_member(CoordinatorRecords& records, const MemberKeyView& key, const StreamsMember& value);
void add_target(CoordinatorRecords& records, const MemberKeyView& key, const Tasks& value);
void add_current_assignment(CoordinatorRecords& records, const MemberKeyView& key,
                            const CurrentAssignment<AssignedTask>& value);
void add_topology(CoordinatorRecords& records, std::string_view group, const Topology& value);
void add_topology_tombstone(CoordinatorRecords& records, std::string_view group);

StreamsGroup read_value(const wire::StreamsGroupMetadataValue& record);
StreamsMember read_value(const wire::StreamsGroupMemberMetadataValue& record);
Tasks read_value(const wire::StreamsGroupTargetAssignmentMemberValue& record);
CurrentAssignment<AssignedTask> read_value(const wire::StreamsGroupCurrentMemberAssignmentValue& record);
// An invalid topology is read as one without subtopologies.
TopologyPtr read_value(const wire::StreamsGroupTopologyValue& record);

}  // namespace ottla
