// The JSON form of results. A result lists its keys and values once, in fields(). The command line, C, Python and the
// console all use that list.
//
//   struct UserInfo {
//     std::string name;
//     std::vector<std::string> roles;
//
//     [[nodiscard]] Fields fields() const { return {{"user", name}, {"roles", roles}}; }
//   };
//   to_json(user)                                        {"user":"ann","roles":["admin"]}
//   to_json(user.fields() + Fields{{"online", true}})    the same with one more member
//
// A result that is not an object has `Json json() const` instead.
#pragma once

#include <concepts>
#include <initializer_list>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "core/foundation/base/json_writer.h"
#include "core/foundation/model/ids.h"

namespace ottla::admin {

// One JSON value, held as its compact text. It keeps no reference to the C++ value that it was made from.
class Json {
 public:
  Json() = default;  // null
  // The C++ type decides the form. Booleans, numbers and strings are as in JsonWriter, and ids and offsets are numbers.
  // An empty optional is null, a map is an object, and any other range is an array.
  template <class T>
    requires(!std::derived_from<T, Json>)
  Json(const T& value);  // NOLINT(google-explicit-constructor): a list of fields names plain values

  // Takes text that is valid JSON already.
  static Json verbatim(std::string text);
  // A value that objects and arrays leave out, together with its key.
  static Json omitted() { return verbatim(""); }

  [[nodiscard]] const std::string& text() const { return text_; }
  friend std::string to_json(Json value);

 protected:
  // Inserts `prefix` and `item` before the closing bracket, unless `item` is empty.
  void append(std::string_view prefix, std::string_view item);

 private:
  std::string text_ = "null";
};
std::string to_json(Json value);

struct Field {
  std::string_view key;
  Json value;
};

// A JSON object. Its members keep their order.
class Fields : public Json {
 public:
  Fields(std::initializer_list<Field> fields = {});
  void add(std::string_view key, const Json& value);
  friend Fields operator+(Fields first, const Fields& second);
};

class JsonArray : public Json {
 public:
  // Write JsonArray({1, "two"}). The constructor is explicit, so that bare braces always mean an object.
  explicit JsonArray(std::initializer_list<Json> elements = {});  // NOLINT(google-explicit-constructor)
  // Has convert(element) for each element of the range.
  template <class Range, class Convert>
  JsonArray(const Range& range, Convert convert) : JsonArray() {
    for (const auto& element : range) add(convert(element));
  }
  void add(const Json& element) { append("", element.text()); }
};

inline Json null_if(bool is_null, const Json& value) { return is_null ? Json() : value; }
inline Json null_if_empty(std::string_view text) { return null_if(text.empty(), text); }
inline Json omit_if(bool is_omitted, const Json& value) { return is_omitted ? Json::omitted() : value; }
template <class T>
Json omit_if_empty(const T& value) {
  return omit_if(value.empty(), value);
}
// The members "topic" and "partition".
Fields partition_fields(const TopicPartition& partition);

template <class T>
  requires(!std::derived_from<T, Json>)
Json::Json(const T& value) : text_() {
  if constexpr (std::is_same_v<T, bool>) {
    JsonWriter(text_).boolean(value);
  } else if constexpr (std::is_arithmetic_v<T>) {
    JsonWriter(text_).number(value);
  } else if constexpr (std::is_convertible_v<const T&, std::string_view>) {
    JsonWriter(text_).string(value);
  } else if constexpr (requires { value.has_value(); }) {
    *this = value ? Json(*value) : Json();
  } else if constexpr (requires { value.value(); }) {
    *this = value.value();
  } else if constexpr (requires { value.json(); }) {
    *this = value.json();
  } else if constexpr (requires { typename T::mapped_type; }) {
    Fields members;
    for (const auto& [key, member] : value) members.add(key, member);
    *this = std::move(members);
  } else if constexpr (requires { value.begin(); }) {
    *this = JsonArray(value, [](const auto& element) { return Json(element); });
  } else if constexpr (std::is_empty_v<T>) {
    *this = Fields();
  } else {
    *this = value.fields();
  }
}

}  // namespace ottla::admin
