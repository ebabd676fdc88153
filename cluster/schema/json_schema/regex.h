// The regular expressions of JSON Schema: ECMA-262's, over Unicode, and not anchored. RE2 runs them in linear time, so
// those with look-around or back references cannot be run.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "core/coordinators/registry/schema_budget.h"

namespace re2 {
class RE2;
}

namespace ottla::json_schema {

class Regex {
 public:
  // The patterns of one schema share `memory_left`.
  Regex(std::string_view text, size_t& memory_left, SchemaBudget& budget);
  ~Regex();

  [[nodiscard]] const std::string& text() const { return text_; }
  [[nodiscard]] bool can_run() const { return program_ != nullptr; }
  [[nodiscard]] const std::string& why_not_running() const { return why_not_running_; }
  // Both need can_run().
  [[nodiscard]] bool is_found_in(std::string_view subject) const;
  [[nodiscard]] size_t step_count(std::string_view subject) const;
  // True only if no text matches both.
  [[nodiscard]] bool excludes(const Regex& other) const;

 private:
  std::string text_;
  // Every match begins with this prefix.
  std::string prefix_;
  size_t width_ = 0;  // how many positions of the pattern a search may be at
  std::string why_not_running_;
  std::unique_ptr<re2::RE2> program_;
};

}  // namespace ottla::json_schema
