#include "core/sim/world/faults/fault_plan.h"

#include <algorithm>

namespace ottla::sim {

std::span<const Exclusion> exclusions() {
  using enum Fault;
  static const std::vector<Exclusion> all = {
      {.faults = {one_controller},
       .other_faults = {three_controllers, voter_change, at_voter_change, at_quorum_election, quorum_recovery},
       .reason = "The quorum has a single voter"},
      {.faults = {voter_change},
       .other_faults = {lost_disk, disks_lost_in_turn, lost_metadata_log, older_copy},
       .reason = "Two voters may be left, and they cannot outlast the loss of one"},
      {.faults = {voter_change},
       .other_faults = {quorum_recovery},
       .reason = "A recovery undoes changes of the voters"},
      {.faults = {quorum_recovery, unclean_election},
       .other_faults = {lost_disk, disks_lost_in_turn, lost_metadata_log, older_copy, deleted_folders, failed_disk,
                        bit_flip},
       .reason = "One replica may be all that is left, so a fault of its disk would lose records"},
      {.faults = {failed_disk},
       .other_faults = {lost_disk, disks_lost_in_turn, older_copy, deleted_folders},
       .reason = "An acknowledged record may be on only two disks"},
      {.faults = {reassignment},
       .other_faults = {drain},
       .reason = "The two operators would undo each other's moves, so neither result could be checked"},
      {.faults = {unclean_election},
       .workloads = {"records", "groups", "transactions", "cluster", "schemas"},
       .reason = "An unclean election may lose any record. Only share groups promise something after that"},
      {.faults = {bit_flip, deleted_folders, reassignment, double_failover, unseen_failover},
       .workloads = {"cluster"},
       .reason = "Its topics are empty, and are soon deleted"},
      {.faults = {follower_fetching},
       .workloads = {"groups", "transactions", "cluster", "schemas", "queues"},
       .reason = "None of their clients names a rack"},
      {.faults = {hostile_tenant},
       .workloads = {"cluster", "schemas"},
       .reason = "Their clients have no producers, members or sessions"},
      {.faults = {at_marker}, .workloads = {"records", "cluster", "schemas"}, .reason = "They have no transactions"},
      {.faults = {tiering},
       .workloads = {"groups", "cluster", "schemas"},
       .reason = "They check internal topics, which are never tiered"},
      {.faults = {tiering_switch},
       .other_faults = {attached_copy},
       .reason = "The copy would follow a folder that is deleted"},
  };
  return all;
}

bool may_combine(Fault first, Fault second) {
  return std::ranges::none_of(exclusions(), [&](const Exclusion& exclusion) {
    const auto names = [&](Fault one, Fault other) {
      return std::ranges::count(exclusion.faults, one) > 0 && std::ranges::count(exclusion.other_faults, other) > 0;
    };
    return names(first, second) || names(second, first);
  });
}

bool may_combine(const RunProfile& profile, Fault fault) {
  if (fault > Fault::tiering && !may_combine(profile, Fault::tiering)) return false;
  for (const Exclusion& exclusion : exclusions()) {
    if (std::ranges::count(exclusion.faults, fault) > 0 &&
        std::ranges::count(exclusion.workloads, profile.workload) > 0)
      return false;
  }
  const bool is_cluster = profile.broker_count >= 3;
  const bool has_replicas = profile.replication_factor >= 3;
  switch (kFaults[static_cast<size_t>(fault)].needs) {
    case FaultInfo::Needs::nothing: return true;
    case FaultInfo::Needs::cluster: return is_cluster;
    case FaultInfo::Needs::copies: return has_replicas || (is_cluster && profile.workload == "cluster");
    case FaultInfo::Needs::replicas: return has_replicas;
    case FaultInfo::Needs::spare_broker:
      return has_replicas && profile.broker_count > static_cast<size_t>(profile.replication_factor);
  }
  OTTLA_UNREACHABLE("a fault with an unknown need");
}

FaultPlan::FaultPlan(uint64_t seed, const RunProfile& profile) {
  Prng prng(seed ^ 0xfa17'0000'0000'0000);
  const auto draw = [&](const FaultInfo& next) {
    const auto fits = [&](const FaultInfo& other) { return !has(other.fault) || may_combine(next.fault, other.fault); };
    faults_[static_cast<size_t>(next.fault)] =
        prng.chance(next.percent, 100) && may_combine(profile, next.fault) && std::ranges::all_of(kFaults, fits);
  };
  const FaultInfo* const tiering = &kFaults[static_cast<size_t>(Fault::tiering)];
  // The order is random, so that each of two faults that exclude each other wins sometimes.
  std::vector<FaultInfo> left(std::begin(kFaults), tiering);
  for (; !left.empty(); left.pop_back()) {
    std::swap(prng.pick(std::span(left)), left.back());
    draw(left.back());
  }
  draw(*tiering);
  if (has(Fault::tiering)) std::for_each(tiering + 1, std::end(kFaults), draw);
  if (faults(FaultInfo::Timing::crash).empty()) faults_.set(static_cast<size_t>(Fault::clean_stop));
  if (has(Fault::failed_disk)) faults_.set(static_cast<size_t>(Fault::several_directories));
}

std::vector<Fault> FaultPlan::faults(FaultInfo::Timing timing) const {
  std::vector<Fault> found;
  for (const FaultInfo& info : kFaults) {
    if (has(info.fault) && info.timing == timing) found.push_back(info.fault);
  }
  return found;
}

std::string FaultPlan::text() const {
  std::string names;
  for (const FaultInfo& info : kFaults) {
    if (has(info.fault)) names.append(names.empty() ? "" : ", ").append(info.name);
  }
  return names;
}

}  // namespace ottla::sim
