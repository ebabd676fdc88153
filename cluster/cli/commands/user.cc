// ottla user: who may log in, and what each may do.
//
//   ottla user add billing --read 'orders.*' --group 'billing.*'
#include <unistd.h>

#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <filesystem>

#include "cluster/cli/admin/acl_requests.h"
#include "cluster/cli/text_table.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/net/socket.h"
#include "cluster/node/security/client_config_file.h"
#include "cluster/node/security/members.h"
#include "cluster/node/security/secure_files.h"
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

struct UserOptions : ClusterChoice {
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
struct Refusal : Complaint {
  using Complaint::Complaint;
};

std::map<std::string, std::string> own_settings(const UserOptions& options) {
  std::map<std::string, std::string> own;
  if (const std::string file = client_file(options.config, options.bootstrap); !file.empty()) {
    for (const Property& line : read_client_file(file)) own[line.name] = line.value;
  }
  return own;
}

// Users may change themselves. So the mechanism by which this program logs in comes last.
std::array<ScramMechanism, 2> mechanisms_in_order(const UserOptions& options) {
  using enum ScramMechanism;
  return own_settings(options)["sasl.mechanism"] == mechanism_name(sha256) ? std::array{sha512, sha256}
                                                                           : std::array{sha256, sha512};
}

// Where the user will log in: at --at, or else where the administrator does. The administrator's own keys stay out of
// it.
ClientConfigFile find_entrance(const UserOptions& options) {
  ClientConfigFile entrance{.user = options.name, .password = {}, .address = options.bootstrap, .is_encrypted = false};
  const std::map<std::string, std::string> own = own_settings(options);
  const bool trusts_pem = !own.contains("ssl.truststore.password");
  for (const auto& [name, value] : own) {
    entrance.is_encrypted |= name == "security.protocol" && value.ends_with("SSL");
    if (name == "bootstrap.servers" && options.bootstrap == kDefaultBootstrap) entrance.address = value;
    if (name == "ssl.truststore.location" && trusts_pem) entrance.trusted = value;
    if (name == "ssl.truststore.certificates" && trusts_pem) entrance.trusted_pem = value;
    if (name.starts_with("ssl.endpoint.") || (name.starts_with("ssl.truststore.") && !trusts_pem))
      entrance.settings += name + "=" + value + "\n";
  }
  if (!options.at.empty()) {
    const auto listener = read_listener(options.at);
    if (!listener || !listener->name.starts_with("SASL_"))
      throw Complaint("--at " + options.at + ": expects a listener with logins, as SASL_SSL://kafka.example:9094");
    entrance.address = address_text(std::string(listener->host), listener->port);
    entrance.is_encrypted = listener->name == "SASL_SSL";
  }
  if (!options.trust.empty()) {
    entrance.is_encrypted = true;
    entrance.settings.clear();
    entrance.trusted = std::filesystem::absolute(options.trust);
    entrance.trusted_pem.clear();
  }
  return entrance;
}

// Returns false if there was nothing to delete. Each change has a connection of its own, because a change of one's own
// password ends it.
bool change(const UserOptions& options, const wire::AlterUserScramCredentialsRequest& request) {
  ClusterClient client(options);
  const auto told = client.ask<wire::AlterUserScramCredentialsResponse>(request, Duration::from_s(40));
  if (!told || told->results.size() != 1) throw Complaint("the node says nothing of user " + options.name);
  const int16_t error = told->results[0].error_code;
  if (error == 0 || error_from_wire(error) == ErrorCode::resource_not_found) return error == 0;
  const std::string text = "user " + options.name + ": " + refusal_text(error, told->results[0].error_message);
  if (is_retriable(error_from_wire(error))) throw Complaint(text);
  throw Refusal(text);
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

std::vector<StandardAcl> rules_of(const UserOptions& options) {
  std::vector<StandardAcl> rules;
  const auto add = [&](const std::vector<std::string>& patterns, ResourceType type, AclOperation operation) {
    for (const std::string& pattern : patterns) {
      rules.push_back({.id = {},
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
  return rules;
}

void add(const UserOptions& options) {
  PosixEntropy entropy;
  ClientConfigFile login = find_entrance(options);
  login.password = make_password(entropy);
  const std::filesystem::path path = options.file.empty() ? options.name + ".properties" : options.file;
  const auto other = std::filesystem::path(path).replace_extension(".librdkafka.conf");
  std::map<std::string, std::string> files;
  if (!login.trusted_pem.empty()) {  // kcat cannot read a certificate from its settings
    login.trusted = std::filesystem::absolute(path).replace_extension(".trust.pem");
    files[login.trusted] = login.trusted_pem;
  }
  files[path] = text_of(login);
  files[other] = librdkafka_text_of(login);
  for (const auto& [name, text] : files) {
    if (std::filesystem::exists(name)) throw Complaint(name + ": File exists; --file names another one");
  }
  ClusterClient client(options);
  if (const auto rules = rules_of(options); !rules.empty()) create_rules(client, rules);
  // The files come first: a password that nobody knows would lock the user out.
  for (const auto& [name, text] : files) {
    if (const auto written = write_secret(name, text); !written.ok()) throw Complaint(written.error());
  }
  const auto [first, last] = mechanisms_in_order(options);
  try {
    set_password(options, first, login.password);
  } catch (const Refusal&) {  // after other failures the password may count
    for (const auto& [name, text] : files) ::unlink(name.c_str());
    throw;
  }
  set_password(options, last, login.password);
  std::string done = "User " + options.name + " can log in with " + path.string() + " (Java, Python, ottla)\nor " +
                     other.string() + " (librdkafka, kcat).";
  if (!login.trusted.empty()) {
    done += (login.trusted_pem.empty() ? "\nBoth name " : "\nThe second names ") + login.trusted + " by its path.";
  }
  print_message(options, done);
}

void remove(const UserOptions& options) {
  if (options.name == kAdmin)
    throw Complaint(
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
  if (!was_there) throw Complaint("there is no user " + options.name + ". `ottla user list` shows all that there are");
  print_message(
      options, "User " + options.name + " cannot log in any more. Its access rules stay; `ottla acl list` shows them.");
}

void list(const UserOptions& options) {
  ClusterClient client(options);
  const auto told = client.send_to<wire::DescribeUserScramCredentialsResponse>(
      {}, wire::DescribeUserScramCredentialsRequest(), [](const auto& response) { return response.error_code; });
  if (told.error_code != 0) throw Complaint(refusal_text(told.error_code, told.error_message));
  TextTable table({"USER", "LOGS IN WITH"});
  for (const auto& user : told.results) {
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
  const std::string& directory = options.data;
  const auto disk = PosixDisk::open(directory);
  if (!disk.ok() || !(*disk)->status(kSecureFolder).ok())
    throw Complaint(directory + " has no secure node's data; --data names the first directory of log.dirs");
  const auto lock = (*disk)->lock();
  if (!lock.ok())
    throw Complaint("the node in " + directory + " runs. Stop it first, or ask it: ottla user add admin --config FILE");
  PosixEntropy entropy;
  const SecureFolder folder(directory);
  const auto text = folder.read(secure_file::kMembers);
  const auto members = text.ok() ? Members::parse(*text) : std::nullopt;
  if (members ? !members->votes_alone : folder.has(secure_file::kInvited)) {
    throw Complaint(
        "this node is not the only voter of its cluster, so it cannot decide that alone. A user who may alter the "
        "cluster can: ottla user add admin --config FILE");
  }
  if (const auto renewed = SecureFiles::renew_password(folder, entropy); !renewed.ok())
    throw Complaint(renewed.error());
  print_message(options, "The next start of the node gives the admin a new password, and writes it to " + directory +
                             "/" + std::string(kSecureFolder) + "/admin.properties.");
}

}  // namespace

void add_user_command(CLI::App& program) {
  CLI::App* verb = program.add_subcommand("user", "Says who may log in, and gives each what it needs.");
  const auto options = std::make_shared<UserOptions>();
  add_cluster_options(*verb, *options);
  verb->require_subcommand(1);
  CLI::App* list_command = verb->add_subcommand("list", "Lists all users.");
  list_command->fallthrough();
  list_command->callback([options] { list(*options); });
  CLI::App* add_command = verb->add_subcommand(
      "add", "Adds a user, or gives it a new password, and writes a file with which its programs log in.");
  add_command->fallthrough();
  add_command->add_option("NAME", options->name, "The user.")->required();
  add_command->add_option("--read", options->reads, "A topic that it may read; orders.* means all that begin so.");
  add_command->add_option("--write", options->writes, "A topic that it may write, but not create.");
  add_command->add_option("--group", options->groups, "A consumer group that it may belong to.");
  add_command->add_option("--file", options->file, "Where to write the settings; NAME.properties by default.");
  add_command->add_option("--at", options->at,
                       "The listener at which it logs in, as SASL_SSL://kafka.example:9094; by default where you do.");
  add_command->add_option("--trust", options->trust,
                       "A PEM file with the certificate that vouches for the nodes, if systems do not know it.");
  add_command->callback([options] { add(*options); });
  CLI::App* reset_command = verb->add_subcommand(
      "reset",
      "Gives the admin of a secure node a new password, while the node is stopped: for who has lost the old one.");
  reset_command->add_option("NAME", options->name, "admin")->required()->check(CLI::IsMember({"admin"}));
  reset_command->add_option("--data", options->data, "The node's first data directory.")->capture_default_str();
  reset_command->callback([options] { reset_admin(*options); });
  CLI::App* remove_command = verb->add_subcommand("remove", "Lets a user log in no more.");
  remove_command->fallthrough();
  remove_command->add_option("NAME", options->name, "The user.")->required();
  remove_command->callback([options] { remove(*options); });
}

}  // namespace ottla::cli
