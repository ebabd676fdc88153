#include "cluster/node/local/under_replicated.h"

#include <algorithm>

namespace ottla {
namespace {

// The newest metadata that a node has. Others may still name copies that have just been lost.
ImagePtr newest_image(const LocalNodes& nodes) {
  ImagePtr newest = MetadataImage::empty();
  for (const Node* node : nodes.nodes()) {
    if (!node->paused() && node->broker().image()->end() > newest->end()) newest = node->broker().image();
  }
  return newest;
}

// Why this copy cannot be in sync, or is not; empty if it is.
std::string trouble_of(const LocalNodes& nodes, const PartitionImage& partition, BrokerId copy) {
  // The only node of a cluster may have any id.
  const size_t number = nodes.count() == 1 ? 1 : static_cast<size_t>(copy.value());
  const Node* node = number <= nodes.count() ? nodes.node(number) : nullptr;
  if (node == nullptr) return "does not run";
  if (node->paused()) return "is paused";
  const auto in_sync = partition.in_sync();
  if (std::find(in_sync.begin(), in_sync.end(), copy) == in_sync.end()) return "is not in sync";
  if (nodes.network().is_cut(copy, partition.leader)) return "is cut off from its leader";
  return {};
}

}  // namespace

std::string find_under_replicated_partition(const LocalNodes& nodes) {
  std::string found;
  newest_image(nodes)->for_each_topic([&](const TopicImage& topic) {
    for (size_t at = 0; at < topic.partitions.size() && found.empty(); ++at) {
      const PartitionImage& partition = topic.partitions[at];
      const std::string name = topic.name + "-" + std::to_string(at);
      for (const BrokerId copy : partition.replicas()) {
        const std::string trouble = trouble_of(nodes, partition, copy);
        if (!trouble.empty())
          found = name + ": node " + std::to_string(copy.value()) + ", which has a copy, " + trouble;
      }
      if (found.empty() && partition.leader == kNoBroker) found = name + " has no leader";
    }
    return found.empty();
  });
  return found;
}

}  // namespace ottla
