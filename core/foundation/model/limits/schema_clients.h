// Limits of the clients that read and write records with schemas (cluster/clients/records).
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

inline constexpr size_t kClientReferenceDepthMax = 100;
// This counts the versions that one schema needs, directly or not.
inline constexpr size_t kClientReferencesMax = 2'000;
// These bound the schemas in a cache, and the size of their texts with those of their references.
inline constexpr size_t kClientSchemasMax = 1'000;
inline constexpr size_t kClientSchemasSizeMax = 32 * kMiB;

// A payload's JSON repeats the schema's names and symbols. It may have this size, and more for each byte of the
// payload.
inline constexpr size_t kValueJsonSizeBase = 256 * kMiB;
inline constexpr size_t kValueJsonSizePerByte = 8;

// Typed columns (capi/src/typed_column.h). A type that many fields share is expanded for each of them.
inline constexpr size_t kArrowColumnsMax = 4096;
inline constexpr size_t kArrowDepthMax = 32;
inline constexpr size_t kArrowRowSizeMax = 256 * kMiB;
// The row that exceeds this size is the last of its batch.
inline constexpr size_t kArrowBatchSizeMax = 32 * kMiB;

}  // namespace ottla::limits
