// Readiness says whether a node has caught up after its start, so that a rolling restart may stop the next node.
//
// Readiness says nothing about other nodes. Otherwise one failure would make all nodes unready, and an orchestrator
// would take them all out of service. So a node that was ready stays ready until it stops, unless it is itself cut
// off from the cluster.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "core/metadata/image.h"

namespace ottla {

enum class Readiness : uint8_t { starting, awaits_vote, catching_up, ready, isolated, stopping };

// Returns the text for the response to a readiness probe. Anyone may read that response, so it names no topic and no
// node.
std::string_view text(Readiness readiness);

// Detects when every replica of a broker has joined its ISR since the broker started. A replica does not count while
// its partition has no leader, or while a reassignment is adding it.
class InitialCatchUp {
 public:
  // Returns whether all replicas have caught up. The image must include the broker's registration, which removed it
  // from the ISRs. The first call lists the partitions that lag. Each call then removes those that have caught up from
  // that list, and stops at the first one that has not.
  bool is_done(const MetadataImage& image, BrokerId self);

 private:
  std::optional<std::vector<std::pair<TopicId, PartitionIndex>>> behind_;
};

}  // namespace ottla
