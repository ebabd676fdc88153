// Text output for a terminal of 80 columns.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ottla::cli {

// Columns as wide as their widest cell, with two spaces between them. Numbers are right-aligned.
//
//   TextTable table({"NODE", "ADDRESS"});
//   table.add({"1", "127.0.0.1:9092"});
class TextTable {
 public:
  explicit TextTable(std::vector<std::string> header) { add(std::move(header)); }
  void add(std::vector<std::string> cells) { rows_.push_back(std::move(cells)); }
  [[nodiscard]] std::string text() const;

 private:
  std::vector<std::vector<std::string>> rows_;
};

// Whether a cell is right-aligned: digits, or their placeholders - and ?.
bool is_number(std::string_view cell);
// The line, with dots at its end in place of what would not fit.
std::string cut(std::string_view line, size_t width);

// "1, 2, 3".
std::string ids_text(const std::vector<int32_t>& ids);

// Kafka's words for states begin with capitals; ours do not.
std::string lower_case(std::string_view text);

// The text in lines of at most 80 columns. The first one begins with `first`, the others with as many spaces.
std::string wrapped(std::string_view first, std::string_view text);

}  // namespace ottla::cli
