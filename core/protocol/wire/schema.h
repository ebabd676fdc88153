// Messages as data. With these tables one interpreter can read, write, measure, print and compare any message, or make
// a random one.
//
// A struct is described by a Schema: its fields in order, tagged ones last, and a prototype with all defaults. A whole
// message (request, response or record) is a Message: a Schema with a name, versions and a key. To visit the members of
// a struct:
//
//   for (const Field& field : schema.all()) {
//     if (!field.versions.contains(version)) continue;
//     const void* member = field.in(structure);
//     ...                                       // field.array, else by field.kind; elements are element_size() apart
//   }
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>

#include "core/foundation/base/assert.h"
#include "core/protocol/wire/types.h"

namespace ottla::wire {

enum class Kind : uint8_t {
  boolean,
  int8,
  int16,
  uint16,
  int32,
  uint32,
  int64,
  float64,
  uuid,
  string,
  bytes,
  records,
  structure,
};

struct Schema;

// One member. It is kept small, because every decode reads the tables of all types in the message.
struct Field {
  const char* name;      // Kafka's name in camelCase, as in JSON
  const Schema* nested;  // for a structure, or for an array's elements
  uint16_t offset;
  Kind kind;  // for an array, the kind of its elements
  bool array : 1;
  bool nullable_type : 1;  // the member is a Nullable
  Secrecy secrecy;
  Versions versions;
  Versions null_versions;
  int16_t tag;  // -1 if the field is not tagged

  [[nodiscard]] constexpr bool tagged() const { return tag >= 0; }
  [[nodiscard]] const void* in(const void* structure) const {
    return static_cast<const std::byte*>(structure) + offset;
  }
  [[nodiscard]] void* in(void* structure) const { return static_cast<std::byte*>(structure) + offset; }
  // True if the member is a View: an array, a string, bytes or records.
  [[nodiscard]] constexpr bool is_view() const {
    return array || kind == Kind::string || kind == Kind::bytes || kind == Kind::records;
  }
  // True if the member is a pointer to the structure: a Nullable struct.
  [[nodiscard]] constexpr bool is_pointer() const { return nullable_type && !is_view(); }
  // The byte before a nullable struct that means null; 1 means that the struct follows. Kafka writes it as a varint in
  // a tagged field, so null is 0 there.
  [[nodiscard]] constexpr int8_t null_marker() const { return tagged() ? 0 : -1; }
  [[nodiscard]] bool null_in(const void* structure) const;
};
static_assert(sizeof(Field) == 32);

struct Schema {
  const char* name;  // "MetadataRequest", "Topic"
  const Field* fields;
  const void* prototype;
  // The size of the struct in memory.
  uint32_t size;
  uint16_t field_count;
  uint16_t tags_begin;     // index of the first tagged field
  uint16_t min_wire_size;  // the fewest bytes that one can take on the wire in any version; at least 1
  uint16_t alignment;

  [[nodiscard]] constexpr std::span<const Field> all() const { return {fields, field_count}; }
  [[nodiscard]] constexpr std::span<const Field> plain() const { return {fields, tags_begin}; }
  [[nodiscard]] constexpr std::span<const Field> tagged() const { return all().subspan(tags_begin); }
  [[nodiscard]] const Field* find(std::string_view field_name) const;
  void set_defaults(void* structure) const { std::memcpy(structure, prototype, size); }
};

struct Message {
  const Schema* schema;
  Versions versions;
  Versions flexible;
  int16_t key;          // the API's key, or the record's type
  RecordFamily family;  // for records only

  [[nodiscard]] const char* name() const { return schema->name; }
};

// The table of a message. OTTLA_WIRE_MESSAGE(M) in the message's .cc file defines it.
template <class M>
const Message& message_of();

// A whole message, which says which API or record it is.
template <class M>
concept WireMessage = requires { M::kApi; } || requires { M::kRecord; };

// --- values -------------------------------------------------------------------------------------------------------

// The size in memory of one value of this kind. `nested` is needed for structures.
constexpr size_t value_size(Kind kind, const Schema* nested) {
  switch (kind) {
    case Kind::boolean:
    case Kind::int8: return 1;
    case Kind::int16:
    case Kind::uint16: return 2;
    case Kind::int32:
    case Kind::uint32: return 4;
    case Kind::int64:
    case Kind::float64: return 8;
    case Kind::uuid: return sizeof(Uuid);
    case Kind::string:
    case Kind::bytes:
    case Kind::records: return sizeof(View);
    case Kind::structure: return nested->size;
  }
  return 0;
}
// The distance between two elements of an array in memory.
constexpr size_t element_size(const Field& field) { return value_size(field.kind, field.nested); }

// Copies the value of a member or element. The interpreter knows its type only by its kind.
template <class T>
T value_at(const void* from) {
  T value;
  std::memcpy(&value, from, sizeof value);
  return value;
}
template <class T>
void set_value(void* to, T value) {
  std::memcpy(to, &value, sizeof value);
}
inline View view_at(const void* member) { return value_at<View>(member); }
inline void set_null_view(void* member) {
  View view;
  view.count = View::kNull;
  set_value(member, view);
}
inline const void* pointee_at(const void* member) { return value_at<const void*>(member); }
inline const void* element_at(View view, size_t size, size_t index) {
  return static_cast<const std::byte*>(view.data) + size * index;
}

inline bool Field::null_in(const void* structure) const {
  if (!nullable_type) return false;
  return is_view() ? view_at(in(structure)).count == View::kNull : pointee_at(in(structure)) == nullptr;
}

}  // namespace ottla::wire
