#include <algorithm>
#include <array>
#include <limits>
#include <set>
#include <vector>

#include "core/foundation/model/limits/assignors.h"
#include "core/protocol/assignor/racks.h"
#include "core/protocol/assignor/sticky_parts.h"

namespace ottla::assignor {
namespace {

// Notes the moves that balancing makes. Suppose a partition of a topic moved from A to B, and now a partition of the
// same topic is to move from B to A. Then the first one should go home instead: that gives the same balance with fewer
// moves.
class PartitionMovements {
 public:
  explicit PartitionMovements(const GroupView& view) : view_(view), from_(view.slot_count(), kNoOwner) {}

  void record(int32_t slot, int32_t from, int32_t to) {
    const int32_t first_from = from_[slot] == kNoOwner ? from : from_[slot];
    if (from_[slot] != kNoOwner) moved_.erase({view_.topic_of(slot), first_from, from, slot});
    from_[slot] = first_from == to ? kNoOwner : first_from;
    if (first_from != to) moved_.insert({view_.topic_of(slot), first_from, to, slot});
  }

  // The slot that should move instead of `slot`: the last one that moved the other way, or else `slot` itself.
  [[nodiscard]] int32_t partition_to_move(int32_t slot, int32_t from, int32_t to) const {
    const int32_t first_from = from_[slot] == kNoOwner ? from : from_[slot];
    const int32_t topic = view_.topic_of(slot);
    auto at = moved_.upper_bound({topic, to, first_from, std::numeric_limits<int32_t>::max()});
    if (at == moved_.begin()) return slot;
    --at;
    const auto& [other_topic, other_from, other_to, other] = *at;
    return other_topic == topic && other_from == to && other_to == first_from ? other : slot;
  }

 private:
  const GroupView& view_;
  std::vector<int32_t> from_;               // by slot: its owner before balancing, if that is another now
  std::set<std::array<int32_t, 4>> moved_;  // topic, from, to, slot
};

class GeneralAssignmentBuilder {
 public:
  GeneralAssignmentBuilder(const GroupView& view, const Claims& claims, bool rack_aware)
      : view_(view),
        claims_(claims),
        rack_aware_(rack_aware),
        count_(view.member_count()),
        owner_(view.slot_count(), kNoOwner),
        least_loaded_(view.topic_count()),
        moves_(view) {}

  StickyResult balance() {
    retain_valid_partitions();
    const bool had_none = *std::ranges::max_element(count_) == 0;
    const std::vector<int32_t> all = slots_by_subscriber_count();
    std::vector<int32_t> unassigned;
    std::ranges::copy_if(all, std::back_inserter(unassigned), [&](int32_t slot) { return owner_[slot] == kNoOwner; });

    if (rack_aware_) assign_to(unassigned, true);
    assign_to(unassigned, false);

    const auto fixed = [&](int32_t slot) { return view_.subscribers(view_.topic_of(slot)).size() < 2; };
    std::vector<int32_t> movable = all;
    std::erase_if(movable, fixed);
    std::erase_if(unassigned, fixed);

    const std::vector<bool> is_balanceable = balanceable_members();
    const std::vector<int32_t> owner_before = owner_;
    const int64_t balance_score_before = balance_score(is_balanceable);
    if (!revoked_) rebalance(unassigned);
    const bool moved = rebalance(movable);
    // Each move makes two members more even, but the move that replaces it (see Moves) may be between two others that
    // were even already. If all moves together have gained nothing, they are undone: leaving partitions where they are
    // is worth more.
    if (!had_none && moved && balance_score(is_balanceable) >= balance_score_before) owner_ = owner_before;
    std::vector<bool> awaits_revocation = slots_awaiting_revocation();
    return {std::move(owner_), std::move(awaits_revocation)};
  }

 private:
  void retain_valid_partitions() {
    for (int32_t slot = 0; slot < view_.slot_count(); ++slot) {
      const int32_t holder = claims_.holder[slot];
      if (holder == kNoOwner) continue;
      if (!view_.subscribes(holder, view_.topic_of(slot)) || (rack_aware_ && !is_rack_local(view_, holder, slot))) {
        revoked_ = true;
        continue;
      }
      owner_[slot] = holder;
      ++count_[holder];
    }
  }

  // The partitions of all topics with subscribers. Partitions with the fewest subscribers come first.
  [[nodiscard]] std::vector<int32_t> slots_by_subscriber_count() const {
    std::vector<int32_t> topics;
    for (int32_t topic = 0; topic < view_.topic_count(); ++topic) {
      if (!view_.subscribers(topic).empty()) topics.push_back(topic);
    }
    std::ranges::stable_sort(topics, {}, [&](int32_t topic) { return view_.subscribers(topic).size(); });
    std::vector<int32_t> slots;
    for (const int32_t topic : topics) {
      for (int32_t slot = view_.first_slot(topic); slot < view_.slot_end(topic); ++slot) slots.push_back(slot);
    }
    return slots;
  }

  void assign_to(const std::vector<int32_t>& slots, bool rack_local_only) {
    for (const int32_t slot : slots) {
      if (owner_[slot] != kNoOwner) continue;
      int32_t to = kNoOwner;
      for (const int32_t rank : view_.subscribers(view_.topic_of(slot))) {
        if (to != kNoOwner && count_[rank] >= count_[to]) continue;
        if (!rack_local_only || is_rack_local(view_, rank, slot)) to = rank;
      }
      if (to == kNoOwner) continue;
      owner_[slot] = to;
      ++count_[to];
    }
  }

  // A member takes part in balancing, unless it has everything that it subscribes to and is the only subscriber of all
  // that.
  [[nodiscard]] std::vector<bool> balanceable_members() const {
    std::vector<int64_t> most(view_.member_count());
    for (int32_t rank = 0; rank < view_.member_count(); ++rank) {
      for (const TopicIndex topic : view_.member(rank).topics) {
        most[rank] += view_.topic(static_cast<int32_t>(topic.value())).partition_count;
      }
    }
    std::vector<bool> is_balanceable(view_.member_count());
    for (int32_t rank = 0; rank < view_.member_count(); ++rank) is_balanceable[rank] = count_[rank] < most[rank];
    for (int32_t slot = 0; slot < view_.slot_count(); ++slot) {
      if (owner_[slot] != kNoOwner && view_.subscribers(view_.topic_of(slot)).size() >= 2)
        is_balanceable[owner_[slot]] = true;
    }
    return is_balanceable;
  }

  // The difference of the counts, summed over all pairs of members.
  [[nodiscard]] int64_t balance_score(const std::vector<bool>& is_balanceable) const {
    std::vector<int64_t> counts;
    for (int32_t rank = 0; rank < view_.member_count(); ++rank) {
      if (is_balanceable[rank]) counts.push_back(count_[rank]);
    }
    std::ranges::sort(counts);
    int64_t sum = 0;
    for (size_t i = 0; i < counts.size(); ++i) {
      sum += counts[i] * (2 * static_cast<int64_t>(i) - static_cast<int64_t>(counts.size()) + 1);
    }
    return sum;
  }

  // Moves partitions until none of them has a subscriber whose count is two or more below the owner's. True: some
  // moved.
  bool rebalance(const std::vector<int32_t>& slots) {
    bool moved_any = false;
    for (bool moved = true; moved;) {
      moved = false;
      for (const int32_t slot : slots) {
        if (++work_ > limits::kAssignorWorkMax) return moved_any;
        const int32_t owner = owner_[slot];
        const int32_t previous = claims_.previous[slot];
        int32_t to = previous;
        if (to == kNoOwner || count_[owner] <= count_[to] + 1) to = least_loaded(view_.topic_of(slot));
        if (count_[owner] <= count_[to] + 1) continue;
        move(moves_.partition_to_move(slot, owner, to), to);
        moved = moved_any = true;
      }
    }
    return moved_any;
  }

  void move(int32_t slot, int32_t to) {
    const int32_t from = owner_[slot];
    moves_.record(slot, from, to);
    --count_[from];
    ++count_[to];
    owner_[slot] = to;
    ++changes_;
  }

  // The first subscriber with the fewest partitions. The result is cached until counts change.
  int32_t least_loaded(int32_t topic) {
    LeastLoaded& known = least_loaded_[topic];
    if (known.rank == kNoOwner || known.changes != changes_) {
      work_ += static_cast<int64_t>(view_.subscribers(topic).size());
      known.rank = *std::ranges::min_element(view_.subscribers(topic), {}, [&](int32_t rank) { return count_[rank]; });
      known.changes = changes_;
    }
    return known.rank;
  }

  // A partition has to wait when a member claims it that is not its new owner, unless the new owner claims it too.
  [[nodiscard]] std::vector<bool> slots_awaiting_revocation() const {
    std::vector<bool> awaits_revocation(view_.slot_count());
    std::vector<bool> stays(view_.slot_count());
    for (int32_t rank = 0; rank < view_.member_count(); ++rank) {
      for (const Partition& partition : view_.member(rank).owned) {
        const int32_t slot = view_.slot_of(partition);
        if (slot < 0) continue;
        (owner_[slot] == rank ? stays : awaits_revocation)[slot] = true;
      }
    }
    for (int32_t slot = 0; slot < view_.slot_count(); ++slot)
      awaits_revocation[slot] = awaits_revocation[slot] && !stays[slot];
    return awaits_revocation;
  }

  struct LeastLoaded {
    int32_t rank = kNoOwner;
    int64_t changes = 0;
  };

  const GroupView& view_;
  const Claims& claims_;
  const bool rack_aware_;
  bool revoked_ = false;                   // some member had a partition that it may not keep
  std::vector<int32_t> count_;             // by rank
  std::vector<int32_t> owner_;             // by slot
  std::vector<LeastLoaded> least_loaded_;  // by topic
  PartitionMovements moves_;
  int64_t changes_ = 0;
  int64_t work_ = 0;
};

}  // namespace

StickyResult sticky_unequal(const GroupView& view, const Claims& claims, bool rack_aware) {
  return GeneralAssignmentBuilder(view, claims, rack_aware).balance();
}

}  // namespace ottla::assignor
