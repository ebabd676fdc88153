// Every record of a producer's batch that breaks a rule of the topic (KIP-467). check_append stops at the first error,
// which is all that a good batch needs. The producer of a bad one needs each record's error, so that it can drop those
// records and send the others again.
#pragma once

#include <vector>

#include "core/protocol/record/batch_check.h"

namespace ottla {

// Whether the error is a single record's violation of a topic's rule: the batch can be read all the same.
constexpr bool is_record_error(BatchErrorKind kind) {
  return kind == BatchErrorKind::key_missing || kind == BatchErrorKind::timestamp_out_of_range;
}

// Walks the batch once more and lists the record errors, at most `count_max`, in the order of the records. A record
// that breaks both rules is listed for its key, as in Kafka. Fails where the batch turns out to be unreadable further
// on.
Result<std::vector<BatchError>, BatchError> find_record_errors(const BatchView& batch, const AppendConstraints& rules,
                                                               DecompressionScratch& scratch, size_t count_max);

}  // namespace ottla
