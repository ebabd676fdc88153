// Turns the lines of a settings file into a node's values. Every line is either accepted or explained, and
// contradictions between settings are found before the node opens anything.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/model/properties.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

struct SettingReport {
  std::vector<SettingError> errors;   // if there are any, the node must not start
  std::vector<std::string> warnings;  // one for each setting that was set and does nothing
  [[nodiscard]] bool ok() const { return errors.empty(); }
};

// Sets a value with which a node starts, clamped if its row says so. Returns a warning for the user, or an empty text.
Result<std::string, SettingError> set_static(SettingValues& values, std::string_view name, std::string_view value);

// Sets every property, with the source `static_broker`. A line that fails is reported with its number; the other lines
// apply.
SettingReport load_settings(SettingValues& values, const std::vector<Property>& properties);

// Finds what is wrong with a node's settings as a whole:
//   - a required setting is missing, or node.id and broker.id differ;
//   - a listener has no protocol, or one that is not built, or two listeners have the same name;
//   - a listener is open to the network without encryption, and ottla.insecure.listeners does not allow that;
//   - a setting asks nodes to protect their links as Kafka's do, and ottla.insecure.listeners does not waive that;
//   - the node's roles do not fit its listeners, or the nodes with which it is to bootstrap a cluster or to join one.
std::vector<SettingError> check_node_settings(const SettingValues& node);

// Finds the settings that have no effect because of other settings. The values must have passed check_node_settings.
std::vector<std::string> find_ineffective_settings(const SettingValues& node);

// The listener's security protocol; empty if the settings do not name one. A controller's listener is always PLAINTEXT.
std::string_view listener_protocol(const SettingValues& node, std::string_view listener);

// The listener that inter.broker.listener.name names, or else the first one.
std::string_view inter_broker_listener(const SettingValues& node);

// Whether process.roles names the role: "broker" or "controller".
bool has_role(const SettingValues& node, std::string_view role);

// Kafka ignores case in the names of listeners.
bool same_listener(std::string_view a, std::string_view b);

// Whether only this machine can reach the host. The only name that counts is localhost, because any other can point
// anywhere.
bool is_loopback(std::string_view host);

}  // namespace ottla
