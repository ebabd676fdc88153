// Reads and writes whole messages. One interpreter does it for every API and record, driven by their tables.
//
// Each function exists twice: for a struct, and for a Message with an untyped pointer to such a struct, which suits
// loops over the registry. The version must be one of the message's. Code that reads a version from the wire must check
// it first, because the codec cannot decide how to respond to an unknown one.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/json_writer.h"
#include "core/foundation/base/result.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/protocol/wire/arena.h"
#include "core/protocol/wire/schema.h"

namespace ottla::wire {

// An error in a message: what was wrong, and where. The texts are those of the tables and have static lifetime. Nothing
// is allocated until text() is called.
struct Error {
  enum class Code : uint8_t {
    truncated,        // the input ends before the value does
    trailing_bytes,   // there are bytes after the last field
    unexpected_null,  // null, which this version does not allow
    length,           // a negative length other than -1
    count,            // more elements or tags than fit into the remaining bytes
    varint,           // longer than 5 bytes, or larger than 32 bits
    marker,           // the byte before a nullable struct means neither null nor a struct
    tag_size,         // a tagged field's value does not end where its size says
    tags,             // more unknown tagged fields than limits/wire.h allows
    memory,           // the structs would take more memory than limits/wire.h allows for these bytes
    string_too_long,  // when writing: more than 32,767 bytes, in a version that counts them in 16 bits
    frame_size,       // negative, or more than the limit
    frame_version,    // the record has an unknown kind of frame
    unknown_version,  // the record has no such version
    unknown_record,   // the record has an unknown type, or not the expected one
    elements,         // more elements in all arrays than the caller accepts
  };

  Code code;
  // The position of the invalid byte, counted from the start of the input.
  uint32_t position;
  const char* structure;  // "Topic"; null if the error is not in a field
  const char* field;      // "topicId"

  [[nodiscard]] std::string text() const;  // "byte 17, Topic.topicId: cut off"
};

// Reads one message that fills `bytes`. The views in `out` point into `bytes` and `arena`. Any input gives a message or
// an error, in time and memory bounded by its size. After an error, do not use `out`.
Result<void, Error> decode(const Message& message, BytesView bytes, Version version, Arena& arena, void* out);
// Reads a message at the start of `bytes`, and returns its size. `elements_max` limits the elements of all its arrays
// together, for callers that have work with each of them.
Result<size_t, Error> decode_prefix(const Message& message, BytesView bytes, Version version, Arena& arena, void* out,
                                    size_t elements_max = SIZE_MAX);

// A position in the output of encode() where the sender inserts records without copying them.
struct Gap {
  size_t position;  // the number of output bytes before the gap
  Records records;
};

// Appends the message to `out`. If `gaps` is given, records of kSliceSizeMin bytes and more are left out and noted
// there in order. The sender inserts them, from memory or from a file. Without `gaps`, all records must be in memory.
// Fails with unexpected_null or string_too_long, or with frame_size if `out` would have to grow for more than `size_max`
// bytes. Then it leaves `out` and `gaps` unchanged.
//
// A field that the version does not have is dropped, whatever its value. A client must check that it asks for nothing
// that the version cannot express.
//
// If `error_codes` is given, the message's error codes other than 0 are appended to it, at whatever depth they are.
Result<void, Error> encode(const Message& message, const void* structure, Version version, BytesBuffer& out,
                           std::vector<Gap>* gaps = nullptr, std::vector<int16_t>* error_codes = nullptr,
                           size_t size_max = limits::kMessageSizeMax);

// The number of bytes that encode() would append, including the gaps.
size_t encoded_size(const Message& message, const void* structure, Version version);

// Writes one JSON object with the names of Kafka's definitions, as Kafka's own converters print it. Fields that the
// version does not have are left out, and so are tagged fields at their default. Ids are text and bytes are base64.
// Records are base64 too, or the number of their bytes if they are not in memory.
void write_json(const Message& message, const void* structure, Version version, JsonWriter& json);

// Whether all fields are equal, in any version. Doubles are compared by their bits.
bool equal(const Schema& schema, const void* a, const void* b);
// Compares one member of two structs.
bool equal_member(const Field& field, const void* structure_a, const void* structure_b);

template <WireMessage M>
Result<void, Error> decode(BytesView bytes, Version version, Arena& arena, M& out) {
  return decode(message_of<M>(), bytes, version, arena, static_cast<void*>(&out));
}
template <WireMessage M>
Result<void, Error> encode(const M& structure, Version version, BytesBuffer& out, std::vector<Gap>* gaps = nullptr) {
  return encode(message_of<M>(), static_cast<const void*>(&structure), version, out, gaps);
}
template <WireMessage M>
size_t encoded_size(const M& structure, Version version) {
  return encoded_size(message_of<M>(), static_cast<const void*>(&structure), version);
}
template <WireMessage M>
void write_json(const M& structure, Version version, JsonWriter& json) {
  write_json(message_of<M>(), static_cast<const void*>(&structure), version, json);
}
template <WireMessage M>
bool equal(const M& a, const M& b) {
  return equal(*message_of<M>().schema, static_cast<const void*>(&a), static_cast<const void*>(&b));
}

}  // namespace ottla::wire
