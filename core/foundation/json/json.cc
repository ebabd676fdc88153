#include "core/foundation/json/json.h"

#include <algorithm>
#include <charconv>
#include <numeric>

// Other modules compile the library with exceptions. A namespace of its own keeps the linker from mixing the two.
#define NLOHMANN_JSON_NAMESPACE nlohmann::ottla_core
#define NLOHMANN_JSON_NAMESPACE_BEGIN \
  namespace nlohmann {                \
  inline namespace ottla_core {
#define NLOHMANN_JSON_NAMESPACE_END \
  }                                 \
  }
#define JSON_NO_IO
#define JSON_NOEXCEPTION
#define JSON_HAS_FILESYSTEM              0
#define JSON_HAS_EXPERIMENTAL_FILESYSTEM 0
#include <nlohmann/json.hpp>

#include "core/foundation/base/json_writer.h"
#include "core/foundation/base/real_chars.h"

namespace ottla {

namespace {

template <class Number>
std::optional<Number> read_number(const JsonValue& value) {
  if (!value.is_number()) return std::nullopt;
  Number number{};
  const char* end = value.text().data() + value.text().size();
  const auto read = reals::from_chars(value.text().data(), end, number);
  return read.ec == std::errc() && read.ptr == end ? std::optional(number) : std::nullopt;
}

void merge_repeated_members(std::vector<JsonValue::Member>& members, std::vector<size_t>& order) {
  order.resize(members.size());
  std::iota(order.begin(), order.end(), size_t{0});
  std::ranges::sort(order,
                    [&](size_t a, size_t b) { return std::tie(members[a].name, a) < std::tie(members[b].name, b); });
  std::vector<bool> is_repeated;
  for (size_t at = 1, first = 0; at < order.size(); ++at) {
    if (members[order[at]].name != members[order[first]].name) {
      first = at;
      continue;
    }
    members[order[first]].value = std::move(members[order[at]].value);
    is_repeated.resize(members.size());
    is_repeated[order[at]] = true;
  }
  if (is_repeated.empty()) return;
  std::vector<JsonValue::Member> kept;
  for (size_t at = 0; at < members.size(); ++at) {
    if (!is_repeated[at]) kept.push_back(std::move(members[at]));
  }
  members = std::move(kept);
}

// The library's SAX interface.
class JsonBuilder {
 public:
  JsonBuilder(const JsonOptions& options, bool keeps_values) : options_(options), keeps_values_(keeps_values) {}

  bool null() { return put({}); }
  bool boolean(bool value) { return put(JsonValue::of_boolean(value)); }
  bool number_integer(int64_t value) { return put(JsonValue::of_integer(value)); }
  bool number_unsigned(uint64_t value) { return put(JsonValue::of_digits(std::to_string(value))); }
  bool number_float(double, std::string digits) {
    // The library puts the locale's decimal point there.
    std::ranges::replace_if(
        digits, [](char c) { return std::string_view("0123456789+-eE").find(c) == std::string_view::npos; }, '.');
    return put(JsonValue::of_digits(std::move(digits)));
  }
  bool string(const std::string& text) { return put(JsonValue::of_string(text)); }
  static bool binary(const nlohmann::json::binary_t&) { return false; }
  bool start_object(size_t) { return open(JsonValue::object()); }
  bool key(const std::string& name) {
    if (keeps_values_) open_.back().add(name, {});
    return true;
  }
  bool end_object() {
    merge_repeated_members(open_.back().members(), order_);
    return close();
  }
  bool start_array(size_t) { return open(JsonValue::array()); }
  bool end_array() { return close(); }
  bool parse_error(size_t, const std::string&, const nlohmann::json::exception& problem) {
    constexpr size_t kMessageSizeMax = 300;  // it ends with the last token, which may be as long as the text
    const std::string_view what = problem.what();
    error = what.substr(what.find("] ") + 2, kMessageSizeMax);
    return false;
  }

  JsonValue result;
  std::string error;

 private:
  bool put(JsonValue value) {
    if (!keeps_values_) return true;
    if (++count_ > options_.value_count_max) {
      error = "has too many values; expects at most " + std::to_string(options_.value_count_max);
      return false;
    }
    if (open_.empty()) {
      result = std::move(value);
    } else if (open_.back().is_array()) {
      open_.back().elements().push_back(std::move(value));
    } else {
      open_.back().members().back().value = std::move(value);
    }
    return true;
  }
  bool open(JsonValue value) {
    open_.push_back(std::move(value));
    if (open_.size() <= options_.depth_max) return true;
    error = "is nested too deeply; expects at most " + std::to_string(options_.depth_max) + " levels";
    return false;
  }
  bool close() {
    JsonValue value = std::move(open_.back());
    open_.pop_back();
    return put(std::move(value));
  }

  const JsonOptions& options_;
  const bool keeps_values_;
  std::vector<JsonValue> open_;
  std::vector<size_t> order_;
  size_t count_ = 0;
};

}  // namespace

std::string_view JsonValue::kind_name() const {
  constexpr std::string_view kNames[] = {"null", "a boolean", "a number", "a string", "an array", "an object"};
  return kNames[static_cast<size_t>(kind_)];
}

std::optional<int64_t> JsonValue::integer() const { return read_number<int64_t>(*this); }
std::optional<uint64_t> JsonValue::unsigned_integer() const { return read_number<uint64_t>(*this); }

std::optional<double> JsonValue::real() const {
  if (!is_number()) return std::nullopt;
  return read_number<double>(*this).value_or(0.0);  // only a number that is too near to zero is out of range
}

const JsonValue* JsonValue::find(std::string_view name) const {
  const auto found = std::ranges::find(members_, name, &Member::name);
  return found == members_.end() ? nullptr : &found->value;
}

JsonValue& JsonValue::add(std::string_view name, JsonValue value) {
  members_.push_back({std::string(name), std::move(value)});
  return members_.back().value;
}

void JsonValue::write(std::string& out) const {
  switch (kind_) {
    case Kind::null: out += "null"; return;
    case Kind::boolean:
    case Kind::number: out += text_; return;
    case Kind::string: return JsonWriter(out).string(text_);
    case Kind::array:
      out += '[';
      for (const JsonValue& element : elements_) {
        if (&element != elements_.data()) out += ',';
        element.write(out);
      }
      out += ']';
      return;
    case Kind::object:
      out += '{';
      for (const Member& member : members_) {
        if (&member != members_.data()) out += ',';
        JsonWriter(out).string(member.name);
        out += ':';
        member.value.write(out);
      }
      out += '}';
  }
}

std::string JsonValue::dump() const {
  std::string out;
  write(out);
  return out;
}

namespace {

Result<JsonValue, std::string> read_json(std::string_view text, const JsonOptions& options, bool keeps_values) {
  // The library would take it for the end of the text.
  if (const size_t zero = text.find('\0'); zero != std::string_view::npos) {
    return Failure("has a zero byte at " + std::to_string(zero) + "; expects text");
  }
  JsonBuilder builder(options, keeps_values);
  auto input = nlohmann::detail::input_adapter(text.data(), text.data() + text.size());
  // json::sax_parse() would compile the readers of four binary formats, too.
  // NOLINTNEXTLINE(performance-move-const-arg): the parameter is an rvalue reference
  nlohmann::detail::parser<nlohmann::json, decltype(input)> parser(std::move(input), nullptr, false,
                                                                   options.allows_comments);
  if (!parser.sax_parse(&builder)) return Failure(std::move(builder.error));
  return std::move(builder.result);
}

}  // namespace

Result<JsonValue, std::string> parse_json(std::string_view text, const JsonOptions& options) {
  return read_json(text, options, true);
}

Result<void, std::string> check_json(std::string_view text) {
  OTTLA_TRY_DONE(read_json(text, {}, false));
  return {};
}

}  // namespace ottla
