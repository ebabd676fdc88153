#include "core/model/tests/pages_testing.h"

#include <algorithm>
#include <map>
#include <vector>

#include "core/model/errors.h"
#include "core/model/settings.h"

namespace ottla {
namespace {

constexpr const char* kRewrite =
    "This page is made from the table in the code. To write it anew, run\n"
    "`OTTLA_UPDATE_PAGES=1 build/release/test/core_model_test --gtest_filter='Pages.*'`.\n";

std::string code(std::string_view text) { return "`" + std::string(text) + "`"; }

std::string default_text(const SettingDefault& value) {
  if (value.is_required()) return "must be set";
  const auto text = value.text();
  if (!text) return "null";
  return text->empty() ? "empty" : code(*text);
}

// Kafka's default, and ours where they differ.
std::string defaults(const Setting& setting) {
  const std::string kafka = default_text(setting.kafka_default);
  const std::string node = default_text(setting.node_default);
  const std::string embedded = default_text(setting.embedded_default);
  if (!setting.is_ottla_specific() && node == kafka && embedded == kafka) return kafka;
  std::string text = setting.is_ottla_specific() ? "" : kafka + " in Kafka, ";
  if (node == embedded) return text + (setting.is_ottla_specific() ? node : node + " here");
  return text + node + " on a node, " + embedded + " embedded";
}

std::string support(const Setting& setting) {
  if (setting.support == SettingSupport::supported && !setting.allowed.empty()) return "in part";
  return std::string(support_name(setting.support));
}

std::string sentence(std::string_view text) {
  std::string result(text);
  if (result[0] >= 'a' && result[0] <= 'z') result[0] = static_cast<char>(result[0] - 'a' + 'A');
  return result.ends_with('.') ? result : result + ".";
}

std::string description(const Setting& setting) {
  std::string text = sentence(setting.description);
  if (!setting.fallbacks.empty()) {
    std::string names = "`";
    for (const char c : setting.fallbacks) names += c == ' ' ? "`, `" : std::string(1, c);
    text += " When not set: " + names + "`.";
  }
  if (!setting.default_reason.empty()) text += " Default: " + std::string(setting.default_reason) + ".";
  if (!setting.allowed.empty()) {
    text += " Only " + code(setting.allowed) + ": " + std::string(setting.allowed_reason) + ".";
  }
  if (!setting.lower_limit.empty() && !setting.upper_limit.empty()) {
    text += " Limits: " + code(setting.lower_limit) + " and " + code(setting.upper_limit) + ".";
  } else if (!setting.lower_limit.empty() || !setting.upper_limit.empty()) {
    text += " Limit: " + code(setting.lower_limit.empty() ? setting.upper_limit : setting.lower_limit) + ".";
  }
  if (setting.support == SettingSupport::not_yet) {
    text += " " + sentence(setting.support_reason);
  } else if (setting.support == SettingSupport::no_effect) {
    text += " No effect: " + std::string(setting.support_reason) + ".";
  } else if (setting.support == SettingSupport::refused) {
    text += " Refused: " + std::string(setting.support_reason) + ".";
  }
  if (setting.is_sensitive()) text += " Never shown.";
  if (setting.per_listener) text += " Also `listener.name.<listener>.` before it.";
  return text;
}

// The heading of the rows with these scopes. Rows that several scopes share have a section of their own.
std::string section_title(uint8_t scopes) {
  std::vector<std::string> names;
  for (const SettingScope scope : kSettingScopes) {
    if ((scopes & (1U << static_cast<unsigned>(scope))) != 0) names.emplace_back(scope_name(scope));
  }
  std::string title = names.front();
  for (size_t i = 1; i < names.size(); ++i) title += (i + 1 == names.size() ? " and " : ", ") + names[i];
  return sentence(title).substr(0, title.size());
}

// Limits of the value beyond those of its type, in short form.
std::string bounds(const Setting& setting) {
  const bool integer =
      setting.type == SettingType::int32 || setting.type == SettingType::int16 || setting.type == SettingType::int64;
  const int64_t type_low = setting.type == SettingType::int16 ? INT16_MIN : INT32_MIN;
  const int64_t type_high = setting.type == SettingType::int16 ? INT16_MAX : INT32_MAX;
  if (setting.rule != nullptr) return std::string(setting.rule->expects);
  if (!setting.words.empty()) {
    std::string words = "`";
    for (const char c : setting.words) words += c == ' ' ? "` `" : std::string(1, c);
    return words + "`";
  }
  if (!integer) return setting.lowest == std::numeric_limits<double>::lowest() ? "" : expected_value(setting);
  if (setting.minimum <= type_low) return "";
  const bool open = setting.maximum == type_high || setting.maximum == std::numeric_limits<int64_t>::max();
  return std::to_string(setting.minimum) + (open ? " or more" : " to " + std::to_string(setting.maximum));
}

size_t count_of(SettingSupport wanted) {
  const auto rows = all_settings();
  return static_cast<size_t>(
      std::count_if(rows.begin(), rows.end(), [&](const Setting& setting) { return setting.support == wanted; }));
}

}  // namespace

std::string render_errors_page() {
  std::string page = "# Errors\n\n";
  page += kRewrite;
  page += R"(
Numbers from -1 up are Kafka's and travel on the wire. Lower numbers never leave the process. The class says how to
react:

* *refused*: change the request or give up
* *retriable*: send the request again later
* *retriable after a metadata refresh*: find out first where to send it
* *abortable*: abort the transaction; without a transaction, give up
* *fatal*: make the producer, member or connection anew

| number | name | class | meaning |
| ---: | --- | --- | --- |
)";
  for (const ErrorInfo& error : errors()) {
    page += "| " + std::to_string(static_cast<int>(error.code)) + " | `" + std::string(error.name) + "` | " +
            std::string(error_class_name(error.error_class)) + " | " + std::string(error.description) + " |\n";
  }
  return page;
}

std::string render_settings_page() {
  std::map<uint8_t, std::vector<const Setting*>> sections;
  for (const Setting& setting : all_settings()) sections[setting.scopes].push_back(&setting);

  std::string page = "# Settings\n\n";
  page += kRewrite;
  const auto count = [](SettingSupport kind) { return std::to_string(count_of(kind)); };
  page += "\nThe column *support* says what a setting does:\n\n";
  page += "* *supported* (" + count(SettingSupport::supported) + "): it does what its meaning says; *in part*: ";
  page += "some of its values are refused\n";
  page += "* *not yet* (" + count(SettingSupport::not_yet) + "): it is checked, but does nothing so far, because the ";
  page += "part that it governs is not built; the log says so\n";
  page += "* *no effect* (" + count(SettingSupport::no_effect) + "): it is checked, but there is nothing here that it ";
  page += "could govern; the log says so\n";
  page += "* *refused* (" + count(SettingSupport::refused) + "): a node starts only with Kafka's default\n";
  page += R"(
A node does not start with a name that is not listed here. The error suggests the nearest name. The column *change* says
when a setting can change: by a restart (read-only), while the node runs, for one broker (per-broker) or for all
(cluster-wide), or at any time.
)";
  for (auto& [scopes, rows] : sections) {
    std::sort(rows.begin(), rows.end(), [](const Setting* a, const Setting* b) { return a->name < b->name; });
    page += "\n## " + section_title(scopes) + "\n\n";
    page +=
        "| name | type | default | value | change | support | meaning |\n| --- | --- | --- | --- | --- | --- | --- |\n";
    for (const Setting* setting : rows) {
      page += "| `" + std::string(setting->name) + "` | " + std::string(type_name(setting->type)) + " | " +
              defaults(*setting) + " | " + bounds(*setting) + " | " +
              std::string(mutability_name(setting->mutability)) + " | " + support(*setting) + " | " +
              description(*setting) + " |\n";
    }
  }
  return page;
}

}  // namespace ottla
