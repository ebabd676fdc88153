// A program that writes in transactions with the client of core/client, as applications use it.
// RawTransactionalProducer makes its own requests instead, and so tries more than a correct client does.
#pragma once

#include <optional>
#include <vector>

#include "core/sim/world/invariants/transaction_invariants.h"
#include "core/sim/world/workloads/record_clients.h"

namespace ottla::sim {

class TransactionClient {
 public:
  TransactionClient(World& world, Invariants& invariants, TransactionInvariants& transactions, uint32_t number,
                    std::vector<TopicPartition> output);
  std::function<bool()> may_write = [] { return true; };

  [[nodiscard]] uint64_t operation_count() const { return operations_; }  // ended transactions
  // It ends the open transaction, and begins no more.
  void quiesce() { quiescing_ = true; }
  [[nodiscard]] bool idle() const { return quiescing_ && !transaction_; }

 private:
  bool is_fenced_by_predecessor(ErrorCode error);
  void act();
  void poll();
  void start();
  void crash();
  void write();
  void end(bool commit);
  void ended(bool commit, ErrorCode error);

  Invariants& invariants_;
  TransactionInvariants& transactions_;
  const uint32_t number_;
  const std::vector<TopicPartition> output_;
  Prng prng_;
  SimClient& client_;
  Producer* producer_ = nullptr;
  std::vector<Delivery> deliveries_;
  std::optional<TransactionNumber> transaction_;
  // A process has crashed while it waited for InitProducerId, which may still arrive.
  bool has_unanswered_init_ = false;
  bool ending_ = false;
  bool quiescing_ = false;
  uint64_t operations_ = 0;
  PeriodicTask task_;
};

}  // namespace ottla::sim
