#include "cluster/server/node/config/divide_settings.h"

#include <algorithm>
#include <set>

#include "cluster/server/node/config/endpoints.h"
#include "cluster/server/node/config/ports.h"
#include "cluster/transport/net/socket.h"
#include "core/foundation/base/parse_integer.h"
#include "core/foundation/base/split.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/limits/local_clusters.h"
#include "core/foundation/model/settings/rules.h"
#include "core/foundation/model/settings_load.h"

namespace ottla {
namespace {

constexpr std::string_view kPerNodeSettings[] = {settings::kNodeId.name,
                                                 settings::kBrokerId.name,
                                                 settings::kControllerQuorumVoters.name,
                                                 settings::kControllerQuorumBootstrapServers.name,
                                                 settings::kProcessRoles.name,
                                                 settings::kJoin.name};

// The settings that cannot differ between the nodes of a process, by the beginnings of their names, and the reasons.
constexpr std::pair<std::string_view, std::string_view> kCommonSettings[] = {
    {"node.id broker.id controller.quorum.voters controller.quorum.bootstrap. process.roles ottla.join "
     "ottla.cluster.id "
     "ottla.initial.version",
     "the nodes are numbered from 1, and start their cluster together"},
    {"log.dir metadata.log.dir listener advertised.listeners controller.listener.names inter.broker.listener.name "
     "ottla.metrics.listener",
     "each node gets a subdirectory of log.dirs, and the next port of each listener"},
    {"ottla.console. ottla.http. ottla.schema.registry. ottla.log.level ottla.log.format",
     "the nodes share one console, one schema registry and one log"},
    {"ottla.secure ottla.insecure. ottla.admin. ottla.bootstrap. ottla.jaas. ottla.oauthbearer. ssl. sasl. authorizer. "
     "super.users allow.everyone.",
     "the nodes share their security settings"},
    {"min.insync.replicas ottla.default.durability unclean.leader.election.enable log.flush.interval.messages",
     "all nodes must agree on when a record is committed"},
};

Failure<SettingError> refuse_division(std::string text) {
  return Failure(SettingError{ErrorCode::bad_setting, std::move(text)});
}

// None if the setting has its default.
std::vector<ParsedListener> listeners_of(const SettingValues& node, const settings::ListSetting& setting) {
  std::vector<ParsedListener> listeners;
  if (!node.values_from(ConfigSource::static_broker).contains(setting.name)) return listeners;
  SettingList list = node.get(setting);
  while (const auto part = list.next()) listeners.push_back(*read_listener(*part));
  return listeners;
}

// A voter with the id of a further node would be on another machine, or would never be asked to bootstrap.
Result<void, SettingError> check_configured_voters(const SettingValues& all, size_t node_count) {
  const int64_t first = all.get(settings::kNodeId);
  const int64_t last = first + static_cast<int64_t>(node_count) - 1;
  SettingList voters = all.get(settings::kControllerQuorumVoters);
  while (const auto voter = voters.next()) {
    const int32_t id = read_voter(*voter)->id;
    if (configured_node_id(all) == kNoBroker || id <= first || id > last) continue;
    return refuse_division("controller.quorum.voters: names " + std::string(*voter) +
                           ", but the nodes of this process have the ids " + std::to_string(first) + " to " +
                           std::to_string(last) +
                           "; expects the first node of each machine, with ids that leave room for its other nodes");
  }
  return {};
}

Result<void, SettingError> check_ports_differ(const std::vector<SettingValues>& nodes) {
  std::set<std::pair<std::string_view, uint16_t>> taken;
  for (const SettingValues& node : nodes) {
    for (const ParsedListener& listener : listeners_of(node, settings::kListeners)) {
      if (listener.port == 0 || taken.emplace(listener.host, listener.port).second) continue;
      return refuse_division("listeners: port " + std::to_string(listener.port) +
                             " would be used twice; expects consecutive ports, or ports that are far apart");
    }
  }
  return {};
}

// Builds the settings of one node.
class NodeSettingsBuilder {
 public:
  NodeSettingsBuilder(const SettingValues& all, size_t index) : all_(all), own_(all), index_(index) {}

  Result<SettingValues, SettingError> for_shared_loop() {
    set(settings::kNodeId.name, std::to_string(index_ + 1));
    std::string listeners;
    std::string advertised;
    for (const Endpoint& endpoint : client_endpoints(all_)) {
      add(listeners, endpoint_text(endpoint.name, endpoint.host, next(endpoint.port)));
      add(advertised, endpoint_text(endpoint.name, endpoint.advertised_host, next(endpoint.advertised_port)));
    }
    set(settings::kListeners.name, listeners);
    if (is_configured(settings::kAdvertisedListeners.name)) set(settings::kAdvertisedListeners.name, advertised);
    return finish();
  }

  Result<SettingValues, SettingError> for_own_loop() {
    if (!is_configured(settings::kMachine.name)) set(settings::kMachine.name, machine_name());
    if (index_ == 0) return finish();
    for (const std::string_view name : kPerNodeSettings) {
      if (name != settings::kProcessRoles.name) own_.unset(name, ConfigSource::static_broker);
    }
    if (const BrokerId first = configured_node_id(all_); first != kNoBroker) {
      set(settings::kNodeId.name, std::to_string(first.value() + static_cast<int64_t>(index_)));
    }
    const size_t stride = std::max<size_t>(kPortStride, listeners_of(all_, settings::kListeners).size());
    for (const settings::ListSetting& setting : {settings::kListeners, settings::kAdvertisedListeners}) {
      std::string moved;
      for (const ParsedListener& listener : listeners_of(all_, setting)) {
        add(moved, endpoint_text(std::string(listener.name), std::string(listener.host), next(listener.port, stride)));
      }
      if (!moved.empty()) set(setting.name, moved);
    }
    return finish();
  }

 private:
  Result<SettingValues, SettingError> finish() {
    std::string directories;
    SettingList list = all_.get(settings::kLogDirs);
    while (const auto directory = list.next())
      add(directories, std::string(*directory) + "/" + node_directory_name(index_ + 1));
    set(settings::kLogDirs.name, directories);
    if (is_configured(settings::kMetricsListener.name) && all_.get(settings::kMetricsListener) != "off") {
      const ParsedEndpoint at = *read_endpoint(all_.get(settings::kMetricsListener));
      set(settings::kMetricsListener.name, address_text(std::string(at.host), next(at.port)));
    }
    if (error_.has_value()) return Failure(*error_);
    return std::move(own_);
  }

  static void add(std::string& list, const std::string& part) { list += (list.empty() ? "" : ",") + part; }
  [[nodiscard]] bool is_configured(std::string_view name) const {
    return all_.source(name) == ConfigSource::static_broker;
  }

  // This node's port, given the port of the first node.
  uint16_t next(uint16_t port, size_t stride = 1) {
    const size_t own = port == 0 ? 0 : port + index_ * stride;
    if (own <= UINT16_MAX) return static_cast<uint16_t>(own);
    error_ = SettingError{ErrorCode::bad_setting, "port " + std::to_string(port) + " leaves none for the other nodes"};
    return port;
  }
  void set(std::string_view name, const std::string& value) {
    const auto done = own_.set(name, value, ConfigSource::static_broker);
    if (!done.ok() && !error_.has_value()) error_ = done.error();
  }

  const SettingValues& all_;
  SettingValues own_;
  size_t index_;
  std::optional<SettingError> error_;
};

}  // namespace

std::string node_directory_name(size_t number) { return "node-" + std::to_string(number); }

size_t node_number(std::string_view directory) {
  for (size_t number = 1; number <= limits::kProcessNodesMax; ++number) {
    if (directory == node_directory_name(number)) return number;
  }
  return 0;
}

std::optional<OwnSettingName> parse_own_setting_name(std::string_view name) {
  if (take_token(name, '.') != "node") return std::nullopt;
  const auto number = parse_integer<size_t>(take_token(name, '.'));
  if (!number) return std::nullopt;
  return OwnSettingName{*number, name};
}

Result<void, SettingError> check_may_differ(std::string_view name) {
  for (auto [beginnings, reason] : kCommonSettings) {
    while (!beginnings.empty()) {
      if (!name.starts_with(take_token(beginnings, ' '))) continue;
      return refuse_division(std::string(name) + ": cannot be set for one node, because " + std::string(reason) +
                             "; expects one value for the whole cluster");
    }
  }
  return {};
}

Result<std::vector<SettingValues>, SettingError> divide_settings(const SettingValues& all, size_t node_count) {
  for (const std::string_view name : kPerNodeSettings) {
    if (all.source(name) != ConfigSource::static_broker) continue;
    return refuse_division(std::string(name) +
                           ": applies only to a node with its own process; leave it unset, because nodes "
                           "that share a process are numbered from 1 and know each other");
  }
  std::vector<SettingValues> divided;
  for (size_t index = 0; index < node_count; ++index) {
    OTTLA_TRY(SettingValues own, NodeSettingsBuilder(all, index).for_shared_loop());
    divided.push_back(std::move(own));
  }
  return divided;
}

Result<std::vector<SettingValues>, SettingError> divide_machine_settings(const SettingValues& all, size_t node_count) {
  if (!has_role(all, "broker"))
    return refuse_division("process.roles: the nodes of --nodes are brokers; expects broker, or broker,controller");
  OTTLA_TRY_DONE(check_configured_voters(all, node_count));
  std::vector<SettingValues> divided;
  for (size_t index = 0; index < node_count; ++index) {
    OTTLA_TRY(SettingValues own, NodeSettingsBuilder(all, index).for_own_loop());
    divided.push_back(std::move(own));
  }
  OTTLA_TRY_DONE(check_ports_differ(divided));
  return divided;
}

}  // namespace ottla
