#include "cluster/client/record_columns.h"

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
  if (fetched.error == ErrorCode::offset_out_of_range && fetched.log_start >= Offset(0)) {
    text += "there are records from offset " + std::to_string(fetched.log_start.value()) + " to " +
            std::to_string(fetched.high_watermark.value());
  } else if (fetched.error == ErrorCode::offset_out_of_range) {  // brokers usually omit the valid range
    text += "the partition does not have this offset; its record may have been deleted meanwhile";
  } else {
    text += error_info(fetched.error).description;
  }
  return {fetched.error, std::move(text)};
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

RecordColumns RecordColumns::slice(size_t first, size_t end) const {
  const auto copy = [](const BytesColumn& from, size_t index, BytesColumn& to) {
    const auto cell = from.cell(index);
    to.add(cell ? std::optional(BytesView::of(*cell)) : std::nullopt);
  };
  RecordColumns part;
  part.partition = partition;
  for (size_t at = first; at < end; ++at) {
    part.offsets.push_back(offsets[at]);
    part.timestamps.push_back(timestamps[at]);
    copy(keys, at, part.keys);
    copy(values, at, part.values);
    for (int64_t header = header_bounds[at]; header < header_bounds[at + 1]; ++header) {
      copy(header_names, static_cast<size_t>(header), part.header_names);
      copy(header_values, static_cast<size_t>(header), part.header_values);
    }
    part.header_bounds.push_back(static_cast<int64_t>(part.header_names.size()));
  }
  return part;
}

Result<bool, ClientError> read_columns(const CompletedFetch& fetched, std::optional<Offset> end,
                                       DecompressionScratch& scratch, RecordColumns& records) {
  if (fetched.error != ErrorCode::none) return Failure(error_of(fetched));
  records.partition = fetched.partition;
  const Offset last = end.value_or(Offset(INT64_MAX));
  const auto read = for_each_record(fetched, scratch, [&](const BatchView&, const RecordView& record) {
    if (record.offset() < last) records.add(record);
  });
  if (!read.ok()) {
    return Failure(ClientError{ErrorCode::corrupt_message, text_of(fetched.partition) +
                                                               ": damaged records came after offset " +
                                                               std::to_string(fetched.position.value())});
  }
  return end.has_value() && (fetched.next() >= last || fetched.is_drained);
}

}  // namespace ottla
