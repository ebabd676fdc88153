// Limits of the schema registry. They replace kRegistryWorkSizeMax, kParsedSchemasSizeMax, kRegistryRequestsSizeMax and
// kSchemaJobsMax.
#pragma once

#include "core/model/limits.h"

namespace ottla::limits {

inline constexpr size_t kSchemaStepsMax = 100'000'000;       // of a request or a batch: a few seconds
inline constexpr size_t kSchemaStepsAtOnceMax = 10'000'000;  // of a library's call, which cannot be cancelled
inline constexpr size_t kSpareSchemasSizeMax = 16 * kMiB;    // parsed schemas that a job keeps and does not need now
inline constexpr size_t kSchemaCacheSizeMax = 256 * kMiB;    // parsed schemas, however large the memory budget is
inline constexpr size_t kSubjectReferencesMax = 20'000;      // of all versions: a deletion visits them in one turn
inline constexpr size_t kRegistryVisitsMax = 40'000;         // of versions along references, in one turn
inline constexpr size_t kRegistryInlineListSizeMax = 256 * kKiB;  // a larger list of schemas is written in a job

}  // namespace ottla::limits
