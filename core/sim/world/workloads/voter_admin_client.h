// A client that removes voters of a cluster's metadata quorum and adds them again, through any node. An acknowledged
// change must hold: no leader makes a node a voter again that an administrator has removed.
#pragma once

#include <map>
#include <vector>

#include "core/replication/raft/voters.h"
#include "core/sim/world/workloads/record_clients.h"

namespace ottla::sim {

class VoterAdminClient {
 public:
  VoterAdminClient(World& world, Invariants& invariants);

  [[nodiscard]] uint64_t change_count() const { return changes_; }  // acknowledged
  void quiesce() { quiescing_ = true; }
  // To be called after quiesce(), when the nodes agree: checks that all changes hold. Returns true when that is done.
  bool check();

 private:
  void act();
  void describe_quorum(const std::function<void()>& then);
  void change(const Voter& voter, bool adds);
  void on_response(const Voter& voter, bool adds, ErrorCode error);

  World& world_;
  Invariants& invariants_;
  Prng prng_;
  SimClient& client_;
  bool in_flight_ = false;
  bool quiescing_ = false;
  bool checked_ = false;
  Instant idle_until_;  // an earlier request may still be carried out
  std::vector<Voter> voters_;
  std::vector<Voter> observers_;
  std::map<BrokerId, bool> acknowledged_;  // who must vote, and who must not
  uint64_t changes_ = 0;
  PeriodicTask task_;
};

}  // namespace ottla::sim
