// The in-memory form of the records of streams groups (KIP-1071).
#pragma once

#include <compare>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/coordinators/group/state/member_state.h"
#include "core/coordinators/group/streams/topology.h"
#include "core/foundation/model/ids.h"

namespace ottla {

enum class TaskRole : uint8_t { active, standby };

struct AssignedTask {
  TaskRole role = TaskRole::active;
  std::string subtopology;
  PartitionIndex partition;

  [[nodiscard]] AssignedTask as(TaskRole other) const { return {other, subtopology, partition}; }
  friend auto operator<=>(const AssignedTask&, const AssignedTask&) = default;
  [[nodiscard]] auto owned_parts() const { return std::tie(subtopology); }
};
// The tasks are sorted and unique.
using Tasks = std::vector<AssignedTask>;

inline std::span<const AssignedTask> tasks_in_role(const Tasks& tasks, TaskRole role) {
  return {std::ranges::lower_bound(tasks, role, {}, &AssignedTask::role),
          std::ranges::upper_bound(tasks, role, {}, &AssignedTask::role)};
}

// Holds everything that a target assignment depends on, apart from the members. Each change begins a new group epoch.
struct StreamsGroup {
  static constexpr int32_t kNotReady = -1;

  int32_t epoch = 0;
  // The hash covers the topics of the topology.
  int64_t metadata_hash = 0;
  // Holds the topology's epoch while all its topics exist and have matching partition counts, and else kNotReady.
  int32_t validated_topology_epoch = kNotReady;
  // The number of standby replicas is unset during the initial rebalance delay.
  std::optional<int64_t> standby_replicas;

  [[nodiscard]] bool is_ready() const { return validated_topology_epoch != kNotReady; }
  [[nodiscard]] bool is_delayed() const { return !standby_replicas.has_value(); }
  friend bool operator==(const StreamsGroup&, const StreamsGroup&) = default;
};

struct StreamsMember {
  // The address at which the member's process serves interactive queries.
  struct Endpoint {
    std::string host;
    uint16_t port = 0;
    friend auto operator<=>(const Endpoint&, const Endpoint&) = default;
    [[nodiscard]] auto owned_parts() const { return std::tie(host); }
  };

  std::optional<std::string> instance;
  std::optional<std::string> rack;
  std::string client_id;
  std::string client_host;
  Duration rebalance_timeout;
  int32_t topology_epoch = 0;
  std::string process;
  std::optional<Endpoint> endpoint;
  KeyValues tags;
  friend bool operator==(const StreamsMember&, const StreamsMember&) = default;
  [[nodiscard]] auto owned_parts() const {
    return std::tie(instance, rack, client_id, client_host, process, endpoint, tags);
  }
};

// A TopologyPtr always points to a valid topology.
using TopologyPtr = std::shared_ptr<const Topology>;
using StreamsState = MembershipState<StreamsGroup, StreamsMember, AssignedTask>;

}  // namespace ottla
