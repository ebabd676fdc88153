// The records of streams groups (KIP-1071), as values.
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
using Tasks = std::vector<AssignedTask>;  // ascending, each once

inline std::span<const AssignedTask> tasks_in_role(const Tasks& tasks, TaskRole role) {
  return {std::ranges::lower_bound(tasks, role, {}, &AssignedTask::role),
          std::ranges::upper_bound(tasks, role, {}, &AssignedTask::role)};
}

// All that a target assignment depends on, apart from the members. Each change begins a new epoch.
struct StreamsGroup {
  static constexpr int32_t kNotReady = -1;

  int32_t epoch = 0;
  int64_t metadata_hash = 0;                     // of the topology's topics
  int32_t validated_topology_epoch = kNotReady;  // the topology's epoch, while all its topics exist and fit
  std::optional<int64_t> standby_replicas;       // nothing during the initial rebalance delay

  [[nodiscard]] bool is_ready() const { return validated_topology_epoch != kNotReady; }
  [[nodiscard]] bool is_delayed() const { return !standby_replicas.has_value(); }
  friend bool operator==(const StreamsGroup&, const StreamsGroup&) = default;
};

struct StreamsMember {
  // Where the member's process serves interactive queries.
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

using TopologyPtr = std::shared_ptr<const Topology>;  // always a valid one
using StreamsState = MembershipState<StreamsGroup, StreamsMember, AssignedTask>;

}  // namespace ottla
