#include "cluster/server/node/config/environment.h"

#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <sstream>

#include "core/foundation/base/split.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/handles/security.h"
#include "core/foundation/model/quoted.h"
#include "core/foundation/model/settings.h"
#include "core/foundation/os/system.h"

namespace ottla {
namespace {

constexpr std::string_view kKafkaPrefix = "KAFKA_";
constexpr std::string_view kOttlaPrefix = "OTTLA_";
constexpr std::string_view kVariablesOfCommands[] = {
    "OTTLA_TOKEN",   "OTTLA_BOOTSTRAP",   "OTTLA_COMMAND_CONFIG",   "OTTLA_PROFILE",
    "OTTLA_PROGRAM", "OTTLA_CONSOLE_URL", "KAFKA_BOOTSTRAP_SERVERS"};

// Each names a file in kImageSecrets. For a password, the setting is the content of that file.
constexpr std::string_view kImageSecrets = "/etc/kafka/secrets/";
constexpr std::pair<std::string_view, settings::TextSetting> kVariablesOfFiles[] = {
    {"KAFKA_SSL_KEYSTORE_FILENAME", settings::kSslKeystoreLocation},
    {"KAFKA_SSL_KEYSTORE_CREDENTIALS", settings::kSslKeystorePassword},
    {"KAFKA_SSL_KEY_CREDENTIALS", settings::kSslKeyPassword},
    {"KAFKA_SSL_TRUSTSTORE_FILENAME", settings::kSslTruststoreLocation},
    {"KAFKA_SSL_TRUSTSTORE_CREDENTIALS", settings::kSslTruststorePassword}};

// As in Java, the last option counts, and it may have a second = or be a URL.
std::optional<DerivedSetting> jaas_file_in(std::string_view java_options) {
  constexpr std::string_view kOption = "-Djava.security.auth.login.config=";
  std::optional<DerivedSetting> found;
  std::istringstream words{std::string(java_options)};
  for (std::string word; words >> word;) {
    if (!word.starts_with(kOption)) continue;
    for (const std::string_view prefix : {kOption, std::string_view("="), std::string_view("file:")}) {
      if (word.starts_with(prefix)) word.erase(0, prefix.size());
    }
    found = DerivedSetting{settings::kJaasFile.name, word};
  }
  return found;
}

bool has_part(std::string_view text, std::string_view part) { return text.find(part) != std::string_view::npos; }

// KAFKA_PORT=tcp://10.0.0.1:9092, KAFKA_HEADLESS_SERVICE_HOST, OTTLA_PORT_9092_TCP_ADDR.
bool describes_a_service(std::string_view variable, std::string_view value) {
  const size_t port = variable.rfind("_PORT_", variable.rfind("_TCP"));
  const bool names_a_port = port != std::string_view::npos && port + 6 < variable.size() &&
                            std::isdigit(static_cast<unsigned char>(variable[port + 6])) != 0;
  return names_a_port || (variable.ends_with("_PORT") && has_part(value, "://")) ||
         variable.ends_with("_SERVICE_HOST") || has_part(variable, "_SERVICE_PORT");
}

std::string dotted_name(std::string_view rest) {
  std::string name;
  while (!rest.empty()) {
    const size_t run = std::min({rest.find_first_not_of('_'), rest.size(), size_t{3}});
    name += run == 0 ? static_cast<char>(std::tolower(static_cast<unsigned char>(rest[0]))) : "._-"[run - 1];
    rest.remove_prefix(std::max<size_t>(run, 1));
  }
  return name;
}

std::string variable_of(std::string_view setting) {
  std::string variable(setting.starts_with("ottla.") ? "" : kKafkaPrefix);
  for (const char c : setting) {
    variable += c == '.'   ? "_"
                : c == '_' ? "__"
                : c == '-' ? "___"
                           : std::string(1, static_cast<char>(std::toupper(c)));
  }
  return variable;
}

bool is_about_security(std::string_view setting) {
  constexpr std::string_view kWords[] = {"ssl",       "tls",        "sasl",     "secur",  "auth", "acl",
                                         "principal", "super.user", "password", "secret", "jaas", "token"};
  const std::string dotted = "." + std::string(setting);
  return std::ranges::any_of(kWords, [&](std::string_view word) { return has_part(dotted, "." + std::string(word)); });
}

}  // namespace

std::map<std::string, std::string> environment_of_process() {
  std::map<std::string, std::string> variables;
  for (char** entry = os::environment(); *entry != nullptr; ++entry) {
    if (const auto pair = split_once(*entry, '=')) variables.emplace(pair->first, pair->second);
  }
  return variables;
}

std::optional<std::string> setting_of_variable(std::string_view variable, std::string_view value) {
  if (variable == "CLUSTER_ID" || variable == "KAFKA_CLUSTER_ID") return std::string(settings::kClusterId.name);
  if (!variable.starts_with(kKafkaPrefix) && !variable.starts_with(kOttlaPrefix)) return std::nullopt;
  if (describes_a_service(variable, value) || std::ranges::count(kVariablesOfCommands, variable) != 0)
    return std::nullopt;
  std::string name = dotted_name(variable.substr(kKafkaPrefix.size()));
  if (variable.starts_with(kKafkaPrefix)) return name;
  std::string own = "ottla." + name;
  return find_setting(SettingScope::node, own) == nullptr && parse_setting_name(SettingScope::node, name).ok() ? name
                                                                                                               : own;
}

std::optional<DerivedSetting> derive_setting(std::string_view variable, std::string_view value) {
  if (variable == "KAFKA_OPTS") return jaas_file_in(value);
  for (const auto& [name, setting] : kVariablesOfFiles) {
    if (variable != name) continue;
    const std::string path = std::string(value.starts_with('/') ? "" : kImageSecrets) + std::string(value);
    return DerivedSetting{setting.name, variable.ends_with("_CREDENTIALS") ? "${file:" + path + "}" : path};
  }
  return std::nullopt;
}

UnknownVariable explain_unknown_variable(std::string_view variable, std::string_view setting) {
  const std::string_view nearest = nearest_setting(SettingScope::node, setting);
  const bool is_for_java = variable.ends_with("_OPTS") || has_part(variable, "_JMX_") || has_part(variable, "LOG4J");
  if (is_for_java) return {std::string(variable) + " has no effect: it configures the JVM, which Ottla does not use"};
  // Kafka's examples have KAFKA_SECURITY_PROTOCOL, which its brokers ignore, too.
  if (find_setting(SettingScope::producer, setting) != nullptr)
    return {std::string(variable) + " has no effect: " + std::string(setting) + " is a setting of clients"};
  const std::string hint = nearest.empty() ? "" : "; the nearest is " + variable_of(nearest);
  return {std::string(variable) + ": there is no setting " + quoted(setting) + hint,
          is_about_security(setting) || (has_part(setting, ".") && is_about_security(nearest))};
}

}  // namespace ottla
