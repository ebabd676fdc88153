#include "core/protocol/record/record_errors.h"

#include "core/protocol/record/record_iterator.h"

namespace ottla {

Result<std::vector<BatchError>, BatchError> find_record_errors(const BatchView& batch, const AppendConstraints& rules,
                                                               DecompressionScratch& scratch, size_t count_max) {
  std::vector<BatchError> record_errors;
  RecordIterator records(batch, scratch, rules.uncompressed_size_max);
  records.limit_record_size(rules.record_size_max);
  RecordView record;
  for (int32_t index = 0; record_errors.size() < count_max; ++index) {
    OTTLA_TRY(const bool more, records.next(record));
    if (!more) break;
    const Timestamp time = record.timestamp();
    if (rules.keys_required && !record.has_key()) {
      record_errors.emplace_back(BatchErrorKind::key_missing, index);
    } else if (time != Timestamp::none() && (time < rules.earliest || time > rules.latest)) {
      record_errors.emplace_back(BatchErrorKind::timestamp_out_of_range, index);
    }
  }
  return record_errors;
}

}  // namespace ottla
