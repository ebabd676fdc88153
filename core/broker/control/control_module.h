// The module that makes a node part of its cluster. It owns the node's member of the metadata quorum, the controller
// that is active while that member leads, and the broker's registration with whichever node is the controller.
//
// The broker first catches up with the metadata log and registers, then sends heartbeats, and finally hands its
// partitions and its role as the controller over. It applies only committed metadata, in their order.
//
// A broker keeps serving until others lead its partitions. If it just went away, clients would wait for responses that
// never come. This way they learn the new leaders at once.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/broker/control/alter_partition_manager.h"
#include "core/broker/control/clock_check.h"
#include "core/broker/control/controller_router.h"
#include "core/broker/control/metadata_cache.h"
#include "core/broker/control/node_liveness.h"
#include "core/broker/control/quorum_requests.h"
#include "core/broker/control/registration.h"
#include "core/broker/runtime/broker_runtime.h"
#include "core/replication/replica/data_directories.h"

namespace ottla {

class PartitionModule;

class ControlModule {
  BrokerRuntime& broker_;
  PartitionModule& partitions_;

 public:
  // The references must outlive this object. The constructor reads and may write the boot file, so it blocks.
  ControlModule(BrokerRuntime& broker, PeerRequests& peers, PartitionModule& partitions);

  // Sets the broker's wall clock time. It is the time of the majority of the brokers if this machine's is wrong.
  void begin_tick(Timestamp own_wall);
  // Heartbeats report `own_wall`, the machine's wall clock time before any correction to the other brokers' clocks.
  void tick(Timestamp own_wall);
  [[nodiscard]] Instant next_deadline() const;
  void apply(const MetadataDelta& delta, bool is_first);
  // Returns false if the job belongs to another module.
  bool completed(JobId id, Job& result) { return controller.completed(id, result) || quorum.completed(id, result); }
  [[nodiscard]] int64_t turn_work() const;
  void write_metrics(std::string& text) const;

  // --- The phases of a turn, in their order. Those that return a bool say whether anything has happened.
  bool turn_quorum();
  // Returns the next committed change of the metadata, or null.
  const MetadataDelta* take_committed();
  // Passes the controller's responses to their senders.
  bool dispatch_responses();
  // Sends the registration or the heartbeat that is due, and updates the broker's view of the quorum.
  void turn_registration();
  void propose_isr_changes() { alter_partition_.turn(broker_.broker_epoch); }
  bool send_requests() { return router_.turn(); }
  // Fails the broker if the quorum, the controller or the registration cannot go on.
  void check_failure();
  // Appends the quorum's messages for other nodes.
  void collect(std::vector<PeerEnvelope>& messages);

  // --- Other nodes
  void peer_opened(BrokerId peer, const Incarnation& process);
  void peer_closed(BrokerId peer, PeerCloseReason loss);

  // --- The controlled shutdown
  // The hand-over waits for the controller for at most `timeout`. Returns false if the hand-over is skipped.
  bool begin_shutdown(Duration timeout, bool cluster_keeps_running);
  // Returns true once other nodes have taken over, or once waiting for that is of no more use.
  bool continue_shutdown();
  // Returns whether no other broker is left that could take over.
  [[nodiscard]] bool is_last_broker() const;

  Quorum quorum;
  const Incarnation incarnation;
  ControllerRuntime controller;
  ClockCheck clock;
  NodeLiveness node_liveness;
  MetadataCache metadata_cache;
  [[nodiscard]] Registration& registration() { return registration_; }

 private:
  [[nodiscard]] Incarnation last_known(BrokerId peer) const;
  void on_process_exited(BrokerId peer, const Incarnation& process);
  [[nodiscard]] bool may_stop() const;
  bool has_resigned();

  QuorumRequestHandler quorum_requests_;
  ControllerRouter router_;
  AlterPartitionManager alter_partition_;
  Registration registration_;
  // The incarnation id of each node's process, as seen on its latest link.
  std::map<BrokerId, Incarnation> processes_;
  bool cluster_keeps_running_ = false;
  // The current step of the controlled shutdown ends at this time at the latest.
  Instant shutdown_deadline_ = Instant::never();
  // The metadata log ended at this offset when the node resigned. It is -1 if the node was not the controller.
  std::optional<Offset> resigned_end_;
};

}  // namespace ottla
