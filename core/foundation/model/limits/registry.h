// Limits of the schema registry, in core/coordinators/registry and in the broker.
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// This bounds a schema's text.
inline constexpr size_t kSchemaSizeMax = 512 * kKiB;
// This bounds a schema's metadata and its rule set together.
inline constexpr size_t kSchemaMetadataSizeMax = 64 * kKiB;
// Direct and indirect references count.
inline constexpr size_t kSchemaReferencesMax = 500;
inline constexpr size_t kSchemaReferenceDepthMax = 32;
inline constexpr size_t kSchemaWithReferencesSizeMax = 8 * kMiB;

// This also bounds the name of a reference.
inline constexpr size_t kSubjectSizeMax = kKiB;
// This bounds the metadata of all versions of a subject.
inline constexpr size_t kSubjectMetadataSizeMax = 4 * kMiB;
// This counts the references of all versions of a subject, because a deletion visits them in one turn.
inline constexpr size_t kSubjectReferencesMax = 20'000;
// One turn visits at most this many versions along references.
inline constexpr size_t kRegistryVisitsMax = 40'000;

// Soft-deleted versions count towards these five limits.
inline constexpr size_t kSubjectVersionsMax = 5'000;
inline constexpr size_t kRegistrySubjectsMax = 100'000;
inline constexpr size_t kRegistryVersionsMax = 200'000;
inline constexpr size_t kRegistryContextsMax = 1'000;
inline constexpr size_t kRegistrySizeMax = 256 * kMiB;

// This many requests may wait at a node, and as many at the leader.
inline constexpr size_t kRegistryRequestsMax = 4096;
// This counts the JSON values in a request.
inline constexpr size_t kRegistryBodyValuesMax = 50'000;
inline constexpr size_t kRegistryResponseSizeMax = 32 * kMiB;
// This counts the incompatibilities in a response.
inline constexpr size_t kRegistryMessagesMax = 20;
// A view of the registry gets this much at a time, but at least one batch.
inline constexpr size_t kRegistryFetchSizeMax = 256 * kKiB;

// A larger body is read in a job.
inline constexpr size_t kRegistryInlineBodySizeMax = 32 * kKiB;
// A larger list of schemas is written in a job.
inline constexpr size_t kRegistryInlineListSizeMax = 256 * kKiB;
// This applies to the toy format only. The real formats always take a job.
inline constexpr size_t kRegistryInlineWorkSizeMax = 8 * kKiB;

// This bounds the parsed schemas that a job keeps although it does not need them now.
inline constexpr size_t kSpareSchemasSizeMax = 16 * kMiB;
// This bounds all parsed schemas, however large the memory budget is.
inline constexpr size_t kSchemaCacheSizeMax = 256 * kMiB;

}  // namespace ottla::limits
