#include "cluster/cli/dump/dump_table.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cstdio>

#include "cluster/cli/output.h"
#include "cluster/cli/text_table.h"

namespace ottla::cli {
namespace {

constexpr size_t kRowsMax = 1000;
constexpr size_t kPaddedMax = 24;  // longer cells move the rest of their line

// The members that tables show, for types that have many. A member without a header follows the columns if it is set.
struct ShownMember {
  std::string_view type;
  std::string_view name;
  std::string_view header;
};
constexpr ShownMember kShownMembers[] = {
    {"batch", "position", "POSITION"},
    {"batch", "baseOffset", "FIRST"},
    {"batch", "lastOffset", "LAST"},
    {"batch", "maxTimestamp", "TIMESTAMP"},
    {"batch", "producerId", "PRODUCER"},
    {"batch", "compression", "CODEC"},
    {"batch", "transactional", ""},
    {"batch", "control", ""},
    {"record", "offset", "  OFFSET"},
    {"record", "timestamp", "TIMESTAMP"},
    {"record", "key", "KEY"},
    {"record", "value", "VALUE"},
    {"record", "controlType", ""},
    {"record", "headers", ""},
    {"producer", "producerId", "PRODUCER"},
    {"producer", "producerEpoch", "EPOCH"},
    {"producer", "lastSequence", "SEQUENCE"},
    {"producer", "lastOffset", "LAST OFFSET"},
    {"producer", "lastTimestamp", "TIMESTAMP"},
    {"producer", "currentTxnFirstOffset", "TXN START"},
    {"journalRecord", "frame", "FRAME"},
    {"journalRecord", "kind", "KIND"},
    {"journalRecord", "partition", "PARTITION"},
    {"journalRecord", "logStart", "START"},
    {"journalRecord", "logEnd", "END"},
    {"journalRecord", "highWatermark", "HIGH WATERMARK"},
    {"journalRecord", "copiedSize", "COPIED"},
    {"journalRecord", "intent", ""},
    {"journalRecord", "mayLackRecords", ""},
    {"checksums", "topicId", "TOPIC ID"},
    {"checksums", "segments", "SEGMENTS"},
    {"segment", "baseOffset", "FIRST"},
    {"segment", "endOffset", "END"},
    {"segment", "size", "SIZE"},
    {"segment", "largestTimestamp", "TIMESTAMP"},
    {"segment", "chunks", "CHUNKS"},
};

// "startOffset" becomes "START OFFSET".
std::string header_of(std::string_view name) {
  std::string header;
  for (const char c : name) {
    if (std::isupper(static_cast<unsigned char>(c)) != 0) header += ' ';
    header += static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  }
  return header;
}

// The maximum length of a line; 0 (unlimited) if the output is not a terminal.
size_t terminal_width() {
  struct winsize size{};
  return ::isatty(STDOUT_FILENO) == 1 && ::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 ? size.ws_col : 0;
}

}  // namespace

DumpTable::Type& DumpTable::find(std::string_view name, const Members& members) {
  if (const auto known = types_.find(name); known != types_.end()) return known->second;
  Type type;
  for (const ShownMember& chosen : kShownMembers) {
    if (chosen.type == name && !chosen.header.empty()) {
      type.columns.push_back({std::string(chosen.name), std::string(chosen.header)});
    }
  }
  if (type.columns.empty()) {
    for (const auto& [member, text] : members) type.columns.push_back({member, header_of(member)});
  }
  for (Column& column : type.columns) column.width = column.header.size();
  return types_.emplace(name, std::move(type)).first->second;
}

void DumpTable::add(std::string_view name, const Members& members) {
  Type& type = find(name, members);
  Row row{&type, std::vector<std::string>(type.columns.size() + 1, "-")};
  row.cells.back().clear();
  for (const auto& [member, text] : members) {
    const auto column = std::ranges::find(type.columns, member, &Column::name);
    if (column != type.columns.end()) {
      column->width = std::max(column->width, std::min(text.size(), kPaddedMax));
      if (!is_number(text)) column->right = false;
      row.cells[static_cast<size_t>(column - type.columns.begin())] = text;
      continue;
    }
    const auto follows = [&, wanted = std::string_view(member)](const ShownMember& chosen) {
      return chosen.type == name && chosen.name == wanted;
    };
    if (std::ranges::any_of(kShownMembers, follows) && text != "no")
      row.cells.back() += "  " + (text == "yes" ? member : text);
  }
  rows_.push_back(std::move(row));
  if (rows_.size() >= kRowsMax) flush();
}

std::string DumpTable::text_of(const Type& type, const std::vector<std::string>& cells) {
  std::string line;
  for (size_t i = 0; i < type.columns.size(); ++i) {
    const Column& column = type.columns[i];
    const std::string gap(column.width - std::min(column.width, cells[i].size()), ' ');
    line += (i == 0 ? "" : "  ") + (column.right ? gap + cells[i] : cells[i] + gap);
  }
  line.erase(line.find_last_not_of(' ') + 1);
  return line + cells.back();
}

void DumpTable::flush() {
  const size_t width = terminal_width();
  const auto print = [&](std::string line) {
    if (width > 0 && line.size() > width) line = cut(line, width);
    std::puts(printable(line).c_str());
  };
  for (const Row& row : rows_) {
    if (!std::exchange(row.type->has_header, true)) {
      std::vector<std::string> headers;
      for (const Column& column : row.type->columns) headers.push_back(column.header);
      headers.emplace_back();
      print(text_of(*row.type, headers));
    }
    print(text_of(*row.type, row.cells));
  }
  rows_.clear();
}

}  // namespace ottla::cli
