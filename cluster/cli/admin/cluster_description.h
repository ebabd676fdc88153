// A description of a cluster, in a form that is easy to print and to diagnose (diagnosis.cc). It is built from Kafka's
// requests only, so it works with Kafka's brokers, too.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/cli/admin/cluster_client.h"
#include "core/base/json_writer.h"
#include "core/wire/messages/55_describe_quorum.h"

namespace ottla::cli {

// A node as the leader of the metadata quorum knows it.
struct QuorumMember {
  int32_t id = -1;
  Uuid directory;  // zero: the node has not reported it
  bool votes = false;
  int64_t log_end = -1;                                           // -1: it has not fetched from this leader
  int64_t last_fetch_ms = -1;                                     // in ms since 1970; -1: never
  int64_t caught_up_ms = -1;                                      // when it last had the whole log
  std::vector<wire::DescribeQuorumResponse::Listener> listeners;  // point into the client's memory
  std::string machine{};  // as in BrokerInfo; only set by fetch_cluster() and fetch_machines()
};

struct QuorumInfo {
  int32_t leader = -1;
  int32_t epoch = -1;
  int64_t high_watermark = -1;
  int64_t now_ms = 0;  // by the leader's clock
  std::vector<QuorumMember> members;

  [[nodiscard]] const QuorumMember* find(int32_t id, bool votes) const;
  [[nodiscard]] int64_t lag_of(const QuorumMember& member) const;  // in records; -1: unknown
  // Whether the member has fetched from the leader recently, or is the leader.
  [[nodiscard]] bool is_responsive(const QuorumMember& member) const;
};

struct PartitionInfo {
  std::string topic;
  int32_t index = 0;
  int32_t leader = -1;  // -1: it is offline
  int32_t leader_epoch = -1;
  std::span<const int32_t> replicas;  // both point into the client's memory
  std::span<const int32_t> isr;
  size_t min_isr = 0;                   // of its topic; only fetched if the partition is under-replicated
  std::map<int32_t, int64_t> log_ends;  // of the replicas whose nodes have responded (fetch_log_end_offsets)

  [[nodiscard]] std::string name() const { return topic + "-" + std::to_string(index); }
  [[nodiscard]] bool is_under_replicated() const { return leader >= 0 && isr.size() < replicas.size(); }
  // For ShownRows: offline partitions come first, then those that lack most replicas.
  [[nodiscard]] int64_t urgency() const { return leader < 0 ? INT32_MAX : std::ssize(replicas) - std::ssize(isr); }
  // The replica's lag behind the leader, in offsets; -1: unknown.
  [[nodiscard]] int64_t lag_of(int32_t id) const;
};

struct BrokerInfo {
  ClientEndpoint endpoint;  // no host: partitions name the broker, but it is not registered
  bool is_up = false;       // it is not fenced
  size_t leader_count = 0;  // partitions that it leads
  size_t replica_count = 0;
  std::string machine{};  // which it shares with others (ottla.machine); empty: it has one to itself
};

struct ClusterDescription {
  std::string id;
  std::map<int32_t, BrokerInfo> brokers;
  size_t topic_count = 0;
  std::vector<PartitionInfo> partitions;  // in the order of their names
  std::optional<QuorumInfo> quorum;       // none: it has no leader, or it is hidden
  bool hides_quorum = false;              // this user is not authorized to describe it
  std::vector<int32_t>
      unreachable;  // brokers that cannot be reached from here; only probed if the quorum has no leader
};

// Returns nothing if the quorum has no leader. If the user is not authorized to describe it, sets `is_hidden`, or
// throws a CommandError if that is null.
std::optional<QuorumInfo> fetch_quorum(ClusterClient& client, bool* is_hidden = nullptr);
// Adds the machine of each member that is a broker.
void fetch_machines(ClusterClient& client, QuorumInfo& quorum);
// With all topics, or only those that are named. Throws a CommandError if there is no such topic.
ClusterDescription fetch_cluster(ClusterClient& client, const std::vector<std::string>& topics = {});

// The nodes that are missing from a list of groups or transactions.
struct MissingNodes {
  std::string text;         // names each, with the reason; empty: there are none
  bool is_complete = true;  // the list is complete, because their coordinators have failed over

  // Throws a CommandError if the list may be incomplete. Otherwise it names the nodes on standard error.
  void report() const;
};
// Calls `send`, which may throw a CommandError, for each node that may lead a partition of the internal `topic`.
MissingNodes for_each_coordinator(ClusterClient& client, std::string_view topic,
                                  const std::function<void(BrokerId)>& send);

// --- Offsets, with one request for each node (log_end_offsets.cc)

// Fetches the log end offsets of all replicas of these partitions, which are in the order of their names.
void fetch_log_end_offsets(ClusterClient& client, const ClusterDescription& info,
                           const std::vector<PartitionInfo*>& partitions);
// As ClusterClient::find_offsets(). The partitions are in the order of their names.
std::map<TopicPartition, Offset> fetch_offsets(ClusterClient& client, const ClusterDescription& info,
                                               const std::vector<TopicPartition>& partitions, Timestamp at);

// --- Diagnoses (diagnosis.cc)

// Something that is wrong, or will be, and what the operator can do about it.
struct Diagnosis {
  std::string what;
  std::string remedy;
};
// How to replace a node that has replicas and is permanently gone.
std::string replacement_text(int32_t node);
void diagnose(const QuorumInfo& quorum, std::vector<Diagnosis>& found);
void diagnose(const ClusterDescription& cluster, std::vector<Diagnosis>& found);
// Diagnoses only these partitions, and the nodes that host their replicas.
void diagnose_partitions(const ClusterDescription& cluster, std::vector<Diagnosis>& found);

// The diagnoses as text, or nothing if there are none.
std::string describe(const std::vector<Diagnosis>& diagnoses);
// The diagnoses in JSON, as the member "problems" of an object.
void write(const std::vector<Diagnosis>& diagnoses, JsonWriter& json);

}  // namespace ottla::cli
