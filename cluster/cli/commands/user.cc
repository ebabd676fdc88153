// ottla user: manages the SCRAM credentials of users, and their first ACLs.
//
//   ottla user add billing --read 'orders.*' --group 'billing.*'
#include <unistd.h>

#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <filesystem>

#include "cluster/cli/admin/acl_requests.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"
#include "cluster/net/socket.h"
#include "cluster/node/security/client_config_file.h"
#include "cluster/node/security/members.h"
#include "cluster/node/security/security_setup.h"
#include "core/access/scram.h"
#include "core/base/json_writer.h"
#include "core/model/data_directory.h"
#include "core/model/settings/rules.h"
#include "core/os/posix_disk.h"
#include "core/os/posix_entropy.h"
#include "core/wire/messages/50_describe_user_scram_credentials.h"
#include "core/wire/messages/51_alter_user_scram_credentials.h"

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

// The cluster has changed nothing.
struct Rejection : CommandError {
  using CommandError::CommandError;
};

std::map<std::string, std::string> own_settings(const UserOptions& options) {
  std::map<std::string, std::string> own;
  if (const std::string file = client_file(options.config, options.bootstrap); !file.empty()) {
    for (const Property& line : read_client_file(file)) own[line.name] = line.value;
  }
  return own;
}

// Users may change their own password. So the mechanism with which this program authenticates comes last.
std::array<ScramMechanism, 2> mechanisms_in_order(const UserOptions& options) {
  using enum ScramMechanism;
  return own_settings(options)["sasl.mechanism"] == mechanism_name(sha256) ? std::array{sha512, sha256}
                                                                           : std::array{sha256, sha512};
}

// The user's client configuration, without a password. It names the listener of --at, or else the administrator's. The
// administrator's own keys are not copied.
ClientConfigFile base_client_config(const UserOptions& options) {
  ClientConfigFile config{.user = options.name, .password = {}, .address = options.bootstrap, .is_encrypted = false};
  const std::map<std::string, std::string> own = own_settings(options);
  const bool trusts_pem = !own.contains("ssl.truststore.password");
  for (const auto& [name, value] : own) {
    config.is_encrypted |= name == "security.protocol" && value.ends_with("SSL");
    if (name == "bootstrap.servers" && options.bootstrap == kDefaultBootstrap) config.address = value;
    if (name == "ssl.truststore.location" && trusts_pem) config.trusted = value;
    if (name == "ssl.truststore.certificates" && trusts_pem) config.trusted_pem = value;
    if (name.starts_with("ssl.endpoint.") || (name.starts_with("ssl.truststore.") && !trusts_pem))
      config.settings += name + "=" + value + "\n";
  }
  if (!options.at.empty()) {
    const auto listener = read_listener(options.at);
    if (!listener || !listener->name.starts_with("SASL_"))
      throw CommandError("--at " + options.at + ": expects a SASL listener, as SASL_SSL://kafka.example:9094");
    config.address = address_text(std::string(listener->host), listener->port);
    config.is_encrypted = listener->name == "SASL_SSL";
  }
  if (!options.trust.empty()) {
    config.is_encrypted = true;
    config.settings.clear();
    config.trusted = std::filesystem::absolute(options.trust);
    config.trusted_pem.clear();
  }
  return config;
}

// Returns false if there was nothing to delete. Each change has a connection of its own, because a change of one's own
// password closes it.
bool change(const UserOptions& options, const wire::AlterUserScramCredentialsRequest& request) {
  ClusterClient client(options);
  const auto response = client.send<wire::AlterUserScramCredentialsResponse>(request, Duration::from_s(40));
  if (!response || response->results.size() != 1)
    throw CommandError("the response has no result for user " + options.name);
  const int16_t error = response->results[0].error_code;
  if (error == 0 || error_from_wire(error) == ErrorCode::resource_not_found) return error == 0;
  const std::string text = "user " + options.name + ": " + error_text(error, response->results[0].error_message);
  if (is_retriable(error_from_wire(error))) throw CommandError(text);
  throw Rejection(text);
}

void set_password(const UserOptions& options, ScramMechanism mechanism, const std::string& password) {
  uint8_t salt[kScramSaltSize];
  PosixEntropy().fill(salt);
  const BytesView salt_bytes(salt, sizeof salt);
  const Digest salted = pbkdf2(hash_of(mechanism), BytesView::of(password), salt_bytes, kScramIterationsMin);
  wire::AlterUserScramCredentialsRequest::Upsertion one;
  one.name = std::string_view(options.name);
  one.mechanism = static_cast<int8_t>(mechanism);
  one.iterations = kScramIterationsMin;
  one.salt = wire::Bytes(salt_bytes);
  one.salted_password = wire::Bytes(salted.view());
  wire::AlterUserScramCredentialsRequest request;
  request.upsertions = std::span(&one, 1);
  change(options, request);
}

std::vector<StandardAcl> acls_of(const UserOptions& options) {
  std::vector<StandardAcl> acls;
  const auto add = [&](const std::vector<std::string>& patterns, ResourceType type, AclOperation operation) {
    for (const std::string& pattern : patterns) {
      acls.push_back({.id = {},
                      .resource = read_pattern(type, pattern),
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

void add_user(const UserOptions& options) {
  PosixEntropy entropy;
  ClientConfigFile config = base_client_config(options);
  config.password = make_password(entropy);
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
    if (std::filesystem::exists(name)) throw CommandError(name + ": File exists; --file names another one");
  }
  ClusterClient client(options);
  if (const auto acls = acls_of(options); !acls.empty()) create_acls(client, acls);
  // The files come first: a password that nobody knows would lock the user out.
  for (const auto& [name, text] : files) {
    if (const auto written = write_secret(name, text); !written.ok()) throw CommandError(written.error());
  }
  const auto [first, last] = mechanisms_in_order(options);
  try {
    set_password(options, first, config.password);
  } catch (const Rejection&) {  // after other failures the password may have been set
    for (const auto& [name, text] : files) ::unlink(name.c_str());
    throw;
  }
  set_password(options, last, config.password);
  std::string done = "User " + options.name + " can authenticate with " + path.string() +
                     " (Java, Python, ottla)\nor " + other.string() + " (librdkafka, kcat).";
  if (!config.trusted.empty()) {
    done += (config.trusted_pem.empty() ? "\nBoth name " : "\nThe second names ") + config.trusted + " by its path.";
  }
  print_message(options, done);
}

void remove_user(const UserOptions& options) {
  if (options.name == kAdmin)
    throw CommandError(
        "without its admin, a secure cluster may lock everybody out. `ottla user add admin` replaces the password");
  bool was_there = false;
  for (const ScramMechanism mechanism : mechanisms_in_order(options)) {
    wire::AlterUserScramCredentialsRequest::Deletion one;
    one.name = std::string_view(options.name);
    one.mechanism = static_cast<int8_t>(mechanism);
    wire::AlterUserScramCredentialsRequest request;
    request.deletions = std::span(&one, 1);
    was_there |= change(options, request);
  }
  if (!was_there)
    throw CommandError("there is no user " + options.name + ". `ottla user list` shows all that there are");
  print_message(options,
                "User " + options.name + " can no longer authenticate. Its ACLs stay; `ottla acl list` shows them.");
}

void list_users(const UserOptions& options) {
  ClusterClient client(options);
  const auto response = client.send_to<wire::DescribeUserScramCredentialsResponse>(
      {}, wire::DescribeUserScramCredentialsRequest(), [](const auto& received) { return received.error_code; });
  if (response.error_code != 0) throw CommandError(error_text(response.error_code, response.error_message));
  TextTable table({"USER", "MECHANISMS"});
  for (const auto& user : response.results) {
    std::string mechanisms;
    for (const auto& info : user.credential_infos) {
      mechanisms +=
          (mechanisms.empty() ? "" : ", ") + std::string(mechanism_name(static_cast<ScramMechanism>(info.mechanism)));
    }
    if (!options.json) {
      table.add({std::string(user.user.view()), mechanisms});
      continue;
    }
    std::string text;
    JsonWriter json(text);
    json.begin_object();
    json.key("user"), json.string(user.user.view());
    json.key("mechanisms"), json.string(mechanisms);
    json.end_object();
    std::puts(text.c_str());
  }
  if (!options.json) std::printf("%s", table.text().c_str());
}

// The node must not run, or its next start would change the password behind the admin's back.
void reset_admin(const UserOptions& options) {
  const std::string directory = secure_node_directory(options.data);
  const auto disk = PosixDisk::open(directory);
  if (!disk.ok() || !(*disk)->status(kSecretsDirectoryName).ok())
    throw CommandError(directory + " has no secure node's data; --data names the first directory of log.dirs");
  const auto lock = (*disk)->lock();
  if (!lock.ok())
    throw CommandError("the node in " + directory +
                       " runs. Stop it first, or run: ottla user add admin --command-config FILE");
  PosixEntropy entropy;
  const SecretsDirectory secrets(directory);
  const auto text = secrets.read(secure_file::kMembers);
  const auto members = text.ok() ? Members::parse(*text) : std::nullopt;
  if (members ? !members->is_sole_voter : secrets.has(secure_file::kInvited)) {
    throw CommandError(
        "this node is not the only voter of its cluster, so it cannot decide that alone. A user who may alter the "
        "cluster can: ottla user add admin --command-config FILE");
  }
  if (const auto renewed = SecuritySetup::renew_password(secrets, entropy); !renewed.ok())
    throw CommandError(renewed.error());
  print_message(options, "The next start of the node gives the admin a new password, and writes it to " + directory +
                             "/" + std::string(kSecretsDirectoryName) + "/admin.properties.");
}

}  // namespace

void add_user_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand("user", "Manages users and their SCRAM credentials.");
  const auto options = std::make_shared<UserOptions>();
  add_cluster_options(*command, *options);
  command->require_subcommand(1);
  CLI::App* list_command = command->add_subcommand("list", "Lists all users.");
  list_command->fallthrough();
  list_command->callback([options] { list_users(*options); });
  CLI::App* add_command = command->add_subcommand(
      "add", "Adds a user, or gives it a new password, and writes its client configuration files.");
  add_command->fallthrough();
  add_command->add_option("NAME", options->name, "The user.")->required();
  add_command->add_option("--read", options->reads, "A topic that it may read; orders.* means all that begin so.");
  add_command->add_option("--write", options->writes, "A topic that it may write, but not create.");
  add_command->add_option("--group", options->groups, "A consumer group that it may belong to.");
  add_command->add_option("--file", options->file, "Where to write the settings; NAME.properties by default.");
  add_command->add_option("--at", options->at,
                          "The listener that it connects to, as SASL_SSL://kafka.example:9094; by default your own.");
  add_command->add_option("--trust", options->trust,
                          "A PEM file with the CA certificate of the nodes, if systems do not trust it.");
  add_command->callback([options] { add_user(*options); });
  CLI::App* reset_command = command->add_subcommand(
      "reset", "Gives the admin of a secure node a new password, while the node is stopped, if the old one is lost.");
  reset_command->add_option("NAME", options->name, "admin")->required()->check(CLI::IsMember({"admin"}));
  reset_command->add_option("--data", options->data, "The node's first data directory.")->capture_default_str();
  reset_command->callback([options] { reset_admin(*options); });
  CLI::App* remove_command = command->add_subcommand("remove", "Deletes a user's credentials.");
  remove_command->fallthrough();
  remove_command->add_option("NAME", options->name, "The user.")->required();
  remove_command->callback([options] { remove_user(*options); });
}

}  // namespace ottla::cli
