#include "core/sim/lab/recording/script.h"

#include <algorithm>
#include <utility>

#include "core/foundation/json/json.h"
#include "core/sim/lab/recording/json_text.h"
#include "core/sim/lab/recording/recording_limits.h"

namespace ottla::sim {

namespace {

Failure<LabError> wrong_script(const std::string& why) {
  return Failure(LabError{ErrorCode::invalid_argument, "the script " + why});
}

Failure<LabError> wrong_member(const std::string& name, const char* expected, const JsonValue& value) {
  constexpr size_t kQuotedMax = 40;
  const bool is_quoted = (value.is_string() || value.is_number()) && value.text().size() <= kQuotedMax;
  return wrong_script("expects " + std::string(expected) + " for \"" + name + "\", not " +
                      (is_quoted ? value.dump() : std::string(value.kind_name())));
}

// JavaScript rounds large numbers, and a URL has only strings. So each number may be a string too.
std::optional<uint64_t> script_integer(const JsonValue& value) {
  if (!value.is_string() && !value.is_number()) return std::nullopt;
  return JsonValue::of_digits(value.text()).unsigned_integer();
}

// A time that a program has computed may have more decimal places than a simulation knows.
std::optional<Duration> script_time(std::string_view text) {
  const size_t point = text.find('.');
  if (point == text.npos || text.find_first_not_of("0123456789", point + 1) != text.npos) return Step::parse_ms(text);
  return Step::parse_ms(text.substr(0, point + 4));
}

// People paste a script's texts into a terminal, where a control character could end the quotes and run a command.
LabResult<> check_printable(std::string_view text) {
  if (std::ranges::none_of(text, [](unsigned char c) { return c < ' ' || c == 0x7f; })) return {};
  return wrong_script("has a control character in a step or a setting");
}

LabResult<Script::TimedStep> parse_timed_step(const std::string& text) {
  if (text.size() > kScriptStepSizeMax)
    return wrong_script("has a step of more than " + std::to_string(kScriptStepSizeMax) + " characters");
  OTTLA_TRY_DONE(check_printable(text));
  Script::TimedStep step{.at = std::nullopt, .line = text};
  if (const size_t mark = text.find('@'); mark != text.npos && text.find(' ') > mark) {
    step = {.at = script_time(text.substr(0, mark)), .line = text.substr(mark + 1)};
    if (!step.at) return wrong_script("expects milliseconds before the @ of \"" + text + "\", as in \"60@kill 1\"");
  }
  const std::string command = Step(step.line).command();
  if (command == "run" || command == "workload" || command == "simulate")
    return wrong_script("has steps with their times, as in \"60@kill 1\", and no " + command);
  return step;
}

}  // namespace

std::string Script::TimedStep::text() const { return at ? Step::text_of(*at) + "@" + line : line; }

LabResult<Script> Script::parse(std::string_view json) {
  if (json.size() > kScriptSizeMax) return wrong_script("has more than " + std::to_string(kScriptSizeMax) + " bytes");
  const auto parsed = parse_json(json, {.depth_max = 4});
  if (!parsed.ok()) return wrong_script("is not valid JSON: " + parsed.error());
  if (!parsed->is_object()) return wrong_script("must be an object, not " + std::string(parsed->kind_name()));
  Script script;
  std::optional<Duration> end;
  for (const auto& [name, value] : parsed->members()) {
    if (name == "seed") {
      const auto seed = script_integer(value);
      if (!seed) return wrong_member(name, "a whole number from 0 to 18446744073709551615", value);
      script.options.seed = *seed;
    } else if (name == "nodes") {
      const auto count = script_integer(value);
      if (!count || *count < 1 || *count > kScriptNodesMax)
        return wrong_member(name, ("a number from 1 to " + std::to_string(kScriptNodesMax)).c_str(), value);
      script.options.node_count = static_cast<size_t>(*count);
    } else if (name == "settings") {
      if (!value.is_object()) return wrong_member(name, "an object", value);
      for (const auto& [setting, text] : value.members()) {
        if (text.is_null() || text.is_array() || text.is_object()) return wrong_member(setting, "a string", text);
        OTTLA_TRY_DONE(check_printable(setting + text.text()));
        script.options.settings[setting] = text.text();
      }
    } else if (name == "steps") {
      if (!value.is_array()) return wrong_member(name, "a list of strings", value);
      for (const JsonValue& text : value.elements()) {
        if (!text.is_string()) return wrong_member(name, "strings", text);
        OTTLA_TRY(TimedStep step, parse_timed_step(text.text()));
        script.steps.push_back(std::move(step));
      }
    } else if (name == "end") {
      end = script_time(value.text());
      if (!end) return wrong_member(name, "a non-negative number of milliseconds", value);
    } else {
      return wrong_script("has no member \"" + name + "\"; its members are seed, nodes, settings, steps and end");
    }
  }
  std::ranges::stable_sort(script.steps, {}, &TimedStep::at);
  script.end = end.value_or(script.steps.empty() ? Duration() : script.steps.back().at.value_or(Duration()));
  return script;
}

Script Script::of(const Lab& lab) {
  Script script{.options = lab.options(), .steps = {}, .end = lab.now()};
  for (const Lab::RecordedStep& step : lab.recorded_steps())
    script.steps.push_back({step.before_start ? std::nullopt : std::optional(step.at), step.line});
  return script;
}

std::string Script::json() const {
  JsonValue settings = JsonValue::object();
  for (const auto& [name, value] : options.settings) settings.add(name, JsonValue::of_string(value));
  std::vector<std::string> texts;
  for (const TimedStep& step : steps) texts.push_back(step.text());
  JsonFields json;
  json.add("seed", std::to_string(options.seed)).add("nodes", options.node_count);
  json.add("settings", JsonText::verbatim(settings.dump())).add_list("steps", texts).add("end", end);
  return JsonText(json).text();
}

}  // namespace ottla::sim
