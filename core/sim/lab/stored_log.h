// What lies in a node's log, record by record, as a person wants to see it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/protocol/record/record_iterator.h"
#include "core/sim/lab/lab_world.h"
#include "core/sim/lab/table.h"

namespace ottla::sim {

struct StoredRecord {
  enum class Kind : uint8_t { record, commit, abort };  // the last two are markers of transactions
  enum class Status : uint8_t { open, committed, aborted };
  Offset offset{};
  Kind kind = Kind::record;
  std::optional<std::string> key{};
  std::string value{};  // without padding
  ProducerId producer = kNoProducer;
  ProducerEpoch epoch = kNoProducerEpoch;
  Status status = Status::committed;
};

// It is read from the files, so the node need not run. Records below the log start are left out.
std::vector<StoredRecord> read_stored_log(LabWorld& world, BrokerId node, const TopicPartition& partition);
Table table_of(const std::vector<StoredRecord>& records);

// A value without the spaces that a producer has added for value_bytes. What is left identifies the record.
std::string unpadded(BytesView value);
std::optional<std::string> key_of(const RecordView& record);

}  // namespace ottla::sim
