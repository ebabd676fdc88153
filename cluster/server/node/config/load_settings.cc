#include "cluster/server/node/config/load_settings.h"

#include <set>

#include "cluster/server/node/config/divide_settings.h"
#include "cluster/server/node/config/endpoints.h"
#include "cluster/server/node/config/environment.h"
#include "cluster/server/node/config/references.h"
#include "cluster/server/node/security/security_setup.h"
#include "cluster/transport/bucket/open_bucket.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/handles/security.h"
#include "core/foundation/model/handles/tiering.h"
#include "core/foundation/model/limits/properties.h"
#include "core/foundation/model/quoted.h"
#include "core/foundation/model/settings/rules.h"
#include "core/foundation/model/settings_load.h"
#include "core/foundation/os/named_file.h"

namespace ottla {
namespace {

// What a reference stands for may be a secret, also where the setting is none.
std::string without_value(std::string message, std::string_view name, std::string_view value,
                          std::string_view reference) {
  const std::string shown = quoted(value);
  const std::string hidden = "the value of " + quoted(reference);
  const size_t at = message.find(shown);
  if (at == std::string::npos) return std::string(name) + ": " + hidden + " is not valid";
  return message.replace(at, shown.size(), hidden);
}

class SettingsLoader {
 public:
  explicit SettingsLoader(const SettingsSource& source) : source_(source) {}

  LoadedSettings load(bool is_for_test_cluster) && {
    is_for_test_cluster_ = is_for_test_cluster;
    if (source_.file) load_file(*source_.file);
    if (source_.environment) load_environment(*source_.environment);
    for (const std::string& assignment : source_.assignments) assign(assignment);
    report_unknown_variables();
    if (source_.port && is_set(settings::kListeners))
      loaded_.errors.emplace_back("--port: the listeners setting already specifies the ports; use only one of the two");
    if (!is_for_test_cluster && loaded_.errors.empty() && !is_set(settings::kListeners)) complete_listeners();
    return std::move(loaded_);
  }

 private:
  template <class Setting>
  [[nodiscard]] bool is_set(const Setting& setting) const {
    return loaded_.values.source(setting.name) != ConfigSource::default_config;
  }

  // `where` begins each message.
  void set(const std::string& where, std::string_view name, std::string_view text) {
    if (declares_built_in_provider(name, text)) return;
    const auto value = resolve_references(text, &referenced_);
    if (!value.ok()) return loaded_.errors.push_back(where + std::string(name) + ": " + value.error());
    if (is_for_test_cluster_ && parse_own_setting_name(name)) return void(loaded_.given.emplace_back(name, *value));
    const auto warning = set_static(loaded_.values, name, *value);
    if (!warning.ok() && *value != text && warning.error().code != ErrorCode::unknown_setting)
      return loaded_.errors.push_back(where + without_value(warning.error().text, name, *value, text));
    if (!warning.ok()) return loaded_.errors.push_back(where + warning.error().text);
    loaded_.given.emplace_back(name, *value);
    if (!warning->empty()) loaded_.warnings.push_back(where + *warning);
  }

  void load_file(const std::string& path) {
    const auto text = read_user_file(path, limits::kPropertiesSizeMax);
    if (!text.ok()) return loaded_.errors.push_back(text.error());
    const auto where = [&](auto line) {
      return path + ": " + (line == 0 ? "" : "line " + std::to_string(line) + ": ");
    };
    const auto properties = parse_properties(*text);
    if (!properties.ok()) return loaded_.errors.push_back(where(properties.error().line) + properties.error().text);
    for (const Property& property : *properties) set(where(property.line), property.name, property.value);
  }

  void load_environment(const std::map<std::string, std::string>& environment) {
    for (const auto& [variable, value] : environment) {
      if (derive_setting(variable, value)) continue;
      const std::optional<std::string> name = setting_of_variable(variable, value);
      if (!name.has_value() || declares_built_in_provider(*name, value)) continue;
      const auto known = parse_setting_name(SettingScope::node, *name);
      if (known.ok() || name->starts_with("config.providers.")) {
        set(variable + ": ", *name, trim_whitespace(value));
      } else {
        unknown_.emplace_back(variable, *name);
      }
    }
    load_derived_settings(environment);
  }

  // Kafka's image uses its variables for key stores only if an advertised listener's name ends in SSL. Otherwise a
  // setting that is given directly applies there, and so it does here.
  void load_derived_settings(const std::map<std::string, std::string>& environment) {
    const auto advertised = environment.find("KAFKA_ADVERTISED_LISTENERS");
    const bool names_tls = advertised != environment.end() && advertised->second.contains("SSL://");
    for (const auto& [variable, value] : environment) {
      const std::optional<DerivedSetting> derived = derive_setting(variable, trim_whitespace(value));
      if (!derived) continue;
      const bool has_more = variable == "KAFKA_OPTS" && trim_whitespace(value).find_first_of(" \t\n") != value.npos;
      if (has_more) loaded_.warnings.emplace_back("KAFKA_OPTS has no effect, except that it names the JAAS file");
      if (!is_set(*derived) || (names_tls && derived->name.starts_with("ssl."))) {
        set(variable + ": ", derived->name, derived->value);
      } else {
        loaded_.warnings.push_back(variable + " does not set " + std::string(derived->name) + ", which has a value");
      }
    }
  }

  // Other software sets variables with the same prefixes. So an unknown one does not keep the node from starting,
  // unless it may be meant to protect it.
  void report_unknown_variables() {
    for (const auto& [variable, name] : unknown_) {
      if (referenced_.contains(variable)) continue;
      UnknownVariable unknown = explain_unknown_variable(variable, name);
      (unknown.concerns_security ? loaded_.errors : loaded_.warnings).push_back(std::move(unknown.text));
    }
  }

  void assign(std::string_view assignment) {
    const auto split = split_assignment(assignment);
    if (!split.ok()) return loaded_.errors.push_back("--set " + split.error());
    set("--set: ", split->first, trim_whitespace(split->second));
  }

  void complete_listeners() {
    SettingValues& node = loaded_.values;
    const bool is_secure = SecuritySetup::is_enabled(node) || !source_.token.empty() || !source_.token_file.empty() ||
                           SecretsDirectory(secure_node_directory(first_directory(node))).exists();
    // In a container, loopback is out of the clients' reach.
    const bool is_open = source_.environment && !is_secure && node.get(settings::kInsecureListeners);
    std::string listeners;
    const auto add = [&](std::string_view name, const std::string& host, int port) {
      listeners += (listeners.empty() ? "" : ",") + endpoint_text(std::string(name), host, static_cast<uint16_t>(port));
    };
    if (source_.environment && is_set(settings::kAdvertisedListeners) && !source_.port) {
      SettingList advertised = node.get(settings::kAdvertisedListeners);
      while (const auto listener = advertised.next())
        add(read_listener(*listener)->name, "0.0.0.0", read_listener(*listener)->port);
    } else if (source_.port && is_secure) {
      add("SASL_SSL", "0.0.0.0", *source_.port);
    } else if (source_.port || is_open) {
      const int port = source_.port.value_or(kDefaultClientPort);
      if (has_role(node, "broker")) add("PLAINTEXT", is_open ? "0.0.0.0" : "127.0.0.1", port);
      if (has_role(node, "controller")) add("CONTROLLER", is_open ? "0.0.0.0" : "127.0.0.1", port == 0 ? 0 : port + 1);
      if (is_open && has_role(node, "broker") && !is_set(settings::kAdvertisedListeners))
        set("", settings::kAdvertisedListeners.name,
            endpoint_text("PLAINTEXT", "localhost", static_cast<uint16_t>(port)));
    }
    if (!listeners.empty()) set("", settings::kListeners.name, listeners);
  }

  const SettingsSource& source_;
  bool is_for_test_cluster_ = false;  // it chooses its listeners, and checks the settings of single nodes
  LoadedSettings loaded_;
  std::set<std::string> referenced_;                          // the variables that ${env:...} has read
  std::vector<std::pair<std::string, std::string>> unknown_;  // variables, with the settings that they would name
};

}  // namespace

LoadedSettings load_node_settings(const SettingsSource& source) {
  LoadedSettings loaded = read_node_settings(source);
  validate_combined_settings(loaded);
  return loaded;
}

Result<std::pair<std::string, std::string>, std::string> split_assignment(std::string_view assignment) {
  const size_t equals = assignment.find('=');
  if (equals == 0) return Failure(std::string("=...: expects name=value, but the name is missing"));
  const std::string_view name = trim_whitespace(assignment.substr(0, equals));
  // After another separator, the first = is a part of the value, such as the padding of Base64.
  const size_t separator = name.find_first_of(" \t:");
  if (equals == assignment.npos || separator != name.npos)
    return Failure(std::string(name.substr(0, separator)) + ": expects name=value");
  return std::pair(std::string(name), std::string(assignment.substr(equals + 1)));
}

LoadedSettings read_given_settings(const SettingsSource& source) {
  return SettingsLoader(source).load(/*is_for_test_cluster=*/true);
}
LoadedSettings read_node_settings(const SettingsSource& source) {
  return SettingsLoader(source).load(/*is_for_test_cluster=*/false);
}

void validate_combined_settings(LoadedSettings& loaded) {
  if (!loaded.errors.empty()) return;
  for (const SettingError& error : check_node_settings(loaded.values)) loaded.errors.push_back(error.text);
  if (const std::string_view text = loaded.values.get(settings::kRemoteUrl); !text.empty()) {
    if (const auto url = BucketUrl::parse(text); !url.ok()) loaded.errors.push_back("ottla.remote.url: " + url.error());
  }
  if (!loaded.errors.empty()) return;
  for (std::string& warning : find_ineffective_settings(loaded.values)) loaded.warnings.push_back(std::move(warning));
}

}  // namespace ottla
