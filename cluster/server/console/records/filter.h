// Chooses the records of a search. A filter is data, never a program, and takes linear time for a record.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/clients/admin/arguments.h"
#include "cluster/server/console/records/decoding.h"

namespace re2 {
class RE2;
}

namespace ottla::console {

class RecordFilter {
 public:
  // Reads the arguments text, key, header, pattern and field. A record must match all that are there.
  RecordFilter(Call& call, const admin::Arguments& given);
  ~RecordFilter();

  [[nodiscard]] bool is_empty() const { return !text_ && !key_ && !header_ && pattern_ == nullptr && !field_; }
  [[nodiscard]] bool matches(const RecordView& record, RecordDecoder& decoder) const;

 private:
  // "customer.name = ann"
  struct Comparison {
    std::vector<std::string> path;
    std::string relation;
    std::string operand;

    [[nodiscard]] bool holds_for(std::string_view json, size_t value_count_max) const;
  };
  static Comparison read_comparison(std::string_view text);
  [[nodiscard]] bool has_pattern(std::optional<std::string_view> text) const;

  Call& call_;
  std::optional<std::string> text_;
  std::optional<std::string> key_;
  std::optional<std::string> header_;  // "name" or "name=value"
  std::unique_ptr<re2::RE2> pattern_;
  std::optional<Comparison> field_;
};

}  // namespace ottla::console
