// Reads Avro's binary encoding from untrusted bytes. After an error its functions return false, and `fault` says why.
// Only an error allocates.
#pragma once

#include "cluster/schema/avro/types.h"
#include "core/foundation/base/utf8.h"
#include "core/foundation/base/varint.h"
#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::avro {

class PayloadReader {
 public:
  PayloadReader(BytesView payload, Fault& fault, size_t depth = 0)
      : at_(payload.begin()),
        end_(payload.end()),
        values_left_(limits::kAvroValuesBase + limits::kAvroValuesPerByteMax * payload.size()),
        depth_(depth),
        fault_(fault) {}

  [[nodiscard]] size_t depth() const { return depth_; }
  // Each value takes a step from now on.
  void charge_to(SchemaBudget& budget) { budget_ = &budget; }

  bool read_boolean(bool& value) {
    if (at_ == end_) return cut_off();
    value = *at_ == 1;
    return *at_++ <= 1 || fault_.set("is not a boolean; expects the byte 0 or 1");
  }

  bool read_long(int64_t& value) {
    if (at_ != end_ && *at_ < 0x80) {
      value = unzigzag(uint64_t{*at_++});
      return true;
    }
    const Varint<int64_t> read = read_varlong(at_, left());
    at_ += read.used;
    value = read.value;
    return read.used != 0 || (left() < kVarlongMax ? cut_off() : fault_.set("has a number of more than 64 bits"));
  }

  bool read_int(int64_t& value) {
    return read_long(value) && (value == static_cast<int32_t>(value) || fault_.set("is too large; expects an int"));
  }

  template <class Real>
  bool read_real(Real& value) {
    if (left() < sizeof value) return cut_off();
    std::memcpy(&value, std::exchange(at_, at_ + sizeof value), sizeof value);
    return true;
  }

  // Bytes, a string or a fixed.
  bool read_bytes(const Type& type, BytesView& value) {
    int64_t size = type.size;
    if (type.kind != Kind::fixed && !read_long(size)) return false;
    if (static_cast<uint64_t>(size) > left()) return size < 0 ? fault_.set("has a negative length") : cut_off();
    value = {std::exchange(at_, at_ + size), static_cast<size_t>(size)};
    return true;
  }

  bool read_text(const Type& type, std::string_view& value) {
    BytesView bytes;
    if (!read_bytes(type, bytes)) return false;
    value = bytes.text();
    return is_ascii(bytes) || is_utf8(value) || fault_.set("is not text; expects UTF-8");
  }

  // Reads the index of an enum's symbol or of a union's branch.
  bool read_index(const Type& type, size_t& index) {
    int64_t number = 0;
    if (!read_long(number)) return false;
    index = static_cast<size_t>(number);
    return index < type.indexes.size() || refuse_index(type, number);
  }

  // Both count a level of nesting, and the values in it.
  template <class ReadFields>
  bool read_record(const Type& type, ReadFields read_fields) {
    if (!enter() || !count_values(type.fields.size()) || !read_fields()) return false;
    --depth_;
    return true;
  }

  // An array or a map. `read_item` gets a map's key.
  template <class ReadItem>
  bool read_collection(const Type& type, ReadItem read_item) {
    if (!enter()) return false;
    for (uint64_t index = 0;;) {
      int64_t signed_count = 0;
      // The block's size in bytes is present only after a negative count.
      int64_t size = 0;
      if (!read_long(signed_count) || (signed_count < 0 && !read_long(size))) return false;
      if (signed_count == 0) break;
      const uint64_t count = signed_count < 0 ? 0 - static_cast<uint64_t>(signed_count) : signed_count;
      if (!count_values(count)) return false;
      const uint8_t* start = at_;
      for (const uint64_t end = index + count; index < end; ++index) {
        std::string_view key;
        if (type.kind == Kind::map && !read_text(type, key)) return fault_.in_element(index);
        if (!read_item(key)) return type.kind == Kind::map ? fault_.in_entry(key) : fault_.in_element(index);
      }
      if (signed_count < 0 && at_ - start != size) return fault_.set("has a block whose size does not match its items");
    }
    --depth_;
    return true;
  }

  // Checks a value, and passes over it.
  bool skip(const Type& type);
  // Checks that no bytes are left.
  bool finish() { return at_ == end_ || refuse_rest(); }

 private:
  static bool is_ascii(BytesView bytes) {
    uint64_t bits = 0;
    size_t at = 0;
    for (uint64_t word = 0; at + sizeof word <= bytes.size(); at += sizeof word, bits |= word) {
      std::memcpy(&word, bytes.data() + at, sizeof word);
    }
    for (; at < bytes.size(); ++at) bits |= bytes[at];
    return (bits & 0x8080'8080'8080'8080) == 0;
  }

  [[nodiscard]] size_t left() const { return static_cast<size_t>(end_ - at_); }
  bool enter() { return ++depth_ <= limits::kValueDepthMax || refuse_depth(); }
  bool count_values(uint64_t count) {
    if (count > values_left_) return refuse_count();
    values_left_ -= count;
    return budget_ == nullptr || budget_->spend(count);
  }

  bool cut_off() { return fault_.set("is cut off; expects more bytes"); }
  [[gnu::cold]] bool refuse_index(const Type& type, int64_t index);
  [[gnu::cold]] bool refuse_depth();
  [[gnu::cold]] bool refuse_count();
  [[gnu::cold]] bool refuse_rest();

  const uint8_t* at_;
  const uint8_t* end_;
  uint64_t values_left_;  // a null and an empty record take no bytes, so the size alone does not bound the time
  size_t depth_;
  Fault& fault_;
  SchemaBudget* budget_ = nullptr;
};

}  // namespace ottla::avro
