// What sticky's two algorithms share: the members' claims, with contradictions settled, and the assignment before any
// partition is held back for a cooperative round.
#pragma once

#include <cstdint>
#include <vector>

#include "core/protocol/assignor/group_view.h"

namespace ottla::assignor {

// Two members may claim the same partition, for example when one of them missed a rebalance. The claim from the later
// generation wins. If both are from the same generation, neither wins and the partition is disputed: its new owner has
// to wait until both have revoked it.
struct Claims {
  Claims(const GroupView& view);  // NOLINT(google-explicit-constructor): no call passes a view for claims

  std::vector<int32_t> holder;    // by slot
  std::vector<bool> disputed;     // by slot
  std::vector<int32_t> previous;  // by slot: the owner in the latest past generation, if it still subscribes
};

struct StickyResult {
  std::vector<int32_t> owner;           // by slot
  std::vector<bool> awaits_revocation;  // by slot: another member has to give it up first
};

// For equal subscriptions. Each member's quota is known beforehand and is filled.
StickyResult sticky_equal(const GroupView& view, const Claims& claims, bool rack_aware);

// For unequal subscriptions. Free partitions go to the members with the fewest, then partitions move until no single
// move would make two members more even.
StickyResult sticky_unequal(const GroupView& view, const Claims& claims, bool rack_aware);

// Whether the partition has a replica on the member's rack. Always true for a member without a rack.
bool is_rack_local(const GroupView& view, int32_t rank, int32_t slot);

}  // namespace ottla::assignor
