#include "cluster/server/node/node_console.h"

#include <algorithm>
#include <set>

#include "cluster/server/node/config/ports.h"
#include "cluster/server/node/descriptor_budget.h"
#include "cluster/server/node/http_limits.h"
#include "cluster/server/node/local/local_nodes.h"
#include "cluster/server/node/security/security_setup.h"
#include "core/broker/security/audit_entry.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/handles/security.h"
#include "core/foundation/model/limits/console.h"
#include "core/foundation/model/settings/rules.h"
#include "core/foundation/model/settings_load.h"

namespace ottla {
namespace {

using ConsoleClientSettings = std::vector<std::pair<std::string_view, std::string>>;

// The console trusts the cluster's own CA, or what the listener trusts, or else what the system trusts.
void add_trust(const SettingValues& node, const std::string& listener, ConsoleClientSettings& client) {
  const SecretsDirectory secrets(first_directory(node));
  if (node.find(settings::kSslKeystoreLocation, listener) == secrets.path(secure_file::kServerKeystore))
    return void(client.emplace_back("ssl.truststore.location", secrets.path(secure_file::kClientTruststore)));
  for (const auto& setting :
       {settings::kSslTruststoreLocation, settings::kSslTruststorePassword, settings::kSslTruststoreCertificates}) {
    if (const auto value = node.find(setting, listener)) client.emplace_back(setting.name, *value);
  }
}

std::string published_name(const std::string& address) {
  return "ottla-dev/" + (address.starts_with("localhost:") ? "127.0.0.1" + address.substr(address.find(':')) : address);
}

}  // namespace

std::optional<console::Options> console_options_for(const std::vector<Node*>& nodes, const SettingValues& node) {
  const std::optional<Node::ClientListener>& first = nodes.front()->first_client_listener();
  if (!first) return std::nullopt;
  const Endpoint& endpoint = first->endpoint;
  const bool needs_certificate = first->tls != nullptr && !ignores_client_auth(node, endpoint.name) &&
                                 node.get(settings::kSslClientAuth, endpoint.name) == "required";
  if (needs_certificate) return std::nullopt;

  std::string servers;
  std::string advertised;
  for (const Node* member : nodes) {
    // A certificate is for the advertised name.
    servers += (servers.empty() ? "" : ",") + (first->tls != nullptr ? member->bootstrap() : member->local_address());
    if (member == nodes.front() || nodes.size() <= 3)
      advertised += (advertised.empty() ? "" : ",") + member->bootstrap();
  }
  ConsoleClientSettings client{{"bootstrap.servers", servers},
                               {"client.id", std::string(console::kClientId)},
                               {"security.protocol", std::string(listener_protocol(node, endpoint.name))}};
  if (first->tls != nullptr) add_trust(node, endpoint.name, client);
  console::Options options{.advertised_host = endpoint.advertised_host, .host_names = first->host_names};
  options.cluster.emplace();
  for (const auto& [name, value] : client) OTTLA_ASSERT(options.cluster->set(name, value).ok(), name);
  options.mechanisms = endpoint.mechanisms;
  options.is_read_only = node.get(settings::kConsoleReadOnly);
  options.failed_login_delay = Duration::from_ms(node.get(settings::kConnectionFailedAuthenticationDelayMs));
  // Even the default address is named, or a copied command would go to the cluster of the user's current profile.
  options.command_options =
      endpoint.mechanisms.empty() ? "--bootstrap-server " + advertised : "--command-config client.properties";
  return options;
}

Result<std::unique_ptr<console::Console>, StartError> open_node_console(Loop& loop, const NodeOptions& options,
                                                                        const std::vector<Node*>& nodes) {
  const SettingValues& node = *options.settings;
  const std::string name(settings::kConsoleListener.name);
  const auto configured = node.find(settings::kConsoleListener);
  std::optional<console::Options> console = configured == "off" ? std::nullopt : console_options_for(nodes, node);
  if (!console && configured && configured != "off") {
    return Failure(StartError{
        name + ": the console connects to the first client listener on behalf of its user, but this node has none, or "
               "it requires client certificates; set it to off. `ottla console` can present a certificate",
        ErrorCode::bad_setting});
  }
  if (!console) return std::unique_ptr<console::Console>();
  console->tls = nodes.front()->first_client_listener()->tls;
  if (configured) {
    const ParsedEndpoint at = *read_endpoint(*configured);
    console->host = at.host;
    console->port = at.port;
  }
  const size_t descriptors =
      DescriptorBudget::of_this_process(options.links == nullptr ? 1 : options.nodes_in_process).http_max;
  console->connections_max = std::clamp<size_t>(descriptors / 2, 16, limits::kConsoleConnectionsMax);
  console->sessions_max = std::clamp<size_t>(descriptors / 8, 4, limits::kConsoleSessionsMax);
  const HttpLimits allowed(options);
  console->port_memory_size = allowed.budget.of(MemoryPart::console_port);
  console->budget = console::Budget(allowed.budget.of(MemoryPart::console_operations));
  const bool is_exposed = !is_loopback(console->host) && (console->tls == nullptr || console->mechanisms.empty());
  if (is_exposed)
    options.sink->warn("the console is not on loopback, and its listener lacks TLS or SASL",
                       {{"address", *configured}});
  auto opened = console::Console::open(loop, *options.threads, *options.sink, std::move(*console));
  if (!opened.ok()) return Failure(cannot_listen(name, opened.error()));
  return std::move(*opened);
}

void audit_console(console::Console& console, const LocalNodes& nodes) {
  console.on_activity([&nodes](const console::Activity& activity) {
    const std::vector<Node*> running = nodes.nodes();
    const auto node = std::ranges::find_if_not(running, &Node::paused);
    if (node == running.end()) return;
    (*node)->audit({.event = activity.operation == "login" ? AuditEvent::login : AuditEvent::console,
                    .operation = activity.operation,
                    .outcome = outcome_of_status(activity.status),
                    .principal = {"User", std::string(activity.user)},
                    .client = activity.address,
                    .via = "console",
                    .request = std::string(activity.subject)});
  });
}

std::vector<std::unique_ptr<LocalName>> publish_console(Loop& loop, LogSink& sink, const std::vector<Node*>& nodes,
                                                        const std::string& url) {
  std::set<std::string> names;
  for (const Node* node : nodes)
    names.insert({published_name(node->bootstrap()), published_name(node->local_address())});
  std::vector<std::unique_ptr<LocalName>> published;
  for (const std::string& name : names) {
    if (published.emplace_back(LocalName::publish(loop, name, url)) == nullptr)
      sink.warn("`ottla fault` needs --console to find this cluster", {{"socket", name}});
  }
  return published;
}

std::optional<std::string> find_published_console(const std::string& address) {
  return LocalName::find(published_name(address));
}

}  // namespace ottla
