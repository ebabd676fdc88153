#include "core/sim/lab/step.h"

#include <algorithm>

#include "core/foundation/base/ascii.h"
#include "core/foundation/base/parse_integer.h"
#include "core/foundation/base/split.h"
#include "core/foundation/model/edit_distance.h"

namespace ottla::sim {

std::string join_list(const std::vector<std::string>& items, const char* last) {
  std::string text;
  for (size_t i = 0; i < items.size(); ++i) {
    if (i > 0) text += i + 1 == items.size() ? std::string(" ") + last + " " : std::string(", ");
    text += items[i];
  }
  return text;
}

std::vector<std::string> split_list(std::string_view text) {
  std::vector<std::string> items(1);
  for (const char c : text) {
    if (c == ',') {
      items.emplace_back();
    } else {
      items.back() += c;
    }
  }
  return items;
}

std::string nearest_name(std::string_view wrong, const std::vector<std::string>& names) {
  const auto normalized = [](std::string_view name) {
    std::string text = lower_case(name);
    std::ranges::replace_if(text, [](char c) { return c == '_' || c == '-'; }, '.');
    return text;
  };
  size_t best = std::clamp<size_t>(wrong.size() / 3 + 1, 2, 4);  // a larger distance is no typo
  std::string nearest;
  for (const std::string& name : names) {
    const size_t distance = edit_distance(normalized(wrong), normalized(name), best);
    if (distance >= best) continue;
    best = distance;
    nearest = name;
  }
  return nearest;
}

std::string suggest(std::string_view wrong, const std::vector<std::string>& names, std::string_view intro) {
  const std::string nearest = nearest_name(wrong, names);
  return nearest.empty() ? "; " + std::string(intro) + " " + join_list(names) : "; did you mean " + nearest + "?";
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
    } else if (named_.emplace(named->first, named->second).second) {
      unread_.emplace(named->first);
    } else {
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
  if (std::ranges::find(known_, name) == known_.end()) known_.emplace_back(name);
  const auto found = named_.find(name);
  if (found == named_.end()) return std::nullopt;
  unread_.erase(name);
  return found->second;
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

std::map<std::string, std::string> Step::rest() {
  std::map<std::string, std::string> found;
  for (const std::string& name : unread_) found.emplace(name, named_.at(name));
  unread_.clear();
  return found;
}

void Step::resolve_word(std::string text) {
  has_role_ |= text != words_[next_word_ - 1];
  words_[next_word_ - 1] = std::move(text);
}

std::string Step::resolved_line() const {
  if (!has_role_) return line_;
  std::string line = command_;
  for (const std::string& word : words_) line += " " + word;
  for (const auto& [name, value] : named_) {
    if (name != "topic" && name != "partition" && name != "group") line += " " + name + "=" + value;
  }
  return line;
}

LabResult<> Step::end() {
  if (next_word_ < words_.size()) reject("does not expect " + words_[next_word_]);
  if (!unread_.empty()) {
    const std::string& name = *unread_.begin();
    reject("there is no " + name + " here" + (known_.empty() ? std::string() : suggest(name, known_, "it accepts")));
  }
  if (error_) return Failure(*error_);
  return {};
}

}  // namespace ottla::sim
