#include "cluster/node/config/divide_settings.h"

#include "cluster/net/socket.h"
#include "cluster/node/config/endpoints.h"
#include "core/model/limits.h"
#include "core/model/settings/rules.h"
#include "core/model/settings_handles.h"

namespace ottla {
namespace {

constexpr std::string_view kPerNodeSettings[] = {settings::kNodeId.name,
                                                 settings::kBrokerId.name,
                                                 settings::kControllerQuorumVoters.name,
                                                 settings::kControllerQuorumBootstrapServers.name,
                                                 settings::kProcessRoles.name,
                                                 settings::kJoin.name};

// Builds the settings of one node.
class NodeSettingsBuilder {
 public:
  NodeSettingsBuilder(const SettingValues& all, size_t index) : all_(all), own_(all), index_(index) {}

  Result<SettingValues, SettingError> write() {
    set(settings::kNodeId.name, std::to_string(index_ + 1));
    std::string directories;
    SettingList list = all_.get(settings::kLogDirs);
    while (const auto directory = list.next())
      add(directories, std::string(*directory) + "/" + node_directory_name(index_ + 1));
    set(settings::kLogDirs.name, directories);
    std::string listeners;
    std::string advertised;
    for (const Endpoint& one : client_endpoints(all_)) {
      add(listeners, endpoint_text(one.name, one.host, next(one.port)));
      add(advertised, endpoint_text(one.name, one.advertised_host, next(one.advertised_port)));
    }
    set(settings::kListeners.name, listeners);
    if (is_configured(settings::kAdvertisedListeners.name)) set(settings::kAdvertisedListeners.name, advertised);
    if (const auto metrics = all_.find(settings::kMetricsListener); metrics.has_value()) {
      const ParsedEndpoint at = *read_endpoint(*metrics);
      set(settings::kMetricsListener.name, address_text(std::string(at.host), next(at.port)));
    }
    if (error_.has_value()) return Failure(*error_);
    return std::move(own_);
  }

 private:
  static void add(std::string& list, const std::string& part) { list += (list.empty() ? "" : ",") + part; }
  [[nodiscard]] bool is_configured(std::string_view name) const {
    return all_.source(name) == ConfigSource::static_broker;
  }

  // This node's port, given the port of the first node.
  uint16_t next(uint16_t port) {
    if (port == 0 || port + index_ <= UINT16_MAX) return port == 0 ? port : static_cast<uint16_t>(port + index_);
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
  for (size_t number = 1; number <= limits::kQuorumVotersMax; ++number) {
    if (directory == node_directory_name(number)) return number;
  }
  return 0;
}

Result<std::vector<SettingValues>, SettingError> divide_settings(const SettingValues& all, size_t node_count) {
  for (const std::string_view name : kPerNodeSettings) {
    if (all.source(name) != ConfigSource::static_broker) continue;
    return Failure(SettingError{ErrorCode::bad_setting,
                                std::string(name) + ": is for a node that has a process to itself; expects no value, " +
                                    "because nodes that share one are numbered from 1 and know each other"});
  }
  std::vector<SettingValues> divided;
  for (size_t index = 0; index < node_count; ++index) {
    OTTLA_TRY(SettingValues own, NodeSettingsBuilder(all, index).write());
    divided.push_back(std::move(own));
  }
  return divided;
}

}  // namespace ottla
