// Writes a broker's counters and the state of its logs in Prometheus' text format 0.0.4. Every name begins with
// "ottla_", counters end in _total, times are in seconds and sizes in bytes. A name that was released keeps its
// meaning.
#pragma once

#include <string>

#include "core/broker/groups/group_lag.h"
#include "core/broker/runtime/job_queue.h"
#include "core/broker/runtime/limit_monitor.h"
#include "core/broker/runtime/metrics.h"
#include "core/metadata/image.h"
#include "core/replication/raft/quorum.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {

class AutoBalancer;
class Connections;
class SchemaRegistry;

// Appends the broker's basic metrics to `page`. If `image` or `replicas` is null, its metrics are left out. At most
// `partitions_max` logs get their own series. Nothing else on the page grows with the number of partitions.
void write_metrics_page(std::string& page, const Metrics& metrics, const MetadataImage* image,
                        const ReplicaManager* replicas, size_t partitions_max = 0);

// Appends the metrics of leaders, ISRs and followers. This visits every replica in use.
void write_replication_metrics(std::string& page, const Services& services, bool is_controller);
// Appends the metrics of journals, compaction, scrubs and balancing. `balancer` is null unless this node is the
// controller.
void write_storage_metrics(std::string& text, const Services& services, const AutoBalancer* balancer, Offset recovery);
// Appends the metrics of faults that leave a node running, such as restored directories, hanging syncs, isolation and a
// wrong clock.
void write_health_metrics(std::string& text, const Services& services);
void write_coordinator_metrics(std::string& page, const Services& services, const GroupLagMonitor::Result& lags);
void write_memory_metrics(std::string& page, const Services& services, const Connections& connections);
// Appends the metrics of the jobs in progress and of the limits that were reached.
void write_load_metrics(std::string& page, const JobQueue& jobs, const LimitMonitor& monitor);
void write_quota_metrics(std::string& page, const Connections& connections);
// Appends the metrics of the metadata quorum. The quorum's leader also reports the lag of the other nodes.
void write_quorum_metrics(std::string& page, const Quorum& quorum, Timestamp now);
void write_registry_metrics(std::string& page, const SchemaRegistry& schemas);

}  // namespace ottla
