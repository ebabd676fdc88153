#include "core/coordinators/group/state/group_records.h"

#include "core/coordinators/group/state/wire_values.h"
#include "core/protocol/wire/records/classic_group.h"
#include "core/protocol/wire/records/group_offsets.h"

namespace ottla {
namespace {

// The versions that Kafka's coordinator writes, so that older readers understand them too. Only version 1 can say when
// an offset expires.
constexpr wire::Version kOffsetVersion = 3;
constexpr wire::Version kExpiringOffsetVersion = 1;
constexpr wire::Version kClassicVersion = 3;

wire::OffsetCommitKey key_of(const OffsetKeyView& key) {
  wire::OffsetCommitKey record;
  record.group = key.group;
  record.topic = key.topic;
  record.partition = key.partition.value();
  return record;
}

}  // namespace

void add_offset(CoordinatorRecords& records, const OffsetKeyView& key, const CommittedOffset& offset) {
  wire::OffsetCommitValue value;
  value.offset = offset.offset.value();
  value.leader_epoch = offset.leader_epoch.value();
  value.metadata = std::string_view(offset.metadata);
  value.commit_timestamp = offset.committed_at.ms();
  if (offset.expires_at) value.expire_timestamp = offset.expires_at->ms();
  add_record(records, key_of(key), value, offset.expires_at ? kExpiringOffsetVersion : kOffsetVersion);
}

void add_offset_tombstone(CoordinatorRecords& records, const OffsetKeyView& key) {
  add_tombstone(records, key_of(key));
}

void add_classic_group(CoordinatorRecords& records, std::string_view id, const ClassicGroupRecord& group) {
  wire::GroupMetadataKey key;
  key.group = id;
  std::vector<wire::GroupMetadataValue::MemberMetadata> members;
  members.reserve(group.members.size());
  for (const ClassicMemberRecord& member : group.members) {
    auto& metadata = members.emplace_back();
    metadata.member_id = std::string_view(member.id);
    metadata.group_instance_id = to_nullable(member.instance);
    metadata.client_id = std::string_view(member.client_id);
    metadata.client_host = std::string_view(member.client_host);
    metadata.rebalance_timeout = static_cast<int32_t>(member.rebalance_timeout.ms());
    metadata.session_timeout = static_cast<int32_t>(member.session_timeout.ms());
    metadata.subscription = BytesView::of(member.subscription);
    metadata.assignment = BytesView::of(member.assignment);
  }
  wire::GroupMetadataValue value;
  value.protocol_type = std::string_view(group.protocol_type);
  value.generation = group.generation;
  value.protocol = to_nullable(group.protocol);
  value.leader = to_nullable(group.leader);
  value.current_state_timestamp = group.since.ms();
  value.members = members;
  add_record(records, key, value, kClassicVersion);
}

void add_classic_tombstone(CoordinatorRecords& records, std::string_view id) {
  wire::GroupMetadataKey key;
  key.group = id;
  add_tombstone(records, key);
}

}  // namespace ottla
