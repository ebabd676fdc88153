// ottla config: shows and changes settings while the cluster runs.
//
//   ottla config show topic orders                        what differs from the defaults
//   ottla config show node 1 log.retention.hours
//   ottla config set topic orders retention.ms=3600000
//   ottla config unset node all log.retention.hours       has the default again
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <charconv>
#include <cstdio>
#include <memory>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"
#include "core/base/json_writer.h"
#include "core/model/settings.h"
#include "core/wire/messages/32_describe_configs.h"
#include "core/wire/messages/44_incremental_alter_configs.h"

namespace ottla::cli {
namespace {

constexpr const char* kAllNodes = "all";

struct ConfigOptions : ConnectionOptions {
  std::string kind;
  std::string name;
  std::vector<std::string> settings;
  bool all = false;
};

// A config resource of Kafka's protocol.
struct Resource {
  int8_t type;
  std::string name;
  ClientTarget to;  // the node to send the request to
};

Resource read_resource(const ConfigOptions& options) {
  if (options.kind == "topic") return {2, options.name, {}};
  if (options.kind == "group") return {32, options.name, {}};
  if (options.name == kAllNodes) return {4, "", {}};
  const auto id = read_integer(options.name);
  if (!id || *id < 0 || *id > INT32_MAX) {
    throw CommandError("there is no node \"" + options.name +
                       "\". Expects the id of a node, as `ottla cluster` shows it, or all");
  }
  return {4, options.name, BrokerId(static_cast<int32_t>(*id))};
}

std::string text_of(const ConfigOptions& options) {
  return options.kind == "node" && options.name == kAllNodes ? "all nodes" : options.kind + " " + options.name;
}

// Throws a CommandError if the response's result for the resource is an error.
template <class Outcome>
void check(const ConfigOptions& options, const Outcome& outcome) {
  const ErrorCode error = error_from_wire(outcome.error_code);
  if (error == ErrorCode::none) return;
  if (error == ErrorCode::unknown_topic_or_partition) throw_unknown_topic(options.name);
  throw CommandError(text_of(options) + ": " + error_text(outcome.error_code, outcome.error_message));
}

// A topic that does not exist will not exist in a moment either.
int16_t retriable_error(int16_t error) {
  return error_from_wire(error) == ErrorCode::unknown_topic_or_partition ? int16_t{0} : error;
}

// ---- show

const char* source_text(int8_t source) {
  switch (source) {
    case 1: return "topic";
    case 2: return "node";
    case 3: return "all nodes";
    case 4: return "static";
    case 5: return "default";
    case 8: return "group";
    default: return "?";
  }
}

void show(const ConfigOptions& options) {
  using Request = wire::DescribeConfigsRequest;
  using Response = wire::DescribeConfigsResponse;
  constexpr int8_t kDefault = 5;
  ClusterClient client(options);
  const Resource resource = read_resource(options);
  const auto names = client.arena().array<wire::String>(options.settings.size());
  for (size_t i = 0; i < names.size(); ++i) names[i] = std::string_view(options.settings[i]);
  const auto resources = client.arena().array<Request::Resource>(1);
  resources[0] = {.resource_type = resource.type, .resource_name = std::string_view(resource.name)};
  if (names.empty()) {
    resources[0].configuration_keys = wire::null;
  } else {
    resources[0].configuration_keys = names;
  }
  Request request;
  request.resources = resources;
  const auto response = client.send_to<Response>(resource.to, request, [](const Response& received) {
    return received.results.size() == 1 ? retriable_error(received.results[0].error_code) : int16_t{0};
  });
  if (response.results.size() != 1) throw CommandError("the response has no result for " + text_of(options));
  check(options, response.results[0]);
  TextTable table({"SETTING", "SOURCE", "VALUE"});
  size_t shown = 0;
  for (const std::string& name : options.settings) {
    const auto& configs = response.results[0].configs;
    const auto has_name = [&](const auto& config) { return config.name.view() == name; };
    if (std::none_of(configs.begin(), configs.end(), has_name)) {
      throw CommandError(text_of(options) + " has no setting \"" + name + "\". `ottla config show " + options.kind +
                         " " + options.name + " --all` shows all that there are");
    }
  }
  for (const auto& config : response.results[0].configs) {
    if (config.config_source == kDefault && !options.all && names.empty()) continue;
    ++shown;
    const std::string value(config.value.or_empty().view());
    if (!options.json) {
      table.add({std::string(config.name.view()), source_text(config.config_source),
                 config.is_sensitive ? "(hidden)" : value});
      continue;
    }
    std::string text;
    JsonWriter json(text);
    json.begin_object();
    json.key(options.kind), json.string(options.name);
    json.key("name"), json.string(config.name.view());
    json.key("value"), config.value.is_null() ? json.null() : json.string(value);
    json.key("source"), json.string(source_text(config.config_source));
    json.end_object();
    std::puts(text.c_str());
  }
  if (options.json) return;
  if (shown == 0)
    std::printf("No setting of %s differs from its default. --all shows them.\n", text_of(options).c_str());
  if (shown > 0) std::printf("%s", table.text().c_str());
}

// ---- set and unset

using Change = wire::IncrementalAlterConfigsRequest::Config;

void alter(const ConfigOptions& options, ClusterClient& client, std::span<Change> changes) {
  using Request = wire::IncrementalAlterConfigsRequest;
  using Response = wire::IncrementalAlterConfigsResponse;
  const Resource resource = read_resource(options);
  const auto resources = client.arena().array<Request::Resource>(1);
  resources[0] = {.resource_type = resource.type, .resource_name = std::string_view(resource.name), .configs = changes};
  Request request;
  request.resources = resources;
  const auto response = client.send_to<Response>(resource.to, request, [](const Response& received) {
    return received.responses.size() == 1 ? retriable_error(received.responses[0].error_code) : int16_t{0};
  });
  if (response.responses.size() != 1) throw CommandError("the response has no result for " + text_of(options));
  check(options, response.responses[0]);
  for (const Change& change : changes) {
    if (options.json) {
      std::string text;
      JsonWriter json(text);
      json.begin_object();
      json.key(options.kind), json.string(options.name);
      json.key("name"), json.string(change.name.view());
      json.key("value"), change.value.is_null() ? json.null() : json.string(change.value->view());
      json.end_object();
      std::puts(text.c_str());
      continue;
    }
    const std::string name(change.name.view());
    const std::string value = change.value.is_null() ? "not set any more" : std::string(change.value->view()) + " now";
    std::printf("%s of %s is %s.\n", name.c_str(), text_of(options).c_str(), value.c_str());
  }
}

void set(const ConfigOptions& options) {
  for (const std::string& setting : options.settings) {
    if (setting.find('=') == setting.npos)
      throw CommandError("expects a setting as name=value, not \"" + setting + "\"");
  }
  ClusterClient client(options);
  const auto changes = client.arena().array<Change>(options.settings.size());
  for (size_t i = 0; i < changes.size(); ++i) {
    const std::string_view setting = options.settings[i];
    const size_t equals = setting.find('=');
    changes[i] = {.name = setting.substr(0, equals), .config_operation = 0, .value = setting.substr(equals + 1)};
  }
  alter(options, client, changes);
}

void unset(const ConfigOptions& options) {
  ClusterClient client(options);
  const auto changes = client.arena().array<Change>(options.settings.size());
  for (size_t i = 0; i < changes.size(); ++i) {
    changes[i] = {.name = std::string_view(options.settings[i]), .config_operation = 1, .value = wire::null};
  }
  alter(options, client, changes);
}

}  // namespace

void add_config_command(CLI::App& program) {
  CLI::App* command =
      program.add_subcommand("config", "Shows and changes settings of topics, nodes and groups while they run.");
  auto options = std::make_shared<ConfigOptions>();
  add_cluster_options(*command, *options);
  command->require_subcommand(1);
  const auto add = [&](const char* name, const char* what, const char* settings, void (*run)(const ConfigOptions&)) {
    CLI::App* sub = command->add_subcommand(name, what);
    sub->fallthrough();
    sub->add_option("KIND", options->kind, "The type of the resource.")
        ->required()
        ->check(CLI::IsMember({"topic", "node", "group"}));
    sub->add_option("NAME", options->name, "The topic, the group, the id of the node, or all for all nodes.")
        ->required();
    CLI::Option* list = sub->add_option("SETTING", options->settings, settings);
    sub->callback([options, run] { run(*options); });
    return std::pair(sub, list);
  };
  const auto [show_command, shown] = add("show", "Shows settings that differ from their defaults.",
                                         "Only these settings, and also if they have defaults.", show);
  show_command->add_flag("--all", options->all, "Show all settings.");
  add("set", "Changes settings.", "The settings, as name=value.", set).second->required();
  add("unset", "Resets settings to their defaults.", "The settings.", unset).second->required();
}

}  // namespace ottla::cli
