#include "core/coordinators/group/state/membership_records.h"

#include "core/coordinators/group/state/wire_values.h"
#include "core/foundation/model/settings.h"

namespace ottla {
namespace {

// Kafka numbers the states of a member from 0 in a consumer group, and from 1 in a streams group.
constexpr int kFirstConsumerState = 0;
constexpr int kFirstStreamsState = 1;
constexpr std::string_view kStandbyReplicasKey = "num.standby.replicas";

template <class Member, class Record>
Member read_member(const Record& record) {
  Member member;
  if (record.instance_id) member.instance = record.instance_id->view();
  if (record.rack_id) member.rack = record.rack_id->view();
  member.client_id = record.client_id.view();
  member.client_host = record.client_host.view();
  member.rebalance_timeout = Duration::from_ms(record.rebalance_timeout_ms);
  return member;
}

template <class Record, class Unit>
Record begin_assignment_record(const CurrentAssignment<Unit>& value, int first_state) {
  Record record;
  record.member_epoch = value.epoch;
  record.previous_member_epoch = value.previous_epoch;
  record.state = static_cast<int8_t>(static_cast<int>(value.state) + first_state);
  return record;
}

// For partition_lists() and task_lists().
template <class Unit>
auto with_assignment_epochs(const CurrentAssignment<Unit>& value, wire::Arena& arena) {
  return [&value, &arena](auto& list, std::span<const Unit> run) {
    wire::Array<int32_t> epochs;
    fill_array(epochs, run, arena, [&](int32_t& epoch, const Unit& unit) { epoch = value.assignment_epoch(unit); });
    list.assignment_epochs = epochs;
  };
}

template <class Unit, class Record>
CurrentAssignment<Unit> begin_assignment(const Record& record, int first_state) {
  CurrentAssignment<Unit> value;
  value.epoch = record.member_epoch;
  value.previous_epoch = record.previous_member_epoch;
  value.state = static_cast<ReconciliationState>(record.state - first_state);
  return value;
}

template <class Unit, class List, class UnitOf>
void add_units(CurrentAssignment<Unit>& value, const wire::Array<List>& assigned, const wire::Array<List>& revoking,
               UnitOf unit_of) {
  value.assigned = union_of(value.assigned, read_units(assigned, unit_of));
  value.revoking = union_of(value.revoking, read_units(revoking, unit_of));
  for (const wire::Array<List>& lists : {assigned, revoking}) {
    for (const List& list : lists) {
      const wire::Array<int32_t> epochs = list.assignment_epochs.or_empty();
      if (epochs.size() != list.partitions.size()) continue;
      for (size_t i = 0; i < epochs.size(); ++i)
        value.assignment_epochs.emplace_back(unit_of(list, list.partitions[i]), epochs[i]);
    }
  }
  std::ranges::sort(value.assignment_epochs);
}

}  // namespace

// --- Consumer groups

void add_group(CoordinatorRecords& records, std::string_view group, const ConsumerGroup& value) {
  wire::ConsumerGroupMetadataValue record;
  record.epoch = value.epoch;
  record.metadata_hash = value.metadata_hash;
  add_record(records, wire::ConsumerGroupMetadataKey{group}, record, 0);
}

ConsumerGroup read_value(const wire::ConsumerGroupMetadataValue& record) {
  return {.epoch = record.epoch, .metadata_hash = record.metadata_hash};
}

void add_member(CoordinatorRecords& records, const MemberKeyView& key, const ConsumerMember& value) {
  using Value = wire::ConsumerGroupMemberMetadataValue;
  wire::Arena arena;
  Value record;
  write_consumer_member(record, value, arena);
  record.rebalance_timeout_ms = static_cast<int32_t>(value.rebalance_timeout.ms());
  record.server_assignor = to_nullable(value.assignor);
  record.classic_member_metadata = wire::null;
  Value::ClassicMemberMetadata classic;
  if (value.classic) {
    classic.session_timeout_ms = static_cast<int32_t>(value.classic->session_timeout.ms());
    fill_array(classic.supported_protocols, value.classic->protocols, arena, [](auto& out, const auto& protocol) {
      out = {std::string_view(protocol.name), BytesView::of(protocol.metadata)};
    });
    record.classic_member_metadata = &classic;
  }
  add_record(records, wire::ConsumerGroupMemberMetadataKey{key.group, key.member}, record, 0);
}

ConsumerMember read_value(const wire::ConsumerGroupMemberMetadataValue& record) {
  auto member = read_member<ConsumerMember>(record);
  member.topics = as_set(read_strings(record.subscribed_topic_names));
  if (!record.subscribed_topic_regex.or_empty().empty()) member.pattern = record.subscribed_topic_regex->view();
  if (record.server_assignor) member.assignor = record.server_assignor->view();
  if (record.classic_member_metadata) {
    ClassicMemberMetadata& classic = member.classic.emplace();
    classic.session_timeout = Duration::from_ms(record.classic_member_metadata->session_timeout_ms);
    for (const auto& protocol : record.classic_member_metadata->supported_protocols)
      classic.protocols.push_back({std::string(protocol.name.view()), std::string(protocol.metadata.view().text())});
  }
  return member;
}

void add_target(CoordinatorRecords& records, const MemberKeyView& key, const Partitions& value) {
  using Value = wire::ConsumerGroupTargetAssignmentMemberValue;
  wire::Arena arena;
  add_record(records, wire::ConsumerGroupTargetAssignmentMemberKey{key.group, key.member},
             Value{partition_lists<Value::TopicPartitions>(value, arena)}, 0);
}

Partitions read_value(const wire::ConsumerGroupTargetAssignmentMemberValue& record) {
  return read_partitions(record.topic_partitions);
}

void add_current_assignment(CoordinatorRecords& records, const MemberKeyView& key,
                            const CurrentAssignment<AssignedPartition>& value) {
  using Value = wire::ConsumerGroupCurrentMemberAssignmentValue;
  wire::Arena arena;
  const auto epochs = with_assignment_epochs(value, arena);
  auto record = begin_assignment_record<Value>(value, kFirstConsumerState);
  record.assigned_partitions = partition_lists<Value::TopicPartitions>(value.assigned, arena, epochs);
  record.partitions_pending_revocation = partition_lists<Value::TopicPartitions>(value.revoking, arena, epochs);
  add_record(records, wire::ConsumerGroupCurrentMemberAssignmentKey{key.group, key.member}, record, 0);
}

CurrentAssignment<AssignedPartition> read_value(const wire::ConsumerGroupCurrentMemberAssignmentValue& record) {
  auto value = begin_assignment<AssignedPartition>(record, kFirstConsumerState);
  add_units(value, record.assigned_partitions, record.partitions_pending_revocation, PartitionOfList());
  return value;
}

void add_consumer_pattern(CoordinatorRecords& records, const PatternKeyView& key, const ConsumerPattern& value) {
  wire::Arena arena;
  wire::ConsumerGroupRegularExpressionValue record;
  write_strings(record.topics, value.topics, arena);
  record.version = value.image_end.value();
  record.timestamp = value.at.ms();
  add_record(records, wire::ConsumerGroupRegularExpressionKey{key.group, key.pattern}, record, 0);
}

void add_consumer_pattern_tombstone(CoordinatorRecords& records, const PatternKeyView& key) {
  add_tombstone(records, wire::ConsumerGroupRegularExpressionKey{key.group, key.pattern});
}

ConsumerPattern read_value(const wire::ConsumerGroupRegularExpressionValue& record) {
  return {.topics = as_set(read_strings(record.topics)),
          .image_end = Offset(record.version),
          .at = Timestamp::from_ms(record.timestamp)};
}

// --- Streams groups

void add_group(CoordinatorRecords& records, std::string_view group, const StreamsGroup& value) {
  using Value = wire::StreamsGroupMetadataValue;
  Value record;
  record.epoch = value.epoch;
  record.metadata_hash = value.metadata_hash;
  record.validated_topology_epoch = value.validated_topology_epoch;
  const std::string replicas = std::to_string(value.standby_replicas.value_or(0));
  const Value::LastAssignmentConfig config{kStandbyReplicasKey, std::string_view(replicas)};
  if (value.standby_replicas) record.last_assignment_configs = std::span(&config, 1);
  add_record(records, wire::StreamsGroupMetadataKey{group}, record, 0);
}

StreamsGroup read_value(const wire::StreamsGroupMetadataValue& record) {
  StreamsGroup group{record.epoch, record.metadata_hash, record.validated_topology_epoch, std::nullopt};
  for (const auto& config : record.last_assignment_configs.or_empty()) {
    if (config.key.view() == kStandbyReplicasKey) group.standby_replicas = read_integer(config.value);
  }
  return group;
}

void add_member(CoordinatorRecords& records, const MemberKeyView& key, const StreamsMember& value) {
  wire::Arena arena;
  wire::StreamsGroupMemberMetadataValue record;
  write_streams_member(record, value, arena);
  record.rebalance_timeout_ms = static_cast<int32_t>(value.rebalance_timeout.ms());
  add_record(records, wire::StreamsGroupMemberMetadataKey{key.group, key.member}, record, 0);
}

StreamsMember read_value(const wire::StreamsGroupMemberMetadataValue& record) {
  auto member = read_member<StreamsMember>(record);
  member.topology_epoch = record.topology_epoch;
  member.process = record.process_id.view();
  if (record.user_endpoint)
    member.endpoint = {std::string(record.user_endpoint->host.view()), record.user_endpoint->port};
  member.tags = read_key_values(record.client_tags);
  return member;
}

void add_target(CoordinatorRecords& records, const MemberKeyView& key, const Tasks& value) {
  using Value = wire::StreamsGroupTargetAssignmentMemberValue;
  wire::Arena arena;
  Value record;
  write_tasks<Value::TaskIds>(record, value, arena);
  add_record(records, wire::StreamsGroupTargetAssignmentMemberKey{key.group, key.member}, record, 0);
}

Tasks read_value(const wire::StreamsGroupTargetAssignmentMemberValue& record) {
  return read_tasks(record.active_tasks, record.standby_tasks);
}

void add_current_assignment(CoordinatorRecords& records, const MemberKeyView& key,
                            const CurrentAssignment<AssignedTask>& value) {
  using Value = wire::StreamsGroupCurrentMemberAssignmentValue;
  wire::Arena arena;
  const auto epochs = with_assignment_epochs(value, arena);
  auto record = begin_assignment_record<Value>(value, kFirstStreamsState);
  record.active_tasks = task_lists<Value::TaskIds>(value.assigned, TaskRole::active, arena, epochs);
  record.standby_tasks = task_lists<Value::TaskIds>(value.assigned, TaskRole::standby, arena, epochs);
  record.active_tasks_pending_revocation = task_lists<Value::TaskIds>(value.revoking, TaskRole::active, arena, epochs);
  record.standby_tasks_pending_revocation =
      task_lists<Value::TaskIds>(value.revoking, TaskRole::standby, arena, epochs);
  add_record(records, wire::StreamsGroupCurrentMemberAssignmentKey{key.group, key.member}, record, 0);
}

CurrentAssignment<AssignedTask> read_value(const wire::StreamsGroupCurrentMemberAssignmentValue& record) {
  auto value = begin_assignment<AssignedTask>(record, kFirstStreamsState);
  add_units(value, record.active_tasks, record.active_tasks_pending_revocation, TaskOfList{TaskRole::active});
  add_units(value, record.standby_tasks, record.standby_tasks_pending_revocation, TaskOfList{TaskRole::standby});
  return value;
}

void add_topology(CoordinatorRecords& records, std::string_view group, const Topology& value) {
  using Value = wire::StreamsGroupTopologyValue;
  wire::Arena arena;
  add_record(records, wire::StreamsGroupTopologyKey{group},
             Value{value.epoch, subtopology_list<Value::Subtopology>(value, arena)}, 0);
}

void add_topology_tombstone(CoordinatorRecords& records, std::string_view group) {
  add_tombstone(records, wire::StreamsGroupTopologyKey{group});
}

TopologyPtr read_value(const wire::StreamsGroupTopologyValue& record) {
  Topology topology = read_topology(record);
  return std::make_shared<Topology>(validate_topology(topology) ? Topology() : std::move(topology));
}

}  // namespace ottla
