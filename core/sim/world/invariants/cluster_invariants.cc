#include "core/sim/world/invariants/cluster_invariants.h"

#include "core/sim/trace_hash.h"

namespace ottla::sim {

void ClusterInvariants::observe_quorum(BrokerId node, const QuorumView& quorum) {
  if (quorum.leader == kNoBroker) return;
  const auto [known, is_new] = leaders_.emplace(quorum.epoch, quorum.leader);
  if (known->second == quorum.leader) return;
  report_violation("two nodes lead epoch " + std::to_string(quorum.epoch.value()) + ": " +
                   std::to_string(known->second.value()) + " and, as node " + std::to_string(node.value()) +
                   " reports, " + std::to_string(quorum.leader.value()));
}

void ClusterInvariants::observe_image(BrokerId node, const MetadataImage& image) {
  TraceHash hash;
  hash.add(image.dump());
  const auto [known, is_new] = images_.emplace(image.end(), std::pair(hash.value(), node));
  if (known->second.first == hash.value()) return;
  report_violation("node " + std::to_string(node.value()) + " has another image at offset " +
                   std::to_string(image.end().value()) + " than node " + std::to_string(known->second.second.value()));
}

void ClusterInvariants::check_final_state(const MetadataImage& image) {
  for (const std::string& topic : existing_) {
    if (image.find_topic(topic) == nullptr) report_violation("topic " + topic + " was created and is lost");
  }
  for (const std::string& topic : deleted_) {
    if (image.find_topic(topic) != nullptr) report_violation("topic " + topic + " was deleted and still exists");
  }
}

}  // namespace ottla::sim
