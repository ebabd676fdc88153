// A client that creates and deletes topics of a cluster and writes nothing to them. It asks one node as long as it can
// reach it. It repeats a request only if it hears that nobody has carried it out.
#pragma once

#include <deque>
#include <string>

#include "core/sim/world/workloads/record_clients.h"
#include "core/sim/world/invariants/cluster_invariants.h"

namespace ottla::sim {

class TopicAdminClient {
 public:
  TopicAdminClient(World& world, ClusterInvariants& invariants, uint32_t number);

  [[nodiscard]] uint64_t operation_count() const { return operations_; }  // acknowledged
  [[nodiscard]] bool idle() const { return !asking_ && wish_ == Wish::none; }
  void rest() { resting_ = true; }

 private:
  enum class Wish : uint8_t { none, creation, deletion };
  void act();
  void answered(ErrorCode error);
  void look_up();

  ClusterInvariants& invariants_;
  std::string name_;
  Prng prng_;
  SimClient& client_;
  std::deque<std::string> topics_;
  std::string topic_;
  Wish wish_ = Wish::none;
  bool asking_ = false;
  uint64_t connections_ = 0;  // of the client, when it asked for the topic
  bool resting_ = false;
  uint64_t made_ = 0;
  uint64_t operations_ = 0;
  PeriodicTask task_;
};

}  // namespace ottla::sim
