// What a node tells of its cluster, in a form that is easy to print and to judge. diagnosis.cc judges it.
//
// All of this comes by Kafka's requests, so it can be asked of Kafka's brokers, too.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/cli/admin/cluster_client.h"
#include "core/base/json_writer.h"
#include "core/wire/messages/55_describe_quorum.h"

namespace ottla::cli {

// A node as the leader of the metadata quorum knows it.
struct QuorumMember {
  int32_t id = -1;
  Uuid directory;  // zero: the node has not said it
  bool votes = false;
  int64_t log_end = -1;                                           // -1: it has said nothing to this leader
  int64_t heard_ms = -1;                                          // when it last spoke, in ms since 1970; -1: never
  int64_t caught_up_ms = -1;                                      // when it last had the whole log
  std::vector<wire::DescribeQuorumResponse::Listener> listeners;  // point into the client's memory
};

struct QuorumInfo {
  int32_t leader = -1;
  int32_t epoch = -1;
  int64_t committed_end = -1;
  int64_t now_ms = 0;  // by the leader's clock
  std::vector<QuorumMember> members;

  [[nodiscard]] const QuorumMember* find(int32_t id, bool votes) const;
  [[nodiscard]] int64_t lag_of(const QuorumMember& member) const;  // in records; -1: unknown
  // It follows the leader at this moment. The leader does, too.
  [[nodiscard]] bool is_heard(const QuorumMember& member) const;
};

struct PartitionInfo {
  std::string topic;
  int32_t index = 0;
  int32_t leader = -1;  // -1: it is offline
  int32_t leader_epoch = -1;
  std::vector<int32_t> replicas;
  std::vector<int32_t> in_sync;
  size_t min_in_sync = 0;               // of its topic; only asked for where a copy is missing
  std::map<int32_t, int64_t> log_ends;  // of the copies whose nodes have told it (fetch_log_end_offsets)

  [[nodiscard]] std::string name() const { return topic + "-" + std::to_string(index); }
  // How many records a copy lacks that the leader has; -1: unknown.
  [[nodiscard]] int64_t lag_of(int32_t id) const;
};

struct BrokerInfo {
  ClientEndpoint endpoint;  // no host: partitions name the broker, but nobody knows it
  bool is_up = false;       // the controller hears it, and clients may use it
  size_t leads = 0;         // partitions
  size_t copies = 0;        // of partitions
};

struct ClusterDescription {
  std::string id;
  std::map<int32_t, BrokerInfo> brokers;
  size_t topic_count = 0;
  std::vector<PartitionInfo> partitions;  // in the order of their names
  std::optional<QuorumInfo> quorum;       // none: nobody leads it, or it is hidden
  bool hides_quorum = false;               // from this user
  std::vector<int32_t> silent;             // brokers that cannot be reached from here; only looked for without a leader
};

// Returns nothing if no node leads the quorum. It is a Complaint if the user may not see it, unless `is_hidden` takes
// that.
std::optional<QuorumInfo> fetch_quorum(ClusterClient& client, bool* is_hidden = nullptr);
// With all topics, or only those that are named. Throws a Complaint if there is no such topic.
ClusterDescription fetch_cluster(ClusterClient& client, const std::vector<std::string>& topics = {});

// The nodes that gave nothing to a list of groups or transactions.
struct MissingNodes {
  std::string text;         // names each, with the reason; empty: there are none
  bool is_complete = true;  // the list is, because other nodes have taken their places

  // Throws a Complaint if the list may be incomplete. Otherwise it names the nodes on standard error.
  void report() const;
};
// Calls `ask`, which may throw a Complaint, for each node that may lead a partition of the internal `topic`.
MissingNodes for_each_coordinator(ClusterClient& client, std::string_view topic, const std::function<void(BrokerId)>& ask);

// Asks each node where its copies end (log_end_offsets.cc).
void fetch_log_end_offsets(ClusterClient& client, ClusterDescription& facts);

// Something that is wrong, or will be, and what a person can do about it.
struct Diagnosis {
  std::string what;
  std::string remedy;
};
// How to replace a node that has copies and is gone for good.
std::string replacement_text(int32_t node);
void diagnose(const QuorumInfo& quorum, std::vector<Diagnosis>& found);
void diagnose(const ClusterDescription& cluster, std::vector<Diagnosis>& found);
// Only those that these partitions have, and the nodes with copies of them.
void diagnose_partitions(const ClusterDescription& cluster, std::vector<Diagnosis>& found);

// For people: the troubles, or nothing if there are none.
std::string describe(const std::vector<Diagnosis>& diagnoses);
// For programs, as the member "problems" of an object.
void write(const std::vector<Diagnosis>& diagnoses, JsonWriter& json);

}  // namespace ottla::cli
