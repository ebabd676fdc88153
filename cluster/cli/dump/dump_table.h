// The text output of `ottla log dump`: a table for each type of entry in a file. Where types alternate, as batches and
// their records do, each type keeps its columns.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ottla::cli {

class DumpTable {
 public:
  // A member's name, as in the JSON output, and its text.
  using Members = std::vector<std::pair<std::string, std::string>>;

  ~DumpTable() { flush(); }
  // Members that would not fit a terminal are left out.
  void add(std::string_view type, const Members& members);
  // Prints what was added. The widths of columns depend on it, so it is called by itself only after many lines.
  void flush();

 private:
  struct Column {
    std::string name;
    std::string header;
    size_t width = 0;
    bool right = true;  // only numbers
  };
  struct Type {
    std::vector<Column> columns;
    bool has_header = false;
  };
  struct Row {
    Type* type;
    std::vector<std::string> cells;  // one for each column, and one for what follows them
  };

  Type& find(std::string_view name, const Members& members);
  static std::string text_of(const Type& type, const std::vector<std::string>& cells);

  std::map<std::string, Type, std::less<>> types_;
  std::vector<Row> rows_;
};

}  // namespace ottla::cli
