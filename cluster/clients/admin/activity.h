// The recent past of a cluster, as its brokers remember it (core/broker/monitoring/activity.h). Apache Kafka's do not.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/clients/admin/admin.h"
#include "cluster/clients/admin/text.h"

namespace ottla::admin {

// All are for a second.
struct Throughput {
  double bytes_in = 0;
  double bytes_out = 0;
  double records_in = 0;
};

struct ClusterEvent {
  int64_t at_ms = 0;  // since 1970
  std::string kind;
  int32_t node = -1;
  int32_t partition_count = 0;
  std::string topic;  // of one of these partitions; empty if the user may not describe it
  int32_t partition = -1;
};
void write(const ClusterEvent& event, JsonWriter& json);

struct ClusterActivity {
  std::map<int32_t, Throughput> nodes;    // in the last seconds, of those that have reported it
  std::map<int64_t, Throughput> history;  // their sum, by the beginning of an interval in ms since 1970
  std::vector<ClusterEvent> events;       // the oldest come first
};
void write(const ClusterActivity& activity, JsonWriter& json);

// It needs DESCRIBE on the cluster. A node that does not respond within a second is left out.
Future<ClusterActivity> fetch_activity(Admin admin);

}  // namespace ottla::admin
