#include "cluster/server/node/local/under_replicated.h"

#include <algorithm>

namespace ottla {
namespace {

// Why this replica cannot be in sync, or is not; empty if it is.
std::string why_not_in_sync(const LocalNodes& nodes, const PartitionImage& partition, BrokerId replica) {
  // The only node of a cluster may have any id.
  const size_t number = nodes.count() == 1 ? 1 : static_cast<size_t>(replica.value());
  const Node* node = number <= nodes.count() ? nodes.node(number) : nullptr;
  if (node == nullptr) return "is not running";
  if (node->paused()) return "is paused";
  const auto isr = partition.isr();
  if (std::find(isr.begin(), isr.end(), replica) == isr.end()) return "is not in sync";
  if (nodes.network().is_cut(replica, partition.leader)) return "is cut off from its leader";
  return {};
}

}  // namespace

ImagePtr newest_image(const LocalNodes& nodes) {
  ImagePtr newest = MetadataImage::empty();
  for (const Node* node : nodes.nodes()) {
    if (!node->paused() && node->broker().image()->end() > newest->end()) newest = node->broker().image();
  }
  return newest;
}

std::string find_under_replicated_partition(const LocalNodes& nodes) {
  std::string found;
  newest_image(nodes)->for_each_topic([&](const TopicImage& topic) {
    for (size_t at = 0; at < topic.partitions.size() && found.empty(); ++at) {
      const PartitionImage& partition = topic.partitions[at];
      const std::string name = topic.name + "-" + std::to_string(at);
      for (const BrokerId replica : partition.replicas()) {
        const std::string reason = why_not_in_sync(nodes, partition, replica);
        if (!reason.empty())
          found = name + ": node " + std::to_string(replica.value()) + ", which has a replica, " + reason;
      }
      if (found.empty() && partition.leader == kNoBroker) found = name + " has no leader";
    }
    return found.empty();
  });
  return found;
}

}  // namespace ottla
