// Limits on schemas and payloads in Avro, Protobuf and JSON Schema (cluster/schema).
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// This counts the records, lists and maps inside each other in a payload.
inline constexpr size_t kValueDepthMax = 200;
// Converting a decimal takes quadratic time. The size in bytes holds that many digits.
inline constexpr int32_t kDecimalDigitsMax = 1000;
inline constexpr size_t kDecimalSizeMax = 416;

// A name includes its namespace, which many names may inherit.
inline constexpr size_t kAvroNameSizeMax = 512;
// This counts the types in all references of a schema.
inline constexpr size_t kAvroReferencedTypesMax = 200'000;
// This bounds the steps to encode a value, or to compare two schemas.
inline constexpr size_t kAvroStepsMax = 4'000'000;
inline constexpr size_t kAvroIncompatibilitiesMax = 100;
// Any payload may have this many fields and items, and more for each of its bytes.
inline constexpr size_t kAvroValuesBase = 1000;
inline constexpr size_t kAvroValuesPerByteMax = 64;

// This counts messages inside each other. libprotobuf accepts 31.
inline constexpr size_t kProtobufDepthMax = 30;
// This counts messages inside each other in an option's value.
inline constexpr size_t kProtobufOptionDepthMax = 16;
// This counts the open brackets of all kinds in a text, and has room for the two depths above.
inline constexpr size_t kProtobufBracketDepthMax = 128;
// This bounds a full name.
inline constexpr size_t kProtobufNameSizeMax = 512;
// This counts the reserved ranges and extension ranges of a message or an enum.
inline constexpr size_t kProtobufRangesMax = 1000;
// These bound the files that a schema imports, directly or not, and the size of their descriptors.
inline constexpr size_t kProtobufImportsMax = 500;
inline constexpr size_t kProtobufImportsSizeMax = 4 * kMiB;
inline constexpr size_t kProtobufIncompatibilitiesMax = 100;
// A reference may bring its own descriptor.proto, whose binary form has at most this size.
inline constexpr size_t kProtobufOptionsFileSizeMax = 32 * kKiB;
// A decoder passes on absent fields, too. A payload may have this many fields, and more for each of its bytes.
inline constexpr size_t kProtobufFieldsMin = 1'000'000;
inline constexpr size_t kProtobufFieldsPerByte = 64;

// This counts the subschemas of a schema and of its references.
inline constexpr size_t kJsonSchemaNodesMax = 100'000;
// This counts a schema and all that it references, in any way.
inline constexpr size_t kJsonSchemaDocumentsMax = 256;
// This bounds an $id, which nested ids inherit.
inline constexpr size_t kJsonSchemaUrlSizeMax = 2 * kKiB;
// These count subschemas inside each other, while validating and while comparing two schemas.
inline constexpr size_t kJsonSchemaDepthMax = 640;
inline constexpr size_t kJsonSchemaProofDepthMax = 100;
// This bounds the steps to compare two schemas, or to derive a type.
inline constexpr size_t kJsonSchemaStepsMax = 10'000'000;
// Any payload may take this many steps to validate or decode, and more for each of its bytes.
inline constexpr size_t kJsonSchemaStepsPerPayload = 20'000;
inline constexpr size_t kJsonSchemaStepsPerByte = 128;
// A check lists at most this many incompatibilities.
inline constexpr size_t kJsonSchemaMessagesMax = 100;
// This bounds a pattern's text plus its counts {n}, because compiling takes quadratic time.
inline constexpr size_t kJsonSchemaPatternSizeMax = 8 * kKiB;
// RE2 gets the first amount of memory for a pattern, and the second if the pattern does not fit. The third is for all
// patterns of a schema and its references.
inline constexpr size_t kJsonSchemaPatternMemoryMin = 128 * kKiB;
inline constexpr size_t kJsonSchemaPatternMemoryMax = 2 * kMiB;
inline constexpr size_t kJsonSchemaPatternsMemoryMax = 64 * kMiB;

}  // namespace ottla::limits
