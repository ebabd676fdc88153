#include "cluster/clients/records/record_columns.h"

#include <algorithm>
#include <string>
#include <utility>

namespace ottla {
namespace {

std::string text_of(const TopicPartition& partition) {
  return "partition " + std::to_string(partition.partition.value()) + " of topic " + partition.topic;
}

ClientError error_of(const CompletedFetch& fetched) {
  std::string text = text_of(fetched.partition) + ", offset " + std::to_string(fetched.position.value()) + ": ";
  if (fetched.truncated_to) {
    text += "the log was truncated to offset " + std::to_string(fetched.truncated_to->offset.value()) +
            ", and has lost records that were read";
  } else if (fetched.error == ErrorCode::offset_out_of_range && fetched.log_start >= Offset(0)) {
    text += "the available offsets are " + std::to_string(fetched.log_start.value()) + " to " +
            std::to_string(fetched.high_watermark.value());
  } else if (fetched.error == ErrorCode::offset_out_of_range) {  // brokers usually omit the valid range
    text += "the partition does not have this offset; its record may have been deleted in the meantime";
  } else {
    text += error_info(fetched.error).description;
  }
  return {fetched.error, std::move(text)};
}

ClientError damage_of(const CompletedFetch& fetched) {
  return {ErrorCode::corrupt_message, text_of(fetched.partition) + ": damaged records came after offset " +
                                          std::to_string(fetched.position.value())};
}

}  // namespace

void BytesColumn::add(std::optional<BytesView> cell) {
  is_set.push_back(cell.has_value() ? 1 : 0);
  if (cell.has_value()) bytes.insert(bytes.end(), cell->begin(), cell->end());
  bounds.push_back(static_cast<int64_t>(bytes.size()));
}

[[gnu::flatten]] void RecordColumns::add(const RecordView& record) {
  offsets.push_back(record.offset().value());
  timestamps.push_back(record.timestamp().ms());
  keys.add(record.key());
  values.add(record.value());
  for (const HeaderView header : record.headers()) {
    header_names.add(header.key);
    header_values.add(header.value);
  }
  header_bounds.push_back(static_cast<int64_t>(header_names.size()));
}

void RecordColumns::reserve(size_t count, size_t values_size) {
  for (auto* numbers : {&offsets, &timestamps, &keys.bounds, &values.bounds, &header_bounds})
    numbers->reserve(count + 1);
  keys.is_set.reserve(count);
  values.is_set.reserve(count);
  values.bytes.reserve(values_size);
}

Result<bool, ClientError> read_columns(const CompletedFetch& fetched, std::optional<Offset> end,
                                       DecompressionScratch& scratch, RecordColumns& records) {
  if (fetched.error != ErrorCode::none) return Failure(error_of(fetched));
  records.partition = fetched.partition;
  const Offset last = end.value_or(Offset(INT64_MAX));
  const auto read = for_each_record(fetched, scratch, [&](const BatchView&, const RecordView& record) {
    if (record.offset() < last) records.add(record);
  });
  if (!read.ok()) return Failure(damage_of(fetched));
  return end.has_value() && (fetched.next() >= last || fetched.is_drained);
}

Result<Offset, ClientError> read_first_columns(const CompletedFetch& fetched, Offset end, size_t count_max,
                                               DecompressionScratch& scratch, RecordColumns& records) {
  if (fetched.error != ErrorCode::none) return Failure(error_of(fetched));
  records.partition = fetched.partition;
  const BytesView all = fetched.records.view();
  // The total size of the batches that may be needed.
  size_t size = 0;
  size_t count = 0;  // their records, at most
  size_t skipped_size = 0;
  Offset next = fetched.position;
  while (size < all.size() && next < end && count < count_max) {
    const auto batch = BatchView::first_of(all.from(size));
    size = batch.ok() ? size + batch->size() : all.size();  // for_each_record() reports the damage
    if (!batch.ok()) break;
    if (batch->next_offset() <= next) {
      skipped_size = size;
      continue;
    }
    count += static_cast<size_t>(std::clamp<int64_t>(batch->record_count(), 0, batch->next_offset() - next));
    next = batch->next_offset();
  }
  next = std::max(fetched.position, std::min(next, end));
  CompletedFetch needed = fetched;
  needed.records = fetched.records.slice_of(all.first(size));
  records.reserve(std::min({count, count_max, size}), size - skipped_size);
  const auto read = for_each_record(needed, scratch, [&](const BatchView&, const RecordView& record) {
    if (records.size() == count_max) next = std::min(next, record.offset());
    if (record.offset() < next) records.add(record);
  });
  if (!read.ok()) return Failure(damage_of(fetched));
  return next;
}

}  // namespace ottla
