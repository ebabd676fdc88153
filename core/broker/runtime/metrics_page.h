// Writes the counters that belong to no single module, in Prometheus' text format 0.0.4. Each module appends its own
// metrics to that page. Every name begins with "ottla_", counters end in _total, times are in seconds and sizes in
// bytes. A name that was released keeps its meaning.
#pragma once

#include <string>

#include "core/broker/runtime/job_queue.h"
#include "core/broker/runtime/limit_monitor.h"
#include "core/broker/runtime/metrics.h"
#include "core/metadata/image.h"

namespace ottla {

// Appends the metrics of requests, connections, topics and turns. Without an image, those of the metadata are left out.
void write_metrics_page(std::string& text, const Metrics& metrics, const MetadataImage* image);
// Appends the metrics of the jobs in progress and of the limits that were reached.
void write_load_metrics(std::string& text, const JobQueue& jobs, const LimitMonitor& monitor);

}  // namespace ottla
