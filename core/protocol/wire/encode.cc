// The half of the interpreter that writes, a mirror of decode.cc. The cursor is an argument and a result; null means
// that writing failed. Space is reserved piece by piece, so that a message is walked only once.
#include <algorithm>
#include <bit>
#include <string_view>

#include "core/foundation/base/endian.h"
#include "core/foundation/base/varint.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/limits/units.h"
#include "core/foundation/model/limits/wire.h"
#include "core/protocol/wire/codec.h"
#include "core/protocol/wire/tags.h"

namespace ottla::wire {
namespace {

using Cursor = uint8_t*;
using Code = Error::Code;

struct EncodeState {
  BytesBuffer& out;
  Cursor end;  // the end of the memory that `out` has
  std::vector<Gap>* gaps;
  std::vector<int16_t>* error_codes;
  Version version;
  size_t begin;  // where the message begins in `out`
  size_t size_max;
  bool too_large;
  Error error;
};

[[gnu::cold, gnu::noinline]] Cursor fail(EncodeState& w, Cursor at, Code code) {
  w.error = {code, static_cast<uint32_t>(at - w.out.data()), nullptr, nullptr};
  return nullptr;
}

[[gnu::cold, gnu::noinline]] Cursor fail_in(EncodeState& w, const Schema& schema, const Field& field) {
  if (w.error.field == nullptr) {
    w.error.structure = schema.name;
    w.error.field = field.name;
  }
  return nullptr;
}

[[gnu::cold, gnu::noinline]] Cursor grow(EncodeState& w, Cursor at, size_t size) {
  const auto used = static_cast<size_t>(at - w.out.data());
  w.too_large = used + size - w.begin > w.size_max;
  w.out.resize(used);  // growing copies only the bytes that count as written
  // A message that is too large is only noticed at the end of an element.
  w.out.reserve(w.too_large ? used + size + limits::kMiB
                            : std::max(used + size, std::min(w.out.capacity() * 2, w.begin + w.size_max)));
  w.end = w.out.data() + w.out.capacity();
  return w.out.data() + used;
}

// Kafka names them errorCode, partitionErrorCode and so on.
[[gnu::noinline]] void note_if_error_code(EncodeState& w, const Field& field, int16_t value) {
  if (std::string_view(field.name).ends_with("rrorCode")) w.error_codes->push_back(value);
}

inline Cursor reserve(EncodeState& w, Cursor at, size_t size) {
  return static_cast<size_t>(w.end - at) >= size ? at : grow(w, at, size);
}

inline Cursor put_varint(EncodeState& w, Cursor at, uint32_t value) {
  at = reserve(w, at, kVarintMax);
  return at + write_unsigned_varint(at, value);
}

template <class T>
inline Cursor put_number(EncodeState& w, Cursor at, T value) {
  at = reserve(w, at, sizeof value);
  store_be(at, value);
  return at + sizeof value;
}

// Writes a length or count. kNull means null: it becomes 0 when 1 is added.
template <bool flexible, class Width>
inline Cursor put_length(EncodeState& w, Cursor at, uint32_t length) {
  if constexpr (flexible) return put_varint(w, at, length + 1);
  return put_number(w, at, static_cast<Width>(length));
}

template <bool flexible, class Width>
inline Cursor put_bytes(EncodeState& w, Cursor at, View view, bool nullable) {
  if (view.count == View::kNull) {
    return nullable ? put_length<flexible, Width>(w, at, View::kNull) : fail(w, at, Code::unexpected_null);
  }
  if constexpr (!flexible && sizeof(Width) == 2) {
    if (view.count > limits::kStringSizeMax) return fail(w, at, Code::string_too_long);
  }
  at = put_length<flexible, Width>(w, at, view.count);
  if (view.count == 0) return at;
  at = reserve(w, at, view.count);
  std::memcpy(at, view.data, view.count);
  return at + view.count;
}

template <bool flexible>
Cursor put_records(EncodeState& w, Cursor at, View view, bool nullable) {
  const bool there = view.count != View::kNull && view.count > 0;
  if (w.gaps == nullptr || !there || (view.data != nullptr && view.count < limits::kSliceSizeMin)) {
    OTTLA_ASSERT(!there || view.data != nullptr, view.count);
    return put_bytes<flexible, int32_t>(w, at, view, nullable);
  }
  at = put_length<flexible, int32_t>(w, at, view.count);
  Gap gap{static_cast<size_t>(at - w.out.data()), {}};
  static_cast<View&>(gap.records) = view;
  w.gaps->push_back(gap);
  return at;
}

template <bool flexible>
Cursor put_struct(EncodeState& w, Cursor at, const Schema& schema, const void* structure);

template <class T>
Cursor put_numbers(EncodeState& w, Cursor at, View view) {
  at = reserve(w, at, sizeof(T) * view.count);
  const T* numbers = static_cast<const T*>(view.data);
  for (uint32_t i = 0; i < view.count; ++i) store_be(at + sizeof(T) * i, numbers[i]);
  return at + sizeof(T) * view.count;
}

template <bool flexible>
Cursor put_elements(EncodeState& w, Cursor at, const Field& field, View view) {
  const size_t size = element_size(field);
  switch (field.kind) {
    case Kind::boolean:
    case Kind::int8:
    case Kind::uuid:
      at = reserve(w, at, size * view.count);
      if (view.count > 0) std::memcpy(at, view.data, size * view.count);
      return at + size * view.count;
    case Kind::int16:
    case Kind::uint16: return put_numbers<uint16_t>(w, at, view);
    case Kind::int32:
    case Kind::uint32: return put_numbers<uint32_t>(w, at, view);
    case Kind::int64:
    case Kind::float64: return put_numbers<uint64_t>(w, at, view);
    case Kind::string:
      for (uint32_t i = 0; i < view.count && at != nullptr; ++i) {
        if (w.too_large) [[unlikely]]
          return fail(w, at, Code::frame_size);
        at = put_bytes<flexible, int16_t>(w, at, view_at(element_at(view, size, i)), false);
      }
      return at;
    case Kind::bytes:
    case Kind::records:
      for (uint32_t i = 0; i < view.count && at != nullptr; ++i) {
        if (w.too_large) [[unlikely]]
          return fail(w, at, Code::frame_size);
        at = put_bytes<flexible, int32_t>(w, at, view_at(element_at(view, size, i)), false);
      }
      return at;
    case Kind::structure:
      for (uint32_t i = 0; i < view.count && at != nullptr; ++i) {
        if (w.too_large) [[unlikely]]
          return fail(w, at, Code::frame_size);
        at = put_struct<flexible>(w, at, *field.nested, element_at(view, size, i));
      }
      return at;
  }
  OTTLA_UNREACHABLE("a kind of element");
}

template <bool flexible>
Cursor put_array(EncodeState& w, Cursor at, const Field& field, View view) {
  if (view.count == View::kNull && !field.null_versions.contains(w.version)) return fail(w, at, Code::unexpected_null);
  at = put_length<flexible, int32_t>(w, at, view.count);
  return view.count == View::kNull ? at : put_elements<flexible>(w, at, field, view);
}

template <bool flexible>
Cursor put_nullable_struct(EncodeState& w, Cursor at, const Field& field, const void* pointee) {
  const bool nullable = field.null_versions.contains(w.version);
  if (pointee == nullptr) return nullable ? put_number(w, at, field.null_marker()) : fail(w, at, Code::unexpected_null);
  if (nullable) at = put_number<int8_t>(w, at, 1);
  return put_struct<flexible>(w, at, *field.nested, pointee);
}

template <bool flexible>
inline Cursor put_value(EncodeState& w, Cursor at, const Field& field, const void* member) {
  if (field.array) return put_array<flexible>(w, at, field, view_at(member));
  switch (field.kind) {
    case Kind::boolean:
    case Kind::int8: return put_number(w, at, value_at<int8_t>(member));
    case Kind::int16:
      if (value_at<int16_t>(member) != 0 && w.error_codes != nullptr) [[unlikely]]
        note_if_error_code(w, field, value_at<int16_t>(member));
      [[fallthrough]];
    case Kind::uint16: return put_number(w, at, value_at<uint16_t>(member));
    case Kind::int32:
    case Kind::uint32: return put_number(w, at, value_at<uint32_t>(member));
    case Kind::int64:
    case Kind::float64: return put_number(w, at, value_at<uint64_t>(member));
    case Kind::uuid:
      at = reserve(w, at, sizeof(Uuid));
      std::memcpy(at, member, sizeof(Uuid));
      return at + sizeof(Uuid);
    case Kind::string:
      return put_bytes<flexible, int16_t>(w, at, view_at(member), field.null_versions.contains(w.version));
    case Kind::bytes:
      return put_bytes<flexible, int32_t>(w, at, view_at(member), field.null_versions.contains(w.version));
    case Kind::records: return put_records<flexible>(w, at, view_at(member), field.null_versions.contains(w.version));
    case Kind::structure:
      if (field.nullable_type) return put_nullable_struct<flexible>(w, at, field, pointee_at(member));
      return put_struct<flexible>(w, at, *field.nested, member);
  }
  OTTLA_UNREACHABLE("a kind of field");
}

Cursor put_tags(EncodeState& w, Cursor at, const Schema& schema, const void* structure) {
  const auto tagged = schema.tagged();
  uint32_t written = 0;  // one bit for each field
  for (size_t i = 0; i < tagged.size(); ++i) {
    if (is_written_tag(tagged[i], schema, structure, w.version)) written |= uint32_t{1} << i;
  }
  at = put_varint(w, at, static_cast<uint32_t>(std::popcount(written)));
  for (; written != 0; written &= written - 1) {
    const Field& field = tagged[static_cast<size_t>(std::countr_zero(written))];
    at = put_varint(w, at, static_cast<uint32_t>(field.tag));
    at = put_varint(w, at, static_cast<uint32_t>(tagged_size(field, structure, w.version)));
    at = put_value<true>(w, at, field, field.in(structure));
    if (at == nullptr) return fail_in(w, schema, field);
  }
  return at;
}

template <bool flexible>
Cursor put_struct(EncodeState& w, Cursor at, const Schema& schema, const void* structure) {
  for (const Field& field : schema.plain()) {
    if (!field.versions.contains(w.version)) continue;
    at = put_value<flexible>(w, at, field, field.in(structure));
    if (at == nullptr) [[unlikely]]
      return fail_in(w, schema, field);
  }
  if constexpr (flexible) {
    at = schema.tagged().empty() ? put_number<uint8_t>(w, at, 0) : put_tags(w, at, schema, structure);
  }
  return at;
}

}  // namespace

Result<void, Error> encode(const Message& message, const void* structure, Version version, BytesBuffer& out,
                           std::vector<Gap>* gaps, std::vector<int16_t>* error_codes, size_t size_max) {
  OTTLA_ASSERT(message.versions.contains(version), message.name(), version);
  const size_t size_before = out.size();
  const size_t gaps_before = gaps == nullptr ? 0 : gaps->size();
  EncodeState w{out, out.data() + out.capacity(), gaps, error_codes, version, size_before, size_max, false, {}};
  Cursor begin = reserve(w, out.data() + size_before, 1);
  Cursor at = message.flexible.contains(version) ? put_struct<true>(w, begin, *message.schema, structure)
                                                 : put_struct<false>(w, begin, *message.schema, structure);
  if (at != nullptr && w.too_large) at = fail(w, at, Code::frame_size);
  if (at == nullptr) {
    out.resize(size_before);
    if (gaps != nullptr) gaps->resize(gaps_before);
    return Failure(w.error);
  }
  out.resize(static_cast<size_t>(at - out.data()));
  return {};
}

}  // namespace ottla::wire
