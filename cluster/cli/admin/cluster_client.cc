#include "cluster/cli/admin/cluster_client.h"

#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>
#include <cstdlib>
#include <utility>

#include "cluster/cli/profiles.h"
#include "cluster/server/node/config/references.h"
#include "cluster/server/node/security/secrets_directory.h"
#include "cluster/transport/http/token_client.h"
#include "core/client/network/denial.h"
#include "core/foundation/model/limits/properties.h"
#include "core/foundation/model/settings/rules.h"
#include "core/foundation/os/named_file.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::cli {
namespace {

constexpr Duration kBootstrapTimeout = Duration::from_s(5);
constexpr Duration kSchedulerTickMax = Duration::from_ms(10);  // between two ticks
// A change of voters may take the controller 30 s.
constexpr Duration kRequestMax = Duration::from_s(60);

Client::Options options_of(const ConnectionOptions& connection_options, std::string& bootstrap) {
  Client::Options options;
  const ClientConfig config = find_client_config(connection_options.bootstrap, connection_options.config);
  bootstrap = config.bootstrap;
  const ClientSettings settings = config.checked_settings();
  if (!config.file.empty()) options = settings.client();
  options.network.bootstrap = read_addresses(bootstrap);
  if (!settings.is_set("request.timeout.ms")) options.network.connection.request_timeout = kRequestMax;
  return with_sasl_support(std::move(options));
}

std::string line_prefix(const std::string& file, size_t line) { return file + ": line " + std::to_string(line) + ": "; }

std::string environment_variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

// For a command line that names no cluster. Empty if no profile applies.
std::string default_profile() {
  const char* variable = find_cluster_variable();
  if (variable == nullptr) return current_profile();
  std::string name = environment_variable("OTTLA_PROFILE");
  if (name.empty() || std::string_view(variable) == "OTTLA_PROFILE") return name;
  throw CommandError(std::string("OTTLA_PROFILE and ") + variable + " are both set; unset one, or use --profile");
}

}  // namespace

std::string secret_of(const ClientRegistryOptions::Credentials& credentials) {
  if (!credentials.token_endpoint) return credentials.secret;
  return expect_ok(TokenClient(*credentials.token_endpoint).await(monotonic_now() + kRequestMax));
}

std::vector<ClientEndpoint> read_addresses(const std::string& text, const char* option) {
  std::vector<ClientEndpoint> addresses;
  SettingList list(text);
  while (const auto address = list.next()) {
    const auto endpoint = read_broker_address(*address);
    if (!endpoint) {
      addresses.clear();
      break;
    }
    addresses.push_back({std::string(endpoint->host), endpoint->port});
  }
  if (!addresses.empty()) return addresses;
  throw CommandError(std::string(option) + " " + text + ": expects host:port, such as 127.0.0.1:9092 or [::1]:9092");
}

void add_connection_options(CLI::App& command, std::string& bootstrap, std::string& config) {
  command.add_option(kBootstrapOption, bootstrap,
                     std::string("Node addresses, as host:port,... Defaults to those in the --command-config file, "
                                 "then OTTLA_BOOTSTRAP, then ") +
                         kDefaultBootstrap + ".");
  CLI::Option* file = command.add_option(
      "--command-config", config,
      "A client configuration file in Kafka's properties syntax, with TLS and SASL settings. Defaults to "
      "OTTLA_COMMAND_CONFIG, or to the admin's file if a secure node has its data in ./ottla-data.");
  file->type_name("FILE");
  command
      .add_option_function<std::string>(
          "--profile", [&config](const std::string& name) { config = find_profile(name); },
          "A profile created with `ottla profile`. If no cluster is specified, defaults to OTTLA_PROFILE, then the "
          "current profile.")
      ->type_name("PROFILE")
      ->excludes(file);
}

ClientSettings ClientConfig::settings() const {
  ClientSettings all;
  for (const Property& property : properties)
    expect_ok(all.set(property.name, property.value), line_prefix(file, property.line));
  return all;
}

ClientSettings ClientConfig::checked_settings() const {
  ClientSettings all = settings();
  (void)read_addresses(bootstrap);
  expect_ok(all.set("bootstrap.servers", bootstrap));
  expect_ok(all.check(), file.empty() ? "" : file + ": ");
  return all;
}

std::vector<Property> read_client_properties(const std::string& file, const std::string& option) {
  if (file.empty()) return {};
  const auto text = expect_ok(read_user_file(file, limits::kPropertiesSizeMax), option + ": ");
  auto properties = parse_properties(text);
  if (!properties.ok()) throw CommandError(line_prefix(file, properties.error().line) + properties.error().text);
  std::erase_if(*properties,
                [](const Property& property) { return declares_built_in_provider(property.name, property.value); });
  return std::move(*properties);
}

ClientConfig read_client_config(const std::string& file, const std::string& option) {
  ClientConfig config{{}, file, read_client_properties(file, option)};
  for (Property& property : config.properties) {
    property.value = expect_ok(resolve_references(property.value), line_prefix(file, property.line));
    if (property.name == "bootstrap.servers") config.bootstrap = property.value;
  }
  return config;
}

const char* find_cluster_variable() {
  for (const char* name : {"OTTLA_BOOTSTRAP", "OTTLA_COMMAND_CONFIG", "OTTLA_PROFILE"}) {
    if (!environment_variable(name).empty()) return name;
  }
  return nullptr;
}

ClientConfig find_client_config(const std::string& bootstrap, const std::string& config) {
  if (bootstrap.empty() && config.empty()) {
    if (const std::string name = default_profile(); !name.empty()) return find_client_config("", find_profile(name));
  }
  ClientConfig found = read_client_config(config.empty() ? environment_variable("OTTLA_COMMAND_CONFIG") : config);
  const bool has_addresses = !bootstrap.empty() || (!config.empty() && !found.bootstrap.empty());
  const std::string named = has_addresses ? bootstrap : environment_variable("OTTLA_BOOTSTRAP");
  const bool overrides_file = !config.empty() || (!bootstrap.empty() && !found.file.empty());
  if (!named.empty() && (named != kDefaultBootstrap || overrides_file)) {
    found.bootstrap = named;
    return found;
  }
  const SecretsDirectory secrets(secure_node_directory(kDefaultData));
  if (found.file.empty() && secrets.has(secure_file::kAdminConfig)) {
    found = read_client_config(secrets.path(secure_file::kAdminConfig));
  }
  if (found.bootstrap.empty()) found.bootstrap = kDefaultBootstrap;
  return found;
}

void add_cluster_options(CLI::App& command, ConnectionOptions& connection_options) {
  add_connection_options(command, connection_options.bootstrap, connection_options.config);
  command.add_flag("--json", connection_options.json, "Print JSON, one object per line.");
}

void add_all_option(CLI::App& command, ConnectionOptions& connection_options) {
  command.add_flag("--all", connection_options.all, "Print long tables and lists in full. JSON is never truncated.");
}

void print_message(const ConnectionOptions& connection_options, const std::string& text) {
  connection_options.json ? print_json(admin::Fields{{"message", text}}) : void(std::puts(text.c_str()));
}

void report_missing(const admin::MissingNodes& missing) {
  std::fflush(stdout);
  const std::string text = missing.text();
  if (!missing.is_complete) throw CommandError("the list may be incomplete: " + text);
  if (!text.empty()) std::fprintf(stderr, "ottla: %s\n", text.c_str());
}

ClusterClient::ClusterClient(const ConnectionOptions& connection_options)
    : client_(options_of(connection_options, bootstrap_)), host_(client_) {
  const size_t count = read_addresses(bootstrap_).size();
  const auto is_ready = [&] {
    for (size_t i = 0; i < count; ++i) {
      const BrokerId node(-2 - static_cast<int32_t>(i));
      if (!client_.network().ready(node)) continue;
      node_ = node;
      return true;
    }
    return false;
  };
  // A refused connection or failed authentication is final. A node that accepts and does not respond may be starting.
  const auto is_refused = [&] {
    return !client_.network().authentication_error().empty() || host_.connect_errors().size() == count;
  };
  host_.run_until([&] { return is_ready() || is_refused(); }, kBootstrapTimeout);
  if (is_ready()) return;
  if (const std::string& refusal = client_.network().authentication_error(); !refusal.empty())
    throw CommandError("authentication failed at " + bootstrap_ + ": " + refusal);
  if (host_.connect_error().starts_with("TLS: ") || host_.connect_error().starts_with("ssl."))
    throw CommandError("cannot connect to " + bootstrap_ + ": " + host_.connect_error());
  if (!host_.connect_error().empty()) {
    throw CommandError("no node responds at " + bootstrap_ + ": " + host_.connect_error() +
                       ". Start one with `ottla node`, or give its address with --bootstrap-server");
  }
  if (client_.network().awaits_token())
    throw CommandError("the provider at sasl.oauthbearer.token.endpoint.url does not respond");
  throw CommandError(
      "the node at " + bootstrap_ + " does not respond. " +
      (client_.network().encryption() ? "" : "If it is secure, --command-config must name a file with credentials. ") +
      "If it is starting, its log shows what it is waiting for");
}

std::shared_ptr<void> ClusterClient::await(const std::function<admin::FutureState::Ptr(admin::Admin)>& start) {
  client_.update_time(monotonic_now());
  const admin::FutureState::Ptr result = admin::Future(admin::Done()).state()->chain([&](admin::FutureState&) {
    return start({.scheduler = &scheduler_, .node = node_});
  });
  const auto tick_until_ready = [&] {
    scheduler_.tick();
    return result->is_ready();
  };
  while (!host_.run_until(tick_until_ready, kSchedulerTickMax)) {
  }
  if (!result->error) return result->value;
  const admin::Error& error = *result->error;
  std::string text = error.named_text;
  if (!error.unknown_topic.empty()) {
    text = "there is no topic \"" + error.unknown_topic + "\". `ottla topic list` lists them all";
  }
  const bool has_no_response = error.code == ErrorCode::timed_out || error.code == ErrorCode::transport;
  if (has_no_response && !host_.connect_error().empty()) text += ": " + host_.connect_error();
  throw OperationError(error.code, explain_denial(client_.network(), error.code, error.with_caveat(text)));
}

}  // namespace ottla::cli
