// A schema that can also encode and decode its values (data_type.h). Payloads are as core/coordinators/registry/schema.h says.
//
// `message` chooses among the messages of a Protobuf file, by the full name; empty means the first. Other formats
// ignore it.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "cluster/schema/data_type.h"
#include "core/coordinators/registry/schema.h"
#include "core/foundation/json/json.h"

namespace ottla {

// Reads the payloads of one schema as values of another. It is for one thread, and both schemas outlive it.
class Decoder {
 public:
  virtual ~Decoder() = default;
  // Values are nested at most limits::kValueDepthMax deep. The error names the field.
  virtual Result<void, std::string> decode(BytesView payload, ValueSink& sink) = 0;
};

class Codec : public Schema {
 public:
  // The type is valid as long as this schema.
  [[nodiscard]] virtual Result<const DataType*, std::string> data_type(std::string_view message) const = 0;
  // Decodes what `writer`, which has the same SchemaType, has written, into values of data_type(message).
  [[nodiscard]] virtual Result<std::unique_ptr<Decoder>, std::string> decoder(const Codec& writer,
                                                                              std::string_view message) const = 0;
  // Appends a value in plain JSON as a payload. The error names the field; `out` has a part of the payload then.
  virtual Result<void, std::string> encode(const JsonValue& value, std::string_view message,
                                           BytesBuffer& out) const = 0;
};

using CodecPtr = std::shared_ptr<const Codec>;

// SchemaParser::parse() for all three formats. The references are codecs; one of another type is an error.
Result<CodecPtr, std::string> parse_schema(SchemaType type, std::string_view text,
                                           std::span<const ResolvedReference> references = {});
// Returns parse_schema() as the SchemaParser interface that a broker uses.
const SchemaParser& schema_parser();

}  // namespace ottla
