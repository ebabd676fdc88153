// Consumer groups: their members, committed offsets and lag.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/admin/offset_spec.h"
#include "cluster/admin/topics.h"

namespace ottla::admin {

struct GroupListing {
  std::string name;
  std::string type;   // "consumer" or "classic"
  std::string state;  // in lower case, as "stable" or "empty"
  int32_t coordinator = -1;
};
void write(const GroupListing& group, JsonWriter& json);
void write_members(const GroupListing& group, JsonWriter& json);

struct GroupList {
  std::vector<GroupListing> groups;  // in the order of their names
  MissingNodes missing;
};
void write(const GroupList& list, JsonWriter& json);
// It is retried while the list is incomplete, because other nodes may take over the groups of one that is missing.
Future<GroupList> fetch_groups(Admin admin);

struct MemberDescription {
  std::string id;
  std::string client;
  std::string host;
  std::set<TopicPartition> partitions{};  // its assignment
};
void write(const MemberDescription& member, JsonWriter& json);

struct GroupPartitionInfo {
  std::optional<Offset> committed;
  std::optional<Offset> first;  // of the log; nothing if its leader has not responded
  std::optional<Offset> end;    // the last stable offset
  size_t member = 0;            // its number, counted from 1; 0: the partition is not assigned

  // How many offsets the group has not read yet; -1: unknown.
  [[nodiscard]] int64_t lag() const {
    if (!first.has_value() || !end.has_value()) return -1;
    return std::max<int64_t>(0, end->value() - committed.value_or(*first).value());
  }
};

struct GroupDescription {
  std::string name;
  std::string state;  // as in GroupListing
  std::vector<MemberDescription> members{};
  std::map<TopicPartition, GroupPartitionInfo> partitions{};  // of the topics that it reads or has read
};
// The state and the members, without `partitions`. Nothing if there is no such group.
Future<std::optional<GroupDescription>> fetch_members(Admin admin, std::string group);
// The same with committed offsets and lags. Fails if there is no such group.
Future<GroupDescription> fetch_group(Admin admin, std::string group);

// A partition of a group, or a member without an assignment. It points into its description.
struct GroupRow {
  const GroupDescription* group;
  const TopicPartition* name;       // may be null
  const MemberDescription* member;  // may be null
  GroupPartitionInfo partition;
};
std::vector<GroupRow> rows_of(const GroupDescription& group);
void write(const GroupRow& row, JsonWriter& json);
void write_members(const GroupRow& row, JsonWriter& json);
// An array of its rows.
void write(const GroupDescription& group, JsonWriter& json);

struct CommittedOffsets {
  std::map<TopicPartition, Offset> offsets;
};
void write(const CommittedOffsets& committed, JsonWriter& json);
// With `requires_stable` it waits for offsets that a transaction may still change.
Future<CommittedOffsets> fetch_committed_offsets(Admin admin, std::string group, bool requires_stable);
// For a group without members, which need not exist yet.
Future<Done> commit_offsets(Admin admin, std::string group, std::map<TopicPartition, Offset> offsets);

struct ResetGoal {
  std::string group;  // it need not exist yet
  std::string topic;  // empty: all that the group has read
  std::optional<int32_t> partition;
  OffsetSpec to;
  bool is_dry_run = false;
};
struct PartitionReset {
  std::string group;
  TopicPartition partition;
  std::optional<Offset> previous;
  Offset offset{0};
  Offset end{0};  // the last stable offset
};
void write(const PartitionReset& reset, JsonWriter& json);
// Fails if the group has members, and if a partition has no such offset. Nothing has changed then.
Future<std::vector<PartitionReset>> reset_offsets(Admin admin, ResetGoal goal);

struct DeletedGroup {
  std::string name;
};
void write(const DeletedGroup& group, JsonWriter& json);
// Fails if the group has members.
Future<DeletedGroup> delete_group(Admin admin, std::string group, bool may_be_missing);

}  // namespace ottla::admin
