// One line of input to a simulation: a command, positional words, and named values.
//
//   writer orders acks=all every_ms=1
//
//   Step step(line);
//   const std::string topic = step.word("a topic");
//   const int64_t every = step.whole("every_ms", 1, 1);
//   OTTLA_TRY_DONE(step.end());
//
// The first thing that is wrong is kept, and end() returns it. Until then each call returns something harmless.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/result.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/errors.h"

namespace ottla::sim {

struct LabError {
  ErrorCode code = ErrorCode::invalid_argument;
  std::string text;  // what was wrong, and what would be right
};
template <class T = void>
using LabResult = Result<T, LabError>;

class Step {
 public:
  explicit Step(std::string_view line);

  [[nodiscard]] const std::string& line() const { return line_; }
  [[nodiscard]] const std::string& command() const { return command_; }
  // The next word that has no name. `what` tells a person what is missing.
  std::string word(const char* what);
  std::optional<std::string> optional_word();
  Duration ms_word();  // that word as milliseconds
  // The same word that the next call returns; empty if there is none.
  [[nodiscard]] std::string peek_word() const { return next_word_ < words_.size() ? words_[next_word_] : ""; }
  // Named values, or `default_value` if they are not given.
  int64_t integer(const char* name, int64_t default_value, int64_t min, int64_t max = INT64_MAX);
  Duration ms(const char* name, Duration default_value);
  bool boolean(const char* name, bool default_value);
  // One of these texts.
  std::string choice(const char* name, const std::vector<std::string>& choices);
  std::string text(const char* name, std::string default_value);
  // All names with a point are settings.
  std::map<std::string, std::string> settings();

  void reject(std::string why, ErrorCode code = ErrorCode::invalid_argument);
  [[nodiscard]] bool has_error() const { return error_.has_value(); }
  // Everything must have been read by now.
  LabResult<> end();

  // Milliseconds with up to three digits behind the point. Nothing: it is no such number.
  static std::optional<Duration> parse_ms(std::string_view text);
  // "60" or "60.125"
  static std::string text_of(Duration time);

 private:
  std::optional<std::string> take(const char* name);

  const std::string line_;
  std::string command_;
  std::vector<std::string> words_;
  size_t next_word_ = 0;
  std::map<std::string, std::string> named_;
  std::vector<std::string> known_;  // names that the command has read
  std::optional<LabError> error_;
};

// "1, 2 and 3"
std::string join_list(const std::vector<std::string>& items, const char* last = "and");

}  // namespace ottla::sim
