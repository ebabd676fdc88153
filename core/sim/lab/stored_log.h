// What lies in a node's log, record by record, as a person wants to see it.
#pragma once

#include <string>
#include <vector>

#include "core/sim/lab/table.h"
#include "core/sim/world/machine/sim_machine.h"

namespace ottla::sim {

struct StoredRecord {
  enum class Kind : uint8_t { record, commit, abort };  // the last two are markers of transactions
  enum class Status : uint8_t { open, committed, aborted };
  Offset offset{};
  Kind kind = Kind::record;
  std::string value{};
  ProducerId producer = kNoProducer;
  ProducerEpoch epoch = kNoProducerEpoch;
  Status status = Status::committed;
};

// It is read from the files, so the node need not run.
std::vector<StoredRecord> read_stored_log(SimMachine& machine, const TopicPartition& partition);
Table table_of(const std::vector<StoredRecord>& records);

}  // namespace ottla::sim
