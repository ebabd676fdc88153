#include "core/foundation/model/settings_load.h"

#include <algorithm>

#include "core/foundation/base/ascii.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/handles/security.h"
#include "core/foundation/model/handles/tiering.h"
#include "core/foundation/model/limits/quorum.h"
#include "core/foundation/model/settings/rules.h"

namespace ottla {
namespace {

SettingError config_error(std::string text) { return {ErrorCode::bad_setting, std::move(text)}; }

bool contains(SettingList list, std::string_view name) {
  while (const auto part = list.next()) {
    if (same_listener(*part, name)) return true;
  }
  return false;
}

constexpr std::string_view kLinksAreOpen =
    "the nodes do not authenticate each other or encrypt their links, so anyone who can reach their ports for each "
    "other can act as a node";

std::string_view mapped_protocol(const SettingValues& node, std::string_view listener) {
  SettingList map = node.get(settings::kListenerSecurityProtocolMap);
  while (const auto pair = map.next()) {
    const size_t colon = pair->find(':');
    if (same_listener(pair->substr(0, colon), listener)) return pair->substr(colon + 1);
  }
  return {};
}

bool is_protected(std::string_view protocol) { return !protocol.empty() && protocol != "PLAINTEXT"; }

bool offers_plain(const SettingValues& node, std::string_view listener) {
  return listener_protocol(node, listener).starts_with("SASL_") &&
         contains(node.get(settings::kSaslEnabledMechanisms, listener), "PLAIN");
}

// A secure cluster keeps its promises about passwords and links, whatever ottla.insecure.listeners says.
bool waives_security(const SettingValues& node) {
  return node.get(settings::kInsecureListeners) && !node.get(settings::kSecure);
}

void check_listener(const SettingValues& node, const ParsedListener& listener, std::vector<SettingError>& errors) {
  const std::string name(listener.name);
  const std::string_view protocol = listener_protocol(node, listener.name);
  if (protocol.empty()) {
    errors.push_back(config_error("listeners: " + name + " has no protocol; add it to listener.security.protocol.map"));
    return;
  }
  const bool uses_sasl = protocol.starts_with("SASL_");
  const bool is_encrypted = protocol.ends_with("SSL");
  if (const std::string_view mapped = mapped_protocol(node, name);
      is_protected(mapped) && mapped != protocol && !waives_security(node)) {
    errors.push_back({ErrorCode::unsupported_setting,
                      "listeners: " + name + " is refused: its protocol is " + std::string(mapped) +
                          "; allowed: PLAINTEXT. `ottla node --secure` encrypts the links between nodes, and needs no "
                          "such listener. Otherwise ottla.insecure.listeners=true opens it as PLAINTEXT"});
    return;
  }
  if (uses_sasl && !node.get(settings::kSaslEnabledMechanisms, listener.name).next().has_value()) {
    errors.push_back(
        config_error("listeners: clients authenticate with SASL at " + name +
                     ", but sasl.enabled.mechanisms names no mechanism; expects SCRAM-SHA-512 or SCRAM-SHA-256"));
  }
  const bool is_exposed = uses_sasl && !is_encrypted && !is_loopback(listener.host);
  // A token is usually valid at other services, too, so its exposure is never the cluster's own risk alone.
  const bool takes_tokens = contains(node.get(settings::kSaslEnabledMechanisms, name), "OAUTHBEARER");
  if (is_exposed && (takes_tokens || (offers_plain(node, name) && !waives_security(node)))) {
    errors.push_back(config_error(
        "listeners: " + name + " has no TLS and is not on loopback, so " + (takes_tokens ? "OAUTHBEARER" : "PLAIN") +
        " would expose secrets to anyone on the network path; expects SASL_SSL" +
        (takes_tokens || node.get(settings::kSecure) ? "" : ", or ottla.insecure.listeners=true")));
    return;
  }
  const bool authenticates_clients =
      uses_sasl || (is_encrypted && node.get(settings::kSslClientAuth, name) == "required");
  // Each protocol has another danger on an untrusted network.
  const std::string risk = !authenticates_clients ? "who can reach it may read and write"
                           : !is_encrypted        ? "on the network path may read and change what is sent"
                                                  : "";
  if (!risk.empty() && !is_loopback(listener.host) && !node.get(settings::kInsecureListeners)) {
    errors.push_back({ErrorCode::unsupported_setting,
                      "listeners: " + name + " is refused: it is " + std::string(protocol) +
                          " and not on loopback, so anyone " + risk +
                          "; SASL_SSL is safe, and ottla.insecure.listeners=true allows the others"});
  }
}

// Whether a client that connects to the endpoint can arrive at one of the node's listeners. A listener without a host
// accepts connections to every name of the machine, so any host fits it.
bool listens_at(const SettingValues& node, const ParsedEndpoint& endpoint) {
  for (const auto& setting : {settings::kListeners, settings::kAdvertisedListeners}) {
    SettingList list = node.get(setting);
    while (const auto part = list.next()) {
      const auto listener = read_listener(*part);
      OTTLA_ASSERT(listener.has_value(), *part);
      if (listener->port != endpoint.port) continue;
      const bool is_wildcard = listener->host.empty() || listener->host == "0.0.0.0" || listener->host == "::";
      const bool same = listener->host == endpoint.host || (is_loopback(listener->host) && is_loopback(endpoint.host));
      if (is_wildcard || same) return true;
    }
  }
  return false;
}

void check_listeners(const SettingValues& node, std::vector<SettingError>& errors) {
  std::vector<std::string_view> seen;
  SettingList list = node.get(settings::kListeners);
  while (const auto part = list.next()) {
    const auto listener = read_listener(*part);
    OTTLA_ASSERT(listener.has_value(), *part);
    const bool twice = std::any_of(seen.begin(), seen.end(),
                                   [&](std::string_view name) { return same_listener(name, listener->name); });
    if (twice) errors.push_back(config_error("listeners: " + std::string(listener->name) + " is named twice"));
    seen.push_back(listener->name);
    check_listener(node, *listener, errors);
  }
  if (seen.empty()) errors.push_back(config_error("listeners: is empty; expects addresses as NAME://host:port"));

  SettingList advertised = node.get(settings::kAdvertisedListeners);
  while (const auto part = advertised.next()) {
    const auto listener = read_listener(*part);
    OTTLA_ASSERT(listener.has_value(), *part);
    const bool known = std::any_of(seen.begin(), seen.end(),
                                   [&](std::string_view name) { return same_listener(name, listener->name); });
    if (!known)
      errors.push_back(config_error("advertised.listeners: " + std::string(listener->name) + " is not in listeners"));
  }
}

// The console has the TLS and the authentication of the first listener for clients.
void check_console_listener(const SettingValues& node, std::vector<SettingError>& errors) {
  const std::string_view address = node.find(settings::kConsoleListener).value_or("off");
  if (address == "off" || is_loopback(read_endpoint(address)->host) || node.get(settings::kInsecureListeners)) return;
  SettingList list = node.get(settings::kListeners);
  while (const auto part = list.next()) {
    const std::string_view name = read_listener(*part)->name;
    if (contains(node.get(settings::kControllerListenerNames), name)) continue;
    if (listener_protocol(node, name) == "SASL_SSL") return;
    break;
  }
  errors.push_back({ErrorCode::unsupported_setting,
                    "ottla.console.listener: " + std::string(address) +
                        " is refused: it is not on loopback, and the first listener for clients lacks TLS or SASL; "
                        "SASL_SSL is safe, and ottla.insecure.listeners=true allows the others"});
}

// Other nodes call a broker at one of its listeners for clients, if it is no controller. Where they cannot, the broker
// may open a port for them, which they find by the name of a controller's listener.
void check_inter_broker_listener(const SettingValues& node, std::vector<SettingError>& errors) {
  const std::string_view name = inter_broker_listener(node);
  const std::string_view protocol = listener_protocol(node, name);
  if (!is_protected(protocol)) return;
  if (waives_security(node) && node.get(settings::kControllerListenerNames).next().has_value()) return;
  errors.push_back({ErrorCode::unsupported_setting,
                    "listeners: other nodes would connect to this broker at " + std::string(name) + ", which is " +
                        std::string(protocol) +
                        "; inter.broker.listener.name must name a PLAINTEXT listener, unless the cluster is secure. "
                        "With ottla.insecure.listeners=true and controller.listener.names, the broker opens one"});
}

// These ask for a protection that the links between nodes lack. Kafka's defaults ask for none.
void check_link_settings(const SettingValues& node, std::vector<SettingError>& errors) {
  if (node.get(settings::kInsecureListeners)) return;
  for (const std::string_view name : {"security.inter.broker.protocol", "sasl.mechanism.inter.broker.protocol",
                                      "sasl.mechanism.controller.protocol"}) {
    const Setting& row = *find_setting(SettingScope::node, name);
    if (node.describe(row).value == row.kafka_default.text()) continue;
    errors.push_back({ErrorCode::unsupported_setting, std::string(name) +
                                                          " is refused: " + std::string(row.support_reason) +
                                                          "; remove it, or set ottla.insecure.listeners=true"});
  }
}

// Only a secure node connects to other nodes with TLS.
void check_join_protocols(const SettingValues& node, std::vector<SettingError>& errors) {
  SettingList list = node.get(settings::kJoin);
  while (const auto address = list.next()) {
    if (node.get(settings::kSecure) || !is_protected(protocol_in_name(read_broker_address(*address)->name))) continue;
    errors.push_back(config_error("ottla.join: " + std::string(*address) +
                                  " has TLS or SASL, but this node would connect without; a secure cluster is joined "
                                  "by invitation (ottla invite), and any other at a PLAINTEXT or controller listener"));
  }
}

// Kafka refuses such listeners, too. The default names one of each kind, so the node opens what it needs of it.
void check_listener_roles(const SettingValues& node, std::vector<SettingError>& errors) {
  if (node.source(settings::kListeners.name) == ConfigSource::default_config) return;
  SettingList list = node.get(settings::kListeners);
  while (const auto part = list.next()) {
    const std::string name(read_listener(*part)->name);
    const bool is_controller_listener = contains(node.get(settings::kControllerListenerNames), name);
    if (is_controller_listener && !has_role(node, "controller")) {
      errors.push_back(config_error("listeners: " + name +
                                    " is a controller listener, but process.roles does not include controller"));
    }
    if (!is_controller_listener && !has_role(node, "broker")) {
      errors.push_back(config_error("listeners: " + name +
                                    " is for clients, but a node with process.roles=controller serves none; use only "
                                    "the listeners in controller.listener.names"));
    }
  }
  if (!has_role(node, "controller") && !node.get(settings::kSecure)) check_inter_broker_listener(node, errors);
}

// A controller must find itself among the voters, at an address where it listens. A broker alone never votes.
void check_voters(const SettingValues& node, std::vector<SettingError>& errors) {
  const std::string name = "controller.quorum.voters: ";
  const int64_t id = node.get(settings::kNodeId);
  std::vector<int32_t> seen;
  SettingList voters = node.get(settings::kControllerQuorumVoters);
  while (const auto part = voters.next()) {
    const auto voter = read_voter(*part);
    OTTLA_ASSERT(voter.has_value(), *part);
    if (std::find(seen.begin(), seen.end(), voter->id) != seen.end()) {
      errors.push_back(config_error(name + "names " + std::to_string(voter->id) + " twice"));
    }
    seen.push_back(voter->id);
    if (voter->id != id) continue;
    if (!has_role(node, "controller")) {
      errors.push_back(
          config_error(name + std::string(*part) + " is this node, which never votes, because process.roles=broker"));
    } else if (!listens_at(node, voter->endpoint)) {
      errors.push_back(config_error(name + std::string(*part) + " is this node, which does not listen there"));
    }
  }
  if (seen.empty()) return;
  if (has_role(node, "controller") && std::find(seen.begin(), seen.end(), id) == seen.end()) {
    errors.push_back(config_error(name + "does not name this node, " + std::to_string(id) +
                                  "; to let it join the others, use ottla.join instead"));
  }
  if (seen.size() > limits::kQuorumVotersMax) {
    errors.push_back(config_error(name + "names more than " + std::to_string(limits::kQuorumVotersMax) + " nodes"));
  }
}

size_t count(SettingList list) {
  size_t parts = 0;
  while (list.next()) ++parts;
  return parts;
}

void check_quorum(const SettingValues& node, std::vector<SettingError>& errors) {
  check_listener_roles(node, errors);
  check_voters(node, errors);
  check_link_settings(node, errors);
  check_join_protocols(node, errors);
  const size_t servers = count(node.get(settings::kControllerQuorumBootstrapServers));
  const bool bootstraps = count(node.get(settings::kControllerQuorumVoters)) + servers > 0;
  const bool joins = count(node.get(settings::kJoin)) > 0;
  if (has_role(node, "controller") && servers > limits::kQuorumVotersMax) {
    errors.push_back(config_error("controller.quorum.bootstrap.servers: names more than " +
                                  std::to_string(limits::kQuorumVotersMax) + " nodes"));
  }
  if (joins && bootstraps) {
    errors.push_back(
        config_error("ottla.join: cannot be combined with controller.quorum.voters or "
                     "controller.quorum.bootstrap.servers, which bootstrap a cluster"));
  }
  if (!joins && !bootstraps && !has_role(node, "controller")) {
    errors.push_back(
        config_error("process.roles: a node that is only a broker cannot bootstrap a cluster; expects the address of "
                     "another node in controller.quorum.bootstrap.servers, controller.quorum.voters or ottla.join"));
  }
}

// Kafka ignores a setting whose prefix names no listener in lower case. A security setting must not be lost that way.
void check_listener_prefixes(const SettingValues& node, std::vector<SettingError>& errors) {
  for (const auto& [name, value] : node.values_from(ConfigSource::static_broker)) {
    const SettingName read = *parse_setting_name(SettingScope::node, name);
    const bool is_security = read.setting->name.starts_with("ssl.") || read.setting->name.starts_with("sasl.");
    if (read.listener.empty() || !is_security) continue;
    const bool is_lower = std::ranges::none_of(read.listener, [](char c) { return c >= 'A' && c <= 'Z'; });
    if (is_lower && !listener_protocol(node, read.listener).empty()) continue;
    errors.push_back(config_error(
        name + ": does not apply to any listener; expects a listener's name in lower case, such as sasl_ssl"));
  }
}

}  // namespace

bool same_listener(std::string_view a, std::string_view b) { return equals_ignore_case(a, b); }

std::string_view listener_protocol(const SettingValues& node, std::string_view listener) {
  return contains(node.get(settings::kControllerListenerNames), listener) ? "PLAINTEXT"
                                                                          : mapped_protocol(node, listener);
}

std::string_view inter_broker_listener(const SettingValues& node) {
  const auto first = node.get(settings::kListeners).next();
  return node.find(settings::kInterBrokerListenerName).value_or(first ? read_listener(*first)->name : "");
}

bool has_role(const SettingValues& node, std::string_view role) {
  return contains(node.get(settings::kProcessRoles), role);
}

bool is_loopback(std::string_view host) {
  if (host == "localhost" || host == "::1") return true;
  // Only an address counts, not a name that begins like one: 127.evil.example can be any machine.
  return host.starts_with("127.") && std::count(host.begin(), host.end(), '.') == 3 &&
         std::all_of(host.begin(), host.end(), [](char c) { return c == '.' || (c >= '0' && c <= '9'); });
}

Result<std::string, SettingError> set_static(SettingValues& values, std::string_view name, std::string_view value) {
  OTTLA_TRY(const SettingName parsed, parse_setting_name(values.scope(), name));
  const std::optional<std::string> clamped = clamp_setting(*parsed.setting, value);
  OTTLA_TRY_DONE(values.set(name, clamped ? *clamped : value, ConfigSource::static_broker));
  if (!clamped) return setting_warning(*parsed.setting, name);
  const std::string_view why = parsed.setting->allowed_reason;
  return std::string(name) + " has no effect beyond " + *clamped +
         ", which is used instead: " + std::string(why.empty() ? "a node supports no more" : why);
}

SettingReport load_settings(SettingValues& values, const std::vector<Property>& properties) {
  SettingReport report;
  for (const Property& property : properties) {
    const std::string where = "line " + std::to_string(property.line) + ": ";
    const auto set = set_static(values, property.name, property.value);
    if (!set) {
      report.errors.push_back({set.error().code, where + set.error().text});
    } else if (!set->empty()) {
      report.warnings.push_back(where + *set);
    }
  }
  return report;
}

std::vector<SettingError> check_node_settings(const SettingValues& node) {
  std::vector<SettingError> errors;
  for (const Setting* setting : node.missing()) {
    errors.push_back(config_error(std::string(setting->name) + ": must be set; expects " + expected_value(*setting)));
  }
  if (!errors.empty()) return errors;  // the other checks read these settings
  check_listeners(node, errors);
  check_listener_prefixes(node, errors);
  check_console_listener(node, errors);
  check_quorum(node, errors);
  if (node.get(settings::kRemoteSystemEnable) && node.get(settings::kRemoteUrl).empty()) {
    errors.push_back(
        config_error("remote.log.storage.system.enable: needs a bucket; set ottla.remote.url to s3://BUCKET/PREFIX or "
                     "file:PATH"));
  }
  const int64_t broker_id = node.get(settings::kBrokerId);
  if (broker_id != -1 && broker_id != node.get(settings::kNodeId)) {
    errors.push_back(config_error("broker.id: differs from node.id; expects the same number, or no broker.id"));
  }
  return errors;
}

std::vector<std::string> find_ineffective_settings(const SettingValues& node) {
  std::vector<std::string> found;
  bool has_plain = false;
  SettingList listeners = node.get(settings::kListeners);
  while (const auto part = listeners.next()) {
    const std::string name(read_listener(*part)->name);
    has_plain |= offers_plain(node, name);
    if (const auto mapped = mapped_protocol(node, name);
        is_protected(mapped) && mapped != listener_protocol(node, name))
      found.push_back("listeners: " + name + " is PLAINTEXT, not " + std::string(mapped) + ": " +
                      std::string(kLinksAreOpen));
  }
  const std::string_view inner = inter_broker_listener(node);
  const bool is_meant_for_nodes = node.find(settings::kInterBrokerListenerName) || !has_role(node, "controller");
  if (is_meant_for_nodes && is_protected(listener_protocol(node, inner)) && !node.get(settings::kSecure)) {
    found.push_back("inter.broker.listener.name: nodes use a PLAINTEXT port instead of " + std::string(inner) + ": " +
                    std::string(kLinksAreOpen));
  }
  if (node.find(settings::kJaasFile) && !has_plain)
    found.emplace_back(
        "ottla.jaas.file has no effect: only PLAIN users are read from it, and no listener offers PLAIN");
  for (const auto& [name, value] : node.values_from(ConfigSource::static_broker)) {
    const SettingName read = *parse_setting_name(SettingScope::node, name);
    if (read.setting->name != settings::kListenerJaasConfig.name) continue;
    if (read.mechanism == "plain" && offers_plain(node, read.listener)) continue;
    found.push_back(name +
                    " has no effect: only listener.name.<listener>.plain.sasl.jaas.config defines users, and only for "
                    "the clients of a listener that offers PLAIN. SCRAM users are created with `ottla user add`");
  }
  return found;
}

}  // namespace ottla
