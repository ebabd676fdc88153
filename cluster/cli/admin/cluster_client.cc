#include "cluster/cli/admin/cluster_client.h"

#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <cstdio>
#include <utility>

#include "cluster/cli/commands/commands.h"
#include "cluster/node/security/secrets_directory.h"
#include "core/base/json_writer.h"
#include "core/model/limits.h"
#include "core/model/settings/rules.h"
#include "core/os/named_file.h"
#include "core/os/posix_clock.h"
#include "core/wire/messages/08_offset_commit.h"
#include "core/wire/messages/19_create_topics.h"
#include "core/wire/messages/20_delete_topics.h"
#include "core/wire/messages/37_create_partitions.h"
#include "core/wire/messages/42_delete_groups.h"
#include "core/wire/messages/44_incremental_alter_configs.h"

namespace ottla::cli {
namespace {

constexpr Duration kPause = Duration::from_ms(50);
constexpr Duration kProbe = Duration::from_s(1);
// A change of voters may take the controller 30 s.
constexpr Duration kRequestMax = Duration::from_s(60);

Client::Options options_of(const ConnectionOptions& connection_options, std::string& bootstrap) {
  Client::Options options;
  if (const std::string file = client_file(connection_options.config, bootstrap); !file.empty()) {
    ClientSettings settings;
    load_client_file(settings, file, bootstrap);
    if (const auto set = settings.set("bootstrap.servers", bootstrap); !set.ok()) throw CommandError(set.error().text);
    if (const auto checked = settings.check(); !checked.ok()) throw CommandError(file + ": " + checked.error().text);
    options = settings.client();
  }
  options.network.bootstrap = read_addresses(bootstrap);
  options.network.connection.request_timeout = kRequestMax;
  return ClientHost::with_entropy(std::move(options));
}

bool is_change(const wire::Message& request) {
  constexpr int16_t kChanges[] = {
      wire::CreateTopicsRequest::kApi.key,     wire::DeleteTopicsRequest::kApi.key,
      wire::CreatePartitionsRequest::kApi.key, wire::IncrementalAlterConfigsRequest::kApi.key,
      wire::DeleteGroupsRequest::kApi.key,     wire::OffsetCommitRequest::kApi.key};
  return std::ranges::find(kChanges, request.key) != std::end(kChanges);
}

std::string text_of(const ClientTarget& to) {
  if (const auto* broker = std::get_if<BrokerId>(&to)) return "node " + std::to_string(broker->value());
  if (const auto* partition = std::get_if<TopicPartition>(&to)) return "the leader of partition " + partition->text();
  if (const auto* key = std::get_if<CoordinatorKey>(&to)) {
    const bool is_group = *key == CoordinatorKey::of_group(key->name);
    return std::string("the coordinator of ") + (is_group ? "group " : "transactional id ") + key->name;
  }
  return "the cluster";
}

}  // namespace

std::vector<ClientEndpoint> read_addresses(const std::string& text, const char* option) {
  std::vector<ClientEndpoint> addresses;
  SettingList list(text);
  while (const auto one = list.next()) {
    const auto endpoint = read_endpoint(*one);
    if (!endpoint || endpoint->host.empty() || endpoint->port == 0) {
      addresses.clear();
      break;
    }
    addresses.push_back({std::string(endpoint->host), endpoint->port});
  }
  if (!addresses.empty()) return addresses;
  throw CommandError(std::string(option) + " " + text + ": expects host:port, as 127.0.0.1:9092 or [::1]:9092");
}

void add_config_option(CLI::App& command, std::string& file) {
  command
      .add_option("--command-config", file,
                  "A client configuration file in Kafka's properties syntax, with TLS and SASL settings. By default "
                  "the admin's, if a secure node has its data in ./ottla-data.")
      ->type_name("FILE");
}

std::string client_file(const std::string& config, const std::string& bootstrap) {
  const SecretsDirectory secrets(secure_node_directory(kDefaultData));
  const bool is_admin = config.empty() && bootstrap == kDefaultBootstrap && secrets.has(secure_file::kAdminConfig);
  return is_admin ? secrets.path(secure_file::kAdminConfig) : config;
}

std::vector<Property> read_client_file(const std::string& file) {
  const auto text = read_user_file(file, limits::kPropertiesSizeMax);
  if (!text.ok()) throw CommandError("--command-config: " + text.error());
  auto properties = parse_properties(*text);
  if (properties.ok()) return std::move(*properties);
  throw CommandError(file + ": line " + std::to_string(properties.error().line) + ": " + properties.error().text);
}

void load_client_file(ClientSettings& settings, const std::string& file, std::string& bootstrap) {
  for (const Property& property : read_client_file(file)) {
    const auto set = settings.set(property.name, property.value);
    if (!set.ok()) throw CommandError(file + ": line " + std::to_string(property.line) + ": " + set.error().text);
    if (property.name == "bootstrap.servers" && bootstrap == kDefaultBootstrap) bootstrap = property.value;
  }
}

void add_cluster_options(CLI::App& command, ConnectionOptions& connection_options) {
  command.add_option(kBootstrapOption, connection_options.bootstrap, "The addresses of some nodes, as host:port,...")
      ->capture_default_str();
  add_config_option(command, connection_options.config);
  command.add_flag("--json", connection_options.json, "Print JSON, for programs: an object on each line.");
}

void add_all_option(CLI::App& command, ConnectionOptions& connection_options) {
  command.add_flag("--all", connection_options.all, "Print long tables and lists in full. JSON is never cut.");
}

void print_message(const ConnectionOptions& connection_options, const std::string& text) {
  std::string object;
  JsonWriter json(object);
  json.begin_object();
  json.key("message"), json.string(text);
  json.end_object();
  std::puts((connection_options.json ? object : text).c_str());
}

std::string error_text(int16_t error, const wire::Nullable<wire::String>& why) {
  const ErrorInfo& info = error_info(error_from_wire(error));
  const std::string_view text = why.or_empty().view();
  return std::string(info.name) + ": " + std::string(text.empty() ? info.description : text);
}

void throw_unknown_topic(std::string_view topic) {
  throw CommandError("there is no topic \"" + std::string(topic) + "\". `ottla topic list` shows all that there are");
}

ClusterClient::ClusterClient(const ConnectionOptions& connection_options)
    : bootstrap_(connection_options.bootstrap), client_(options_of(connection_options, bootstrap_)), host_(client_) {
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
  host_.run_until([&] { return is_ready() || is_refused(); }, kTimeout);
  if (is_ready()) return;
  if (const std::string& refusal = client_.network().authentication_error(); !refusal.empty())
    throw CommandError("authentication failed at " + bootstrap_ + ": " + refusal);
  if (host_.connect_error().starts_with("TLS: ") || host_.connect_error().starts_with("ssl."))
    throw CommandError("cannot connect to " + bootstrap_ + ": " + host_.connect_error());
  if (!host_.connect_error().empty()) {
    throw CommandError("no node responds at " + bootstrap_ + ": " + host_.connect_error() +
                       ". `ottla node` starts one, and --bootstrap-server names its address");
  }
  throw CommandError(
      "the node at " + bootstrap_ + " does not respond. " +
      (client_.network().encryption() ? "" : "If it is secure, --command-config must name a file with credentials. ") +
      "If it is starting, its log shows what it waits for");
}

std::vector<BrokerId> ClusterClient::nodes() {
  const auto& known = client_.metadata().brokers();
  if (!host_.run_until([&] { return !known.empty(); }, kTimeout))
    throw CommandError("the cluster does not return its brokers");
  std::vector<BrokerId> ids;
  for (const auto& [id, endpoint] : known) ids.push_back(id);
  return ids;
}

std::set<int32_t> ClusterClient::find_reachable(const std::map<int32_t, ClientEndpoint>& nodes) {
  for (const auto& [id, endpoint] : nodes) client_.network().add_broker(BrokerId(id), endpoint);
  const auto is_ready = [&](const auto& node) { return client_.network().ready(BrokerId(node.first)); };
  host_.run_until([&] { return std::all_of(nodes.begin(), nodes.end(), is_ready); }, kProbe);
  std::set<int32_t> reachable;
  for (const auto& node : nodes) {
    if (is_ready(node)) reachable.insert(node.first);
  }
  return reachable;
}

ClientResponse ClusterClient::call(const ClientTarget& to, const wire::Message& request,
                                   const ClientAdmin::RequestBuilder& build, wire::Version highest) {
  const auto reply = std::make_shared<std::optional<ClientResponse>>();  // which may come too late
  const auto done = [reply](ErrorCode error, const ClientResponse& received) {
    *reply = received;
    (*reply)->error = error;
  };
  client_.admin().call(request, kTimeout, build, done, highest, to);
  const bool received = host_.run_until([&] { return reply->has_value(); }, kTimeout + kTimeout);
  const ErrorCode error = received ? (*reply)->error : ErrorCode::timed_out;
  if (error == ErrorCode::none) return std::move(**reply);
  if (error == ErrorCode::unsupported_version) throw_unsupported_api(request.key);
  if (!is_local(error)) {
    throw CommandError("cannot send a request to " + text_of(to) + ": " +
                       error_text(static_cast<int16_t>(error), wire::null));
  }
  const std::string why = host_.connect_error().empty() ? "" : ": " + host_.connect_error();
  throw CommandError(text_of(to) +
                     (error == ErrorCode::timed_out ? " does not respond" : " has closed the connection") + why +
                     (is_change(request) ? ". The request may still take effect" : ""));
}

bool ClusterClient::should_retry(ErrorCode error) {
  if (!is_retriable(error)) return retry_deadline_ = Instant::never(), false;
  retry_deadline_ = std::min(retry_deadline_, monotonic_now() + kTimeout);
  if (monotonic_now() >= retry_deadline_) return retry_deadline_ = Instant::never(), false;
  client_.admin().refresh_metadata();
  host_.run_until([] { return false; }, kPause);
  return true;
}

std::map<TopicPartition, Offset> ClusterClient::find_offsets(const std::vector<TopicPartition>& partitions,
                                                             Timestamp at) {
  const auto found = std::make_shared<std::map<TopicPartition, OffsetOutcome>>();
  for (const TopicPartition& partition : partitions) {
    const auto keep = [found, partition](const OffsetOutcome& outcome) { found->emplace(partition, outcome); };
    client_.admin().list_offset(partition, at, kTimeout, keep, true);
  }
  host_.run_until([&] { return found->size() == partitions.size(); }, kTimeout + kTimeout);
  std::map<TopicPartition, Offset> offsets;
  for (const auto& [partition, outcome] : *found) {
    if (outcome.error == ErrorCode::none) offsets.emplace(partition, outcome.offset);
  }
  return offsets;
}

void ClusterClient::throw_request_failed(ErrorCode error) const {
  throw CommandError(
      "the node at " + bootstrap_ +
      (error == ErrorCode::none ? " sent a response that cannot be decoded" : " has closed the connection"));
}

void ClusterClient::throw_unsupported_api(int16_t api_key) const {
  throw CommandError("the node at " + bootstrap_ + " does not support the request " + wire::find_api(api_key)->name);
}

}  // namespace ottla::cli
