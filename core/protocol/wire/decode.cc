// The half of the interpreter that reads.
#include <algorithm>

#include "core/foundation/model/limits/wire.h"
#include "core/protocol/wire/reading.h"

namespace ottla::wire {
namespace decoding {
namespace {

template <bool flexible>
Cursor read_struct(DecodeState& r, Cursor at, const Schema& schema, void* out);

// The fewest bytes of one value of this kind.
template <bool flexible>
size_t min_wire_size(const Field& field) {
  switch (field.kind) {
    case Kind::structure: return field.nested->min_wire_size;
    case Kind::string: return flexible ? 1 : 2;
    case Kind::bytes:
    case Kind::records: return flexible ? 1 : 4;
    default: return element_size(field);
  }
}

// Reads `count` elements into `to`. The caller has checked that numbers are complete.
template <bool flexible>
Cursor read_elements(DecodeState& r, Cursor at, const Field& field, uint32_t count, std::byte* to) {
  const size_t size = element_size(field);
  switch (field.kind) {
    case Kind::boolean:
      for (uint32_t i = 0; i < count; ++i) set_value(to + i, at[i] != 0);
      return at + count;
    case Kind::int8: std::memcpy(to, at, count); return at + count;
    case Kind::uuid: std::memcpy(to, at, count * sizeof(Uuid)); return at + count * sizeof(Uuid);
    case Kind::int16:
    case Kind::uint16: copy_numbers<uint16_t>(at, count, to); return at + size * count;
    case Kind::int32:
    case Kind::uint32: copy_numbers<uint32_t>(at, count, to); return at + size * count;
    case Kind::int64:
    case Kind::float64: copy_numbers<uint64_t>(at, count, to); return at + size * count;
    case Kind::string:
      for (uint32_t i = 0; i < count && at != nullptr; ++i)
        at = read_bytes<flexible, int16_t>(r, at, false, to + size * i);
      return at;
    case Kind::bytes:
    case Kind::records:
      for (uint32_t i = 0; i < count && at != nullptr; ++i)
        at = read_bytes<flexible, int32_t>(r, at, false, to + size * i);
      return at;
    case Kind::structure:
      for (uint32_t i = 0; i < count && at != nullptr; ++i) {
        field.nested->set_defaults(to + size * i);
        at = read_struct<flexible>(r, at, *field.nested, to + size * i);
      }
      return at;
  }
  OTTLA_UNREACHABLE("a kind of element");
}

template <bool flexible>
Cursor read_array(DecodeState& r, Cursor at, const Field& field, void* to) {
  const Number length = read_length<flexible, int32_t>(r, at);
  if (length.at == nullptr) return nullptr;
  if (length.value == View::kNull) {
    if (!field.null_versions.contains(r.version)) return fail(r, at, Code::unexpected_null);
    set_null_view(to);
    return length.at;
  }
  // A wrong count is refused before any memory is taken for it.
  const uint64_t count = length.value;
  if (count * min_wire_size<flexible>(field) > left(r, length.at)) return fail(r, at, Code::count);
  // A share consumer may send a byte for each record that it holds, and these cost little.
  const uint64_t counted = field.kind == Kind::int8 ? count / 4 : count;
  if (counted > r.elements_left) return fail(r, at, Code::elements);
  r.elements_left -= counted;
  if (count == 0) {
    set_value(to, View());
    return length.at;
  }
  auto* elements = static_cast<std::byte*>(allocate(r, count * element_size(field)));
  if (elements == nullptr) return fail(r, at, Code::memory);
  at = read_elements<flexible>(r, length.at, field, length.value, elements);
  if (at != nullptr) set_value(to, View(elements, length.value));
  return at;
}

template <bool flexible>
Cursor read_nullable_struct(DecodeState& r, Cursor at, const Field& field, void* to) {
  if (field.null_versions.contains(r.version)) {
    if (at == r.end) return fail(r, at, Code::truncated);
    const auto marker = static_cast<int8_t>(*at);
    if (marker != 1 && marker != field.null_marker()) return fail(r, at, Code::marker);
    ++at;
    if (marker != 1) {
      set_value<const void*>(to, nullptr);
      return at;
    }
  }
  void* structure = allocate(r, field.nested->size);
  if (structure == nullptr) return fail(r, at, Code::memory);
  field.nested->set_defaults(structure);
  at = read_struct<flexible>(r, at, *field.nested, structure);
  set_value<const void*>(to, structure);
  return at;
}

template <bool flexible>
inline Cursor read_value(DecodeState& r, Cursor at, const Field& field, void* to) {
  if (field.array) return read_array<flexible>(r, at, field, to);
  switch (field.kind) {
    case Kind::boolean:
      if (at == r.end) return fail(r, at, Code::truncated);
      set_value(to, *at != 0);
      return at + 1;
    case Kind::int8: return read_number<int8_t>(r, at, to);
    case Kind::int16:
    case Kind::uint16: return read_number<uint16_t>(r, at, to);
    case Kind::int32:
    case Kind::uint32: return read_number<uint32_t>(r, at, to);
    case Kind::int64:
    case Kind::float64: return read_number<uint64_t>(r, at, to);
    case Kind::uuid:
      if (left(r, at) < sizeof(Uuid)) return fail(r, at, Code::truncated);
      std::memcpy(to, at, sizeof(Uuid));
      return at + sizeof(Uuid);
    case Kind::string: return read_bytes<flexible, int16_t>(r, at, field.null_versions.contains(r.version), to);
    case Kind::bytes:
    case Kind::records: return read_bytes<flexible, int32_t>(r, at, field.null_versions.contains(r.version), to);
    case Kind::structure:
      if (field.nullable_type) return read_nullable_struct<flexible>(r, at, field, to);
      return read_struct<flexible>(r, at, *field.nested, to);
  }
  OTTLA_UNREACHABLE("a kind of field");
}

// Reads the value of a known tag. It must end exactly where its size says. If a tag comes twice, the last one counts,
// as in Kafka.
Cursor read_tagged(DecodeState& r, Cursor at, uint32_t size, const Schema& schema, const Field& field, void* out) {
  const Cursor end = r.end;
  r.end = at + size;
  if (field.kind == Kind::structure && !field.is_view() && !field.is_pointer())
    field.nested->set_defaults(field.in(out));
  at = read_value<true>(r, at, field, field.in(out));
  if (at != nullptr && at != r.end) at = fail(r, at, Code::tag_size);
  r.end = end;
  return at == nullptr ? fail_in(r, schema, field) : at;
}

// Skips tags that the version does not know, and keeps nothing of them. Their number follows from the count: every tag
// beyond the known ones is unknown or repeated.
Cursor read_tags(DecodeState& r, Cursor at, const Schema& schema, void* out) {
  if (at < r.end && *at == 0) [[likely]]
    return at + 1;
  const Number count = read_varint(r, at);
  if (count.at == nullptr) return nullptr;
  if (uint64_t{count.value} * 2 > left(r, count.at)) return fail(r, at, Code::count);
  const auto tagged = schema.tagged();
  const size_t skipped = count.value - std::min<size_t>(count.value, tagged.size());
  if (skipped > r.tags_left) return fail(r, at, Code::tags);
  r.tags_left -= skipped;
  at = count.at;
  for (uint32_t i = 0; i < count.value; ++i) {
    const Number tag = read_varint(r, at);
    if (tag.at == nullptr) return nullptr;
    const Number size = read_varint(r, tag.at);
    if (size.at == nullptr) return nullptr;
    if (size.value > left(r, size.at)) return fail(r, tag.at, Code::truncated);
    const auto known = std::find_if(tagged.begin(), tagged.end(), [&](const Field& field) {
      return static_cast<uint32_t>(field.tag) == tag.value && field.versions.contains(r.version);
    });
    at = known == tagged.end() ? size.at + size.value : read_tagged(r, size.at, size.value, schema, *known, out);
    if (at == nullptr) return nullptr;
  }
  return at;
}

template <bool flexible>
Cursor read_struct(DecodeState& r, Cursor at, const Schema& schema, void* out) {
  for (const Field& field : schema.plain()) {
    if (!field.versions.contains(r.version)) continue;
    at = read_value<flexible>(r, at, field, field.in(out));
    if (at == nullptr) [[unlikely]]
      return fail_in(r, schema, field);
  }
  if constexpr (flexible) at = read_tags(r, at, schema, out);
  return at;
}

}  // namespace
}  // namespace decoding

namespace {

// The cap on the arena protects a broker from its clients. Metadata for a million partitions needs more, and a client
// has asked for it.
size_t arena_budget(const Message& message, size_t size) {
  const size_t capped = limits::arena_size_max(size);
  const bool is_exempt = capped == limits::kArenaSizeMax && std::string_view(message.name()) == "MetadataResponse";
  return is_exempt ? std::max(capped, limits::kArenaSizePerFrameByte * size) : capped;
}

}  // namespace

Result<size_t, Error> decode_prefix(const Message& message, BytesView bytes, Version version, Arena& arena, void* out,
                                    size_t elements_max) {
  OTTLA_ASSERT(message.versions.contains(version), message.name(), version);
  OTTLA_ASSERT(bytes.size() < View::kNull, bytes.size());
  // A null cursor means failure, so even an empty input needs an address.
  static constexpr uint8_t kNothing = 0;
  if (bytes.data() == nullptr) bytes = BytesView(&kNothing, 0);
  decoding::DecodeState r{bytes.begin(),           bytes.end(),  arena,   arena_budget(message, bytes.size()),
                          limits::kTagsSkippedMax, elements_max, version, {}};
  message.schema->set_defaults(out);
  const decoding::Cursor at = message.flexible.contains(version)
                                  ? decoding::read_struct<true>(r, r.begin, *message.schema, out)
                                  : decoding::read_struct<false>(r, r.begin, *message.schema, out);
  if (at == nullptr) return Failure(r.error);
  return static_cast<size_t>(at - r.begin);
}

Result<void, Error> decode(const Message& message, BytesView bytes, Version version, Arena& arena, void* out) {
  const auto used = decode_prefix(message, bytes, version, arena, out);
  if (!used.ok()) return Failure(used.error());
  if (*used != bytes.size()) {
    return Failure(Error{Error::Code::trailing_bytes, static_cast<uint32_t>(*used), message.name(), nullptr});
  }
  return {};
}

}  // namespace ottla::wire
