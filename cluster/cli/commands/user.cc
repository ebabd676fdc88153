// ottla user: manages the SCRAM credentials of users, and their first ACLs.
//
//   ottla user add billing --read 'orders.*' --group 'billing.*'
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <filesystem>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/output.h"
#include "cluster/cli/text_table.h"
#include "cluster/clients/admin/access.h"
#include "cluster/clients/admin/cluster.h"
#include "cluster/server/node/security/client_config_file.h"
#include "cluster/server/node/security/members.h"
#include "cluster/server/node/security/security_setup.h"
#include "cluster/transport/net/socket.h"
#include "core/access/scram.h"
#include "core/foundation/model/data_directory.h"
#include "core/foundation/model/limits/properties.h"
#include "core/foundation/model/settings/rules.h"
#include "core/foundation/os/named_file.h"
#include "core/foundation/os/posix_disk.h"
#include "core/foundation/os/posix_entropy.h"

namespace ottla::cli {
namespace {

struct UserOptions : ConnectionOptions {
  std::string name;
  std::vector<std::string> reads;
  std::vector<std::string> writes;
  std::vector<std::string> groups;
  std::string file;
  std::string at;
  std::string trust;
  std::string data = kDefaultData;
};

std::map<std::string, std::string> own_settings(const UserOptions& options) {
  std::map<std::string, std::string> own;
  const ClientConfig config = find_client_config(options.bootstrap, options.config);
  for (const Property& line : config.properties) own[line.name] = line.value;
  own["bootstrap.servers"] = config.bootstrap;
  return own;
}

// Users may change their own password. So the mechanism with which this program authenticates comes last.
std::array<ScramMechanism, 2> mechanisms_in_order(const UserOptions& options) {
  using enum ScramMechanism;
  return own_settings(options)["sasl.mechanism"] == mechanism_name(sha256) ? std::array{sha512, sha256}
                                                                           : std::array{sha256, sha512};
}

// The administrator's own addresses come first, because they are known to work.
std::string addresses_of_cluster(const UserOptions& options, const std::string& own) {
  std::vector<std::string> addresses;
  for (const ClientEndpoint& at : read_addresses(own)) addresses.push_back(address_text(at.host, at.port));
  const admin::ClusterDescription cluster = ClusterClient(options).call(admin::describe_brokers);
  for (const auto& [id, broker] : cluster.brokers)
    addresses.push_back(address_text(broker.endpoint.host, broker.endpoint.port));
  return address_list(addresses);
}

void use_listeners(const std::string& list, ClientConfigFile& config) {
  config.address.clear();
  SettingList parts(list);
  while (const auto part = parts.next()) {
    const auto listener = read_listener(*part);
    if (!listener || !listener->name.starts_with("SASL_"))
      throw CommandError("--at " + list + ": expects a SASL listener, such as SASL_SSL://kafka.example:9094");
    const bool is_encrypted = protocol_in_name(listener->name) == "SASL_SSL";
    if (!config.address.empty() && is_encrypted != config.is_encrypted)
      throw CommandError("--at " + list + ": expects listeners of one protocol");
    config.is_encrypted = is_encrypted;
    config.address += (config.address.empty() ? "" : ",") + address_text(std::string(listener->host), listener->port);
  }
}

// The user's client configuration, without a password. It names the listeners of --at, or else the administrator's
// listener of several nodes. The administrator's own keys are not copied.
ClientConfigFile base_client_config(const UserOptions& options) {
  ClientConfigFile config{.user = options.name, .password = {}, .address = {}, .is_encrypted = false};
  const std::map<std::string, std::string> own = own_settings(options);
  const bool trusts_pem = !own.contains("ssl.truststore.password");
  for (const auto& [name, value] : own) {
    config.is_encrypted |= name == "security.protocol" && value.ends_with("SSL");
    if (name == "bootstrap.servers") config.address = value;
    if (name == "ssl.truststore.location" && trusts_pem) config.trusted = value;
    if (name == "ssl.truststore.certificates" && trusts_pem) config.trusted_pem = value;
    if (name.starts_with("ssl.endpoint.") || (name.starts_with("ssl.truststore.") && !trusts_pem))
      config.settings += name + "=" + value + "\n";
  }
  if (trim_whitespace(options.at).empty()) {
    config.address = addresses_of_cluster(options, config.address);
  } else {
    use_listeners(options.at, config);
  }
  if (!options.trust.empty()) {
    config.is_encrypted = true;
    config.settings.clear();
    config.trusted = std::filesystem::absolute(options.trust);
    config.trusted_pem.clear();
  }
  // A client refuses settings for TLS on a listener without it.
  if (!config.is_encrypted)
    return {.user = config.user, .password = {}, .address = config.address, .is_encrypted = false};
  return config;
}

// Each change has a connection of its own, because a change of one's own password closes it.
void set_password(const UserOptions& options, ScramMechanism mechanism, const std::string& password) {
  ClusterClient(options).call(admin::change_credential, options.name, mechanism,
                              admin::salt_password(mechanism, password));
}

std::vector<StandardAcl> acls_of(const UserOptions& options) {
  std::vector<StandardAcl> acls;
  const auto add = [&](const std::vector<std::string>& patterns, ResourceType type, AclOperation operation) {
    for (const std::string& pattern : patterns) {
      acls.push_back({.id = {},
                      .resource = admin::read_pattern(type, pattern),
                      .principal = {"User", options.name},
                      .host = "*",
                      .operation = operation,
                      .permission = AclPermission::allow});
    }
  };
  add(options.reads, ResourceType::topic, AclOperation::read);
  add(options.writes, ResourceType::topic, AclOperation::write);
  add(options.groups, ResourceType::group, AclOperation::read);
  return acls;
}

// For a program in a container, whose files nobody can fetch. The settings name no other file.
void add_user_to_standard_output(const UserOptions& options, ClientConfigFile config) {
  if (config.trusted_pem.empty() && !config.trusted.empty())
    config.trusted_pem = expect_ok(read_user_file(config.trusted, limits::kPropertiesSizeMax));
  if (const auto acls = acls_of(options); !acls.empty()) ClusterClient(options).call(admin::create_acls, acls);
  // A refusal leaves no output. And if the output fails, the password of this program still works.
  const auto [first, last] = mechanisms_in_order(options);
  set_password(options, first, config.password);
  keep_piped_output_exact();
  if (std::fputs(text_of(config).c_str(), stdout) < 0 || std::fflush(stdout) != 0)
    throw CommandError("cannot write the output");
  set_password(options, last, config.password);
}

void add_user(const UserOptions& options) {
  if (options.name.find_first_of("\"\\\r\n") != std::string::npos)
    throw CommandError(
        "a name with a quote, a backslash or a line break cannot be written to a client configuration file");
  PosixEntropy entropy;
  ClientConfigFile config = base_client_config(options);
  config.password = make_password(entropy);
  if (options.file == "-") return add_user_to_standard_output(options, std::move(config));
  const std::filesystem::path path = options.file.empty() ? options.name + ".properties" : options.file;
  const auto other = std::filesystem::path(path).replace_extension(".librdkafka.conf");
  std::map<std::string, std::string> files;
  if (!config.trusted_pem.empty()) {  // kcat cannot read a certificate from its settings
    config.trusted = std::filesystem::absolute(path).replace_extension(".trust.pem");
    files[config.trusted] = config.trusted_pem;
  }
  files[path] = text_of(config);
  files[other] = librdkafka_text_of(config);
  for (const auto& [name, text] : files) {
    if (std::filesystem::exists(name)) throw CommandError(name + ": File exists; choose another with --file");
  }
  ClusterClient client(options);
  if (const auto acls = acls_of(options); !acls.empty()) client.call(admin::create_acls, acls);
  // The files come first: a password that nobody knows would lock the user out.
  for (const auto& [name, text] : files) expect_ok(write_secret(name, text));
  const auto [first, last] = mechanisms_in_order(options);
  try {
    set_password(options, first, config.password);
  } catch (const OperationError& error) {
    if (is_local(error.code) || is_retriable(error.code)) throw;  // the password may have been set
    for (const auto& [name, text] : files) ::unlink(name.c_str());
    throw;
  }
  set_password(options, last, config.password);
  std::string done = "User " + options.name + " can authenticate with " + path.string() +
                     " (Java, Python, ottla)\nor " + other.string() + " (librdkafka, kcat).";
  if (!config.trusted.empty()) {
    done += (config.trusted_pem.empty() ? "\nBoth refer to " : "\nThe second refers to ") + config.trusted +
            " by its path.";
  }
  print_message(options, done);
}

void remove_user(const UserOptions& options) {
  ClusterClient(options).call(admin::delete_user, options.name);
  print_message(options, "User " + options.name +
                             " no longer has a password. Its ACLs remain, and apply to any token or certificate with "
                             "that name. `ottla acl list` shows them.");
}

void list_users(const UserOptions& options) {
  const std::vector<admin::UserInfo> users = ClusterClient(options).call(admin::fetch_users);
  if (options.json) return print_json(users);
  TextTable table({"USER", "MECHANISMS"});
  for (const admin::UserInfo& user : users) table.add({user.name, user.mechanisms});
  table.print();
}

// The node must not run, or its next start would change the password behind the admin's back.
void reset_admin(const UserOptions& options) {
  const std::string directory = secure_node_directory(options.data);
  const auto disk = PosixDisk::open(directory);
  if (!disk.ok() || !(*disk)->status(kSecretsDirectoryName).ok())
    throw CommandError(directory + " does not belong to a secure node; set --data to the first directory of log.dirs");
  const auto lock = (*disk)->lock();
  if (!lock.ok())
    throw CommandError("the node in " + directory +
                       " is running. Stop it first, or run: ottla user add admin --command-config FILE");
  PosixEntropy entropy;
  const SecretsDirectory secrets(directory);
  const auto text = secrets.read(secure_file::kMembers);
  const auto members = text.ok() ? Members::parse(*text) : std::nullopt;
  if (members ? !members->is_sole_voter : secrets.has(secure_file::kInvited)) {
    throw CommandError(
        "this node is not the only voter of its cluster, so it cannot reset the password by itself. A user who may "
        "alter the cluster can run: ottla user add admin --command-config FILE");
  }
  expect_ok(SecuritySetup::renew_password(secrets, entropy));
  print_message(options, "At its next start, the node gives the admin a new password, and writes it to " + directory +
                             "/" + std::string(kSecretsDirectoryName) + "/admin.properties.");
}

}  // namespace

void add_user_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand("user", "Manages users and their SCRAM credentials.");
  const auto options = std::make_shared<UserOptions>();
  add_cluster_options(*command, *options);
  command->require_subcommand(1);
  add_action(*command, "list", "Lists all users.", options, list_users);
  CLI::App* add_command =
      add_action(*command, "add", "Adds a user, or gives it a new password, and writes its client configuration files.",
                 options, add_user);
  add_command->add_option("NAME", options->name, "The user.")->required();
  add_command->add_option("--read", options->reads, "A topic that the user may read; orders.* matches a prefix.");
  add_command->add_option("--write", options->writes, "A topic that the user may write to, but not create.");
  add_command->add_option("--group", options->groups, "A consumer group that the user may join.");
  add_command->add_option("--file", options->file,
                          "Where to write the settings; - means standard output. Defaults to NAME.properties.");
  add_command->add_option(
      "--at", options->at,
      "The listeners that the user connects to, such as SASL_SSL://a.example:9094,SASL_SSL://b.example:9094. Defaults "
      "to your own, on up to five nodes.");
  add_command->add_option("--trust", options->trust,
                          "A PEM file with the nodes' CA certificate, if it is not in the system trust store.");
  CLI::App* reset_command =
      command->add_subcommand("reset", "Replaces the lost admin password of a secure node. The node must be stopped.");
  reset_command->add_option("NAME", options->name, "admin")->required()->check(CLI::IsMember({"admin"}));
  reset_command->add_option("--data", options->data, "The node's first data directory.")->capture_default_str();
  reset_command->callback([options] { reset_admin(*options); });
  CLI::App* remove_command = add_action(*command, "remove", "Deletes a user's credentials.", options, remove_user);
  remove_command->add_option("NAME", options->name, "The user.")->required();
}

}  // namespace ottla::cli
