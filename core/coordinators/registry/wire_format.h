// Reads which schema a record names, in Confluent's wire format. A key or value begins with the byte 0 and the schema's
// id in four bytes. Alternatively, a record header has the byte 1 and the schema's GUID, and the key or value has no
// prefix.
#pragma once

#include <algorithm>
#include <optional>
#include <string_view>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/uuid.h"

namespace ottla {

inline constexpr std::string_view kKeySchemaHeader = "__key_schema_id";
inline constexpr std::string_view kValueSchemaHeader = "__value_schema_id";
inline constexpr size_t kSchemaPrefixSize = 5;

struct FramedPayload {
  int32_t id = 0;
  // If the GUID is set, `id` is meaningless.
  std::optional<Uuid> guid{};
  // If a record header names the schema, Protobuf's message indexes follow the id or GUID in that header. They belong
  // in front of the payload.
  BytesView indexes{};
  BytesView payload{};
};

// `header` is the value of the record's last schema header for this key or value, if it has one. Returns nothing if the
// record names no schema.
inline std::optional<FramedPayload> read_schema_frame(BytesView bytes, std::optional<BytesView> header) {
  FramedPayload framed;
  const BytesView prefix = header.value_or(bytes);
  const size_t size = !prefix.empty() && prefix[0] == 1 ? 1 + sizeof(Uuid) : kSchemaPrefixSize;
  if (prefix.size() < size || prefix[0] > 1) return std::nullopt;
  if (prefix[0] == 1) {
    std::copy_n(prefix.data() + 1, sizeof(Uuid), framed.guid.emplace().bytes.begin());
  } else {
    framed.id = static_cast<int32_t>(uint32_t{prefix[1]} << 24 | uint32_t{prefix[2]} << 16 | uint32_t{prefix[3]} << 8 |
                                     prefix[4]);
  }
  if (header.has_value()) framed.indexes = prefix.from(size);
  framed.payload = header.has_value() ? bytes : bytes.from(size);
  return framed;
}

}  // namespace ottla
