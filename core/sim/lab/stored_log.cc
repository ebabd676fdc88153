#include "core/sim/lab/stored_log.h"

#include <map>

#include "core/protocol/record/control_records.h"
#include "core/sim/world/invariants/stored_replica.h"

namespace ottla::sim {

std::string unpadded(BytesView value) {
  const std::string_view text = value.text();
  return std::string(text.substr(0, text.find_last_not_of(' ') + 1));
}

std::optional<std::string> key_of(const RecordView& record) {
  return record.has_key() ? std::optional(std::string(record.key()->text())) : std::nullopt;
}

std::vector<StoredRecord> read_stored_log(LabWorld& world, BrokerId node, const TopicPartition& partition) {
  SimMachine& machine = world.machine(node);
  std::vector<StoredRecord> records;
  std::map<ProducerId, std::vector<size_t>> open;  // records of transactions that have no marker yet
  DecompressionScratch scratch;
  peek_stored_batches(machine, partition, [&](const BatchView& batch, const BatchPlace&) {
    StoredRecord record{.producer = batch.producer_id(), .epoch = batch.producer_epoch()};
    RecordIterator each(batch, scratch);
    RecordView view;
    if (batch.attributes().control()) {
      const auto first = each.next(view);
      const auto type = read_control_key(view.key().value_or(BytesView()));
      const bool commits = type.ok() && *type == ControlRecordType::commit;
      if (!first.ok() || !type.ok() || (!commits && *type != ControlRecordType::abort)) return;
      record.offset = batch.base_offset();
      record.kind = commits ? StoredRecord::Kind::commit : StoredRecord::Kind::abort;
      record.status = commits ? StoredRecord::Status::committed : StoredRecord::Status::aborted;
      for (const size_t index : std::exchange(open[record.producer], {})) records[index].status = record.status;
      records.push_back(std::move(record));
      return;
    }
    const bool is_open = batch.attributes().transactional();
    if (is_open) record.status = StoredRecord::Status::open;
    for (auto more = each.next(view); more.ok() && *more; more = each.next(view)) {
      record.offset = view.offset();
      record.key = key_of(view);
      record.value = unpadded(view.value().value_or(BytesView()));
      if (is_open) open[record.producer].push_back(records.size());
      records.push_back(record);
    }
  });
  // The files of deleted segments stay for a while.
  const Offset start = world.log_start(node, partition);
  std::erase_if(records, [start](const StoredRecord& record) { return record.offset < start; });
  return records;
}

Table table_of(const std::vector<StoredRecord>& records) {
  constexpr const char* kKinds[] = {"record", "commit", "abort"};
  constexpr const char* kStatuses[] = {"open", "committed", "aborted"};
  using Kind = Table::Kind;
  Table table({{"offset", Kind::integer},
               {"kind", Kind::text},
               {"record", Kind::text},
               {"key", Kind::text},
               {"producer", Kind::integer},
               {"producer_epoch", Kind::integer},
               {"state", Kind::text}});
  for (const StoredRecord& record : records) {
    const bool has_producer = record.producer != kNoProducer;
    table.add(record.offset, kKinds[static_cast<size_t>(record.kind)],
              record.kind == StoredRecord::Kind::record ? std::optional(record.value) : std::nullopt, record.key,
              has_producer ? std::optional(record.producer.value()) : std::nullopt,
              has_producer ? std::optional<int64_t>(record.epoch.value()) : std::nullopt,
              kStatuses[static_cast<size_t>(record.status)]);
  }
  return table;
}

}  // namespace ottla::sim
