// Makes the nodes verify the checksums of their replicas now (core/replication/replica/scrubber.h). The nodes repair
// any damage on their own.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/clients/admin/cluster.h"

namespace ottla::admin {

struct ScrubReport {
  size_t replica_count = 0;             // the replicas to check when the scrub started
  int64_t size = 0;                     // their size in bytes
  size_t left_count = 0;                // replicas still to check, including those of other scrubs
  std::vector<ReplicaDamage> damage{};  // everything the nodes have found since they started
  std::set<int32_t> down{};             // nodes that were not checked
  std::map<int32_t, ClientEndpoint> endpoints{};
  std::map<int32_t, int64_t> broker_epochs{};
  std::set<std::string> topics{};  // the topics to check; empty for all

  [[nodiscard]] size_t count(std::string_view state) const;
  [[nodiscard]] bool is_repairing() const { return count("damaged") + count("copying") > 0; }
  [[nodiscard]] Fields fields() const {
    return {{"replicas", replica_count}, {"bytes", size}, {"left", left_count}, {"down", down}, {"damage", damage}};
  }
};

// Covers all topics if none is named. If `starts` is false, it only reports.
Future<ScrubReport> start_scrub(Admin admin, std::vector<std::string> topics, bool starts);
// Waits until the scrub is complete, but no longer than the Admin retries. Then it waits a few seconds for the repairs.
// Fails if a node has restarted, because that ends its scrub.
Future<ScrubReport> await_scrub(Admin admin, ScrubReport started);
// Starts a scrub and waits for it. If the Admin's deadline comes first, the scrub continues and the error says so.
Future<ScrubReport> scrub(Admin admin, std::vector<std::string> topics);

}  // namespace ottla::admin
