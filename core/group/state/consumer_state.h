// The records of consumer groups (KIP-848), as values. A group counts its changes in epochs. Its target assignment says
// what each member is to own in an epoch, and a member's current assignment says how far it has reconciled.
#pragma once

#include <algorithm>
#include <compare>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "core/base/time.h"
#include "core/model/ids.h"

namespace ottla {

struct MemberKey {
  std::string group;
  std::string member;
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

// Calls `visit(member id, value)` for the entries of one group in a TimelineMap by MemberKey, in the order of the ids.
template <class Map, class Visit>
void for_each_member(const Map& map, std::string_view group, Visit&& visit) {
  map.for_each_from(MemberKeyView(group, {}), [&](const MemberKey& key, const auto& value) {
    if (key.group == group) visit(key.member, value);
    return key.group == group;
  });
}
// The id of the first such entry for which `matches(member id, value)` holds, or null.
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

struct AssignedPartition {
  TopicId topic;
  PartitionIndex partition;
  friend auto operator<=>(const AssignedPartition&, const AssignedPartition&) = default;
};
using Partitions = std::vector<AssignedPartition>;  // ascending, each once

inline Partitions difference(const Partitions& all, const Partitions& without) {
  Partitions left;
  std::set_difference(all.begin(), all.end(), without.begin(), without.end(), std::back_inserter(left));
  return left;
}
inline Partitions intersection(const Partitions& a, const Partitions& b) {
  Partitions both;
  std::set_intersection(a.begin(), a.end(), b.begin(), b.end(), std::back_inserter(both));
  return both;
}
inline Partitions union_of(const Partitions& a, const Partitions& b) {
  Partitions all;
  std::set_union(a.begin(), a.end(), b.begin(), b.end(), std::back_inserter(all));
  return all;
}

struct ConsumerGroup {
  int32_t epoch = 0;
  int64_t metadata_hash = 0;  // of the subscribed topics, as they were when the epoch began
};
struct TargetAssignmentMetadata {
  int32_t epoch = 0;  // for which it was computed
  Timestamp computed_at;
};
// The topics that a regular expression matched when it was last resolved.
struct ConsumerPattern {
  std::vector<std::string> topics;  // ascending
  Offset image_end;                 // of the metadata that it was resolved against
  Timestamp at;
};
struct PatternKey {
  std::string group;
  std::string pattern;
};
struct PatternKeyView {
  std::string_view group;
  std::string_view pattern;

  PatternKeyView(const PatternKey& key)  // NOLINT(google-explicit-constructor): a key is a view of itself
      : group(key.group), pattern(key.pattern) {}
  PatternKeyView(std::string_view of_group, std::string_view of_pattern) : group(of_group), pattern(of_pattern) {}
  explicit operator PatternKey() const { return {std::string(group), std::string(pattern)}; }
};
struct PatternKeyLess {
  using is_transparent = void;
  bool operator()(const PatternKeyView& a, const PatternKeyView& b) const {
    return std::tie(a.group, a.pattern) < std::tie(b.group, b.pattern);
  }
};

// The JoinGroup data of a classic member in a consumer group.
struct ClassicMemberMetadata {
  struct Protocol {
    std::string name;
    std::string metadata;
    friend bool operator==(const Protocol&, const Protocol&) = default;
  };
  Duration session_timeout;
  std::vector<Protocol> protocols;  // in order of preference
  friend bool operator==(const ClassicMemberMetadata&, const ClassicMemberMetadata&) = default;
};

struct ConsumerMember {
  std::optional<std::string> instance;
  std::optional<std::string> rack;
  std::string client_id;
  std::string client_host;
  std::vector<std::string> topics;     // subscribed to by name, ascending
  std::optional<std::string> pattern;  // a regular expression for further topics
  Duration rebalance_timeout;
  std::optional<std::string> assignor;
  std::optional<ClassicMemberMetadata> classic;
  friend bool operator==(const ConsumerMember&, const ConsumerMember&) = default;
};

inline constexpr int32_t kLeaveEpoch = -1;
inline constexpr int32_t kStaticLeaveEpoch = -2;  // a static member that will rejoin

struct CurrentAssignment {
  enum class State : int8_t { stable = 0, unrevoked = 1, unreleased = 2 };

  int32_t epoch = 0;
  int32_t previous_epoch = 0;  // accepted too, because the response with the new epoch may be lost
  State state = State::stable;
  Partitions assigned;
  Partitions revoking;  // to be revoked before the member gets the next epoch
  friend bool operator==(const CurrentAssignment&, const CurrentAssignment&) = default;
};

}  // namespace ottla
