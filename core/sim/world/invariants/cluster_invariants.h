// Checks the invariants of a cluster's metadata:
//
//   - An epoch has at most one leader.
//   - Images that end at the same offset are equal, on any node and after any fault.
//   - A topic that was created is there in the end, and one that was deleted is not.
//   - The node that acknowledges a creation knows the topic from then on.
//   - A request that was rejected with NOT_CONTROLLER had no effect, so its retry does not fail as a duplicate.
#pragma once

#include <map>
#include <set>
#include <string>

#include "core/broker/broker.h"
#include "core/sim/world/invariants/invariants.h"

namespace ottla::sim {

class ClusterInvariants {
 public:
  explicit ClusterInvariants(Invariants& invariants) : invariants_(invariants) {}

  void observe_quorum(BrokerId node, const QuorumView& quorum);
  void observe_image(BrokerId node, const MetadataImage& image);

  void created(const std::string& topic) { existing_.insert(topic); }
  void delete_requested(const std::string& topic) { existing_.erase(topic); }
  void deleted(const std::string& topic) { deleted_.insert(topic); }
  void check_final_state(const MetadataImage& image);

  void elected_uncleanly(const TopicPartition& partition) { invariants_.elected_uncleanly(partition); }
  bool exempt(Exemption exemption) { return invariants_.exempt(exemption); }
  void report_violation(std::string what) { invariants_.report_violation(std::move(what)); }
  [[nodiscard]] size_t election_count() const { return leaders_.size(); }

 private:
  Invariants& invariants_;
  std::map<LeaderEpoch, BrokerId> leaders_;
  std::map<Offset, std::pair<uint64_t, BrokerId>> images_;  // the hash of each, and the node that had it first
  std::set<std::string> existing_;
  std::set<std::string> deleted_;
};

}  // namespace ottla::sim
