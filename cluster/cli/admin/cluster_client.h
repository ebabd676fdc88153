// How commands reach a cluster: their options, and a client that waits for the operations of cluster/clients/admin. Requests
// that every broker serves go to the bootstrap node, so they work where the advertised addresses cannot be reached.
//
//   ClusterClient client(options);
//   const admin::GroupDescription group = client.call(admin::fetch_group, "billing");
#pragma once

#include <CLI/App.hpp>
#include <cstdio>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "cluster/cli/commands/commands.h"
#include "cluster/clients/admin/topics.h"
#include "cluster/transport/net/client_host.h"
#include "core/client/client_settings.h"
#include "core/foundation/model/properties.h"

namespace ottla::cli {

// Where `ottla node` listens by default.
inline constexpr const char* kDefaultBootstrap = "127.0.0.1:9092";
inline constexpr const char* kDefaultData = "ottla-data";
inline constexpr const char* kBootstrapOption = "-b,--bootstrap-server,--bootstrap";

// Reads the addresses that an option has, with commas between them. Throws a CommandError if one is wrong. It drops
// the name in "SSL://host:port", so whoever connects must have checked its settings against that.
std::vector<ClientEndpoint> read_addresses(const std::string& text, const char* option = "--bootstrap-server");

// The options --bootstrap-server, --command-config, --profile and --json.
struct ConnectionOptions {
  std::string bootstrap;  // empty: not named; find_client_config() has the default
  std::string config;     // a client configuration file, with TLS and SASL settings
  bool json = false;
  bool all = false;  // only with add_all_option()
};
void add_cluster_options(CLI::App& command, ConnectionOptions& connection_options);
// --all, for commands that cut long tables (ShownRows).
void add_all_option(CLI::App& command, ConnectionOptions& connection_options);
// Prints what a command has done. With --json the text is the member "message" of an object.
void print_message(const ConnectionOptions& connection_options, const std::string& text);
// Adds the connection options without --json. --profile sets `config` to the file of that profile.
void add_connection_options(CLI::App& command, std::string& bootstrap, std::string& config);

// Prints a result of cluster/clients/admin on one line, or a line for each in a list.
template <class T>
void print_json(const T& result) {
  std::puts(admin::to_json(result).c_str());
}
template <class T>
void print_json(const std::vector<T>& results) {
  for (const T& result : results) print_json(result);
}
// Throws a CommandError if a list may be incomplete. Otherwise it names the missing nodes on standard error.
void report_missing(const admin::MissingNodes& missing);

struct ClientConfig {
  std::string bootstrap;
  std::string file;  // empty: there is none
  std::vector<Property> properties;

  // Those of the file. Throws a CommandError that names the line of a wrong one.
  [[nodiscard]] ClientSettings settings() const;
  // Also has the addresses, and throws a CommandError if the settings do not fit them or each other.
  [[nodiscard]] ClientSettings checked_settings() const;
};
// The first leaves references such as ${env:NAME} as they are, and the second resolves them.
std::vector<Property> read_client_properties(const std::string& file, const std::string& option = "--command-config");
ClientConfig read_client_config(const std::string& file, const std::string& option = "--command-config");
// Applies the defaults to the options --bootstrap-server and --command-config, which are empty if they were not given.
//
// The file is that of --command-config, or of OTTLA_COMMAND_CONFIG. At the default address it may also be the admin's
// file of a secure node in ./ottla-data. The command line comes before the environment: the addresses are those of
// --bootstrap-server, of the file of --command-config, of OTTLA_BOOTSTRAP, of another file, or the default.
//
// The profile of OTTLA_PROFILE, or else the current one, counts only if nothing else names a cluster. So its credentials
// never go to another one.
ClientConfig find_client_config(const std::string& bootstrap, const std::string& config);
// The name of a variable that is set and chooses the cluster; null if there is none.
const char* find_cluster_variable();

// An operation of cluster/clients/admin has failed.
struct OperationError : CommandError {
  OperationError(ErrorCode error, const std::string& text) : CommandError(text), code(error) {}
  ErrorCode code;
};

// The password, or a token. It asks the token endpoint if the credentials have one.
std::string secret_of(const ClientRegistryOptions::Credentials& credentials);

class ClusterClient {
 public:
  // Connects to one of these addresses. Throws a CommandError if no node responds there within some seconds.
  explicit ClusterClient(const ConnectionOptions& connection_options);

  // Runs an operation, and waits for its result. Throws an OperationError if it fails.
  template <class T, class... Parameters>
  T call(admin::Future<T> (*operation)(admin::Admin, Parameters...), std::type_identity_t<Parameters>... arguments) {
    const auto value = await([&](admin::Admin with) { return operation(with, std::move(arguments)...).state(); });
    return std::move(*static_cast<T*>(value.get()));
  }

  // Whether the bootstrap node still holds a request that has timed out. Later ones would wait behind it.
  [[nodiscard]] bool is_blocked() { return client_.network().is_unresponsive(node_); }

 private:
  std::shared_ptr<void> await(const std::function<admin::FutureState::Ptr(admin::Admin)>& start);

  std::string bootstrap_;
  BrokerId node_{-2};  // the connected node; -2 is the first address of a ClientNetwork's bootstrap list
  Client client_;
  ClientHost host_;
  admin::Scheduler scheduler_{client_};
};

}  // namespace ottla::cli
