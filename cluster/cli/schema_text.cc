#include "cluster/cli/schema_text.h"

#include <algorithm>

namespace ottla::cli {
namespace {

constexpr size_t kSchemaLineWidth = 76;       // a diff adds two columns, and a comma may follow
constexpr size_t kDiffCellsMax = 16'000'000;  // beyond it, a diff shows the differing part as replaced

// Continues the last line.
void add_json_lines(const JsonValue& value, size_t indent, std::vector<std::string>& lines) {
  const std::string whole = value.dump();
  const size_t count = value.elements().size() + value.members().size();
  // A record's fields get a line each, even if they are few, so that a diff shows which one has changed.
  const bool is_flat = indent > 2 || (indent == 2 && !whole.starts_with("[{") && whole.find(":{") == whole.npos);
  if (count == 0 || (is_flat && lines.back().size() + whole.size() <= kSchemaLineWidth)) {
    lines.back() += whole;
    return;
  }
  lines.back() += whole.front();
  for (size_t i = 0; i < count; ++i) {
    if (i > 0) lines.back() += ',';
    lines.emplace_back(indent + 2, ' ');
    if (value.is_object()) lines.back() += JsonValue::of_string(value.members()[i].name).dump() + ": ";
    add_json_lines(value.is_object() ? value.members()[i].value : value.elements()[i], indent + 2, lines);
  }
  lines.push_back(std::string(indent, ' ') + whole.back());
}

// A line that only gets a comma, because another follows now, has not changed.
bool is_same_line(std::string_view a, std::string_view b) {
  return a.substr(0, a.size() - (a.ends_with(',') ? 1 : 0)) == b.substr(0, b.size() - (b.ends_with(',') ? 1 : 0));
}

}  // namespace

std::vector<std::string> schema_lines(const SchemaDefinition& definition) {
  std::vector<std::string> lines;
  if (definition.type != SchemaType::protobuf) {
    if (const auto json = parse_json(definition.text); json.ok()) {
      lines.emplace_back();
      add_json_lines(*json, 0, lines);
      return lines;
    }
  }
  for (size_t begin = 0; begin < definition.text.size();) {
    const size_t end = std::min(definition.text.find('\n', begin), definition.text.size());
    lines.push_back(definition.text.substr(begin, end - begin));
    begin = end + 1;
  }
  return lines;
}

std::vector<std::string> diff_lines(const std::vector<std::string>& from, const std::vector<std::string>& to) {
  size_t head = 0;
  size_t tail = 0;
  const size_t shorter = std::min(from.size(), to.size());
  while (head < shorter && is_same_line(from[head], to[head])) ++head;
  while (head + tail < shorter && is_same_line(from[from.size() - 1 - tail], to[to.size() - 1 - tail])) ++tail;
  const size_t rows = from.size() - head - tail;
  const size_t columns = to.size() - head - tail;
  const auto same = [&](size_t row, size_t column) { return is_same_line(from[head + row], to[head + column]); };

  // The length of the longest common subsequence of what follows each pair of lines.
  const bool is_small = rows * columns <= kDiffCellsMax;
  std::vector<uint16_t> cells(is_small ? (rows + 1) * (columns + 1) : 0);
  const auto common = [&](size_t row, size_t column) -> uint16_t& { return cells[row * (columns + 1) + column]; };
  for (size_t row = is_small ? rows : 0; row-- > 0;) {
    for (size_t column = columns; column-- > 0;) {
      common(row, column) = same(row, column) ? static_cast<uint16_t>(common(row + 1, column + 1) + 1)
                                              : std::max(common(row + 1, column), common(row, column + 1));
    }
  }

  std::vector<std::string> lines;
  for (size_t i = 0; i < head; ++i) lines.push_back("  " + to[i]);
  for (size_t row = 0, column = 0; row < rows || column < columns;) {
    if (row < rows && column < columns && same(row, column)) {
      lines.push_back("  " + to[head + column++]);
      ++row;
    } else if (row < rows && (column == columns || !is_small || common(row + 1, column) >= common(row, column + 1))) {
      lines.push_back("- " + from[head + row++]);
    } else {
      lines.push_back("+ " + to[head + column++]);
    }
  }
  for (size_t i = to.size() - tail; i < to.size(); ++i) lines.push_back("  " + to[i]);
  return lines;
}

}  // namespace ottla::cli
