// The faults of chaos, as an endless series of rounds that depends only on the seed and the node count.
//
// A correct client with default settings survives each of them. So there is no power cut and no unclean election, which
// lose acknowledged records, and no fencing, which is fatal. No request to join or leave a group is dropped, because
// the group would wait for a session timeout.
#pragma once

#include <string_view>
#include <vector>

#include "core/foundation/base/prng.h"
#include "core/foundation/base/time.h"
#include "core/foundation/json/json.h"

namespace ottla::faults {

// A call of an operation.
struct ChaosStep {
  // What the step needs from the cluster. It is skipped if the cluster does not have that.
  enum class Needs : uint8_t { nothing, health, partition, coordinator, group };

  std::string_view operation;
  JsonValue arguments = JsonValue::object();
  Needs needs = Needs::nothing;
  uint64_t choice = 0;  // picks one of the partitions or groups that exist by then
  Duration pause{};     // after the step
};

// The lasting faults of a round end with it.
struct ChaosRound {
  std::vector<ChaosStep> steps{};
  Duration rest{};  // without faults, after the round
};

class ChaosSchedule {
 public:
  ChaosSchedule(uint64_t seed, size_t node_count) : random_(seed), node_count_(static_cast<int64_t>(node_count)) {}

  ChaosRound next();

 private:
  void add_cluster_fault(std::vector<ChaosStep>& steps);
  void add_crash(std::vector<ChaosStep>& steps);
  Duration draw_ms(int64_t first, int64_t last) { return Duration::from_ms(random_.between(first, last)); }

  Prng random_;
  const int64_t node_count_;
  int64_t round_count_ = 0;
};

}  // namespace ottla::faults
