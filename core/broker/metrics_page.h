// Writes a broker's counters and the state of its logs in Prometheus' text format 0.0.4. Every name begins with
// "ottla_", counters end in _total, times are in seconds and sizes in bytes. A name that was released keeps its
// meaning.
#pragma once

#include <string>

#include "core/broker/metrics.h"
#include "core/metadata/image.h"
#include "core/raft/quorum.h"
#include "core/replica/replica_manager.h"

namespace ottla {

// Appends to `page`. Without an image or replicas (null) their metrics are left out.
void write_metrics_page(std::string& page, const Metrics& metrics, const MetadataImage* image,
                        const ReplicaManager* replicas);
// The same for the metadata quorum. The leader also reports the lag of the others.
void write_quorum_metrics(std::string& page, const Quorum& quorum, Timestamp now);

}  // namespace ottla
