#include "cluster/schema/avro/encoder.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>

#include "cluster/schema/value_text.h"
#include "core/foundation/base/base64.h"
#include "core/foundation/base/hex.h"
#include "core/foundation/base/real_chars.h"
#include "core/foundation/base/varint.h"
#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::avro {

namespace {

constexpr size_t kBytesPerStep = 64;
constexpr size_t kStepsPerRefusal = 8;  // for its message

std::optional<Bytes> uuid_bytes(std::string text) {
  if (text.size() != 36) return std::nullopt;
  for (const size_t dash : {23U, 18U, 13U, 8U}) {
    if (text[dash] != '-') return std::nullopt;
    text.erase(dash, 1);
  }
  std::optional<Bytes> bytes = hex_decode(text);
  if (!bytes || bytes->size() != 16) return std::nullopt;
  return bytes;
}

std::optional<std::string> latin1_bytes(std::string_view utf8) {
  std::string bytes;
  for (size_t at = 0; at < utf8.size(); ++at) {
    const auto lead = static_cast<uint8_t>(utf8[at]);
    if (lead > 0xc3) return std::nullopt;
    bytes += static_cast<char>(lead < 0x80 ? lead : lead << 6 | (utf8[++at] & 0x3f));
  }
  return bytes;
}

// Whether the nearest float is read back as this number.
bool survives_as_float(const JsonValue& value) {
  const double number = value.real().value_or(0);
  if (std::abs(number) > std::numeric_limits<float>::max()) return false;
  const auto nearest = static_cast<float>(number);
  char digits[32];
  double again = 0;
  reals::from_chars(digits, std::to_chars(digits, std::end(digits), nearest).ptr, again);
  return again == number || nearest == number;
}

}  // namespace

bool Encoder::encode(const Type& type, const JsonValue& value, BytesBuffer& out) {
  out_ = &out;
  return write(type, value);
}

bool Encoder::spend(size_t steps) {
  steps_ += steps;
  if (budget_ != nullptr &&
      !(budget_->spend(4 * steps) && budget_->has_room(2 * (heap_size(members_) + out_->size())))) {
    return false;
  }
  return steps_ <= limits::kAvroStepsMax ||
         fault_.set("takes too many steps to encode; expects fewer values, or {\"BRANCH\": value} for each union");
}

bool Encoder::refuse(const JsonValue& value, std::string_view expected) {
  steps_ += kStepsPerRefusal;
  const bool is_short_number = value.is_number() && value.text().size() <= 40;
  const std::string found =
      value.is_string() ? excerpt(value.text()) : std::string(is_short_number ? value.text() : value.kind_name());
  return fault_.set(("is " + found + "; expects ").append(expected));
}

bool Encoder::put_long(int64_t value) {
  write_varlong(out_->extend(varlong_size(value)), value);
  return true;
}

bool Encoder::put_bytes(const Type& type, std::string_view bytes) {
  if (type.kind != Kind::fixed) {
    put_long(std::ssize(bytes));
  } else if (bytes.size() != type.size) {
    return fault_.set("has " + std::to_string(bytes.size()) + " bytes; expects " + std::to_string(type.size));
  }
  out_->append(BytesView::of(bytes));
  return true;
}

bool Encoder::write(const Type& type, const JsonValue& value) {
  if (!spend(1 + value.text().size() / kBytesPerStep)) return false;
  switch (type.kind) {
    case Kind::null: return value.is_null() || refuse(value, "null");
    case Kind::boolean:
      out_->append(static_cast<uint8_t>(value.is_true()));
      return value.is_boolean() || refuse(value, "true or false");
    case Kind::int32:
    case Kind::int64: return write_integer(type, value);
    case Kind::float32:
    case Kind::float64: return write_real(type, value);
    case Kind::string:
    case Kind::enumeration: return write_string(type, value);
    case Kind::bytes:
    case Kind::fixed: return write_bytes(type, value);
    case Kind::choice: return write_union(type, value);
    case Kind::record:
    case Kind::array:
    case Kind::map: break;
  }
  if (depth_ == limits::kValueDepthMax) {
    return fault_.set("is nested too deeply; expects at most " + std::to_string(limits::kValueDepthMax) + " levels");
  }
  ++depth_;
  const size_t member_count = members_.size();
  const bool is_written = type.kind == Kind::record ? write_record(type, value) : write_collection(type, value);
  members_.resize(member_count);
  --depth_;
  return is_written;
}

bool Encoder::write_integer(const Type& type, const JsonValue& value) {
  std::optional<int64_t> number = value.integer();
  if (input_ == Input::plain && !type.logical_type.empty()) {
    const auto time = read_time(type.data, value);
    if (!time.ok()) return fault_.set(time.error());
    number = *time;
  }
  if (type.kind == Kind::int64) return number ? put_long(*number) : refuse(value, "a 64-bit integer");
  return number && *number == static_cast<int32_t>(*number) ? put_long(*number) : refuse(value, "a 32-bit integer");
}

bool Encoder::write_real(const Type& type, const JsonValue& value) {
  const std::string& text = value.text();
  if (!value.is_number() && !read_non_finite(text)) return refuse(value, "a number");
  if (input_ == Input::default_to_check) return true;
  const double number = value.is_number() ? *value.real() : *read_non_finite(text);
  if (type.kind == Kind::float64) {
    if (input_ == Input::plain && is_rounded_integer(text, number)) {
      return refuse(value, "an integer that a double holds exactly, or a number with a decimal point");
    }
    std::memcpy(out_->extend(sizeof number), &number, sizeof number);
    return true;
  }
  // Rounding the double once more could miss the nearest float.
  float single = 0;
  if (!value.is_number() || reals::from_chars(text.data(), text.data() + text.size(), single).ec != std::errc()) {
    if (value.is_number() && std::abs(number) > 1) return refuse(value, "a number in the range of a float");
    single = static_cast<float>(number);
  }
  std::memcpy(out_->extend(sizeof single), &single, sizeof single);
  return true;
}

bool Encoder::write_string(const Type& type, const JsonValue& value) {
  if (!value.is_string()) return refuse(value, "a string");
  if (input_ == Input::default_to_check) return true;
  if (type.kind == Kind::enumeration) {
    const size_t* index = type.index_of(value.text());
    return index != nullptr ? put_long(static_cast<int64_t>(*index))
                            : refuse(value, "a symbol of the " + describe(type));
  }
  if (input_ == Input::plain && type.data.kind == DataType::Kind::uuid) {
    const std::optional<Bytes> bytes = uuid_bytes(value.text());
    if (!bytes) return refuse(value, "a UUID such as \"123e4567-e89b-12d3-a456-426614174000\"");
    if (type.kind == Kind::fixed) return put_bytes(type, bytes->view().text());
  }
  return put_bytes(type, value.text());
}

bool Encoder::write_bytes(const Type& type, const JsonValue& value) {
  if (input_ != Input::plain) {
    if (!value.is_string()) return refuse(value, "a string");
    if (input_ == Input::default_to_check) return true;
    const std::optional<std::string> bytes = latin1_bytes(value.text());
    return bytes ? put_bytes(type, *bytes) : refuse(value, "characters up to \\u00ff, one for each byte");
  }
  if (type.data.kind == DataType::Kind::uuid) return write_string(type, value);
  if (type.data.kind == DataType::Kind::decimal) {
    auto unscaled = read_decimal(type.data, value);
    if (!unscaled.ok()) return fault_.set(unscaled.error());
    if (!spend((type.size + unscaled->size() * unscaled->size()) / kBytesPerStep)) return false;
    const char sign = (unscaled->front() & 0x80) != 0 ? '\xff' : '\0';
    if (unscaled->size() < type.size) unscaled->insert(0, type.size - unscaled->size(), sign);
    return put_bytes(type, *unscaled);
  }
  const std::optional<Bytes> bytes = value.is_string() ? base64_decode(value.text()) : std::nullopt;
  return bytes ? put_bytes(type, bytes->view().text()) : refuse(value, "bytes in base64");
}

bool Encoder::write_record(const Type& type, const JsonValue& value) {
  if (!value.is_object()) return refuse(value, "an object for the " + describe(type));
  if (!spend(value.members().size() + type.fields.size() / 8)) return false;
  const size_t first = members_.size();
  members_.resize(first + type.fields.size());
  size_t at = 0;
  for (const JsonValue::Member& member : value.members()) {
    const bool is_in_order = at < type.fields.size() && type.fields[at].name == member.name;
    if (const size_t* index = is_in_order ? &at : type.index_of(member.name)) {
      members_[first + *index] = &member.value;
    } else if (input_ == Input::plain) {
      return fault_.set("has the unknown member " + excerpt(member.name) + "; expects only the fields of the " +
                        describe(type));
    }
    ++at;
  }
  for (at = 0; at < type.fields.size(); ++at) {
    const Field& field = type.fields[at];
    if (const JsonValue* given = members_[first + at]) {
      if (!write(*field.type, *given)) return fault_.in_field(field.name);
      continue;
    }
    if (field.default_value == nullptr) {
      fault_.set("is missing, and has no default; expects a value of type " + describe(*field.type));
      return fault_.in_field(field.name);
    }
    const Input outer = std::exchange(input_, std::max(input_, Input::default_value));
    const bool is_written = write(*field.type, *field.default_value);
    input_ = outer;
    if (!is_written) return fault_.in_field(std::string(field.name) + "(default)");
  }
  return true;
}

bool Encoder::write_collection(const Type& type, const JsonValue& value) {
  if (type.kind == Kind::array && !value.is_array()) return refuse(value, "an array");
  if (type.kind == Kind::map && !value.is_object()) return refuse(value, "an object");
  const int64_t count = std::ssize(value.elements()) + std::ssize(value.members());
  if (count > 0) put_long(count);
  for (size_t at = 0; at < value.elements().size(); ++at) {
    if (!write(*type.children[0], value.elements()[at])) return fault_.in_element(at);
  }
  for (const JsonValue::Member& member : value.members()) {
    if (!spend(member.name.size() / kBytesPerStep)) return false;
    put_bytes(type, member.name);
    if (!write(*type.children[0], member.value)) return fault_.in_entry(member.name);
  }
  return put_long(0);
}

bool Encoder::write_union(const Type& type, const JsonValue& value) {
  const size_t start = out_->size();
  std::optional<Fault> deepest;
  size_t try_count = 0;
  const auto fits = [&](size_t index, const JsonValue& candidate) {
    out_->resize(start);
    put_long(static_cast<int64_t>(index));
    if (write(*type.children[index], candidate)) return true;
    ++try_count;
    if (!deepest || fault_.depth() > deepest->depth()) deepest = std::move(fault_);
    return false;
  };
  // {"map": {}} may name a branch, or be a map. Where JsonSink names the branches, so does the input:
  // another branch would store another value.
  const bool may_be_named = input_ == Input::plain && value.members().size() == 1;
  const size_t* named = may_be_named ? type.index_of(value.members()[0].name) : nullptr;
  const bool is_named_first = named != nullptr && is_ambiguous(type.data);
  if (is_named_first) {
    if (fits(*named, value.members()[0].value)) return true;
    fault_ = std::move(*deepest);
    return false;
  }
  std::optional<size_t> rounding;  // a float that would change the number comes last
  for (size_t index = 0; index < type.children.size(); ++index) {
    if (!spend(1)) return false;
    const Kind kind = type.children[index]->kind;
    if ((kind == Kind::null) != value.is_null()) continue;
    if (input_ == Input::plain && (kind == Kind::float32 || kind == Kind::float64)) {
      if (value.is_string() && type.index_of("string") != nullptr) continue;  // "NaN" stays a string
      if (kind == Kind::float32 && !survives_as_float(value)) {
        rounding = index;
        continue;
      }
    }
    if (fits(index, value)) return true;
  }
  if (rounding && type.index_of("double") == nullptr && fits(*rounding, value)) return true;
  if (named != nullptr && fits(*named, value.members()[0].value)) return true;
  if (!spend(0)) return false;
  if (try_count != 1 && (!deepest || deepest->depth() == 0)) return refuse(value, "a value of the " + describe(type));
  fault_ = std::move(*deepest);
  return false;
}

}  // namespace ottla::avro
