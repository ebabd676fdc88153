// A broker without sockets, threads or clocks. A host, which is either the node or the simulator, feeds the broker
// bytes, time and finished jobs, and carries out the effects that it returns. The broker cannot tell the two hosts
// apart.
//
// A turn consists of tick(now, wall), then all input that is ready, and then one call of take_effects().
//
// The broker is single-threaded, and its current time is always that of the last tick. Only start() and the other
// static functions block. Other calls may use the page cache and make directory operations, but they never wait for the
// disk.
//
// After start(), jobs recover and replay the metadata log until the broker is ready(). It then serves clients until
// stop(), and may be destroyed once it has stopped(). Connections are accepted from the beginning, and their requests
// wait until the broker is ready.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/broker/effects.h"
#include "core/broker/health/readiness.h"
#include "core/broker/runtime/broker_options.h"
#include "core/broker/runtime/start_error.h"
#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/result.h"
#include "core/foundation/base/time.h"
#include "core/foundation/io/disk.h"
#include "core/foundation/model/client_address.h"
#include "core/foundation/model/condition.h"
#include "core/foundation/model/principal.h"
#include "core/metadata/image.h"

namespace ottla {

struct AuditEntry;
class TimeCatchUp;

// The cluster and the node that a node's data directories belong to.
struct DirectoryOwner {
  std::string cluster_id;
  BrokerId node = kNoBroker;
  // `joined` is true if the node joined a running cluster. Such a node never bootstraps one.
  bool joined = false;
  // Broker::recovery() and Broker::founding() explain these two ids.
  Offset recovery{0};
  Uuid founding{};
};

// What a node knows of the metadata quorum.
struct QuorumView {
  LeaderEpoch epoch = kNoLeaderEpoch;
  // The leader is kNoBroker if the node knows of none.
  BrokerId leader = kNoBroker;
  // A node counts as a voter only if the quorum lists it with its current data directory.
  bool is_voter = false;
};

class Metrics;
class Replica;
class ReplicaComparisons;
struct UnsyncedTails;

class Broker {
 public:
  // Locks and reads the data directories, formats the empty ones, and blocks until that is done. If another program may
  // have run on the directories, the host must call check_finalized_features() first (feature_check.h).
  static Result<std::unique_ptr<Broker>, StartError> start(const BrokerOptions& options, Instant now, Timestamp wall);
  // Reads which cluster and node the data directories belong to, or returns nothing if all are new. The call blocks.
  static Result<std::optional<DirectoryOwner>, StartError> find_meta_properties(const std::vector<Disk*>& disks);
  // Fails if any of these data directories has been used before. The host calls it when the first directory is empty.
  // The call blocks.
  static Result<void, StartError> check_directories_are_new(const std::vector<Disk*>& disks);
  ~Broker();
  Broker(const Broker&) = delete;
  Broker& operator=(const Broker&) = delete;

  void tick(Instant now, Timestamp wall);
  // Returns the latest time at which the host must call tick() if nothing else happens.
  [[nodiscard]] Instant next_deadline() const;

  // Whether the metadata says that the cluster is secure (core/metadata/features.h). The result is false until ready().
  [[nodiscard]] bool is_secure() const;

  // --- Clients
  // The host chooses the connection ids, and never reuses one.
  //
  // Reports that a client has begun a TLS handshake. The connection counts as a pending authentication
  // (pending_authentications.h), so the broker may close it. Otherwise client_opened() or client_closed() follows.
  void client_accepted(ConnectionId connection, const ClientAddress& address);
  // Reports that a client can send requests from now on. The client acts as `principal` unless it has a certificate or
  // authenticates with SASL.
  void client_opened(ConnectionId connection, ListenerId listener, const ClientAddress& address,
                     const Principal& principal = Principal::anonymous());
  // Returns the buffer for the connection's next bytes, which is valid until the next call for that connection. The
  // buffer is empty while the connection should not be read. It grows with the bytes that have arrived, never with the
  // size that a frame claims.
  std::span<uint8_t> receive_buffer(ConnectionId connection);
  // Reports that the host has put `size` bytes, at least one, into the receive buffer.
  void client_received(ConnectionId connection, size_t size);
  // Reports that the host has sent the next `size` bytes of the connection's outputs.
  void client_sent(ConnectionId connection, size_t size);
  // Reports that the client has closed the connection, or that the connection has broken.
  void client_closed(ConnectionId connection);
  // Reports that the client will send nothing more, but may still read. Returns true if responses are outstanding, in
  // which case the broker closes the connection after the last one or after a timeout. Otherwise the host calls
  // client_closed().
  bool client_half_closed(ConnectionId connection);

  // --- The schema registry
  // The host serves HTTP and chooses the request ids. An HTTP client must authenticate like a Kafka client of
  // `listener`. Each request gets one response in the effects within a bounded time, unless the broker is destroyed.
  void registry_request(HttpCallId id, HttpRequest request, ListenerId listener, const ClientAddress& address);
  // Reports that the HTTP client has disconnected. The broker stops working on the request and may not respond, but a
  // write may still take effect.
  void registry_request_abandoned(HttpCallId id);

  // --- Monitoring
  // Checks that an HTTP client authenticates like a Kafka client of `listener`, and may describe the cluster. `done`
  // gets the HTTP response that refuses the client, or nothing if the client is allowed. It is called either at once or
  // from completed(). Dropping the returned handle cancels the check. The host must run a turn afterwards.
  [[nodiscard]] std::shared_ptr<void> authorize_scrape(const HttpRequest& request, ListenerId listener,
                                                       const ClientAddress& address,
                                                       std::function<void(std::optional<HttpResponse>)> done);
  [[nodiscard]] Readiness readiness() const;
  // Adds an event that only the host sees to the audit log, if auditing is enabled. The host must run a turn
  // afterwards.
  void audit(const AuditEntry& entry);

  // --- Other nodes (core/broker/peers/peer_message.h)
  // Reports that a link to this incarnation of the peer is open, whichever side opened it. The host accepts no link
  // from a second process of that node while it can still reach the first.
  void peer_opened(BrokerId peer, const Incarnation& incarnation);
  // Reports that the link to a peer has closed or could not be opened. Messages in flight are lost.
  void peer_closed(BrokerId peer, PeerCloseReason loss);
  void peer_message(BrokerId from, PeerMessage message);
  // Returns the founding id, a random id drawn by the node that founded the cluster. It distinguishes two clusters that
  // have the same cluster id, and the host opens a link only if both nodes have the same founding id. The id is zero if
  // an earlier release founded the cluster within one process.
  [[nodiscard]] Uuid founding() const;
  // Reports that the host has refused a link with a node of another cluster (health/foreign_nodes.h).
  void on_foreign_node(BrokerId node, std::string_view address, bool is_caller);
  // Returns the id of the forced recovery (quorum_recovery.h) that this node belongs to, or 0 if there was none. The
  // host opens a link only if both nodes have the same recovery id.
  [[nodiscard]] Offset recovery() const;
  // Reports that a peer has refused a link because the peer belongs to a later forced recovery, whose quorum has a
  // leader. This makes the broker fail.
  void superseded_by(BrokerId peer, Offset later_recovery);

  // --- Faults that only tests inject, and that no request can cause
  // Makes a replica the leader of its partition. Does nothing if this node cannot elect that replica now.
  void force_leader(const ForcedElection& election);
  // Starts a rebalance of a consumer group. Fails if the group has no members, or if this broker cannot serve as its
  // coordinator now.
  ErrorCode force_rebalance(std::string_view group);

  void completed(JobId id, JobResult result);

  // --- For a host that injects faults into the disks
  // Treats all data directories as full, as if another program had taken their free space, or stops doing so. The host
  // must run a turn afterwards.
  void set_disks_full(bool are_full);
  // Returns what a power cut would lose now in each data directory (power_cut.h).
  [[nodiscard]] std::vector<UnsyncedTails> unsynced_tails() const;

  // --- For a host that looks for missed wake-ups
  // Recomputes the state of every replica, and wakes every parked request as if everything it watches had changed. If
  // the broker had nothing left to do, the result is null, and another turn at the same time has no effects. Otherwise
  // the result may be a replica whose state was outdated.
  const Replica* wake_everything();

  // Ends the turn, and replaces the contents of `effects` with what the host has to do.
  void take_effects(Effects& effects);
  // Reports that the host has begun to carry out the effects. Only the timing metrics need this call.
  void turn_ended(Instant now);

  [[nodiscard]] bool ready() const;
  // Returns an error if the broker cannot start or continue, for example because its metadata log is damaged. The host
  // must then stop the broker and report the error.
  [[nodiscard]] const std::optional<StartError>& failed() const;
  // Returns why a group, transaction or schema coordinator is out of service until the broker restarts, or an empty
  // string if none is.
  [[nodiscard]] std::string coordinator_error() const;
  // Returns the first invariant that the controller or a group or transaction coordinator violates, or an empty string
  // if all hold. The simulator calls this between turns.
  [[nodiscard]] std::string check_invariants() const;
  [[nodiscard]] const ImagePtr& image() const;
  [[nodiscard]] const std::string& cluster_id() const;
  // The incarnation identifies this process to other nodes.
  [[nodiscard]] const Incarnation& incarnation() const;
  [[nodiscard]] QuorumView quorum() const;
  // Returns null unless the replica is on this broker and in use. The pointer is valid until the next turn.
  [[nodiscard]] const Replica* replica(const TopicImage& topic, PartitionIndex partition) const;
  // Returns the voters of the metadata quorum, as far as this node knows them.
  [[nodiscard]] std::vector<BrokerId> voters() const;
  [[nodiscard]] std::vector<DirectoryPosition> journal_positions() const;
  [[nodiscard]] std::vector<ConditionReport> conditions() const;
  [[nodiscard]] ReplicaComparisons& comparisons();
  // Returns the number of logs that need compaction.
  [[nodiscard]] size_t dirty_log_count() const;
  // Returns null unless BrokerOptions::time_advances is set.
  [[nodiscard]] const TimeCatchUp* time_catch_up() const;
  [[nodiscard]] const Metrics& metrics() const;
  // Returns the units of work that all modules have spent since the last tick.
  [[nodiscard]] int64_t turn_work() const;
  // Appends the metrics to `page` in Prometheus' text format.
  void write_metrics(std::string& page) const;
  // Resets the metric ottla_turn_longest_seconds to 0.
  void reset_longest_turn();
  // Returns the broker's log sink, which also counts how often each limit is reported (limit_report.h).
  [[nodiscard]] LogSink& sink() const;

  // A stopping broker serves clients until other brokers lead its partitions. Then it accepts no new requests,
  // completes those in progress, and syncs and checkpoints everything. Each step takes at most `drain`. The host keeps
  // running turns until stopped(). With Stop::whole_cluster no node can take over the partitions, so the broker skips
  // the controlled shutdown.
  enum class Stop : uint8_t { one_node, whole_cluster };
  void stop(Duration drain, Stop what = Stop::one_node);
  [[nodiscard]] bool stopped() const;

 private:
  struct Parts;
  explicit Broker(std::unique_ptr<Parts> parts);
  std::unique_ptr<Parts> parts_;
};

}  // namespace ottla
