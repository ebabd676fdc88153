#include "core/sim/lab/step.h"

#include <algorithm>

#include "core/foundation/base/parse_integer.h"
#include "core/foundation/base/split.h"

namespace ottla::sim {

std::string join_list(const std::vector<std::string>& items, const char* last) {
  std::string text;
  for (size_t i = 0; i < items.size(); ++i) {
    if (i > 0) text += i + 1 == items.size() ? std::string(" ") + last + " " : std::string(", ");
    text += items[i];
  }
  return text;
}

Step::Step(std::string_view line) : line_(line) {
  while (!line.empty()) {
    const std::string_view part = take_token(line, ' ');
    if (part.empty()) continue;
    const auto named = split_once(part, '=');
    if (command_.empty()) {
      command_ = part;
    } else if (!named) {
      words_.emplace_back(part);
    } else if (!named_.emplace(named->first, named->second).second) {
      reject(std::string(named->first) + " is given twice");
    }
  }
}

void Step::reject(std::string why, ErrorCode code) {
  if (!error_.has_value()) error_ = LabError{code, command_ + ": " + std::move(why)};
}

std::string Step::word(const char* what) {
  if (next_word_ < words_.size()) return words_[next_word_++];
  reject(std::string("expects ") + what);
  return {};
}

std::optional<std::string> Step::optional_word() {
  if (next_word_ == words_.size()) return std::nullopt;
  return words_[next_word_++];
}

Duration Step::ms_word() {
  const std::string given = word("milliseconds");
  const auto time = parse_ms(given);
  if (!time) reject("expects a non-negative number of milliseconds, with up to three decimal places, not " + given);
  return time.value_or(Duration());
}

std::optional<std::string> Step::take(const char* name) {
  known_.emplace_back(name);
  const auto found = named_.find(name);
  if (found == named_.end()) return std::nullopt;
  std::string value = std::move(found->second);
  named_.erase(found);
  return value;
}

int64_t Step::integer(const char* name, int64_t default_value, int64_t min, int64_t max) {
  const auto given = take(name);
  if (!given) return default_value;
  if (const auto value = parse_integer<int64_t>(*given); value && *value >= min && *value <= max) return *value;
  const std::string bound = max == INT64_MAX ? " on" : " to " + std::to_string(max);
  reject(std::string(name) + " expects a whole number from " + std::to_string(min) + bound + ", not " + *given);
  return default_value;
}

std::optional<Duration> Step::parse_ms(std::string_view text) {
  const size_t point = std::min(text.find('.'), text.size());
  const std::string_view digits = text.substr(std::min(point + 1, text.size()));
  if (point == 0 || point > 12 || digits.size() > 3 || (point < text.size() && digits.empty())) return std::nullopt;
  int64_t us = 0;
  for (const char c : std::string(text.substr(0, point)) + std::string(digits) + std::string(3 - digits.size(), '0')) {
    if (c < '0' || c > '9') return std::nullopt;
    us = us * 10 + (c - '0');
  }
  return Duration::from_us(us);
}

std::string Step::text_of(Duration time) {
  std::string text = std::to_string(time.ms());
  const std::string us = std::to_string(time.us() % 1000);
  if (us == "0") return text;
  text += "." + std::string(3 - us.size(), '0') + us;
  return text.substr(0, text.find_last_not_of('0') + 1);
}

Duration Step::ms(const char* name, Duration default_value) {
  const auto given = take(name);
  if (!given) return default_value;
  if (const auto value = parse_ms(*given)) return *value;
  reject(std::string(name) + " expects a non-negative number of milliseconds, with up to three decimal places, not " +
         *given);
  return default_value;
}

bool Step::boolean(const char* name, bool default_value) {
  const auto given = take(name);
  if (!given || *given == "true" || *given == "false") return given ? *given == "true" : default_value;
  reject(std::string(name) + " expects true or false, not " + *given);
  return default_value;
}

std::string Step::choice(const char* name, const std::vector<std::string>& choices) {
  const auto given = take(name);
  if (!given) return choices.front();
  if (std::ranges::find(choices, *given) != choices.end()) return *given;
  reject(std::string(name) + " expects " + join_list(choices, "or") + ", not " + *given);
  return choices.front();
}

std::string Step::text(const char* name, std::string default_value) {
  return take(name).value_or(std::move(default_value));
}

std::map<std::string, std::string> Step::settings() {
  std::map<std::string, std::string> found;
  for (const auto& [name, value] : named_) {
    if (name.find('.') != std::string::npos) found.emplace(name, value);
  }
  for (const auto& [name, value] : found) named_.erase(name);
  return found;
}

LabResult<> Step::end() {
  if (!error_ && next_word_ < words_.size()) reject("does not expect " + words_[next_word_]);
  if (!error_ && !named_.empty()) {
    reject("there is no " + named_.begin()->first + " here" +
           (known_.empty() ? std::string() : "; it accepts " + join_list(known_)));
  }
  if (error_) return Failure(*error_);
  return {};
}

}  // namespace ottla::sim
