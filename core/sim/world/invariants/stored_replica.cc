#include "core/sim/world/invariants/stored_replica.h"

#include <algorithm>

#include "core/foundation/base/crc32c.h"
#include "core/foundation/io/whole_file.h"
#include "core/protocol/record/control_records.h"
#include "core/protocol/record/record_iterator.h"
#include "core/storage/log/files/checkpoints.h"
#include "core/storage/log/journal/journal_recovery.h"

namespace ottla::sim {

namespace {

constexpr size_t kFileSizeMax = size_t{1} << 30;

// A file may extend past its segment's end, which is the base offset of the next segment.
void read_segment(BytesView bytes, Offset end, BatchPlace place, const BatchVisitor& visit) {
  while (!bytes.empty()) {
    const auto batch = BatchView::first_of(bytes);
    if (!batch.ok() || batch->base_offset() >= end) return;
    visit(*batch, place);
    place.position += static_cast<int64_t>(batch->size());
    bytes = bytes.from(batch->size());
  }
}

}  // namespace

void for_each_stored_batch(SimMachine& machine, const TopicPartition& partition, const BatchVisitor& visit) {
  for_each_stored_batch(machine, partition.text(), visit);
}

void for_each_stored_batch(SimMachine& machine, const std::string& folder, const BatchVisitor& visit) {
  for (size_t disk = 0; disk < machine.disk_count(); ++disk) {
    const auto entries = machine.disk(disk).list(folder);
    if (!entries.ok()) continue;  // it is on another disk
    std::map<Offset, std::string> segments;
    for (const DirectoryEntry& entry : *entries) {
      const auto name = parse_offset_file_name(entry.name);
      if (name.has_value() && name->suffix == kLogSuffix && name->state.empty()) segments[name->base] = entry.name;
    }
    for (auto at = segments.begin(); at != segments.end(); ++at) {
      const BatchPlace place{.disk = disk, .path = folder + "/" + at->second};
      const auto bytes = read_whole_file(machine.disk(disk), place.path, kFileSizeMax);
      if (!bytes.ok()) continue;
      const auto next = std::next(at);
      read_segment(bytes->view(), next == segments.end() ? Offset(INT64_MAX) : next->first, place, visit);
    }
  }
}

void peek_stored_batches(SimMachine& machine, const TopicPartition& partition, const BatchVisitor& visit, Offset first,
                         int64_t position) {
  for (size_t disk = 0; disk < machine.disk_count(); ++disk) {
    const SimNode* folder = machine.disk(disk).root().find(partition.text());
    if (folder == nullptr || !folder->is_directory()) continue;
    std::map<Offset, const SimDirectory::Names::value_type*> segments;
    for (const auto& entry : folder->directory->names()) {
      const auto name = parse_offset_file_name(entry.first);
      if (name.has_value() && name->suffix == kLogSuffix && name->state.empty()) segments[name->base] = &entry;
    }
    for (auto at = segments.lower_bound(first); at != segments.end(); ++at) {
      const auto& [name, node] = *at->second;
      const int64_t start = at->first == first ? std::min(position, node.file->pages.size()) : 0;
      std::vector<uint8_t> bytes(static_cast<size_t>(node.file->pages.size() - start));
      node.file->pages.peek(start, bytes);
      const auto next = std::next(at);
      read_segment(BytesView(bytes), next == segments.end() ? Offset(INT64_MAX) : next->first,
                   {.disk = disk, .path = partition.text() + "/" + name, .position = start}, visit);
    }
  }
}

std::optional<LogManifest> read_stored_manifest(Disk& disk, const TopicPartition& partition) {
  Marks marks;
  const auto entries = disk.list("");
  if (!entries.ok()) return std::nullopt;
  auto journal = read_journal(disk, marks, find_journal_files(*entries), false);
  if (!journal.ok()) return std::nullopt;
  for (RecoveredLog& log : journal->logs) {
    if (log.manifest.partition == partition) return std::move(log.manifest);
  }
  return std::nullopt;
}

StoredReplica read_stored_replica(SimMachine& machine, const TopicPartition& partition) {
  StoredReplica replica;
  for_each_stored_batch(machine, partition, [&](const BatchView& batch, const BatchPlace&) {
    replica[batch.base_offset()] = crc32c(batch.bytes());
  });
  return replica;
}

Offset first_difference(const std::vector<StoredReplica>& replicas, Offset start, Offset end) {
  for (const StoredReplica& replica : replicas) {
    if (!replica.empty()) start = std::max(start, replica.begin()->first);
  }
  for (const StoredReplica& replica : replicas) {
    auto expected = replicas.front().lower_bound(start);
    auto actual = replica.lower_bound(start);
    for (; expected != replicas.front().end() && expected->first < end; ++expected, ++actual) {
      if (actual == replica.end() || *actual != *expected) return expected->first;
    }
    if (actual != replica.end() && actual->first < end) return actual->first;
  }
  return Offset(-1);
}

StoredKeys read_stored_keys(SimMachine& machine, const TopicPartition& partition, Offset start) {
  StoredKeys committed;
  std::map<ProducerId, StoredKeys> open;
  DecompressionScratch scratch;
  for_each_stored_batch(machine, partition, [&](const BatchView& batch, const BatchPlace&) {
    RecordIterator records(batch, scratch);
    for (RecordView record; records.next(record).value_or(false);) {
      if (record.offset() < start || !record.has_key()) continue;
      if (!batch.attributes().control()) {
        StoredKeys& keys = batch.attributes().transactional() ? open[batch.producer_id()] : committed;
        keys[std::string(record.key()->text())] = {
            record.offset(), record.has_value() ? std::optional(crc32c(*record.value())) : std::nullopt};
        continue;
      }
      const StoredKeys ended = std::exchange(open[batch.producer_id()], {});
      if (read_control_key(*record.key()).value() != ControlRecordType::commit) continue;
      for (const auto& [key, value] : ended) {
        StoredValue& newest = committed.try_emplace(key, value).first->second;
        if (newest.offset < value.offset) newest = value;
      }
    }
  });
  std::erase_if(committed, [](const auto& entry) { return !entry.second.checksum.has_value(); });
  return committed;
}

}  // namespace ottla::sim
