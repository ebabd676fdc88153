#include "cluster/server/console/records/filter.h"

#include <re2/re2.h>

#include <algorithm>
#include <charconv>
#include <compare>
#include <cstring>

#include "core/foundation/base/split.h"
#include "core/foundation/model/limits/console.h"

namespace ottla::console {
namespace {

bool contains(std::string_view text, std::string_view part) {
  // memmem() takes linear time, but builds a table for each call, which costs more than a search of a small record.
  if (text.size() <= 256) return text.find(part) != text.npos;
  return part.empty() || ::memmem(text.data(), text.size(), part.data(), part.size()) != nullptr;
}

std::string_view without_quotes(std::string_view text) {
  return text.size() >= 2 && text.starts_with('"') && text.ends_with('"') ? text.substr(1, text.size() - 2) : text;
}

bool has_header(const RecordView& record, std::string_view wanted) {
  const auto pair = split_once(wanted, '=');
  for (const HeaderView header : record.headers()) {
    if (header.key.text() != (pair ? pair->first : wanted)) continue;
    if (!pair || (header.value && header.value->text() == pair->second)) return true;
  }
  return false;
}

bool headers_contain(const RecordView& record, std::string_view part) {
  for (const HeaderView header : record.headers()) {
    if (contains(header.key.text(), part) || contains(header.value.value_or(BytesView()).text(), part)) return true;
  }
  return false;
}

// Integers are compared exactly, also beyond the 53 bits of a double.
std::partial_ordering compare(const JsonValue& value, const std::string& operand) {
  if (value.is_string()) return value.text() <=> operand;
  if (!value.is_number())
    return value.dump() == operand ? std::partial_ordering::equivalent : std::partial_ordering::unordered;
  if (value.text() == operand) return std::partial_ordering::equivalent;
  const JsonValue other = JsonValue::of_digits(operand);
  if (value.integer() && other.integer()) return *value.integer() <=> *other.integer();
  if (value.unsigned_integer() && other.unsigned_integer())
    return *value.unsigned_integer() <=> *other.unsigned_integer();
  const auto real = parse_double(operand);
  return real ? *value.real() <=> *real : std::partial_ordering::unordered;
}

// RE2 writes out repetitions and Unicode classes before it applies its limit on memory.
size_t sum_of_counts(std::string_view pattern) {
  constexpr size_t kUnicodeClassCount = 50;
  size_t sum = 0;
  for (; !pattern.empty(); pattern.remove_prefix(1)) {
    if (pattern.starts_with("\\p") || pattern.starts_with("\\P")) sum += kUnicodeClassCount;
    if (!pattern.starts_with('{')) continue;
    uint16_t count = 0;
    const char* const end = pattern.data() + pattern.size();
    const char* const next = std::from_chars(pattern.data() + 1, end, count).ptr;
    if (next != end && *next == ',') (void)std::from_chars(next + 1, end, count);
    if (count <= 1000) sum += count;  // RE2 takes no larger one, so that is a code point as in \x{2014}
  }
  return sum;
}

}  // namespace

RecordFilter::RecordFilter(Call& call, const admin::Arguments& given) : call_(call) {
  constexpr size_t kArgumentSizeMax = 4096;
  const auto read = [&](const char* name) {
    std::string text = given.text(name, "");
    if (text.size() > kArgumentSizeMax)
      admin::Arguments::refuse(name, "at most " + std::to_string(kArgumentSizeMax) + " bytes");
    return text.empty() ? std::nullopt : std::optional(std::move(text));
  };
  text_ = read("text");
  key_ = read("key");
  header_ = read("header");
  if (const auto field = read("field")) field_ = read_comparison(*field);
  if (const auto pattern = read("pattern")) {
    if (sum_of_counts(*pattern) > limits::kConsolePatternCountsMax) {
      admin::Arguments::refuse("pattern", "fewer Unicode classes, and counts that add up to at most " +
                                              std::to_string(limits::kConsolePatternCountsMax));
    }
    re2::RE2::Options options;
    options.set_max_mem(limits::kConsolePatternMemoryMax);
    options.set_never_capture(true);
    options.set_log_errors(false);
    pattern_ = std::make_unique<re2::RE2>(*pattern, options);
    if (!pattern_->ok())
      admin::Arguments::refuse("pattern", "a regular expression in RE2's syntax; " + pattern_->error());
  }
}

RecordFilter::~RecordFilter() = default;

RecordFilter::Comparison RecordFilter::read_comparison(std::string_view text) {
  const size_t at = std::min(text.find_first_of("=!<>"), text.size());
  const size_t end = std::min(text.find_first_not_of("=!<>", at), text.size());
  Comparison read{
      {}, std::string(text.substr(at, end - at)), std::string(without_quotes(trim_whitespace(text.substr(end))))};
  std::string_view path = trim_whitespace(text.substr(0, at));
  constexpr std::string_view kRelations[] = {"=", "!=", "<", "<=", ">", ">="};
  if (path.empty() || std::ranges::count(kRelations, read.relation) == 0)
    admin::Arguments::refuse("field", "a field, one of = != < <= > >=, and a value, as in: customer.name = ann");
  for (size_t dot = 0; dot != path.npos; path.remove_prefix(dot + 1)) {
    dot = path.find('.');
    read.path.emplace_back(path.substr(0, dot));
  }
  return read;
}

bool RecordFilter::Comparison::holds_for(std::string_view json, size_t value_count_max) const {
  // Parsing takes far longer than looking for the text. But an escape may hide it, and a number has other spellings.
  if (relation == "=" && !contains(json, operand) && !contains(json, "\\")) {
    const bool may_be_number = !operand.empty() && (std::isdigit(static_cast<uint8_t>(operand.back())) != 0);
    const auto spells_fraction = [](char character, char next) {
      return std::isdigit(static_cast<uint8_t>(character)) != 0 && (next == 'e' || next == 'E');
    };
    const bool is_plain_integer =
        JsonValue::of_digits(operand).integer() && std::to_string(*JsonValue::of_digits(operand).integer()) == operand;
    if (!may_be_number || (is_plain_integer && std::ranges::adjacent_find(json, spells_fraction) == json.end()))
      return false;
  }
  const auto parsed = parse_json(json, {.value_count_max = value_count_max});
  if (!parsed.ok() && json.size() > value_count_max && check_json(json).ok())
    throw LimitError("field: the records", value_count_max, "JSON values in one");
  const JsonValue* value = parsed.ok() ? &*parsed : nullptr;
  for (const std::string& name : path) {
    if (value == nullptr) return false;
    const auto index = static_cast<size_t>(value->is_array() ? read_integer(name).value_or(-1) : -1);
    value = index < value->elements().size() ? &value->elements()[index] : value->find(name);
  }
  if (value == nullptr) return false;
  const std::partial_ordering order = compare(*value, operand);
  if (relation == "!=") return std::is_neq(order);
  return (relation.ends_with('=') && std::is_eq(order)) || (relation.starts_with('<') && std::is_lt(order)) ||
         (relation.starts_with('>') && std::is_gt(order));
}

bool RecordFilter::has_pattern(std::optional<std::string_view> text) const {
  if (!text) return false;
  const auto steps_per_byte = static_cast<size_t>(std::max(pattern_->ProgramSize(), 1));
  if (const size_t size_max = limits::kConsolePatternStepsMax / steps_per_byte; text->size() > size_max) {
    throw LimitError(Limit::job_work, "pattern: it is too complex for a record of " + std::to_string(text->size()) +
                                          " bytes, and can search at most " + std::to_string(size_max) +
                                          "; expects a shorter pattern, or smaller counts");
  }
  call_.check_open();
  call_.work_size += text->size() * steps_per_byte / 64;  // few patterns take all of their steps
  return re2::RE2::PartialMatch(re2::StringPiece(text->data(), text->size()), *pattern_);
}

bool RecordFilter::matches(const RecordView& record, RecordDecoder& decoder) const {
  using Part = RecordDecoder::Part;
  if (header_ && !has_header(record, *header_)) return false;
  const bool looks_at_both = text_ || pattern_ != nullptr;
  const auto key = key_ || looks_at_both ? decoder.text_of(record, Part::key) : std::nullopt;
  if (key_ && (!key || (*key != *key_ && without_quotes(*key) != *key_))) return false;
  if (!looks_at_both && !field_) return true;
  const auto value = decoder.text_of(record, Part::value);
  if (text_ && !contains(value.value_or(""), *text_) && !contains(key.value_or(""), *text_) &&
      !headers_contain(record, *text_))
    return false;
  if (pattern_ != nullptr && !has_pattern(value) && !has_pattern(key)) return false;
  return !field_ || (value && field_->holds_for(*value, call_.budget().json_values_max));
}

}  // namespace ottla::console
