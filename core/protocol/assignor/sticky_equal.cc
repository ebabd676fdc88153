#include <algorithm>
#include <span>
#include <vector>

#include "core/foundation/base/assert.h"
#include "core/protocol/assignor/racks.h"
#include "core/protocol/assignor/sticky_parts.h"

namespace ottla::assignor {
namespace {

// With P partitions and M members, each member gets P / M partitions, the minimum quota, and P % M members get one
// extra.
class ConstrainedAssignmentBuilder {
 public:
  ConstrainedAssignmentBuilder(const GroupView& view, const Claims& claims, bool rack_aware)
      : view_(view),
        claims_(claims),
        rack_aware_(rack_aware),
        min_quota_(view.subscribed_slot_count() / view.member_count()),
        extra_left_(view.subscribed_slot_count() % view.member_count()),
        count_(view.member_count()),
        revoked_from_(view.slot_count(), kNoOwner),
        result_{std::vector<int32_t>(view.slot_count(), kNoOwner), std::vector<bool>(view.slot_count())} {}

  StickyResult fill() {
    retain_owned_partitions();
    std::vector<int32_t> unassigned = unassigned_slots();
    if (rack_aware_) unassigned = assign_rack_local(std::move(unassigned));
    assign_round_robin(unassigned);
    return std::move(result_);
  }

 private:
  // Every member keeps what it owns, up to the minimum quota. If the division leaves a remainder, the first members
  // that have more keep one extra. A member keeps the partitions with the lowest numbers, so a member that has to
  // revoke some keeps an even mix of topics.
  void retain_owned_partitions() {
    std::vector<std::vector<int32_t>> held(view_.member_count());
    for (int32_t slot = 0; slot < view_.slot_count(); ++slot) {
      const int32_t holder = claims_.holder[slot];
      if (holder == kNoOwner) continue;
      if (rack_aware_ && !is_rack_local(view_, holder, slot)) {
        revoked_from_[slot] = holder;
      } else if (!claims_.disputed[slot]) {
        held[holder].push_back(slot);
      }
    }
    for (int32_t rank = 0; rank < view_.member_count(); ++rank) {
      std::vector<int32_t>& mine = held[rank];
      std::ranges::stable_sort(mine, {}, [&](int32_t slot) { return view_.partition_of(slot); });
      int32_t kept = std::min(static_cast<int32_t>(mine.size()), min_quota_);
      if (static_cast<int32_t>(mine.size()) < min_quota_) {
        unfilled_.push_back(rank);
      } else if (static_cast<int32_t>(mine.size()) > min_quota_ && extra_left_ > 0) {
        ++kept;
        count_extra();
      } else if (extra_left_ > 0) {
        at_min_quota_.push_back(rank);
      }
      for (int32_t i = 0; i < kept; ++i) result_.owner[mine[i]] = rank;
      for (size_t i = kept; i < mine.size(); ++i) revoked_from_[mine[i]] = rank;
      count_[rank] = kept;
    }
  }

  [[nodiscard]] std::vector<int32_t> unassigned_slots() const {
    std::vector<int32_t> unassigned;
    for (int32_t topic = 0; topic < view_.topic_count(); ++topic) {
      if (view_.subscribers(topic).empty()) continue;
      for (int32_t slot = view_.first_slot(topic); slot < view_.slot_end(topic); ++slot) {
        if (result_.owner[slot] == kNoOwner) unassigned.push_back(slot);
      }
    }
    return unassigned;
  }

  // Gives free partitions to members on the rack of a replica. Partitions with the fewest such members go first.
  // Returns the partitions that found no member.
  std::vector<int32_t> assign_rack_local(std::vector<int32_t> unassigned) {
    std::vector<RackIndex> member_racks;
    for (int32_t rank = 0; rank < view_.member_count(); ++rank) member_racks.push_back(view_.member(rank).rack);
    std::ranges::sort(member_racks);
    std::vector<int64_t> rack_local_count(view_.slot_count());
    for (const int32_t slot : unassigned) rack_local_count[slot] = count_on(member_racks, racks_of(view_, slot));
    std::ranges::stable_sort(unassigned, {}, [&](int32_t slot) { return rack_local_count[slot]; });

    std::vector<int32_t> rest;
    size_t turn = 0;  // where in unfilled_ the search for the next member begins
    for (const int32_t slot : unassigned) {
      if (const size_t at = find_on_rack(unfilled_, slot, turn); at < unfilled_.size()) {
        const int32_t rank = unfilled_[at];
        assign_to(slot, rank);
        turn = at + 1;
        if (count_[rank] >= min_quota_) {
          unfilled_.erase(unfilled_.begin() + at);
          if (extra_left_ > 0) at_min_quota_.push_back(rank);
          turn = at;
        }
        if (turn >= unfilled_.size()) turn = 0;
      } else if (const size_t other = find_on_rack(at_min_quota_, slot, 0); other < at_min_quota_.size()) {
        assign_to(slot, at_min_quota_[other]);
        at_min_quota_.erase(at_min_quota_.begin() + other);
        count_extra();
      } else {
        rest.push_back(slot);
      }
    }
    return rest;
  }

  // Assigns the remaining partitions round-robin to members below the minimum quota, and then one extra each to members
  // that have reached it.
  void assign_round_robin(const std::vector<int32_t>& unassigned) {
    size_t turn = 0;
    size_t next_at_min_quota = 0;
    for (const int32_t slot : unassigned) {
      if (unfilled_.empty()) {
        OTTLA_ASSERT(next_at_min_quota < at_min_quota_.size(), next_at_min_quota, at_min_quota_.size());
        assign_to(slot, at_min_quota_[next_at_min_quota++]);
        continue;
      }
      if (turn == unfilled_.size()) turn = 0;
      const int32_t rank = unfilled_[turn];
      assign_to(slot, rank);
      if (count_[rank] == min_quota_) {
        unfilled_.erase(unfilled_.begin() + turn);
        at_min_quota_.push_back(rank);
      } else {
        ++turn;
      }
    }
    OTTLA_ASSERT(unfilled_.empty(), unfilled_.size());
  }

  void assign_to(int32_t slot, int32_t rank) {
    result_.owner[slot] = rank;
    result_.awaits_revocation[slot] =
        claims_.disputed[slot] || (revoked_from_[slot] != kNoOwner && revoked_from_[slot] != rank);
    ++count_[rank];
  }

  // Another member has got an extra partition. When none is left, no member can exceed the minimum quota.
  void count_extra() {
    if (--extra_left_ == 0) at_min_quota_.clear();
  }

  // How many entries of `sorted` are among `racks`.
  static int64_t count_on(const std::vector<RackIndex>& sorted, std::span<const RackIndex> racks) {
    int64_t count = 0;
    for (auto at = racks.begin(); at != racks.end(); ++at) {
      if (std::find(racks.begin(), at, *at) != at) continue;
      const auto [first, end] = std::equal_range(sorted.begin(), sorted.end(), *at);
      count += end - first;
    }
    return count;
  }

  [[nodiscard]] bool on_rack(int32_t rank, int32_t slot) const {
    const RackIndex rack = view_.member(rank).rack;
    return rack != kNoRack && has_replica_on(view_, slot, rack);
  }

  // The place of the first member on a rack of the slot, searching from `first` and wrapping around. The size of
  // `ranks`: there is none.
  [[nodiscard]] size_t find_on_rack(const std::vector<int32_t>& ranks, int32_t slot, size_t first) const {
    for (size_t i = 0; i < ranks.size(); ++i) {
      const size_t at = (first + i) % ranks.size();
      if (on_rack(ranks[at], slot)) return at;
    }
    return ranks.size();
  }

  const GroupView& view_;
  const Claims& claims_;
  const bool rack_aware_;
  const int32_t min_quota_;
  int32_t extra_left_;                 // members that may still get an extra partition
  std::vector<int32_t> count_;         // by rank
  std::vector<int32_t> revoked_from_;  // by slot: the holder that did not keep it
  std::vector<int32_t> unfilled_;      // ranks below the minimum quota, in turn
  std::vector<int32_t> at_min_quota_;  // ranks that may get an extra partition
  StickyResult result_;
};

}  // namespace

StickyResult sticky_equal(const GroupView& view, const Claims& claims, bool rack_aware) {
  return ConstrainedAssignmentBuilder(view, claims, rack_aware).fill();
}

}  // namespace ottla::assignor
