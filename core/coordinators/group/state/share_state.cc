#include "core/coordinators/group/state/share_state.h"

#include "core/coordinators/group/state/group_records.h"
#include "core/coordinators/group/state/record_replay.h"
#include "core/coordinators/group/state/wire_values.h"
#include "core/foundation/base/hex.h"
#include "core/protocol/wire/records/share_group.h"

namespace ottla {
namespace {

wire::OttlaSharePartitionKey share_partition_key(const SharePartitionKeyView& key) {
  return {key.group, key.topic, key.partition.value()};
}

ShareMember share_member_in(const wire::ShareGroupMemberMetadataValue& value) {
  ShareMember member;
  if (value.rack_id) member.rack = value.rack_id->view();
  member.client_id = value.client_id.view();
  member.client_host = value.client_host.view();
  member.topics = as_set(read_strings(value.subscribed_topic_names));
  return member;
}

StoredShareState share_partition_in(const wire::OttlaSharePartitionValue& value) {
  return {ShareToken(static_cast<uint64_t>(value.token)), value.sequence, LeaderEpoch(value.load_epoch),
          std::string(value.snapshot.view().text())};
}

}  // namespace

bool ShareState::replay(const wire::RecordEnvelope& key, const ReplayedRecord& record, wire::Arena& arena) {
  using namespace wire;
  const auto by_partition = [](const auto& of) {
    return SharePartitionKeyView(of.group_id.view(), of.topic_id, PartitionIndex(of.partition));
  };
  const auto by_member = [](const auto& of) { return MemberKeyView(of.group_id.view(), of.member_id.view()); };
  const auto by_group = [](const auto& of) { return of.group_id.view(); };
  const auto group_in = [](const auto& value) { return ShareGroup{value.epoch, value.metadata_hash}; };
  return replay_kind<OttlaSharePartitionKey, OttlaSharePartitionValue>(key, record, arena, partitions, by_partition,
                                                                       share_partition_in) == true ||
         replay_kind<ShareGroupMemberMetadataKey, ShareGroupMemberMetadataValue>(key, record, arena, members, by_member,
                                                                                 share_member_in) == true ||
         replay_kind<ShareGroupMetadataKey, ShareGroupMetadataValue>(key, record, arena, groups, by_group, group_in) ==
             true;
}

// The records that would restore the state.
std::string ShareState::dump() const {
  CoordinatorRecords records;
  std::string text;
  const auto print = [&] {
    text += "share " + hex_encode(records[0].key) + " " + hex_encode(*records[0].value) + "\n";
    records.clear();
    return true;
  };
  groups.for_each([&](const auto& id, const auto& group) {
    add_share_group(records, id, group);
    return print();
  });
  members.for_each([&](const auto& key, const auto& member) {
    add_share_member(records, key, member);
    return print();
  });
  partitions.for_each([&](const auto& key, const auto& state) {
    add_share_partition(records, key, state);
    return print();
  });
  return text;
}

const SharePartitionKey* ShareState::first_partition_from(const SharePartitionKeyView& from) const {
  const SharePartitionKey* first = nullptr;
  partitions.for_each_from(from, [&](const SharePartitionKey& key, const auto&) {
    first = &key;
    return false;
  });
  return first;
}

std::vector<TopicId> ShareState::topics_of(std::string_view group) const {
  std::vector<TopicId> topics;
  const SharePartitionKey* key = first_partition_from({group, TopicId(), PartitionIndex(0)});
  while (key != nullptr && key->group == group) {
    topics.push_back(key->topic);
    key = first_partition_from({group, key->topic, PartitionIndex(INT32_MAX)});
  }
  return topics;
}

std::vector<PartitionIndex> ShareState::partitions_of(std::string_view group, const TopicId& topic) const {
  std::vector<PartitionIndex> indexes;
  partitions.for_each_from(SharePartitionKeyView(group, topic, PartitionIndex(0)), [&](const auto& key, const auto&) {
    if (key.group != group || key.topic != topic) return false;
    indexes.push_back(key.partition);
    return true;
  });
  return indexes;
}

// --- Records

void add_share_group(CoordinatorRecords& records, std::string_view id, const ShareGroup& group) {
  add_record(records, wire::ShareGroupMetadataKey{id}, wire::ShareGroupMetadataValue{group.epoch, group.metadata_hash},
             0);
}

void add_share_member(CoordinatorRecords& records, const MemberKeyView& key, const ShareMember& member) {
  const std::vector<wire::String> topics(member.topics.begin(), member.topics.end());
  const wire::ShareGroupMemberMetadataValue value{to_nullable(member.rack), std::string_view(member.client_id),
                                                  std::string_view(member.client_host), topics};
  add_record(records, wire::ShareGroupMemberMetadataKey{key.group, key.member}, value, 0);
}

void add_share_partition(CoordinatorRecords& records, const SharePartitionKeyView& key, const StoredShareState& state) {
  const wire::OttlaSharePartitionValue value{static_cast<int64_t>(state.token.value()), state.sequence,
                                             state.load_epoch.value(), BytesView::of(state.snapshot)};
  add_record(records, share_partition_key(key), value, 0);
}

void add_share_group_tombstone(CoordinatorRecords& records, std::string_view id) {
  add_tombstone(records, wire::ShareGroupMetadataKey{id});
}
void add_share_member_tombstone(CoordinatorRecords& records, const MemberKeyView& key) {
  add_tombstone(records, wire::ShareGroupMemberMetadataKey{key.group, key.member});
}
void add_share_partition_tombstone(CoordinatorRecords& records, const SharePartitionKeyView& key) {
  add_tombstone(records, share_partition_key(key));
}

}  // namespace ottla
