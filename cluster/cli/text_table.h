// Text output for a terminal of 80 columns.
#pragma once

#include <cstdint>
#include <cstdio>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/clients/admin/text.h"

namespace ottla::admin {
struct Diagnosis;
}

namespace ottla::cli {

using admin::count_text;

// Columns as wide as their widest cell, with two spaces between them. Numbers are right-aligned.
//
//   TextTable table({"NODE", "ADDRESS"});
//   table.add({"1", "127.0.0.1:9092"});
class TextTable {
 public:
  explicit TextTable(std::vector<std::string> header) { add(std::move(header)); }
  void add(std::vector<std::string> cells);  // it makes them printable()
  void print(FILE* out = stdout) const;

 private:
  std::vector<std::vector<std::string>> rows_;
};

// The output goes to a pipe or a file. A list of names is not cut then, because scripts search it.
bool is_read_by_program();

// The rows of a table that are shown: all of a short one, and the most urgent ones of a long one.
class ShownRows {
 public:
  static constexpr size_t kWholeMax = 64;  // a table with the 50 partitions of an internal topic is short
  // A longer table is cut to this many rows.
  static constexpr size_t kShownMax = 20;

  // `urgency` ranks a row by its index. Of equal rows, the first ones are shown.
  ShownRows(size_t count, bool all, const std::function<int64_t(size_t)>& urgency = nullptr);

  // The indexes, in their order.
  [[nodiscard]] auto begin() const { return indexes_.begin(); }
  [[nodiscard]] auto end() const { return indexes_.end(); }
  [[nodiscard]] bool is_cut() const { return indexes_.size() < count_; }

  // Prints the table. If it is cut, a last line says so: "20 of 1000 topics, those with problems first. --all shows
  // all." `rows` is "topics, those with problems first".
  void print(const TextTable& table, std::string_view rows) const;

 private:
  size_t count_;
  std::vector<size_t> indexes_;
};

// Whether a cell is right-aligned: digits, or their placeholders - and ?.
bool is_number(std::string_view cell);
// The line, with dots at its end in place of what would not fit.
std::string cut(std::string_view line, size_t width);

// "1, 2, 3". Unless `all` is set, a long list is "1, 2, 3, 4 +96".
std::string ids_text(std::span<const int32_t> ids, bool all);

// The text in lines of at most 80 columns. The first one begins with `first`, the others with as many spaces.
std::string wrapped(std::string_view first, std::string_view text);
void print_wrapped(std::string_view text);
// Prints each after an empty line, with its remedy.
void print_diagnoses(const std::vector<admin::Diagnosis>& diagnoses);

}  // namespace ottla::cli
