#include "cluster/clients/admin/settings.h"

#include <algorithm>

#include "core/foundation/model/limits/requests.h"
#include "core/foundation/model/settings.h"
#include "core/protocol/wire/messages/32_describe_configs.h"
#include "core/protocol/wire/messages/44_incremental_alter_configs.h"

namespace ottla::admin {
namespace {

using SettingInfos = std::vector<SettingInfo>;

constexpr int8_t kTopicResource = 2;

struct ConfigResource {
  int8_t type;
  std::string name;
  ClientTarget to{};
};

ConfigResource resource_of(const SettingsOwner& owner) {
  if (owner.kind == "topic") return {kTopicResource, owner.name};
  if (owner.kind == "group") return {32, owner.name};
  const bool is_node = owner.kind == "node";
  if (!is_node && owner.kind != "logger") {
    throw Error(ErrorCode::invalid_argument, "the kind " + owner.kind + ": expects topic, node, group or logger");
  }
  if (is_node && owner.name == "all") return {4, ""};
  const auto id = read_integer(owner.name);
  if (!id || *id < 0 || *id > INT32_MAX) {
    throw Error(
        ErrorCode::invalid_argument,
        "there is no node \"" + owner.name + "\". Use a node id from `ottla cluster`" + (is_node ? ", or all" : ""));
  }
  return {static_cast<int8_t>(is_node ? 4 : 8), owner.name, BrokerId(static_cast<int32_t>(*id))};
}

template <class Outcome>
const Outcome& checked_outcome(const SettingsOwner& owner, const wire::Array<Outcome>& outcomes) {
  const Outcome& outcome = only_result(outcomes, owner.text());
  if (owner.kind == "topic") check_topic_code(outcome.error_code, owner.name, outcome.error_message);
  check_code(outcome.error_code, owner.text(), outcome.error_message);
  return outcome;
}

const char* source_text(int8_t source) {
  switch (source) {
    case 1: return "topic";
    case 2: return "node";
    case 3: return "all nodes";
    case 4: return "static";
    case 5: return "default";
    case 6: return "logger";
    case 8: return "group";
    default: return "?";
  }
}

void add_settings(const SettingsOwner& owner, const wire::DescribeConfigsResponse::Resource& result,
                  SettingInfos& list) {
  for (const auto& config : result.configs) {
    list.push_back(
        {owner, std::string(config.name.view()), std::nullopt, source_text(config.config_source), config.is_sensitive});
    if (config.value) list.back().value = config.value->view();
  }
}

auto describe_configs(int8_t type, std::vector<std::string> owners, std::vector<std::string> names) {
  return [type, owners = std::move(owners), names = std::move(names)](wire::DescribeConfigsRequest& request,
                                                                      wire::Arena& arena) {
    wire::Nullable<wire::Array<wire::String>> keys;
    if (!names.empty()) keys = views_of(names, arena);
    const auto resources = arena.array<wire::DescribeConfigsRequest::Resource>(owners.size());
    for (size_t i = 0; i < owners.size(); ++i) resources[i] = {type, std::string_view(owners[i]), keys};
    request.resources = resources;
  };
}

}  // namespace

std::string SettingsOwner::text() const {
  if (kind == "logger") return "the loggers of node " + name;
  return kind == "node" && name == "all" ? "all nodes" : kind + " " + name;
}

Future<SettingInfos> fetch_settings(Admin admin, SettingsOwner owner, std::vector<std::string> names) {
  const ConfigResource resource = resource_of(owner);
  const auto read = [owner, names](const wire::DescribeConfigsResponse& response) {
    SettingInfos list;
    add_settings(owner, checked_outcome(owner, response.results), list);
    for (const std::string& name : names) {
      if (std::ranges::count(list, name, &SettingInfo::name) > 0) continue;
      throw Error(
          ErrorCode::unknown_setting,
          (owner.kind == "logger" ? "node " + owner.name + " has no logger" : owner.text() + " has no setting") +
              " \"" + name + "\". `ottla config show " + owner.kind + " " + owner.name + " --all` lists them all");
    }
    return list;
  };
  return admin.send<wire::DescribeConfigsRequest, wire::DescribeConfigsResponse>(
      {.to = resource.to}, describe_configs(resource.type, {resource.name}, std::move(names)), read);
}

Future<SettingInfos> fetch_topic_settings(Admin admin, const std::vector<std::string>& topics,
                                          std::vector<std::string> names) {
  const auto list = std::make_shared<SettingInfos>();
  const auto read = [list](const wire::DescribeConfigsResponse& response) {
    for (const auto& result : response.results) {
      add_settings({"topic", std::string(result.resource_name.view())}, result, *list);
    }
    return Done();
  };
  const auto describe = [admin, read, names = std::move(names)](const std::vector<std::string>& some) {
    return admin.send<wire::DescribeConfigsRequest, wire::DescribeConfigsResponse>(
        {}, describe_configs(kTopicResource, some, names), read);
  };
  return for_each_in_turn(in_chunks(topics, limits::kConfigResourcesDescribedMax), 1, describe).then([list](Done) {
    return std::move(*list);
  });
}

wire::Array<wire::IncrementalAlterConfigsRequest::Config> configs_of(const std::vector<SettingChange>& changes,
                                                                     wire::Arena& arena) {
  const auto configs = arena.array<wire::IncrementalAlterConfigsRequest::Config>(changes.size());
  for (size_t i = 0; i < configs.size(); ++i) {
    const auto& [name, value] = changes[i];
    configs[i] = {.name = std::string_view(name), .config_operation = 1, .value = wire::null};
    if (value) configs[i] = {.name = configs[i].name, .config_operation = 0, .value = std::string_view(*value)};
  }
  return configs;
}

Future<SettingInfos> change_settings(Admin admin, SettingsOwner owner, std::vector<SettingChange> changes,
                                     bool is_dry_run) {
  using Request = wire::IncrementalAlterConfigsRequest;
  const ConfigResource resource = resource_of(owner);
  return admin.send<Request, wire::IncrementalAlterConfigsResponse>(
      {.to = resource.to, .is_change = !is_dry_run},
      [resource, changes, is_dry_run](Request& request, wire::Arena& arena) {
        request.validate_only = is_dry_run;
        add_only(request.resources, arena) = {resource.type, std::string_view(resource.name),
                                              configs_of(changes, arena)};
      },
      [owner, changes](const wire::IncrementalAlterConfigsResponse& response) {
        checked_outcome(owner, response.responses);
        SettingInfos list;
        for (const auto& [name, value] : changes) list.push_back({owner, name, value});
        return list;
      });
}

}  // namespace ottla::admin
