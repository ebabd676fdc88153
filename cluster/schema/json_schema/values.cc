#include "cluster/schema/json_schema/values.h"

#include <algorithm>
#include <charconv>

#include "core/foundation/base/assert.h"

namespace ottla::json_schema {

Number::Number(std::string_view json) {
  constexpr int64_t kExponentMax = INT64_MAX / 16;  // leaves room to compute with it
  if (const size_t at = json.find_first_of("eE"); at != std::string_view::npos) {
    for (const char c : json.substr(at + 1)) {
      if (c >= '0') exponent_ = std::min(exponent_ * 10 + (c - '0'), kExponentMax);
    }
    if (json[at + 1] == '-') exponent_ = -exponent_;
    json = json.substr(0, at);
  }
  if (const size_t at = json.find('.'); at != std::string_view::npos) exponent_ -= std::ssize(json.substr(at + 1));
  for (const char c : json) {
    if (c > '0' || (c == '0' && !digits_.empty())) digits_ += c;
  }
  for (; digits_.ends_with('0'); ++exponent_) digits_.pop_back();
  if (digits_.empty()) exponent_ = 0;
  is_negative_ = !digits_.empty() && json.starts_with('-');
}

bool Number::is_multiple_of(const Number& divisor) const {
  if (digits_.empty()) return true;
  if (exponent_ < divisor.exponent_) return false;
  uint64_t modulus = 0;
  for (const char c : divisor.digits_) modulus = modulus * 10 + static_cast<uint64_t>(c - '0');
  OTTLA_ASSERT(modulus != 0);
  uint64_t rest = 0;
  for (const char c : digits_) rest = (rest * 10 + static_cast<uint64_t>(c - '0')) % modulus;
  // The modulus has fewer than 64 factors of 2 or 5, so more zeros change nothing.
  for (int64_t zeros = std::min<int64_t>(exponent_ - divisor.exponent_, 64); zeros > 0 && rest != 0; --zeros) {
    rest = rest * 10 % modulus;
  }
  return rest == 0;
}

std::optional<int64_t> Number::floor() const {
  const int64_t size = std::ssize(digits_) + exponent_;
  if (size > 19) return std::nullopt;
  std::string whole = digits_;
  whole.resize(static_cast<size_t>(std::max<int64_t>(size, 0)), '0');
  whole = (is_negative_ ? "-0" : "0") + whole;
  int64_t result = 0;
  if (std::from_chars(whole.data(), whole.data() + whole.size(), result).ec != std::errc()) return std::nullopt;
  if (!is_negative_ || is_integer()) return result;
  return result == INT64_MIN ? std::nullopt : std::optional(result - 1);
}

std::string Number::text() const {
  constexpr int64_t kZerosMax = 20;
  if (digits_.empty()) return "0";
  std::string out = is_negative_ ? "-" : "";
  const int64_t whole_size = std::ssize(digits_) + exponent_;
  if (exponent_ > kZerosMax || whole_size < -kZerosMax) return out + digits_ + 'e' + std::to_string(exponent_);
  if (is_integer()) return out.append(digits_).append(static_cast<size_t>(exponent_), '0');
  if (whole_size <= 0) return out.append("0.").append(static_cast<size_t>(-whole_size), '0').append(digits_);
  const auto point = static_cast<size_t>(whole_size);
  return out.append(digits_, 0, point).append(1, '.').append(digits_, point);
}

std::strong_ordering Number::operator<=>(const Number& other) const {
  const auto sign = [](const Number& number) { return number.is_negative_ ? -1 : number.digits_.empty() ? 0 : 1; };
  if (sign(*this) != sign(other)) return sign(*this) <=> sign(other);
  const Number& a = is_negative_ ? other : *this;
  const Number& b = is_negative_ ? *this : other;
  const auto by_size = std::ssize(a.digits_) + a.exponent_ <=> std::ssize(b.digits_) + b.exponent_;
  return std::is_neq(by_size) ? by_size : a.digits_.compare(b.digits_) <=> 0;
}

Kinds kind_of(const JsonValue& value) {
  if (value.is_number()) {
    const bool is_plain = std::ranges::all_of(value.text(), [](char c) { return c != '.' && c <= '9'; });
    return is_plain || Number(value.text()).is_integer() ? kInteger : kFraction;
  }
  if (value.is_string()) return kString;
  return value.is_object() ? kObject : value.is_array() ? kArray : value.is_boolean() ? kBoolean : kNull;
}

std::string kinds_text(Kinds kinds) {
  constexpr std::pair<Kinds, std::string_view> kNames[] = {
      {kObject, "an object"},  {kArray, "an array"},     {kString, "a string"},
      {kNumber, "a number"},   {kInteger, "an integer"}, {kFraction, "a number with a fraction"},
      {kBoolean, "a boolean"}, {kNull, "null"}};
  std::string out;
  for (const auto& [named, name] : kNames) {
    if ((kinds & named) != named) continue;
    kinds &= ~named;
    out.append(out.empty() ? "" : " or ").append(name);
  }
  return out.empty() ? "no value" : out;
}

namespace {

void append_key(std::string& out, const JsonValue& value) {
  const auto append_text = [&](const std::string& text) {
    (out += std::to_string(text.size())).append(1, '"') += text;
  };
  out += static_cast<char>('a' + static_cast<int>(value.kind()));
  if (value.is_number()) {
    out += Number(value.text()).text();
  } else if (value.is_array()) {
    for (const JsonValue& element : value.elements()) append_key(out, element);
  } else if (value.is_object()) {
    std::vector<const JsonValue::Member*> members;
    for (const JsonValue::Member& member : value.members()) members.push_back(&member);
    std::ranges::sort(members, {}, &JsonValue::Member::name);
    for (const JsonValue::Member* member : members) {
      append_text(member->name);
      append_key(out, member->value);
    }
  } else {
    append_text(value.text());
  }
  out += ';';
}

}  // namespace

std::string value_key(const JsonValue& value) {
  std::string out;
  append_key(out, value);
  return out;
}

void sort_members(JsonValue& value) {
  std::ranges::sort(value.members(), {}, &JsonValue::Member::name);
  for (JsonValue::Member& member : value.members()) sort_members(member.value);
  for (JsonValue& element : value.elements()) sort_members(element);
}

std::string abridged(std::string_view text) {
  size_t size = 100;
  if (text.size() <= size) return std::string(text);
  while (size > 0 && (text[size] & 0xc0) == 0x80) --size;
  return std::string(text.substr(0, size)) + "...";
}

std::string in_quotes(std::string_view text) { return '"' + abridged(text) + '"'; }

}  // namespace ottla::json_schema
