// Descriptions of consumer groups: members, committed offsets and lag. They are built from Kafka's requests only, so
// they work with Kafka's brokers, too.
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
  std::optional<Offset> first;  // of the log; nothing if the partition has no leader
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

// The members and their assignments. Nothing if there is no such group.
std::optional<GroupDescription> fetch_members(ClusterClient& client, const std::string& group);
// The same with committed offsets and lags. Throws a CommandError if there is no such group.
GroupDescription fetch_group(ClusterClient& client, const std::string& group);
// The partitions of a topic. Throws a CommandError if it does not exist.
std::vector<TopicPartition> fetch_partitions(ClusterClient& client, const std::string& topic);

}  // namespace ottla::cli
