#include "core/broker/health/readiness.h"

#include <algorithm>

#include "core/foundation/base/assert.h"

namespace ottla {
namespace {

bool has_to_catch_up(const PartitionImage& partition, BrokerId self) {
  return partition.leader != kNoBroker && partition.has_replica(self) &&
         std::ranges::count(partition.isr(), self) == 0 && std::ranges::count(partition.adding(), self) == 0;
}

}  // namespace

std::string_view text(Readiness readiness) {
  switch (readiness) {
    case Readiness::starting: return "the node has not joined its cluster yet";
    case Readiness::awaits_vote: return "the node is becoming a voter";
    case Readiness::catching_up: return "the node's replicas are catching up";
    case Readiness::ready: return "ready";
    case Readiness::isolated: return "the node is cut off from its cluster";
    case Readiness::stopping: return "the node is stopping";
  }
  OTTLA_UNREACHABLE("a readiness");
}

bool InitialCatchUp::is_done(const MetadataImage& image, BrokerId self) {
  if (!behind_.has_value()) {
    behind_.emplace();
    image.for_each_topic([&](const TopicImage& topic) {
      for (size_t at = 0; topic.counts.unsettled > 0 && at < topic.partitions.size(); ++at) {
        if (has_to_catch_up(topic.partitions[at], self))
          behind_->emplace_back(topic.id, PartitionIndex(static_cast<int32_t>(at)));
      }
      return true;
    });
  }
  for (; !behind_->empty(); behind_->pop_back()) {
    const TopicImage* topic = image.find_topic(behind_->back().first);
    if (topic != nullptr && has_to_catch_up(*topic->find(behind_->back().second), self)) return false;
  }
  // Replacing the empty list frees its memory.
  behind_.emplace();
  return true;
}

}  // namespace ottla
