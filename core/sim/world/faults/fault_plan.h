// The fault plan of a run: the shape of its cluster, and the kinds of faults that it gets (faults.inc).
//
// This is swarm testing. Each kind is drawn by itself, so every combination occurs in some seed, unless it is excluded
// here. To leave kinds out matters, too: a restart cures a stuck replica, and a power cut excuses a lost tail.
#pragma once

#include <bitset>
#include <cstdint>
#include <iterator>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/prng.h"
#include "core/sim/world/counts.h"

namespace ottla::sim {

enum class Fault : uint8_t {
#define OTTLA_FAULT(name, ...) name,
#include "core/sim/world/faults/faults.inc"
#undef OTTLA_FAULT
};

struct FaultInfo {
  enum class Timing : uint8_t {
    shape,       // holds for the whole run
    crash,       // the ways in which processes end; each plan has at least one
    frequent,    // about once a second
    occasional,  // every few seconds
    once,
    aimed,       // at a step of a protocol
    continuous,  // a task of its own repeats it
  };
  enum class Needs : uint8_t {
    nothing,
    cluster,       // three brokers
    copies,        // a cluster in which no record is on only one disk
    replicas,      // three of each partition
    spare_broker,  // beyond those
  };
  Fault fault;
  std::string_view name;
  Timing timing;
  Needs needs;
  uint32_t percent;
};
inline constexpr FaultInfo kFaults[] = {
#define OTTLA_FAULT(name, timing, needs, percent, description) \
  {Fault::name, #name, FaultInfo::Timing::timing, FaultInfo::Needs::needs, percent},
#include "core/sim/world/faults/faults.inc"
#undef OTTLA_FAULT
};
inline constexpr size_t kFaultCount = std::size(kFaults);
using FaultCounts = Counts<Fault, kFaultCount>;
constexpr std::string_view name_of(Fault fault) { return kFaults[static_cast<size_t>(fault)].name; }

// What the caller of a run chooses. The seed chooses the rest.
struct RunProfile {
  std::string_view workload;
  size_t broker_count = 1;
  int replication_factor = 1;  // with several replicas, min.insync.replicas is 2
};

// No run has one of `faults` together with one of `other_faults`, or in one of `workloads`.
struct Exclusion {
  std::vector<Fault> faults;
  std::vector<Fault> other_faults{};
  std::vector<std::string_view> workloads{};
  std::string_view reason;
};
std::span<const Exclusion> exclusions();
bool may_combine(Fault first, Fault second);
bool may_combine(const RunProfile& profile, Fault fault);

class FaultPlan {
 public:
  FaultPlan(uint64_t seed, const RunProfile& profile);

  [[nodiscard]] bool has(Fault fault) const { return faults_[static_cast<size_t>(fault)]; }
  [[nodiscard]] std::vector<Fault> faults(FaultInfo::Timing timing) const;
  [[nodiscard]] std::string text() const;

 private:
  std::bitset<kFaultCount> faults_;
};

}  // namespace ottla::sim
