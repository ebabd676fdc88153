#include "cluster/server/node/log_line.h"

#include <algorithm>
#include <iterator>

#include "core/foundation/base/assert.h"
#include "core/foundation/base/json_writer.h"
#include "core/foundation/base/printable.h"

namespace ottla {
namespace {

constexpr std::string_view kLevels[] = {"debug", "info", "warn", "error"};

std::string_view level_name(LogLevel level) { return kLevels[static_cast<size_t>(level)]; }

bool needs_no_quotes(std::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(),
                                      [](char c) { return c > ' ' && c < 0x7f && c != '"' && c != '=' && c != '\\'; });
}

void add_pair(std::string& line, std::string_view name, std::string_view text) {
  if (!line.empty()) line += ' ';
  line += name;
  line += '=';
  if (needs_no_quotes(text)) {
    line += text;
  } else {
    JsonWriter(line).string(text);  // programs that read logfmt understand JSON's escapes
  }
}

std::string logfmt_line(LogLevel level, std::string_view message, std::span<const LogField> fields) {
  std::string line;
  add_pair(line, "level", level_name(level));
  add_pair(line, "msg", message);
  for (const LogField& field : fields) {
    add_pair(line, field.name, field.is_number ? std::to_string(field.number) : field.text);
  }
  return line;
}

std::string json_line(LogLevel level, std::string_view message, std::span<const LogField> fields) {
  std::string line;
  JsonWriter json(line);
  json.begin_object();
  json.key("level"), json.string(level_name(level));
  json.key("msg"), json.string(message);
  for (const LogField& field : fields) {
    json.key(field.name);
    field.is_number ? json.number(field.number) : json.string(field.text);
  }
  json.end_object();
  return line;
}

}  // namespace

std::string log_line(LogFormat format, LogLevel level, std::string_view message, std::span<const LogField> fields) {
  return printable(format == LogFormat::json ? json_line(level, message, fields) : logfmt_line(level, message, fields));
}

LogLevel log_level(std::string_view name) {
  const auto* found = std::find(std::begin(kLevels), std::end(kLevels), name);
  OTTLA_ASSERT(found != std::end(kLevels), name);
  return static_cast<LogLevel>(found - std::begin(kLevels));
}

}  // namespace ottla
