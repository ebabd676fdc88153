// Whether a node has done its part after a start, so that the next node of a rolling restart may stop.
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

// Returns the text for the response to a readiness probe. Anybody may read that, so it names no topic and no node.
std::string_view text(Readiness readiness);

// Finds out when each replica of a broker has been in the ISR since its start. A replica does not count while its
// partition has no leader, or while a reassignment adds it.
class InitialCatchUp {
 public:
  // The image must have the broker's registration, which has taken it out of the ISRs. The first call looks at all
  // partitions of topics that are not settled. Each call then removes partitions that have caught up from that list,
  // and stops at the first one that has not.
  bool is_done(const MetadataImage& image, BrokerId self);

 private:
  std::optional<std::vector<std::pair<TopicId, PartitionIndex>>> behind_;
};

}  // namespace ottla
