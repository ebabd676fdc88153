// The nodes of a cluster and its metadata quorum, in a form that is easy to print and to diagnose (diagnosis.h).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/clients/admin/topics.h"
#include "core/foundation/model/condition.h"

namespace ottla::admin {

// A node as the leader of the metadata quorum knows it.
struct QuorumMember {
  int32_t id = -1;
  Uuid directory;  // zero: the node has not reported it
  bool votes = false;
  int64_t log_end = -1;                                             // -1: it has not fetched from this leader
  int64_t last_fetch_ms = -1;                                       // in ms since 1970; -1: never
  int64_t caught_up_ms = -1;                                        // when it last had the whole log
  std::vector<std::pair<std::string, ClientEndpoint>> listeners{};  // with their names
  std::string machine{};                                            // as in BrokerInfo

  [[nodiscard]] std::string address() const;  // "-" if it is not known
};

struct QuorumInfo {
  int32_t leader = -1;
  int32_t epoch = -1;
  int64_t high_watermark = -1;
  int64_t now_ms = 0;  // by the leader's clock
  std::vector<QuorumMember> members;
  std::string balancer_status{};  // a sentence on the controller's automatic moves, or nothing

  [[nodiscard]] const QuorumMember* find(int32_t id, bool votes) const;
  [[nodiscard]] const char* role_of(const QuorumMember& member) const;  // "leader", "voter" or "observer"
  [[nodiscard]] int64_t lag_of(const QuorumMember& member) const;       // in records; -1: unknown
  // Whether the member has fetched from the leader recently, or is the leader.
  [[nodiscard]] bool is_responsive(const QuorumMember& member) const;
  // Whether it has had the whole log recently, or is the leader.
  [[nodiscard]] bool is_caught_up(const QuorumMember& member) const;
  [[nodiscard]] Fields fields() const;  // includes the "problems" that diagnose() finds
};

struct BrokerInfo {
  ClientEndpoint endpoint;  // no host: partitions name the broker, but it is not registered
  bool is_up = false;       // it is not fenced
  size_t leader_count = 0;  // partitions that it leads
  size_t replica_count = 0;
  std::string machine{};  // the machine it shares with other nodes (ottla.machine); empty if it shares none
  std::string rack{};
};

// A node of the cluster, which may be a broker, a member of the quorum, or both.
struct NodeInfo {
  int32_t id = -1;
  std::vector<std::string> roles;  // "broker", and "controller" or "voter"
  std::string address = "-";
  std::string state;  // "up", "down" or "unreachable"
  bool votes = false;
  std::optional<BrokerInfo> broker;

  [[nodiscard]] Fields fields() const;
};

struct LogDirectory {
  int32_t node = -1;
  std::string path;
  ErrorCode error = ErrorCode::none;
  int64_t total_size = -1;  // the size of its volume; -1 if unknown
  int64_t usable_size = -1;
  std::map<TopicPartition, int64_t> replica_sizes{};
  bool is_cordoned = false;

  [[nodiscard]] Fields fields() const;
};

struct ClusterDescription {
  std::string id;
  std::map<int32_t, BrokerInfo> brokers;
  size_t topic_count = 0;
  std::vector<PartitionInfo> partitions;  // as in Metadata; those that are under-replicated have their min_isr
  std::optional<QuorumInfo> quorum;       // none: it has no leader, or it is hidden
  bool hides_quorum = false;              // this user is not authorized to describe it
  std::set<int32_t> unreachable;          // brokers that accept no connection; only probed if the quorum has no leader
  // inspect_cluster() sets this to a higher level of ottla.version, if all nodes support one.
  int16_t finalizable_level = 0;
  std::vector<LogDirectory> directories;  // without their replicas, of the nodes that have answered (inspect_cluster)
  std::set<int32_t> unresponsive;  // brokers that are up, and to which this client gets no connection (inspect_cluster)
  // inspect_cluster() asks each node for its conditions. A silent node counts as up, and has not responded. An unchecked
  // one cannot be asked.
  std::map<int32_t, std::vector<ConditionReport>> conditions;
  std::set<int32_t> silent;
  std::set<int32_t> unchecked;
  // For brokers that are down: the id of another cluster that runs at their address (inspect_cluster).
  std::map<int32_t, std::string> foreign_clusters;
  // Advertised names that the caller's machine cannot resolve. A lookup blocks, so this module leaves it to the caller.
  std::set<std::string> unresolved_hosts;

  [[nodiscard]] std::vector<NodeInfo> nodes() const;  // in the order of their ids
  [[nodiscard]] std::map<int32_t, ClientEndpoint> endpoints_of_live_brokers() const;
  // With a subject, the condition must name it among its first few.
  [[nodiscard]] bool has_condition(int32_t node, Condition condition, std::string_view subject = {}) const;
  // Both include the "problems" that diagnose() finds. The summary leaves out the partitions.
  [[nodiscard]] Fields fields() const;
  [[nodiscard]] Fields summary_fields() const;
};

// Describes the named topics, or all topics if none is named. It contacts only the Admin's node.
Future<ClusterDescription> fetch_cluster(Admin admin, std::vector<std::string> topics);
// Like fetch_cluster(), but describes no topics.
Future<ClusterDescription> fetch_nodes(Admin admin);
// Like fetch_nodes(), but does not describe the quorum.
Future<ClusterDescription> describe_brokers(Admin admin);
// Adds min_isr to the partitions of each topic in which `is_needed` accepts one, if the user may describe its settings.
Future<ClusterDescription> fetch_min_isr(Admin admin, ClusterDescription cluster,
                                         const std::function<bool(const PartitionInfo&)>& is_needed);

// Returns a copy that names its node. If the Admin names none, that is the first broker with a connection.
Future<Admin> with_node(Admin admin);
// Asks up to five brokers and returns the one with the newest metadata, or kNoBroker if none responds. A broker that is
// cut off from the controller still serves stale metadata. Apache Kafka's brokers do not report the age of their
// metadata, so they all count as equal.
Future<BrokerId> find_freshest_broker(Admin admin);

// Fails if the quorum has no leader. The `machine` of each member is set only if there are fewer than three voters.
Future<QuorumInfo> fetch_quorum(Admin admin);
// Both take a member of fetch_quorum(), and return the leader's message, which may be empty. They are not retried.
Future<std::string> add_voter(Admin admin, QuorumMember observer);
Future<std::string> remove_voter(Admin admin, QuorumMember voter);
// Makes the cluster forget a broker. It is not retried.
Future<Done> unregister_broker(Admin admin, int32_t node);

Future<std::vector<LogDirectory>> fetch_log_directories(Admin admin, int32_t node);
// Lists only these partitions, or all if `partitions` is null.
using PartitionsByTopic = std::shared_ptr<const std::map<std::string, std::vector<int32_t>>>;
Future<std::vector<LogDirectory>> describe_log_directories(Admin admin, int32_t node, PartitionsByTopic partitions);
// Adds what only each node itself can report. Dedicated controllers, and brokers that do not respond within a second,
// are asked through the Admin's node. A fenced node gets less time.
Future<ClusterDescription> inspect_nodes(Admin admin, ClusterDescription described);

}  // namespace ottla::admin
