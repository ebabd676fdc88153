// What a cluster tells of consumer groups: members, committed offsets, and how far a group is behind. All of this comes
// by Kafka's requests, so it can be asked of Kafka's brokers, too.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/admin/cluster_description.h"

namespace ottla::cli {

struct MemberDescription {
  std::string id;
  std::string client;
  std::string host;
};

struct GroupPartitionInfo {
  std::optional<Offset> committed;
  std::optional<Offset> first;  // of the log; nothing if nobody leads the partition
  std::optional<Offset> end;    // of its committed records
  size_t member = 0;            // its number, counted from 1; 0: nobody reads the partition

  // How many offsets the group has not read yet; -1: unknown.
  [[nodiscard]] int64_t lag() const {
    if (!first.has_value() || !end.has_value()) return -1;
    return std::max<int64_t>(0, end->value() - committed.value_or(*first).value());
  }
};

struct GroupDescription {
  std::string name;
  std::string type;   // "consumer" or "classic"
  std::string state;  // in lower case, as "stable" or "empty"
  std::string assignor;
  std::vector<MemberDescription> members;
  std::map<TopicPartition, GroupPartitionInfo> partitions;  // of the topics that it reads or has read
};

struct GroupListing {
  std::string type;
  std::string state;
  int32_t coordinator = -1;
};
struct GroupList {
  std::map<std::string, GroupListing> groups;  // by their names
  MissingNodes missing;
};
GroupList fetch_groups(ClusterClient& client);

// Members, and the partitions that they read. Nothing if there is no such group.
std::optional<GroupDescription> fetch_members(ClusterClient& client, const std::string& group);
// The same with committed offsets and lags. Throws a Complaint if there is no such group.
GroupDescription fetch_group(ClusterClient& client, const std::string& group);
// The partitions of a topic. Throws a Complaint if it does not exist.
std::vector<TopicPartition> fetch_partitions(ClusterClient& client, const std::string& topic);

}  // namespace ottla::cli
