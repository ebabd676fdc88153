// A client that creates and deletes topics of a cluster and writes nothing to them. It stays with one node as long as
// it can reach it. It retries a request only if the error guarantees that it had no effect. It checks that:
//
//   - A topic that was created is there in the end, and one that was deleted is not.
//   - The node that acknowledges a creation knows the topic from then on.
//   - A request that was rejected with NOT_CONTROLLER had no effect, so its retry does not fail as a duplicate.
#pragma once

#include <deque>
#include <set>
#include <string>

#include "core/sim/world/workloads/record_clients.h"

namespace ottla::sim {

class TopicAdminClient {
 public:
  TopicAdminClient(World& world, Invariants& invariants, uint32_t number);

  [[nodiscard]] uint64_t operation_count() const { return operations_; }  // acknowledged
  [[nodiscard]] bool idle() const { return !in_flight_ && operation_ == Operation::none; }
  void quiesce() { quiescing_ = true; }
  void check_final_state(const MetadataImage& image);

 private:
  enum class Operation : uint8_t { none, creation, deletion };
  void act();
  void on_response(ErrorCode error);
  void look_up();

  Invariants& invariants_;
  const bool may_be_fenced_;
  std::string name_;
  Prng prng_;
  SimClient& client_;
  std::deque<std::string> topics_;  // that it has created and not begun to delete
  std::set<std::string> deleted_;
  std::string topic_;
  Operation operation_ = Operation::none;
  bool in_flight_ = false;
  // The client's connection_count() when it sent the request.
  uint64_t connections_ = 0;
  bool quiescing_ = false;
  uint64_t topic_count_ = 0;
  uint64_t operations_ = 0;
  PeriodicTask task_;
};

}  // namespace ottla::sim
