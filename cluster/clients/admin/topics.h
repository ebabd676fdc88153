// Topics: their metadata, their creation and deletion (topics.cc), and the offsets of their partitions (offsets.cc).
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "cluster/clients/admin/admin.h"
#include "cluster/clients/admin/text.h"

namespace ottla::admin {

struct PartitionInfo {
  std::string topic;
  int32_t index = 0;
  int32_t leader = -1;  // -1: it is offline
  int32_t leader_epoch = -1;
  std::vector<int32_t> replicas;
  std::vector<int32_t> isr;
  std::vector<int32_t> offline_replicas;
  size_t min_isr = 0;                            // the topic's min ISR; 0 if it was not fetched (cluster.h)
  bool is_min_isr_set = false;                   // otherwise it follows the number of replicas
  std::map<int32_t, int64_t> log_ends{};         // by node, for the nodes that responded to fetch_log_ends()
  std::vector<std::optional<Offset>> offsets{};  // set by fetch_offsets(), one per timestamp
  bool is_moving = false;  // its ISR lacks only replicas that are to replace others (mark_moves())

  [[nodiscard]] TopicPartition id() const { return {topic, PartitionIndex(index)}; }
  [[nodiscard]] std::string name() const { return topic + "-" + std::to_string(index); }
  [[nodiscard]] bool is_in_isr(int32_t node) const { return std::ranges::find(isr, node) != isr.end(); }
  [[nodiscard]] bool is_under_replicated() const { return leader >= 0 && isr.size() < replicas.size() && !is_moving; }
  // For long tables: offline partitions come first, then those that lack the most replicas.
  [[nodiscard]] int64_t urgency() const { return leader < 0 ? INT32_MAX : std::ssize(replicas) - std::ssize(isr); }
  // The replica's lag behind the leader, in offsets; -1: unknown.
  [[nodiscard]] int64_t lag_of(int32_t node) const;
  [[nodiscard]] Fields fields() const;        // includes the log end offset and the lag of each replica
  [[nodiscard]] Fields brief_fields() const;  // has only the ids of the replicas, and `offsets` if they were fetched
};

struct TopicInfo {
  std::string name;
  Uuid id;
  bool is_internal = false;
  ErrorCode error = ErrorCode::none;  // with an error it has no partitions
};

struct Metadata {
  std::map<int32_t, ClientEndpoint> brokers;
  std::vector<TopicInfo> topics;          // sorted by name
  std::vector<PartitionInfo> partitions;  // sorted by topic and index
  std::string cluster_id{};
  // It tells two clusters with one id apart. It is zero if the node does not name it, or only some topics were requested.
  Uuid founding{};

  // Tells the client the address of a broker, which its own cache may lack, and returns the route to it.
  [[nodiscard]] Route route_to(const Admin& admin, int32_t node) const;
  [[nodiscard]] Fields fields() const;  // leaves out the topics that have errors
};

// The first throws an Error if there is no such partition, and the second if the partition has no leader.
void check_partition(const Metadata& metadata, const std::string& topic, int32_t index);
void check_leader(const PartitionInfo& partition);

// Fetches the named topics, or all if none is named. Fails if a named topic has an error.
Future<Metadata> fetch_metadata(Admin admin, std::vector<std::string> topics);
// Like fetch_metadata(), but returns the errors of topics in the result instead of failing.
Future<Metadata> fetch_metadata_with_errors(Admin admin, std::vector<std::string> topics);
// Asks the broker to create a topic that does not exist, if auto.create.topics.enable allows that.
Future<Metadata> find_or_create_topic(Admin admin, std::string topic);

struct TopicSummary {
  std::string name;
  size_t partitions = 0;
  size_t replication_factor = 0;  // the highest among its partitions
  size_t offline = 0;             // partitions without a leader
  size_t under_replicated = 0;    // other partitions whose ISR lacks a replica

  [[nodiscard]] Fields fields() const;
};
std::vector<TopicSummary> summarize_topics(std::span<const PartitionInfo> partitions);

// The topic that was created or deleted.
struct ChangedTopic {
  std::string name;

  [[nodiscard]] Fields fields() const { return {{"topic", name}}; }
};
// Both also wait a few seconds for a broker's metadata to show the change, because it lags behind in Apache Kafka.
Future<ChangedTopic> create_topic(Admin admin, NewTopic topic, bool may_exist);
Future<ChangedTopic> delete_topic(Admin admin, std::string topic, bool may_be_missing);
// Deletes the records below these offsets, by partition.
Future<ChangedTopic> delete_records(Admin admin, std::string topic, std::map<int32_t, Offset> offsets);

struct OffsetQuery {
  // For which partitions the offsets must be found. The others have none in the result.
  enum class Required : uint8_t { all, online, none };

  std::vector<std::string> topics;             // empty: all
  std::vector<Timestamp> timestamps;           // or kOffsetEarliest and kOffsetLatest; a leader gets them in this order
  std::optional<int32_t> partition{};          // only this one of each topic
  bool reads_committed = true;                 // the latest offset is the last stable offset, not the high watermark
  Required required = Required::all;           // with `none`, a topic may have an error, too
  std::optional<std::set<int32_t>> leaders{};  // only these leaders are queried
};
// Sends one request to each leader for each timestamp. An offset is -1 if all records are older than its timestamp.
Future<Metadata> fetch_offsets(Admin admin, OffsetQuery query);
// Like fetch_offsets(), but makes one attempt for the partitions in `metadata`. No partition is required to respond,
// and the query's topics are ignored.
Future<Metadata> add_offsets(Admin admin, Metadata metadata, OffsetQuery query);

// Returns the last stable offset of each partition of these topics that has records to read.
Future<std::map<TopicPartition, Offset>> fetch_nonempty_ends(Admin admin, std::vector<std::string> topics);
// Adds the log end offsets of the replicas on those `nodes` that respond. The partitions are in the order of Metadata.
Future<std::vector<PartitionInfo>> fetch_log_ends(Admin admin, std::map<int32_t, ClientEndpoint> nodes,
                                                  std::vector<PartitionInfo> partitions);

// The nodes that are missing from a list of groups or transactions.
struct MissingNodes {
  std::map<int32_t, std::string> reasons;  // "is down", "does not respond"
  std::string offline_topic;               // the coordinators' topic, if one of its partitions has no leader
  bool is_complete = true;                 // true if their coordinators failed over, so the list is complete

  [[nodiscard]] std::string text() const;  // empty if nothing is missing
  [[nodiscard]] Fields fields() const;
};
// Calls `ask` for each leader of the internal `topic`. A node whose future fails with a retriable error is missing.
Future<MissingNodes> ask_coordinators(Admin admin, std::string topic, std::function<Future<Done>(const Route&)> ask);

}  // namespace ottla::admin
