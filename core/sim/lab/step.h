// One line of input to a simulation: a command, positional words, and named values.
//
//   producer orders acks=all every_ms=1
//
//   Step step(line);
//   const std::string topic = step.word("a topic");
//   const Duration every = step.ms("every_ms", Duration::from_ms(1));
//   OTTLA_TRY_DONE(step.end());
//
// The first thing that is wrong is kept, and end() returns it. Until then each call returns something harmless.
#pragma once

#include <map>
#include <optional>
#include <set>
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
  // Returns the next word without consuming it, or an empty string if there is none.
  [[nodiscard]] std::string peek_word() const { return next_word_ < words_.size() ? words_[next_word_] : ""; }
  [[nodiscard]] size_t words_left() const { return words_.size() - next_word_; }
  // Named values, or `default_value` if they are not given.
  int64_t integer(const char* name, int64_t default_value, int64_t min, int64_t max = INT64_MAX);
  Duration ms(const char* name, Duration default_value);
  bool boolean(const char* name, bool default_value);
  // One of these texts. The first is the default.
  std::string choice(const char* name, const std::vector<std::string>& choices);
  std::string text(const char* name, std::string default_value);
  [[nodiscard]] bool has(const std::string& name) const { return named_.contains(name); }
  // Takes the named values that no call has read.
  std::map<std::string, std::string> rest();
  // The names that the calls have asked for.
  [[nodiscard]] const std::vector<std::string>& known_names() const { return known_; }

  // The last word was a role, and stands for this text.
  void resolve_word(std::string text);
  // The line with those texts in place of the roles, and without the named values that only select a role.
  [[nodiscard]] std::string resolved_line() const;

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
  bool has_role_ = false;
  std::map<std::string, std::string> named_;
  std::set<std::string> unread_;
  std::vector<std::string> known_;
  std::optional<LabError> error_;
};

// "1, 2 and 3"
std::string join_list(const std::vector<std::string>& items, const char* last = "and");
// "a,b" as "a" and "b".
std::vector<std::string> split_list(std::string_view text);
// The name that a wrong one probably meant; empty if none is close. Case, '_', '-' and '.' make no difference.
std::string nearest_name(std::string_view wrong, const std::vector<std::string>& names);
// The end of an error: "; did you mean kill?" if a name is close, and otherwise "; `intro` a, b and c".
std::string suggest(std::string_view wrong, const std::vector<std::string>& names, std::string_view intro);

}  // namespace ottla::sim
