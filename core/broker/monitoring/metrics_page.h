// Writes a broker's counters and the state of its logs in Prometheus' text format 0.0.4. Every name begins with
// "ottla_", counters end in _total, times are in seconds and sizes in bytes. A name that was released keeps its
// meaning.
#pragma once

#include <string>

#include "core/broker/monitoring/group_lag.h"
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

// Appends to `page`. Without an image or replicas (null) their metrics are left out. At most `partitions_max` logs get
// series of their own. Nothing else on the page grows with the partitions.
void write_metrics_page(std::string& page, const Metrics& metrics, const MetadataImage* image,
                        const ReplicaManager* replicas, size_t partitions_max = 0);

// The same for leaders, ISRs and followers. It looks at each replica in use.
void write_replication_metrics(std::string& page, const Services& services, bool is_controller);
// `balancer` is null unless this node is the controller.
void write_storage_metrics(std::string& text, const Services& services, const AutoBalancer* balancer, Offset recovery);
// The same for the faults that leave a node running: older copies, syncs that hang, isolation and a wrong clock.
void write_health_metrics(std::string& text, const Services& services);
// The same for groups and transactions.
void write_coordinator_metrics(std::string& page, const Services& services, const GroupLagMonitor::Result& lags);
// The same for the jobs under way, and for the limits that were reached.
void write_memory_metrics(std::string& page, const Services& services, const Connections& connections);
void write_load_metrics(std::string& page, const JobQueue& jobs, const LimitMonitor& monitor);
// The same for client quotas.
void write_quota_metrics(std::string& page, const Connections& connections);
// The same for the metadata quorum. The leader also reports the lag of the others.
void write_quorum_metrics(std::string& page, const Quorum& quorum, Timestamp now);
// The same for the schema registry.
void write_registry_metrics(std::string& page, const SchemaRegistry& schemas);

}  // namespace ottla
