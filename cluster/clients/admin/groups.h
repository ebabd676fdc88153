// Consumer groups, share groups and streams groups: their members, offsets and lag.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/clients/admin/offset_spec.h"
#include "cluster/clients/admin/share_offsets.h"
#include "cluster/clients/admin/topics.h"

namespace ottla::admin {

struct GroupListing {
  std::string name;
  std::string type;   // "consumer", "classic", "share" or "streams"
  std::string state;  // in lower case, as "stable" or "empty"
  int32_t coordinator = -1;

  [[nodiscard]] Fields fields() const {
    return {{"group", name}, {"type", type}, {"state", state}, {"coordinator", coordinator}};
  }
};

struct GroupList {
  std::vector<GroupListing> groups;  // sorted by name
  MissingNodes missing;

  [[nodiscard]] Fields fields() const { return Fields{{"groups", groups}} + missing.fields(); }
};
// It is retried while the list is incomplete, because other nodes may take over the groups of one that is missing.
Future<GroupList> fetch_groups(Admin admin);

struct MemberDescription {
  std::string id;
  std::string client;
  std::string host;
  std::string instance{};                   // the instance id of a static member
  std::set<TopicPartition> partitions{};    // its assignment; in a streams group, the inputs of its active tasks
  std::vector<std::string> active_tasks{};  // only in a streams group, as "0_1"
  std::vector<std::string> standby_tasks{};

  [[nodiscard]] Fields fields() const;
};

struct GroupPartitionInfo {
  std::optional<Offset> committed;  // for a share group, its start offset
  std::optional<Offset> first;      // the log start offset; empty if the leader did not respond
  std::optional<Offset> end;        // the last stable offset; for a share group, the high watermark
  size_t member = 0;                // its number, counted from 1; 0: the partition is not assigned, or it is shared
  ShareProgress share{};            // only for a share group

  // How many offsets the group has not read yet, or a share group has not finished; -1: unknown.
  [[nodiscard]] int64_t lag() const;
  // The part of a share group's lag that was never delivered.
  [[nodiscard]] std::optional<int64_t> waiting() const;
};

struct GroupDescription {
  std::string name;
  std::string type;   // as in GroupListing
  std::string state;  // likewise
  std::vector<MemberDescription> members{};
  // The partitions of the topics that the group reads or has read.
  std::map<TopicPartition, GroupPartitionInfo> partitions{};

  [[nodiscard]] bool is_share() const { return type == "share"; }
  [[nodiscard]] bool is_streams() const { return type == "streams"; }
  [[nodiscard]] Json json() const;  // the array of rows_of()
};

// The sums over the partitions of a share group.
struct ShareTotals {
  int64_t waiting = 0;
  int64_t unfinished = 0;
  int64_t dead = 0;
  std::set<std::string> dead_letter_problems{};
};
// Returns nothing if this is not a share group, or if the cluster does not report these numbers.
std::optional<ShareTotals> share_totals(const GroupDescription& group);

// Fetches the state and the members, without `partitions`. Returns nothing if there is no such group.
Future<std::optional<GroupDescription>> fetch_members(Admin admin, std::string group);
// Like fetch_members(), but fails if there is no such group.
Future<GroupDescription> fetch_existing_members(Admin admin, std::string group);
// Like fetch_existing_members(), but also fetches the committed offsets and the lags.
Future<GroupDescription> fetch_group(Admin admin, std::string group);

// A partition of a group, or a member that has no partition to itself. It points into its description.
struct GroupRow {
  const GroupDescription* group;
  const TopicPartition* name;       // may be null
  const MemberDescription* member;  // may be null
  GroupPartitionInfo partition;

  [[nodiscard]] Fields fields() const;
};
std::vector<GroupRow> rows_of(const GroupDescription& group);

struct CommittedOffsets {
  std::map<TopicPartition, Offset> offsets;
  std::map<TopicPartition, int64_t> lags{};  // only of a share group, whose lag does not follow from its offsets
  std::map<TopicPartition, std::string> metadata{};  // the non-empty metadata committed with the offsets
  std::set<TopicPartition> copies{};                 // partitions whose offsets a mirror or a restore committed

  [[nodiscard]] Json json() const;  // an array with an object per partition
};
// For a share group, this returns the start offsets. With `requires_stable` it
// waits for offsets that a transaction may still change.
Future<CommittedOffsets> fetch_committed_offsets(Admin admin, std::string group, bool requires_stable);
// The group must have no members. It need not exist yet.
Future<Done> commit_offsets(Admin admin, std::string group, std::map<TopicPartition, Offset> offsets,
                            OffsetDetails details);

struct ResetGoal {
  std::string group;  // it need not exist yet
  std::string topic;  // empty for all topics that the group has read
  std::optional<int32_t> partition;
  OffsetSpec to;
  bool is_dry_run = false;
  bool is_share = false;  // it must be a share group, or become one; otherwise a new group is a consumer group
};
struct PartitionReset {
  std::string group;
  TopicPartition partition;
  std::optional<Offset> previous;
  Offset offset{0};
  Offset end{0};  // the last stable offset
  // Set only for a share group. It may have finished records above its start offset, so offsets alone hide the effect.
  std::optional<int64_t> previous_lag{};

  [[nodiscard]] Fields fields() const;
};
// Fails without changing anything if the group has members, or if a partition has no such offset.
Future<std::vector<PartitionReset>> reset_offsets(Admin admin, ResetGoal goal);

// Leaves the group on behalf of a member. It is not an error if that member has already left.
Future<Done> remove_member(Admin admin, const GroupDescription& group, const std::string& member);

struct DeletedGroup {
  std::string name;

  [[nodiscard]] Fields fields() const { return {{"group", name}}; }
};
// Fails if the group has members.
Future<DeletedGroup> delete_group(Admin admin, std::string group, bool may_be_missing);

}  // namespace ottla::admin
