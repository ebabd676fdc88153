// The module that owns a broker's data directories and replicas, and what produce and fetch keep between requests.
//
// The replicas follow the metadata image: each is a leader, a follower, or absent. No other module opens or closes a
// log. From stop() on the logs sync and checkpoint, and take no new partitions. The broker has stopped when they have.
//
// All appends of a turn precede its one call of sync(). Otherwise every producer would pay for a sync of its own.
#pragma once

#include <string>
#include <vector>

#include "core/broker/partitions/batch_validator.h"
#include "core/broker/partitions/cold_reads.h"
#include "core/broker/partitions/confirmation_wait.h"
#include "core/broker/partitions/fetch_sessions.h"
#include "core/broker/partitions/internal_append.h"
#include "core/broker/partitions/internal_producer.h"
#include "core/broker/partitions/leader_router.h"
#include "core/broker/partitions/log_bounds_router.h"
#include "core/broker/partitions/mirror_reports.h"
#include "core/broker/partitions/partition_access.h"
#include "core/broker/partitions/rejected_batches.h"
#include "core/broker/runtime/broker_runtime.h"
#include "core/protocol/wire/arena.h"
#include "core/replication/replica/data_directories.h"
#include "core/replication/replica/disk_monitor.h"
#include "core/replication/replica/replica_manager.h"
#include "core/storage/remote/reader.h"

namespace ottla {

// Scratch memory for building one Fetch response, in addition to the request's arena. The broker has one, which all
// fetches reuse.
struct FetchScratch {
  // There is one slice for each partition that returned records, in the order of the response.
  std::vector<FileSlice> slices;
  // This arena holds the partitions' lists of aborted transactions.
  wire::Arena aborted;

  void clear() {
    slices.clear();
    aborted.reset();
  }
};

StartError start_error(const DirectoryError& error);
// Locks and reads the data directories, and formats empty ones. The call blocks for that long.
Result<OpenDirectories, StartError> open_directories(BrokerRuntime& broker);

class PartitionModule {
  BrokerRuntime& broker_;
  // A scratch buffer for replication messages. It is empty between turns, and keeps its capacity.
  std::vector<ReplicationEnvelope> messages_;

 public:
  // The references must outlive this object.
  PartitionModule(BrokerRuntime& broker, PeerRequests& peers, OpenDirectories opened);

  void tick(const NodeHealth& health) {
    replicas.tick(broker_.now, broker_.wall, health);
    if (!remote_reader.is_idle() && !broker_.is_closing()) remote_reader.tick();
  }
  bool turn() { return !broker_.is_closing() && leaders.turn(); }
  [[nodiscard]] Instant next_deadline() const;
  void apply(const MetadataDelta& delta);
  // This second phase may run waiting fetches, so it comes after all modules have applied the change.
  void finish_apply(const MetadataDelta& delta);
  // Takes the result of a job that no other module owns.
  void completed(JobId id, JobResult result);
  // Starts the sync rounds for everything that this turn has appended.
  void sync();
  // Appends the replication messages for other brokers.
  void collect(std::vector<PeerEnvelope>& messages);
  void stop();
  [[nodiscard]] int64_t turn_work() const { return replicas.turn_work(); }
  // Writes the Prometheus metrics of the replicas. At most ottla.metrics.partitions.max logs get their own series, so
  // the text is bounded, but the call visits every replica in use.
  void write_metrics(std::string& text);

  OpenDirectories directories;
  // The replica manager runs all logs of the directories, the metadata log included.
  ReplicaManager replicas;
  // Each directory has a monitor, unless the broker is ephemeral. On a full disk, creating the monitor frees the reserve.
  // That must happen before a higher module writes anything, or a power loss could go unrecorded (control/boot_file.h).
  std::vector<DiskMonitor> disk_monitors;
  PartitionLookup lookup;
  LeadershipConfirmations confirmations;
  LogBoundsRouter log_bounds;
  LeaderRouter leaders;

  // --- Produce
  BatchValidator validator;
  RejectedBatches rejected_batches;
  InternalAppends internal_appends;
  InternalProducer producer;
  MirrorReports mirror_reports;

  // --- Fetch
  ColdReads cold_reads;
  remote::Reader remote_reader;
  FetchScratch fetch_scratch;
  FetchSessions fetch_sessions;
};

}  // namespace ottla
