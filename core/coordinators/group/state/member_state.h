// The in-memory form of the records that consumer groups and streams groups have in common. A group counts its changes
// in epochs. Its target assignment says what each member should own in an epoch, and a member's current assignment says
// how far that member has reconciled. The unit of an assignment is a partition or a task.
#pragma once

#include <algorithm>
#include <iterator>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/replication/state_machine/timeline.h"

namespace ottla {

struct MemberKey {
  std::string group;
  std::string member;
  [[nodiscard]] auto owned_parts() const { return std::tie(group, member); }
};
struct MemberKeyView {
  std::string_view group;
  std::string_view member;

  MemberKeyView(const MemberKey& key)  // NOLINT(google-explicit-constructor): a key is a view of itself
      : group(key.group), member(key.member) {}
  MemberKeyView(std::string_view of_group, std::string_view of_member) : group(of_group), member(of_member) {}
  explicit operator MemberKey() const { return {std::string(group), std::string(member)}; }
};
struct MemberKeyLess {
  using is_transparent = void;
  bool operator()(const MemberKeyView& a, const MemberKeyView& b) const {
    return std::tie(a.group, a.member) < std::tie(b.group, b.member);
  }
};

// Calls `visit(key, value)` for all entries of a TimelineMap.
template <class Map, class Visit>
void for_each_entry(const Map& map, Visit&& visit) {
  map.for_each([&](const auto& key, const auto& value) {
    visit(key, value);
    return true;
  });
}
// Calls `visit(member id, value)` for the entries of one group, in the order of the member ids. `map` is a TimelineMap
// whose keys are of the type MemberKey.
template <class Map, class Visit>
void for_each_member(const Map& map, std::string_view group, Visit&& visit) {
  map.for_each_from(MemberKeyView(group, {}), [&](const MemberKey& key, const auto& value) {
    if (key.group == group) visit(key.member, value);
    return key.group == group;
  });
}
// Returns the id of the group's first member for which `matches(member id, value)` holds, or null.
template <class Map, class Matches>
const std::string* find_member_if(const Map& map, std::string_view group, Matches&& matches) {
  const std::string* found = nullptr;
  map.for_each_from(MemberKeyView(group, {}), [&](const MemberKey& key, const auto& value) {
    if (key.group == group && matches(key.member, value)) found = &key.member;
    return key.group == group && found == nullptr;
  });
  return found;
}
template <class Map>
bool has_members(const Map& map, std::string_view group) {
  return find_member_if(map, group, [](const auto&, const auto&) { return true; }) != nullptr;
}
template <class Map>
size_t count_members(const Map& map, std::string_view group) {
  size_t count = 0;
  for_each_member(map, group, [&](const auto&, const auto&) { ++count; });
  return count;
}

// --- Sets of partitions or tasks, stored as sorted vectors without duplicates

template <class Unit>
std::vector<Unit> as_set(std::vector<Unit> units) {
  std::sort(units.begin(), units.end());
  units.erase(std::unique(units.begin(), units.end()), units.end());
  return units;
}
template <class Unit>
std::vector<Unit> difference(const std::vector<Unit>& all, const std::vector<Unit>& without) {
  std::vector<Unit> left;
  std::set_difference(all.begin(), all.end(), without.begin(), without.end(), std::back_inserter(left));
  return left;
}
template <class Unit>
std::vector<Unit> intersection(const std::vector<Unit>& a, const std::vector<Unit>& b) {
  std::vector<Unit> both;
  std::set_intersection(a.begin(), a.end(), b.begin(), b.end(), std::back_inserter(both));
  return both;
}
template <class Unit>
std::vector<Unit> union_of(const std::vector<Unit>& a, const std::vector<Unit>& b) {
  std::vector<Unit> all;
  std::set_union(a.begin(), a.end(), b.begin(), b.end(), std::back_inserter(all));
  return all;
}

struct TargetAssignmentMetadata {
  // The target assignment was computed for this group epoch.
  int32_t epoch = 0;
  Timestamp computed_at;
};

// As in Kafka, a new group has this epoch before its first member joins.
inline constexpr int32_t kInitialGroupEpoch = 1;
inline constexpr int32_t kLeaveEpoch = -1;
// A static member sends this epoch when it leaves and intends to rejoin.
inline constexpr int32_t kStaticLeaveEpoch = -2;

enum class ReconciliationState : int8_t { stable = 0, unrevoked = 1, unreleased = 2 };

template <class Unit>
struct CurrentAssignment {
  int32_t epoch = 0;
  // The previous member epoch is still accepted, because the response with the new epoch may have been lost.
  int32_t previous_epoch = 0;
  ReconciliationState state = ReconciliationState::stable;
  std::vector<Unit> assigned;
  // The member must revoke these partitions or tasks before it gets the next epoch.
  std::vector<Unit> revoking;
  // Each entry of `assigned` and `revoking` has the epoch in which the member got it. The list is sorted.
  std::vector<std::pair<Unit, int32_t>> assignment_epochs = {};

  // Returns the member epoch since which the member has owned the unit continuously. Returns the current member epoch
  // if that is unknown.
  [[nodiscard]] int32_t assignment_epoch(const Unit& unit) const {
    const auto found = std::ranges::lower_bound(assignment_epochs, unit, {}, &std::pair<Unit, int32_t>::first);
    return found != assignment_epochs.end() && found->first == unit ? found->second : epoch;
  }
  friend bool operator==(const CurrentAssignment&, const CurrentAssignment&) = default;
  [[nodiscard]] auto owned_parts() const { return std::tie(assigned, revoking, assignment_epochs); }
};

// The five record types that consumer groups and streams groups both have.
template <class GroupType, class MemberType, class UnitType>
struct MembershipState {
  using Group = GroupType;
  using Member = MemberType;
  using Unit = UnitType;

  explicit MembershipState(Timeline& timeline)
      : groups(timeline, 2),
        target_metadata(timeline),
        members(timeline, 1),
        targets(timeline),
        assignments(timeline) {}

  TimelineMap<std::string, Group> groups;
  TimelineMap<std::string, TargetAssignmentMetadata> target_metadata;
  TimelineMap<MemberKey, Member, MemberKeyLess> members;
  TimelineMap<MemberKey, std::vector<Unit>, MemberKeyLess> targets;
  TimelineMap<MemberKey, CurrentAssignment<Unit>, MemberKeyLess> assignments;
};

}  // namespace ottla
