// A JSON value in memory. Objects keep the order of their members, and numbers keep their digits, because the canonical
// text of a schema depends on both.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/result.h"
#include "core/foundation/model/limits/json.h"

namespace ottla {

// It is a template so that it is complete inside JsonValue's functions, which Clang requires.
template <class Value>
struct JsonMember {
  std::string name;
  Value value;
};

class JsonValue {
 public:
  enum class Kind : uint8_t { null, boolean, number, string, array, object };
  using Member = JsonMember<JsonValue>;

  JsonValue() = default;  // null
  static JsonValue of_boolean(bool value) { return {Kind::boolean, value ? "true" : "false"}; }
  static JsonValue of_integer(int64_t value) { return {Kind::number, std::to_string(value)}; }
  static JsonValue of_digits(std::string digits) { return {Kind::number, std::move(digits)}; }  // a JSON number
  static JsonValue of_string(std::string_view text) { return {Kind::string, std::string(text)}; }
  static JsonValue array() { return {Kind::array, {}}; }
  static JsonValue object() { return {Kind::object, {}}; }

  [[nodiscard]] Kind kind() const { return kind_; }
  [[nodiscard]] bool is_null() const { return kind_ == Kind::null; }
  [[nodiscard]] bool is_boolean() const { return kind_ == Kind::boolean; }
  [[nodiscard]] bool is_number() const { return kind_ == Kind::number; }
  [[nodiscard]] bool is_string() const { return kind_ == Kind::string; }
  [[nodiscard]] bool is_array() const { return kind_ == Kind::array; }
  [[nodiscard]] bool is_object() const { return kind_ == Kind::object; }
  // For messages: "null", "a number", "an object".
  [[nodiscard]] std::string_view kind_name() const;

  [[nodiscard]] bool is_true() const { return is_boolean() && text_ == "true"; }
  // A string's characters, or a number's digits.
  [[nodiscard]] const std::string& text() const { return text_; }
  // Nothing unless the value is a number in range, written without a fraction and an exponent.
  [[nodiscard]] std::optional<int64_t> integer() const;
  [[nodiscard]] std::optional<uint64_t> unsigned_integer() const;
  // The nearest double; nothing unless the value is a number.
  [[nodiscard]] std::optional<double> real() const;

  // Both are empty for a value of another kind.
  [[nodiscard]] const std::vector<JsonValue>& elements() const { return elements_; }
  [[nodiscard]] const std::vector<Member>& members() const { return members_; }
  [[nodiscard]] std::vector<JsonValue>& elements() { return elements_; }
  [[nodiscard]] std::vector<Member>& members() { return members_; }
  // Null if there is no such member. It takes linear time.
  [[nodiscard]] const JsonValue* find(std::string_view name) const;
  // Appends a member, whose name must be new.
  JsonValue& add(std::string_view name, JsonValue value);

  // Without white space.
  void write(std::string& out) const;
  [[nodiscard]] std::string dump() const;

 private:
  JsonValue(Kind kind, std::string text) : kind_(kind), text_(std::move(text)) {}

  Kind kind_ = Kind::null;
  std::string text_;
  std::vector<JsonValue> elements_;
  std::vector<Member> members_;
};

struct JsonOptions {
  // The limit on the nesting of arrays and objects makes recursion over a value safe.
  size_t depth_max = limits::kJsonDepthMax;
  size_t value_count_max = limits::kJsonValuesMax;
  bool allows_comments = false;
};

// The error says what is wrong and where. Of members with the same name, the last one's value takes the first one's
// place. A number must be within the range of a double.
Result<JsonValue, std::string> parse_json(std::string_view text, const JsonOptions& options = {});
// Like parse_json(), but only validates the text. It builds no tree, so the number of values has no limit.
Result<void, std::string> check_json(std::string_view text);

}  // namespace ottla
