// Protobuf's binary encoding.
#pragma once

#include <bit>
#include <cstring>

#include "cluster/schema/protobuf/library.h"
#include "core/foundation/base/bytes.h"
#include "core/foundation/base/varint.h"
#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::protobuf {

enum class WireType : uint8_t { varint, fixed64, bytes, group, group_end, fixed32 };

__extension__ using Integer = __int128;  // holds the values of all integer types

constexpr WireType wire_type(FieldType type) {
  switch (type) {
    case FieldType::TYPE_DOUBLE:
    case FieldType::TYPE_FIXED64:
    case FieldType::TYPE_SFIXED64: return WireType::fixed64;
    case FieldType::TYPE_FLOAT:
    case FieldType::TYPE_FIXED32:
    case FieldType::TYPE_SFIXED32: return WireType::fixed32;
    case FieldType::TYPE_STRING:
    case FieldType::TYPE_BYTES:
    case FieldType::TYPE_MESSAGE: return WireType::bytes;
    case FieldType::TYPE_GROUP: return WireType::group;
    default: return WireType::varint;
  }
}

// Whether its values are `bits`, and can be packed.
constexpr bool is_number(FieldType type) {
  return wire_type(type) != WireType::bytes && wire_type(type) != WireType::group;
}

// The first of the types that can read each other's values.
constexpr FieldType wire_class(FieldType type) {
  switch (type) {
    case FieldType::TYPE_INT64:
    case FieldType::TYPE_UINT32:
    case FieldType::TYPE_UINT64:
    case FieldType::TYPE_BOOL:
    case FieldType::TYPE_ENUM: return FieldType::TYPE_INT32;
    case FieldType::TYPE_SINT64: return FieldType::TYPE_SINT32;
    case FieldType::TYPE_SFIXED32: return FieldType::TYPE_FIXED32;
    case FieldType::TYPE_SFIXED64: return FieldType::TYPE_FIXED64;
    case FieldType::TYPE_BYTES: return FieldType::TYPE_STRING;
    default: return type;
  }
}

// The value of an integer, a bool or an enum.
constexpr Integer integer_of(FieldType type, uint64_t bits) {
  switch (type) {
    case FieldType::TYPE_INT32:
    case FieldType::TYPE_SFIXED32:
    case FieldType::TYPE_ENUM: return static_cast<int32_t>(bits);
    case FieldType::TYPE_INT64:
    case FieldType::TYPE_SFIXED64: return static_cast<int64_t>(bits);
    case FieldType::TYPE_UINT32:
    case FieldType::TYPE_FIXED32: return static_cast<uint32_t>(bits);
    case FieldType::TYPE_SINT32: return unzigzag(static_cast<uint32_t>(bits));
    case FieldType::TYPE_SINT64: return unzigzag(bits);
    case FieldType::TYPE_BOOL: return bits != 0 ? 1 : 0;
    default: return bits;
  }
}

constexpr uint64_t bits_of(FieldType type, Integer value) {
  return wire_class(type) == FieldType::TYPE_SINT32 ? zigzag(static_cast<int64_t>(value))
                                                    : static_cast<uint64_t>(value);
}

constexpr bool fits(FieldType type, Integer value) { return integer_of(type, bits_of(type, value)) == value; }

inline std::string integer_text(Integer value) {
  return value < 0 ? std::to_string(static_cast<int64_t>(value)) : std::to_string(static_cast<uint64_t>(value));
}

// Returns the value of a float or a double from its bits on the wire.
constexpr double real_of(FieldType type, uint64_t bits) {
  return type == FieldType::TYPE_FLOAT ? std::bit_cast<float>(static_cast<uint32_t>(bits))
                                       : std::bit_cast<double>(bits);
}

constexpr uint64_t real_bits(FieldType type, double value) {
  return type == FieldType::TYPE_FLOAT ? std::bit_cast<uint32_t>(static_cast<float>(value))
                                       : std::bit_cast<uint64_t>(value);
}

struct WireField {
  uint32_t number = 0;
  WireType type = WireType::varint;
  uint64_t bits = 0;
  // For a group, the bytes are what lies between its start and end tags.
  BytesView bytes{};
};

// Reads the fields of a message, or the numbers of a packed field. Errors begin with `name`.
class WireReader {
 public:
  WireReader(BytesView bytes, std::string_view name) : at_(bytes.begin()), end_(bytes.end()), name_(name) {}

  [[nodiscard]] bool at_end() const { return at_ == end_; }

  WireField field() {
    const WireField found = next(0);
    if (found.type == WireType::group_end) refuse({name_, " has the end of a group that has not begun"});
    return found;
  }

  uint64_t number(WireType type) {
    if (type == WireType::varint) return varint();
    uint64_t bits = 0;
    const BytesView bytes = take(type == WireType::fixed32 ? 4 : 8);
    std::memcpy(&bits, bytes.data(), bytes.size());
    return bits;
  }

 private:
  uint64_t varint() {
    if (at_ != end_ && *at_ < 0x80) return *at_++;
    const auto read = read_base128<uint64_t, kVarlongMax>(at_, static_cast<size_t>(end_ - at_));
    if (read.used == 0) refuse({name_, " has a varint that is cut off or has more than 64 bits"});
    at_ += read.used;
    return read.value;
  }

  BytesView take(uint64_t size) {
    if (size > static_cast<size_t>(end_ - at_)) refuse({name_, " ends inside a value"});
    at_ += size;
    return {at_ - size, size};
  }

  WireField next(size_t depth) {
    const uint64_t tag = varint();
    if (tag < 8 || tag > UINT32_MAX || (tag & 7) > 5) refuse({name_, " has bytes that are not a field tag"});
    WireField found{static_cast<uint32_t>(tag >> 3), static_cast<WireType>(tag & 7)};
    if (found.type == WireType::bytes) {
      found.bytes = take(varint());
    } else if (found.type == WireType::group) {
      found.bytes = group(found.number, depth + 1);
    } else if (found.type != WireType::group_end) {
      found.bits = number(found.type);
    }
    return found;
  }

  [[gnu::noinline]] BytesView group(uint32_t field_number, size_t depth) {
    if (depth > limits::kValueDepthMax) refuse({name_, " has groups that are nested too deeply"});
    for (const uint8_t* const start = at_;;) {
      const BytesView content(start, static_cast<size_t>(at_ - start));
      const WireField inner = next(depth);
      if (inner.type != WireType::group_end) continue;
      if (inner.number != field_number) refuse({name_, " has a group that ends with another field's number"});
      return content;
    }
  }

  const uint8_t* at_;
  const uint8_t* end_;
  std::string_view name_;
};

inline void put_number(BytesBuffer& out, WireType type, uint64_t bits) {
  uint8_t bytes[kVarlongMax];
  std::memcpy(bytes, &bits, sizeof bits);
  out.append({bytes, type == WireType::varint ? write_base128(bytes, bits) : type == WireType::fixed32 ? 4 : 8});
}

inline void put_tag(BytesBuffer& out, int number, WireType type) {
  put_number(out, WireType::varint, static_cast<uint64_t>(number) << 3 | static_cast<uint64_t>(type));
}

inline void put_field(BytesBuffer& out, int number, FieldType type, uint64_t bits) {
  put_tag(out, number, wire_type(type));
  put_number(out, wire_type(type), bits);
}

inline void put_bytes(BytesBuffer& out, int number, BytesView bytes) {
  put_tag(out, number, WireType::bytes);
  put_number(out, WireType::varint, bytes.size());
  out.append(bytes);
}

// Writes a group, or a field with a length. `put_content` appends what is inside.
template <class Put>
void put_nested(BytesBuffer& out, int number, WireType type, const Put& put_content) {
  put_tag(out, number, type);
  if (type == WireType::group) {
    put_content();
    return put_tag(out, number, WireType::group_end);
  }
  const size_t start = out.size();
  out.append(uint8_t{0});
  put_content();
  const size_t size = out.size() - start - 1;
  if (const size_t more = base128_size(size) - 1; more > 0) {
    out.extend(more);
    std::memmove(out.data() + start + 1 + more, out.data() + start + 1, size);
  }
  write_base128(out.data() + start, size);
}

}  // namespace ottla::protobuf
