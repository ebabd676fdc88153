// The pieces of a recording as JSON text. A value that is false, empty or unknown has no text, and an object leaves
// such members out.
//
//   const JsonText text = JsonFields().add("at", now).add("error", ErrorCode::none);   // {"at":1.5}
#pragma once

#include <concepts>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/foundation/model/errors.h"
#include "core/foundation/model/ids.h"

namespace ottla::sim {

class JsonText {
 public:
  JsonText() = default;
  // NOLINTBEGIN(google-explicit-constructor): a value is written where its JSON is wanted
  JsonText(std::string_view text);
  JsonText(const std::string& text) : JsonText(std::string_view(text)) {}
  JsonText(const char* text) : JsonText(std::string_view(text)) {}
  JsonText(Duration time);  // in milliseconds
  JsonText(ErrorCode error) : JsonText(error == ErrorCode::none ? std::string_view() : error_name(error)) {}
  template <std::integral Number>
  JsonText(Number number) {
    if constexpr (std::same_as<Number, bool>) {
      if (number) text_ = "true";
    } else {
      text_ = std::to_string(number);
    }
  }
  // A negative id, offset or epoch is unknown.
  template <class Tag, class Number>
  JsonText(StrongId<Tag, Number> id) : text_(id.value() < 0 ? "" : std::to_string(id.value())) {}
  template <class Tag, class Number>
  JsonText(StrongOrdinal<Tag, Number> ordinal) : JsonText(StrongId<Tag, Number>(ordinal.value())) {}
  template <class Value>
  JsonText(const std::optional<Value>& value) : JsonText(value ? JsonText(*value) : JsonText()) {}
  template <class Value>
  JsonText(const std::vector<Value>& values) {
    for (const Value& value : values) text_.append(text_.empty() ? "[" : ",").append(JsonText(value).text_);
    if (!text_.empty()) text_ += ']';
  }
  // NOLINTEND(google-explicit-constructor)
  static JsonText verbatim(std::string json);

  [[nodiscard]] const std::string& text() const { return text_; }
  [[nodiscard]] bool empty() const { return text_.empty(); }
  friend auto operator<=>(const JsonText&, const JsonText&) = default;

 private:
  std::string text_;
};

class JsonFields {
 public:
  JsonFields& add(std::string_view name, const JsonText& value);
  // Unlike add(), this also writes a list that is empty.
  JsonFields& add_list(std::string_view name, const JsonText& list) {
    return add(name, list.empty() ? JsonText::verbatim("[]") : list);
  }
  [[nodiscard]] size_t size() const { return members_.size(); }
  // NOLINTNEXTLINE(google-explicit-constructor): as for JsonText
  operator JsonText() const { return members_.empty() ? JsonText() : JsonText::verbatim("{" + members_ + "}"); }

 private:
  std::string members_;
};

}  // namespace ottla::sim
