#include "core/foundation/model/tests/pages_testing.h"

#include <algorithm>
#include <fstream>
#include <map>
#include <sstream>
#include <vector>

#include "core/foundation/base/assert.h"
#include "core/foundation/model/errors.h"
#include "core/foundation/model/settings.h"

namespace ottla {
namespace {

// A section of the settings page has the supported rows of one file in settings/, or of one scope's part of it.
struct Section {
  std::string_view title;
  std::string_view file;
  SettingScope scope;
};
constexpr Section kSections[] = {
    {"Node: Ottla's own settings", "ottla.inc", SettingScope::node},
    {"Node: identity and metadata", "node_cluster.inc", SettingScope::node},
    {"Node: listeners and connections", "node_network.inc", SettingScope::node},
    {"Node: logs and topic defaults", "node_log.inc", SettingScope::node},
    {"Node: tiered storage", "node_tiers.inc", SettingScope::node},
    {"Node: replication", "node_replication.inc", SettingScope::node},
    {"Node: groups and offsets", "node_groups.inc", SettingScope::node},
    {"Node: share groups", "node_shares.inc", SettingScope::node},
    {"Node: transactions", "node_transactions.inc", SettingScope::node},
    {"Node: security", "security.inc", SettingScope::node},
    {"Topic", "", SettingScope::topic},
    {"Group", "", SettingScope::group},
    {"Quota", "", SettingScope::quota},
    {"Client: connections", "clients.inc", SettingScope::producer},
    {"Client: security", "security.inc", SettingScope::producer},
    {"Client: producer", "", SettingScope::producer},
    {"Client: consumer", "", SettingScope::consumer},
};

constexpr const char* kSettingsIntroduction = R"(
# Settings

This page lists every setting of nodes, topics, groups and Ottla's own clients. The names are Apache Kafka's, except
for those that begin with `ottla.`. [Configuration](../operating/configuration.md) shows how to set them.

A node does not start with a name that is not on this page; the error suggests the nearest one. Kafka's settings that
Ottla does not act on are at the end: [not implemented yet](#not-implemented-yet), [without effect](#without-effect)
and [refused](#refused). A client ignores no setting: it refuses all of these, unless the value is the default or
describes what it does anyway.

A default is Kafka's unless the entry names Kafka's, too. *Embedded* means a cluster inside a Python or C
program. A setting of a topic or a group can change at any time. A node's setting has one of Kafka's update modes:

| Update mode | The setting changes |
| --- | --- |
| read-only | with a restart |
| per-broker | while the node runs, for one broker |
| cluster-wide | while the node runs, for one broker or for all |
)";

constexpr const char* kErrorsIntroduction = R"(
# Error codes

This page lists every error code, with its meaning and the right reaction to it. In Python a code is a member of
`ottla.ErrorCode`, and the `code` of an [`ottla.Error`](python/errors.md). In C it is `OTTLA_ERROR_` and its name, which
[`ottla_error_code`](c.md#ottla_error_code) returns.

| Class | Reaction |
| --- | --- |
| refused | Change the request, or give up. |
| retriable | Send the request again later. |
| retriable after a metadata refresh | Find out where to send the request, and send it again. |
| abortable | Abort the transaction. Without a transaction, give up. |
| fatal | Create a new producer, group member or connection. |
)";

std::string generated_from(std::string_view source) {
  return "<!-- Generated from " + std::string(source) +
         " by core/foundation/model/tests/pages_testing.cc.\nTo update: make docs-update -->\n";
}

std::string code(std::string_view text) { return "`" + std::string(text) + "`"; }

// Turns each of the words into code or a link, and puts commas between them.
std::string each_word(std::string_view words, auto format) {
  std::istringstream stream{std::string(words)};
  std::string text;
  for (std::string word; stream >> word;) text += (text.empty() ? "" : ", ") + format(word);
  return text;
}

std::string codes(std::string_view words) { return each_word(words, code); }

std::string sentence(std::string_view text) {
  std::string result(text);
  const bool begins_with_name = result.find('.') < result.find(' ');
  if (!begins_with_name && result[0] >= 'a' && result[0] <= 'z') result[0] = static_cast<char>(result[0] - 'a' + 'A');
  return result.ends_with('.') ? result : result + ".";
}

// Escapes what Markdown would take for a tag or for emphasis.
std::string escaped(std::string_view text) {
  std::string result;
  bool in_code = false;
  for (const char c : text) {
    if (c == '`') in_code = !in_code;
    result += in_code ? std::string(1, c) : c == '<' ? "&lt;" : c == '*' ? "\\*" : std::string(1, c);
  }
  return result;
}

bool is_supported(const Setting& setting) { return setting.support == SettingSupport::supported; }

// "node", "topic", "producer", or "client" for a row that several kinds of client share.
std::string owner(const Setting& setting) {
  if (setting.in(SettingScope::node)) return "node";
  for (const SettingScope scope : kSettingScopes) {
    if (setting.scopes == 1U << static_cast<unsigned>(scope)) return std::string(scope_name(scope));
  }
  return "client";
}

// The plain name is the heading of the first supported row that has it, so no two headings have the same anchor.
std::string heading(const Setting& setting) {
  const auto first = std::ranges::find_if(
      all_settings(), [&](const Setting& other) { return other.name == setting.name && is_supported(other); });
  return code(setting.name) + (&*first == &setting ? "" : " (" + owner(setting) + ")");
}

std::string link_to_node_setting(const std::string& name) {
  const Setting* setting = find_setting(SettingScope::node, name);
  if (setting == nullptr || !is_supported(*setting)) return code(name);
  std::string anchor = name;
  std::erase(anchor, '.');
  return "[" + code(name) + "](#" + anchor + ")";
}

std::string default_text(const SettingDefault& value) {
  if (value.is_required()) return "must be set";
  const auto text = value.text();
  if (!text) return "not set";
  return text->empty() ? "empty" : code(*text);
}

std::string defaults(const Setting& setting) {
  const std::string kafka = default_text(setting.kafka_default);
  const std::string node = default_text(setting.node_default);
  const std::string embedded = default_text(setting.embedded_default);
  std::string text = node == embedded ? node : node + "; embedded: " + embedded;
  if (!setting.is_ottla_specific() && node != kafka) text += "; in Kafka: " + kafka;
  return setting.default_reason.empty() ? text : text + " (" + std::string(setting.default_reason) + ")";
}

// Limits of the value beyond those of its type, in short form.
std::string bounds(const Setting& setting) {
  const bool integer =
      setting.type == SettingType::int32 || setting.type == SettingType::int16 || setting.type == SettingType::int64;
  const int64_t type_low = setting.type == SettingType::int16 ? INT16_MIN : INT32_MIN;
  const int64_t type_high = setting.type == SettingType::int16 ? INT16_MAX : INT32_MAX;
  if (setting.rule != nullptr) return std::string(setting.rule->expects);
  if (!setting.allowed.empty()) return codes(setting.allowed);
  if (!setting.words.empty()) return codes(setting.words);
  if (!integer) return setting.lowest == std::numeric_limits<double>::lowest() ? "" : expected_value(setting);
  if (setting.minimum <= type_low) return "";
  const bool open = setting.maximum == type_high || setting.maximum == std::numeric_limits<int64_t>::max();
  return std::to_string(setting.minimum) + (open ? " or more" : " to " + std::to_string(setting.maximum));
}

std::string entry(const Setting& setting) {
  std::string text = escaped(sentence(setting.description)) + "\n\n";
  const auto fact = [&](std::string_view name, const std::string& value) {
    if (!value.empty()) text += "* " + std::string(name) + ": " + value + "\n";
  };
  fact("Type", std::string(type_name(setting.type)));
  fact("Values", escaped(bounds(setting)));
  fact("Other values are refused", std::string(setting.allowed_reason));
  if (setting.is_clamped) fact("At the start", "a value that asks for more is reduced, with a warning");
  fact("Default", escaped(defaults(setting)));
  fact(setting.in(SettingScope::node) ? "When not set" : "When not set, the node's",
       each_word(setting.fallbacks, link_to_node_setting));
  fact("At least", each_word(setting.lower_limit, link_to_node_setting));
  fact("At most", each_word(setting.upper_limit, link_to_node_setting));
  if (setting.in(SettingScope::node)) {
    fact("Update mode", std::string(mutability_name(setting.mutability)));
    if (setting.per_listener) fact("For one listener", code("listener.name.LISTENER." + std::string(setting.name)));
    if (setting.in(SettingScope::producer)) text += "* Clients have this setting, too.\n";
  }
  if (setting.is_sensitive()) text += "* The value is never shown.\n";
  return "\n### " + heading(setting) + "\n\n" + text;
}

std::string supported_settings(const std::string& rows_directory) {
  std::vector<const Setting*> rest;
  for (const Setting& setting : all_settings()) {
    if (is_supported(setting)) rest.push_back(&setting);
  }
  std::ranges::stable_sort(rest, {}, &Setting::name);
  std::string text;
  for (const Section& section : kSections) {
    std::ostringstream file;
    if (!section.file.empty()) {
      file << std::ifstream(rows_directory + "/" + std::string(section.file)).rdbuf();
    }
    const std::string rows = file.str();
    text += "\n## " + std::string(section.title) + "\n";
    std::erase_if(rest, [&](const Setting* setting) {
      const bool in_file = rows.empty() || rows.find("(\"" + std::string(setting->name) + "\", ") != std::string::npos;
      if (!in_file || !setting->in(section.scope)) return false;
      text += entry(*setting);
      return true;
    });
  }
  OTTLA_ASSERT(rest.empty());  // kSections lacks the file of a supported row
  return text;
}

// The names of one kind of support, under the reasons that they share.
std::string other_settings(SettingSupport support) {
  std::map<std::string, std::map<std::string, std::vector<std::string_view>>> reasons;
  for (const Setting& setting : all_settings()) {
    if (setting.support != support) continue;
    const std::string values = setting.allowed.empty() ? "" : " Accepted: " + codes(setting.allowed) + ".";
    reasons[sentence(setting.support_reason) + values][owner(setting)].push_back(setting.name);
  }
  std::string text = "\n";
  for (auto& [reason, owners] : reasons) {
    text += "* " + escaped(reason) + "\n";
    for (auto& [owner, names] : owners) {
      std::ranges::sort(names);
      text += "    * " + owner + ":";
      for (const std::string_view& name : names) text += " " + code(name) + (&name == &names.back() ? "\n" : ",");
    }
  }
  return text;
}

}  // namespace

std::string render_errors_page() {
  std::string kafka = "\n## Kafka's codes\n\nThese codes travel in the responses of Kafka's protocol.\n";
  std::string own = "\n## Ottla's own codes\n\nThese codes never leave the process.\n";
  for (const ErrorInfo& error : errors()) {
    const int number = static_cast<int>(error.code);
    (number < -1 ? own : kafka) += "\n### " + code(error.name) + "\n\nCode " + std::to_string(number) + ", *" +
                                   std::string(error_class_name(error.error_class)) + "*. " +
                                   escaped(error.description) + "\n";
  }
  return generated_from("core/foundation/model/errors.inc") + kErrorsIntroduction + kafka + own;
}

std::string render_settings_page(const std::string& rows_directory) {
  return generated_from("core/foundation/model/settings/*.inc") + kSettingsIntroduction +
         supported_settings(rows_directory) +
         "\n## Not implemented yet\n\nOttla checks the values of these settings, and logs a warning when one is set. "
         "The parts that they govern are not built.\n" +
         other_settings(SettingSupport::not_yet) +
         "\n## Without effect\n\nOttla checks the values of these settings, and logs a warning when one is set. It has "
         "nothing that they could govern.\n" +
         other_settings(SettingSupport::no_effect) +
         "\n## Refused\n\nOttla accepts only Kafka's default for these settings, or the values that are named. With "
         "another "
         "value the start or the change fails.\n" +
         other_settings(SettingSupport::refused);
}

}  // namespace ottla
