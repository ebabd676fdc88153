// The lines on tiered storage that `ottla cluster` and `ottla topic describe` add to their text.
#pragma once

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/clients/admin/tiering.h"

namespace ottla::cli {

// Describes these topics, or all. The result is empty if the cluster cannot tell soon, or is Apache Kafka.
admin::RemoteLogs find_tiers(ClusterClient& client, const std::vector<std::string>& topics);
// Both print nothing if no topic is tiered. The first prints a sentence on all topics, and the second a row for each.
void print_tier_totals(const admin::RemoteLogs& logs);
void print_tiered_topics(const admin::RemoteLogs& logs, bool all);

}  // namespace ottla::cli
