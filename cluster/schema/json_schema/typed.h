// The DataType of a JSON Schema, and the decoder that reads payloads by it.
//
//   an object with `properties`                 record; a property that is not required is a choice with null
//   an object with only additionalProperties    map
//   an array                                    list; of json if it is a tuple
//   integer, number, string, boolean            int64 (uint64 if its bounds need that), float64, string, boolean
//   the formats date-time and date              timestamp in microseconds, date
//   one of these, or null                       choice
//   all else                                    json
//
// A record leaves out the members that its schema says nothing about, as an Avro reader does. Who wants all of a value
// takes the payload, which is JSON already.
#pragma once

#include "cluster/schema/codec.h"
#include "cluster/schema/json_schema/graph.h"

namespace ottla::json_schema {

// All types in a Types are of this kind. A choice has the branches null and the value, in this order.
struct Type : DataType {
  // Only a record has field indexes and defaults.
  std::map<std::string_view, size_t> field_indexes{};
  std::vector<const JsonValue*> defaults{};  // null where there is none
};

struct Types {
  std::deque<Type> all;
  const Type* root = nullptr;
};

// The graph outlives the result, and that outlives its decoders.
Result<std::unique_ptr<const Types>, std::string> make_types(const Graph& graph);
std::unique_ptr<Decoder> make_decoder(const Type& type);

Result<JsonValue, std::string> parse_payload(BytesView payload, SchemaBudget* budget = nullptr);

}  // namespace ottla::json_schema
