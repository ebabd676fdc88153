// Clients that use groups without being members: one commits with stale epochs, one probes coordinators that may have
// been replaced, and one commits in transactions.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "core/sim/world/invariants/group_invariants.h"
#include "core/sim/world/workloads/record_clients.h"
#include "core/sim/world/workloads/transaction_requests.h"

namespace ottla::sim {

// Commits offsets with stale epochs and generations. Each commit must be refused.
class ZombieCommitter {
 public:
  ZombieCommitter(World& world, Invariants& invariants, const GroupInvariants& groups,
                  std::vector<TopicPartition> partitions);
  [[nodiscard]] uint64_t refused_count() const { return refused_; }

 private:
  void act();

  Invariants& invariants_;
  const GroupInvariants& groups_;
  std::vector<TopicPartition> partitions_;
  Prng prng_;
  SimClient& client_;
  uint64_t refused_ = 0;
  PeriodicTask task_;
};

// Sends a new group's first commit to a random node. If that node accepts it, fetches the offset from all others. An
// isolated coordinator may not know that it was replaced, and must not report that there is no offset.
class StaleCoordinatorProbe {
 public:
  StaleCoordinatorProbe(World& world, Invariants& invariants, TopicPartition partition);
  [[nodiscard]] uint64_t commit_count() const { return commits_; }
  void quiesce() { task_.stop(); }

 private:
  void act();
  void fetch_offset(const std::string& group, BrokerId at);

  Invariants& invariants_;
  TopicPartition partition_;
  int32_t node_count_;
  Prng prng_;
  SimClient& commit_client_;
  SimClient& fetch_client_;  // its requests do not wait behind commits
  uint64_t group_count_ = 0;
  uint64_t commits_ = 0;
  PeriodicTask task_;
};

// Commits an offset in a transaction, for a group without members. While the transaction is open, a lookup of stable
// offsets must get UNSTABLE_OFFSET_COMMIT. Afterwards it must find what the transaction's end has decided.
class TxnOffsetCommitter {
 public:
  TxnOffsetCommitter(World& world, Invariants& invariants, std::string name, TopicPartition partition);
  [[nodiscard]] uint64_t operation_count() const { return operations_; }  // ended transactions
  [[nodiscard]] bool idle() const { return step_ == Step::idle; }
  void quiesce() { quiescing_ = true; }

 private:
  enum class Step : uint8_t { begins, fetches, stages, waits, ends, idle };
  void act();
  void begin();
  void commit_offset();
  void fetch_offset();
  void on_offset_fetched(ErrorCode error, Offset offset);
  void end();
  template <class Request, class Response>
  void send_request(CoordinatorKey to, std::function<void(Request&, wire::Arena&)> build,
                    std::function<void(ErrorCode, const Response&)> done, wire::Version highest = wire::kVersionLast);

  Invariants& invariants_;
  Prng prng_;
  SimClient& client_;
  Step step_ = Step::begins;  // the next step
  bool in_flight_ = false;
  bool quiescing_ = false;
  // The fields of the request that is in flight.
  TransactionRequestFields fields_;
  std::set<Offset> possible_offsets_ = {Offset(-1)};  // the offsets that a lookup may find
  uint64_t operations_ = 0;
  PeriodicTask task_;
};

}  // namespace ottla::sim
