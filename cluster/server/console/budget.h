// The memory of a console's operations. Each thread has an equal part, and all that an operation holds is bounded by a
// fraction of that part. The fractions leave room for what the bytes become when they are decoded.
#pragma once

#include <algorithm>
#include <string>

#include "cluster/clients/admin/error.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/console.h"
#include "core/foundation/model/limits/http.h"
#include "core/foundation/model/limits/json.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/limits/schema_clients.h"

namespace ottla::console {

struct Budget {
  Budget() = default;
  explicit Budget(size_t total) : size(std::max(total, 2 * limits::kConsoleOperationMemoryMin)) {}

  size_t size = size_t{8} << 30;  // outside a node it leaves only the fixed limits
  size_t threads_max =
      std::clamp<size_t>(size / (2 * limits::kConsoleOperationMemoryMin), 2, limits::kConsoleThreadsMax);
  size_t idle_clients_size_max = size / 4;
  size_t operation_size = size / threads_max;

  // The following limits apply to each operation.
  size_t received_size_max = operation_size / 8;  // the cluster's responses to one step
  size_t batch_size_max = std::min(operation_size / 4, limits::kBatchUncompressedSizeMax);
  size_t schemas_size_max = std::min(operation_size / 16, limits::kClientSchemasSizeMax);  // as text
  size_t parsed_size_max = operation_size / 2;
  // The maximum size of one decoded key or value.
  size_t decoded_size_max = std::min(operation_size / 16, limits::kConsoleRecordsSizeMax);
  size_t json_values_max = std::min(operation_size / 256, limits::kJsonValuesMax);
  size_t matches_max = operation_size / 256;
  size_t page_size = std::min(operation_size / 32, limits::kConsoleRecordsSizeMax);  // then no further record is chosen
  size_t result_size_max = std::min(operation_size / 3, limits::kHttpBufferedSizeMax);
};

// An operation needs more than it may have. The node logs and counts it.
struct LimitError : admin::Error {
  LimitError(Limit reached, const std::string& text) : Error(ErrorCode::policy_violation, text), limit(reached) {}
  // `what` is a plural.
  LimitError(const std::string& what, size_t size_max, const char* unit = "bytes")
      : LimitError(Limit::job_memory,
                   what + " are too large for the console: its share of ottla.memory.budget.bytes allows " +
                       std::to_string(size_max) + " " + unit + ". The `ottla` command has no such limit") {}

  Limit limit;
};

}  // namespace ottla::console
