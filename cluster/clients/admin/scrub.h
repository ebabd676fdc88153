// Has the nodes check their replicas against the checksums now (core/replication/replica/scrubber.h). They repair what they find by
// themselves.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/clients/admin/cluster.h"

namespace ottla::admin {

struct ScrubReport {
  size_t replica_count = 0;             // that the scrub has begun with
  int64_t size = 0;                     // of them
  size_t left_count = 0;                // of those and of other scrubs
  std::vector<ReplicaDamage> damage{};  // all that the nodes have found since their start
  std::set<int32_t> down{};             // nodes that were not checked
  std::map<int32_t, ClientEndpoint> endpoints{};
  std::map<int32_t, int64_t> broker_epochs{};
  std::set<std::string> topics{};  // that it is about; empty: all

  [[nodiscard]] size_t count(std::string_view state) const;
  [[nodiscard]] bool is_repairing() const { return count("damaged") + count("copying") > 0; }
};
void write(const ScrubReport& report, JsonWriter& json);

// No topics: all. Unless `starts`, it only reports.
Future<ScrubReport> start_scrub(Admin admin, std::vector<std::string> topics, bool starts);
// Waits until the scrub is complete, but no longer than the Admin retries. Then it waits a few seconds for the repairs.
// Fails if a node has restarted, because that ends its scrub.
Future<ScrubReport> await_scrub(Admin admin, ScrubReport started);
// Both. The scrub goes on if the Admin's deadline comes first, and the error says so.
Future<ScrubReport> scrub(Admin admin, std::vector<std::string> topics);

}  // namespace ottla::admin
