// The building blocks of decode.cc: a cursor over the bytes, and functions that read single values. Only decode.cc
// includes this.
//
// The cursor is an argument and a result, so that it stays in a register. A null cursor means that reading failed; the
// DecodeState has the error. `flexible` is a template argument because it decides how every length is read.
#pragma once

#include <algorithm>

#include "core/foundation/base/endian.h"
#include "core/foundation/base/varint.h"
#include "core/protocol/wire/codec.h"

namespace ottla::wire::decoding {

using Cursor = const uint8_t*;
using Code = Error::Code;

struct DecodeState {
  Cursor begin;
  Cursor end;
  Arena& arena;
  size_t budget;         // bytes of the arena that may still be taken
  size_t tags_left;      // unknown tagged fields that may still be skipped
  size_t elements_left;  // elements that arrays may still have
  Version version;
  Error error;
};

[[gnu::cold, gnu::noinline]] inline Cursor fail(DecodeState& r, Cursor at, Code code) {
  r.error = {code, static_cast<uint32_t>(at - r.begin), nullptr, nullptr};
  return nullptr;
}

// Called by each struct around the failure. Only the innermost one names the field.
[[gnu::cold, gnu::noinline]] inline Cursor fail_in(DecodeState& r, const Schema& schema, const Field& field) {
  if (r.error.field == nullptr) {
    r.error.structure = schema.name;
    r.error.field = field.name;
  }
  return nullptr;
}

inline size_t left(const DecodeState& r, Cursor at) { return static_cast<size_t>(r.end - at); }

struct Number {
  Cursor at;
  uint32_t value;
};

inline Number read_varint(DecodeState& r, Cursor at) {
  const auto number = read_unsigned_varint(at, left(r, at));
  if (number.used > 0) [[likely]]
    return {at + number.used, number.value};
  const bool cut = left(r, at) < kVarintMax && std::all_of(at, r.end, [](uint8_t byte) { return byte >= 0x80; });
  return {fail(r, at, cut ? Code::truncated : Code::varint), 0};
}

// Reads a length or count; View::kNull means null. Width is the type that old versions use for it.
template <bool flexible, class Width>
inline Number read_length(DecodeState& r, Cursor at) {
  if constexpr (flexible) {
    Number length = read_varint(r, at);
    --length.value;  // 0 is null
    return length;
  } else {
    if (left(r, at) < sizeof(Width)) return {fail(r, at, Code::truncated), 0};
    const Width length = load_be<Width>(at);
    if (length < -1) return {fail(r, at, Code::length), 0};
    return {at + sizeof(Width), static_cast<uint32_t>(length)};
  }
}

template <bool flexible, class Width>
inline Cursor read_bytes(DecodeState& r, Cursor at, bool nullable, void* to) {
  const Number length = read_length<flexible, Width>(r, at);
  if (length.at == nullptr) return nullptr;
  if (length.value == View::kNull) {
    if (!nullable) return fail(r, at, Code::unexpected_null);
    set_null_view(to);
    return length.at;
  }
  if (length.value > left(r, length.at)) return fail(r, at, Code::truncated);
  set_value(to, View(length.at, length.value));
  return length.at + length.value;
}

template <class T>
inline Cursor read_number(DecodeState& r, Cursor at, void* to) {
  if (left(r, at) < sizeof(T)) return fail(r, at, Code::truncated);
  set_value(to, load_be<T>(at));
  return at + sizeof(T);
}

template <class T>
void copy_numbers(Cursor from, uint32_t count, void* to) {
  T* numbers = static_cast<T*>(to);
  for (uint32_t i = 0; i < count; ++i) numbers[i] = load_be<T>(from + sizeof(T) * i);
}

inline void* allocate(DecodeState& r, size_t size) {
  if (size > r.budget) return nullptr;
  r.budget -= size;
  return r.arena.allocate(size);
}

}  // namespace ottla::wire::decoding
