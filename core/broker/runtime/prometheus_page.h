// Writes Prometheus' text format 0.0.4. The caller describes each metric once, before writing its samples.
#pragma once

#include <charconv>
#include <concepts>
#include <initializer_list>
#include <string>
#include <string_view>

#include "core/foundation/base/time.h"

namespace ottla {

class Histogram;

class PrometheusPage {
 public:
  // The page is appended to `text`.
  explicit PrometheusPage(std::string& text) : text_(text) {}

  // Formats a label as name="value". The value may contain any bytes, and a byte that is not valid UTF-8 is written as
  // \xNN.
  static std::string label(std::string_view name, std::string_view value);

  void describe(std::string_view name, std::string_view type, std::string_view help) {
    add({"# HELP ", name, " ", help, "\n# TYPE ", name, " ", type, "\n"});
  }
  // `labels` is a comma-separated list of results of label(). A Duration is written in seconds.
  template <class T>
  void value(std::string_view name, std::string_view labels, T number) {
    add({name, labels.empty() ? "" : "{", labels, labels.empty() ? " " : "} "});
    add_number(number);
    text_ += '\n';
  }
  // Describes and writes a metric that has a single sample.
  template <class T>
  void one(std::string_view name, std::string_view type, std::string_view help, T number) {
    describe(name, type, help);
    value(name, "", number);
  }
  void histogram(std::string_view name, std::string_view labels, const Histogram& histogram);

 private:
  void add(std::initializer_list<std::string_view> parts) {
    for (const std::string_view part : parts) text_ += part;
  }
  void add_number(std::integral auto number) {
    char digits[24];
    text_.append(digits, std::to_chars(digits, digits + sizeof(digits), number).ptr);
  }
  void add_number(Duration time);

  std::string& text_;
};

}  // namespace ottla
