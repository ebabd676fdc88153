// The transaction workload: producers of both versions of the protocol, and consumers with read_uncommitted and
// read_committed.
#pragma once

#include <list>

#include "core/sim/world/workloads/raw_transactional_producer.h"
#include "core/sim/world/workloads/simulation_run.h"
#include "core/sim/world/workloads/transaction_client.h"

namespace ottla::sim {

class TransactionWorkload : public SimulationRun {
 public:
  TransactionWorkload(uint64_t seed, const RunOptions& options);

 private:
  void begin() override;
  [[nodiscard]] uint64_t operations() const override;
  void quiesce() override;
  void check() override;
  void add_counts(RunOutcome& outcome) const override;

  void choose_version(int16_t version);
  void exhaust_epochs(const std::string& id);
  void add_producers(bool v2);
  void add_consumers();

  SimClient& admin_;
  TransactionInvariants transactions_;
  std::list<VerifiableProducer> input_producers_;  // write what the producers read
  std::list<RawTransactionalProducer> producers_;
  std::list<TransactionClient> clients_;
  std::list<VerifiableConsumer> consumers_;
  uint64_t compacted_ = 0;  // partitions of the coordinators' topics
};

}  // namespace ottla::sim
