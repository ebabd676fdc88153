#include "cluster/schema/avro/payload_reader.h"

#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::avro {

bool PayloadReader::skip(const Type& type) {
  bool boolean = false;
  int64_t integer = 0;
  float single = 0;
  double real = 0;
  size_t index = 0;
  BytesView bytes;
  std::string_view text;
  switch (type.kind) {
    case Kind::null: return true;
    case Kind::boolean: return read_boolean(boolean);
    case Kind::int32: return read_int(integer);
    case Kind::int64: return read_long(integer);
    case Kind::float32: return read_real(single);
    case Kind::float64: return read_real(real);
    case Kind::bytes:
    case Kind::fixed: return read_bytes(type, bytes);
    case Kind::string: return read_text(type, text);
    case Kind::enumeration: return read_index(type, index);
    case Kind::choice: return read_index(type, index) && skip(*type.children[index]);
    case Kind::array:
    case Kind::map: return read_collection(type, [&](std::string_view) { return skip(*type.children[0]); });
    case Kind::record: break;
  }
  return read_record(type, [&] {
    for (const Field& field : type.fields) {
      if (!skip(*field.type)) return fault_.in_field(field.name);
    }
    return true;
  });
}

bool PayloadReader::refuse_index(const Type& type, int64_t index) {
  return fault_.set("has the index " + std::to_string(index) + "; expects one below " +
                    std::to_string(type.indexes.size()) + " for the " + describe(type));
}

bool PayloadReader::refuse_depth() {
  return fault_.set("is nested too deeply; expects at most " + std::to_string(limits::kValueDepthMax) + " levels");
}

bool PayloadReader::refuse_count() {
  if (budget_ != nullptr) budget_->note_costly_payload();
  return fault_.set("has too many values; expects at most " + std::to_string(limits::kAvroValuesBase) + ", and " +
                    std::to_string(limits::kAvroValuesPerByteMax) + " more for each byte of the payload");
}

bool PayloadReader::refuse_rest() {
  return fault_.set("ends before the payload does; bytes left over: " + std::to_string(left()));
}

}  // namespace ottla::avro
