// Takes core's log lines. Core formats nothing: it passes a message and its fields. The host writes
// them as logfmt or JSON, the simulator keeps them, and others may drop them.
//
//   log.warn("quarantined a segment", {{"path", path}, {"offset", base.value()}});
//
// The views are valid only during the call. Events of single records or requests are logged at level debug only.
#pragma once

#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <span>
#include <string_view>

namespace ottla {

enum class LogLevel : uint8_t { debug, info, warn, error };

// A name with a text or a number. Integers and bools (0 or 1) are numbers; a uint64_t keeps all its bits.
struct LogField {
  std::string_view name;
  std::string_view text;
  int64_t number = 0;
  bool is_number = false;

  LogField(std::string_view field, std::string_view value) : name(field), text(value) {}
  LogField(std::string_view field, const char* value) : name(field), text(value) {}
  LogField(std::string_view field, std::integral auto value)
      : name(field), number(static_cast<int64_t>(value)), is_number(true) {}
};

class LogSink {
 public:
  virtual ~LogSink() = default;
  // `message` is a constant phrase, so that people can search for it. Everything that varies goes into the fields.
  virtual void write(LogLevel level, std::string_view message, std::span<const LogField> fields) = 0;
  [[nodiscard]] virtual bool is_enabled(LogLevel level) const = 0;
  // Changes the lowest level that is written. Returns false if this sink's level is fixed.
  virtual bool set_level(LogLevel) { return false; }

  void debug(std::string_view message, std::initializer_list<LogField> fields = {}) {
    write_if_enabled(LogLevel::debug, message, fields);
  }
  void info(std::string_view message, std::initializer_list<LogField> fields = {}) {
    write_if_enabled(LogLevel::info, message, fields);
  }
  void warn(std::string_view message, std::initializer_list<LogField> fields = {}) {
    write_if_enabled(LogLevel::warn, message, fields);
  }
  void error(std::string_view message, std::initializer_list<LogField> fields = {}) {
    write_if_enabled(LogLevel::error, message, fields);
  }

 private:
  void write_if_enabled(LogLevel level, std::string_view message, std::initializer_list<LogField> fields) {
    if (is_enabled(level)) write(level, message, {fields.begin(), fields.size()});
  }
};

}  // namespace ottla
