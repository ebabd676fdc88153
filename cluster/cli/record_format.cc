#include "cluster/cli/record_format.h"

#include "cluster/cli/commands/commands.h"
#include "core/foundation/base/hex.h"

namespace ottla::cli {
namespace {

std::string cell_size_text(std::optional<std::string_view> cell) { return cell ? std::to_string(cell->size()) : "-1"; }

void append_headers(const RecordColumns& records, size_t index, std::string& text) {
  for (int64_t at = records.header_bounds[index]; at < records.header_bounds[index + 1]; ++at) {
    if (at > records.header_bounds[index]) text += ',';
    text.append(records.header_names.cell(static_cast<size_t>(at)).value_or("")).append("=");
    text.append(records.header_values.cell(static_cast<size_t>(at)).value_or("NULL"));
  }
}

}  // namespace

std::string unescape(const std::string& option, std::string_view text) {
  std::string plain;
  for (size_t at = 0; (at = text.find('\\')) != text.npos;) {
    plain += text.substr(0, at);
    text.remove_prefix(at + 1);
    const size_t letter = text.empty() ? text.npos : std::string_view("nrt\\").find(text[0]);
    const auto byte = text.starts_with('x') ? hex_decode(text.substr(1, 2)) : std::nullopt;
    if (letter == text.npos && (!byte || byte->size() != 1))
      throw CommandError(option + ": expects n, r, t, xNN or another backslash after a backslash");
    plain += byte ? byte->view().text()[0] : "\n\r\t\\"[letter];
    text.remove_prefix(byte ? 3 : 1);
  }
  return plain.append(text);
}

RecordFormat::RecordFormat(std::string_view format) {
  const std::string expects = std::string("; expects ") + kFormatHelp;
  for (size_t at = 0; (at = format.find('%')) != format.npos; format.remove_prefix(at + 2)) {
    const std::string found(format.substr(at, 2));
    if (found == "%T")
      throw CommandError("--format: %T is the timestamp in kcat, but the topic's length in rpk; the timestamp is %d");
    if (found.find_first_of("tpodksvhKSV%{}", 1) != 1)
      throw CommandError("--format: " + found + " is not a placeholder" + expects);
    if (format.substr(at + 2).starts_with('{'))
      throw CommandError("--format: " + found + " takes no modifiers; %{ prints a brace, and --json prints any bytes");
    literals_.push_back(unescape("--format", format.substr(0, at)));
    placeholders_ += found[1];
  }
  if (placeholders_.empty()) throw CommandError("--format has no placeholder" + expects + ". For JSON, use --json");
  literals_.push_back(unescape("--format", format));
}

bool RecordFormat::has_key() const { return placeholders_.find('k') != placeholders_.npos; }

std::string RecordFormat::text_of(const RecordColumns& records, size_t index, std::string_view key,
                                  std::string_view value) const {
  std::string text = literals_[0];
  for (size_t i = 0; i < placeholders_.size(); ++i) {
    switch (placeholders_[i]) {
      case 't': text += records.partition.topic; break;
      case 'p': text += std::to_string(records.partition.partition.value()); break;
      case 'o': text += std::to_string(records.offsets[index]); break;
      case 'd': text += std::to_string(records.timestamps[index]); break;
      case 'k': text += key; break;
      case 's':
      case 'v': text += value; break;
      case 'h': append_headers(records, index, text); break;
      case 'K': text += cell_size_text(records.keys.cell(index)); break;
      case 'S': text += cell_size_text(records.values.cell(index)); break;
      case 'V': text += cell_size_text(records.values.cell(index).value_or("")); break;
      default: text += placeholders_[i];
    }
    text += literals_[i + 1];
  }
  return text;
}

}  // namespace ottla::cli
