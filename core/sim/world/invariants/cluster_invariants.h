// Checks what the nodes of a cluster promise about their metadata:
//
//   - One node leads in an epoch.
//   - Images that end at the same offset are equal, on whichever node and after whatever accident.
//   - A topic that was created is there in the end, and one that was deleted is not.
//   - The node that answers a creation knows the topic from then on.
//   - Who hears that a request was not carried out can repeat it, and does not hear then that it was.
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

  void sees(BrokerId node, const QuorumView& quorum);
  void has(BrokerId node, const MetadataImage& image);

  void created(const std::string& topic) { there_.insert(topic); }
  void asks_to_delete(const std::string& topic) { there_.erase(topic); }
  void deleted(const std::string& topic) { gone_.insert(topic); }
  void check_at_the_end(const MetadataImage& image);

  void report_violation(std::string what) { invariants_.report_violation(std::move(what)); }
  [[nodiscard]] size_t election_count() const { return leaders_.size(); }

 private:
  Invariants& invariants_;
  std::map<LeaderEpoch, BrokerId> leaders_;
  std::map<Offset, std::pair<uint64_t, BrokerId>> images_;  // the hash of each, and who had it first
  std::set<std::string> there_;
  std::set<std::string> gone_;
};

}  // namespace ottla::sim
