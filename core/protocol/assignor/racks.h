// Whether racks matter for an assignment, and which partitions have a replica on a member's rack. range checks this
// topic by topic, sticky for the whole group.
#pragma once

#include <cstdint>
#include <span>

#include "core/protocol/assignor/group_view.h"

namespace ottla::assignor {

// The racks of a partition's replicas. A rack may appear twice. Empty when the racks are not known.
std::span<const RackIndex> racks_of(const GroupView& view, int32_t slot);

// True when the rack holds a replica of the partition.
bool has_replica_on(const GroupView& view, int32_t slot, RackIndex rack);

// For these members and topics, racks matter when some member's rack has a replica, and when not all partitions have
// their replicas on the same racks.
bool use_rack_aware_assignment(const GroupView& view, std::span<const int32_t> ranks, std::span<const int32_t> topics);

}  // namespace ottla::assignor
