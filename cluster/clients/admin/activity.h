// The recent past of a cluster, as its brokers remember it (core/broker/health/activity.h). Only Ottla has this.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/clients/admin/admin.h"
#include "cluster/clients/admin/text.h"

namespace ottla::admin {

// All rates are per second.
struct Throughput {
  double bytes_in = 0;
  double bytes_out = 0;
  double records_in = 0;

  [[nodiscard]] Fields fields() const;
};

struct ClusterEvent {
  int64_t at_ms = 0;  // since 1970
  std::string kind;
  int32_t node = -1;
  int32_t partition_count = 0;
  std::string topic;  // the topic of one of these partitions; empty if the user may not describe it
  int32_t partition = -1;

  [[nodiscard]] Fields fields() const;
};

struct ClusterActivity {
  std::map<int32_t, Throughput> nodes;    // the current rates of the nodes that reported them
  std::map<int64_t, Throughput> history;  // the sum over all nodes, by interval start in ms since 1970
  std::vector<ClusterEvent> events;       // oldest first

  [[nodiscard]] Fields fields() const;
};

// It needs DESCRIBE on the cluster. A node that does not respond within a second is left out.
Future<ClusterActivity> fetch_activity(Admin admin);

}  // namespace ottla::admin
