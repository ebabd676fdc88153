#include "core/protocol/wire/codec.h"

namespace ottla::wire {
namespace {

const char* text_of(Error::Code code) {
  using Code = Error::Code;
  switch (code) {
    case Code::truncated: return "cut off";
    case Code::trailing_bytes: return "extra bytes after the last field";
    case Code::unexpected_null: return "null, which this version does not allow";
    case Code::length: return "a negative length other than -1";
    case Code::count: return "a count that the remaining bytes cannot hold";
    case Code::varint: return "a number longer than 32 bits";
    case Code::marker: return "neither null nor a struct";
    case Code::tag_size: return "the tagged value does not end where its size says";
    case Code::tags: return "more unknown tagged fields than a message may have";
    case Code::elements: return "more elements than a request may have";
    case Code::memory: return "structs that would take too much memory for these bytes";
    case Code::string_too_long: return "a string too long for this version";
    case Code::frame_size: return "a frame size out of bounds";
    case Code::frame_version: return "a record frame of an unknown kind";
    case Code::unknown_version: return "an unknown version";
    case Code::unknown_record: return "an unknown record, or not the one expected";
  }
  return "unknown";
}

}  // namespace

std::string Error::text() const {
  std::string out = "byte " + std::to_string(position);
  if (structure != nullptr) (out += ", ") += structure;
  if (field != nullptr) (out += '.') += field;
  return (out += ": ") += text_of(code);
}

}  // namespace ottla::wire
