// The in-memory form of the records of consumer groups (KIP-848).
#pragma once

#include <compare>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "core/coordinators/group/state/member_state.h"
#include "core/foundation/model/ids.h"

namespace ottla {

struct AssignedPartition {
  TopicId topic;
  PartitionIndex partition;
  friend auto operator<=>(const AssignedPartition&, const AssignedPartition&) = default;
};
// The partitions are sorted and unique.
using Partitions = std::vector<AssignedPartition>;

struct ConsumerGroup {
  int32_t epoch = 0;
  // The hash covers the subscribed topics as they were when the group epoch began.
  int64_t metadata_hash = 0;
};
// The topics that a regular expression matched when it was last resolved.
struct ConsumerPattern {
  // The topic names are sorted.
  std::vector<std::string> topics;
  // The expression was resolved against the metadata image with this end offset.
  Offset image_end;
  Timestamp at;
  [[nodiscard]] auto owned_parts() const { return std::tie(topics); }
};
struct PatternKey {
  std::string group;
  std::string pattern;
  [[nodiscard]] auto owned_parts() const { return std::tie(group, pattern); }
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
    [[nodiscard]] auto owned_parts() const { return std::tie(name, metadata); }
  };
  Duration session_timeout;
  // The member lists its protocols in order of preference.
  std::vector<Protocol> protocols;
  friend bool operator==(const ClassicMemberMetadata&, const ClassicMemberMetadata&) = default;
  [[nodiscard]] auto owned_parts() const { return std::tie(protocols); }
};

struct ConsumerMember {
  std::optional<std::string> instance;
  std::optional<std::string> rack;
  std::string client_id;
  std::string client_host;
  // The member subscribes to these topics by name. They are sorted.
  std::vector<std::string> topics;
  // The member also subscribes to the topics that match this regular expression.
  std::optional<std::string> pattern;
  Duration rebalance_timeout;
  std::optional<std::string> assignor;
  std::optional<ClassicMemberMetadata> classic;
  friend bool operator==(const ConsumerMember&, const ConsumerMember&) = default;
  [[nodiscard]] auto owned_parts() const {
    return std::tie(instance, rack, client_id, client_host, topics, pattern, assignor, classic);
  }
};

using ConsumerState = MembershipState<ConsumerGroup, ConsumerMember, AssignedPartition>;

}  // namespace ottla
