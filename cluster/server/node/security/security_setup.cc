#include "cluster/server/node/security/security_setup.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <sstream>
#include <utility>

#include "cluster/server/node/config/ports.h"
#include "cluster/server/node/security/bootstrap_secret.h"
#include "cluster/server/node/security/client_config_file.h"
#include "cluster/transport/net/certificates.h"
#include "core/foundation/model/data_directory.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/handles/security.h"
#include "core/foundation/model/settings/rules.h"
#include "core/foundation/model/settings_load.h"

namespace ottla {
namespace {

constexpr Duration kRenewalThreshold = Duration::from_s(int64_t{kServerCertificateValidityDays} * 24 * 3600 / 3);

// A value that it takes from another setting does not count, as advertised.listeners takes that of listeners.
bool is_chosen(const SettingValues& node, std::string_view name) {
  return std::ranges::any_of(node.synonyms(*find_setting(SettingScope::node, name)), [&](const SettingSynonym& each) {
    return each.name == name && each.source != ConfigSource::default_config;
  });
}

Result<void, std::string> set_default(SettingValues& node, std::string_view name, const std::string& value) {
  if (is_chosen(node, name)) return {};
  const auto set = node.set(name, value, ConfigSource::static_broker);
  if (!set.ok()) return Failure(set.error().text);
  return {};
}

// A node that joins on the machine of another takes the next free port, and keeps it.
uint16_t default_port(const SettingValues& node, const SecretsDirectory& secrets) {
  if (const auto noted = secrets.read(secure_file::kInvited); noted.ok())
    return static_cast<uint16_t>(read_integer(*noted).value_or(kDefaultClientPort));
  return secrets.exists() || join_addresses(node).empty() ? kDefaultClientPort : find_free_port(kDefaultClientPort);
}

Result<void, std::string> set_listeners(SettingValues& node, const SecretsDirectory& secrets,
                                        const std::vector<std::string>& names) {
  if (node.profile() == SettingProfile::embedded)
    return set_default(node, settings::kListeners.name, "SASL_SSL://127.0.0.1:0");
  // The names apply to the default listener, also at another port (--port).
  const auto chosen = read_listener(node.get(settings::kListeners).next().value_or(""));
  const bool is_default = !is_chosen(node, settings::kListeners.name);
  if (!is_default && (!chosen.has_value() || chosen->name != "SASL_SSL" || chosen->host != "0.0.0.0")) return {};
  const uint16_t port = is_default ? default_port(node, secrets) : chosen->port;
  if (!names.empty())
    OTTLA_TRY_DONE(
        set_default(node, settings::kAdvertisedListeners.name, endpoint_text("SASL_SSL", names.front(), port)));
  return set_default(node, settings::kListeners.name, endpoint_text("SASL_SSL", "0.0.0.0", port));
}

bool is_unused(const std::string& directory) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end; at.increment(error)) {
    if (!is_allowed_before_format(at->path().filename().native())) return false;
  }
  return !error;
}

// Closes a data directory to the other users of the machine, who could read its records and hashes of passwords. A
// directory with files in it may be a mistake in log.dirs. So it stays as it is until the node has taken it for its
// own.
Result<void, std::string> make_private(const std::string& directory, bool is_own) {
  if (::mkdir(directory.c_str(), S_IRWXU) == 0) return {};
  struct stat status{};
  if (::stat(directory.c_str(), &status) != 0 || !S_ISDIR(status.st_mode))
    return {};  // the node's start reports the error
  if ((status.st_mode & (S_IRWXG | S_IRWXO)) == 0) return {};
  const bool is_shared = (status.st_mode & S_ISVTX) != 0;  // as /tmp is
  const bool may_change = !is_shared && (::geteuid() == 0 || ::geteuid() == status.st_uid);
  if (may_change && !is_own && !is_unused(directory)) return {};
  if (may_change && ::chmod(directory.c_str(), S_IRWXU) == 0) return {};
  return Failure("log.dirs: " + directory +
                 " is shared with other users; a secure node needs its own directory, such as " + directory + "/ottla");
}

// The key comes last: without it, the next start makes both files anew.
Result<void, std::string> make_ca_files(const SecretsDirectory& secrets, std::string_view with_key,
                                        std::string_view without, const std::string& name) {
  if (secrets.has(with_key)) return {};
  OTTLA_TRY(const std::string authority, make_ca(name));
  OTTLA_TRY(const CertificateInfo info, read_certificate(authority));
  OTTLA_TRY_DONE(secrets.write(without, info.pem));
  return secrets.write(with_key, authority);
}

}  // namespace

std::string first_directory(const SettingValues& node) {
  return std::string(node.get(settings::kLogDirs).next().value_or("."));
}

std::string admin_addresses(const Node& node) {
  std::vector<std::string> addresses{node.bootstrap()};
  for (const auto& [id, broker] : node.broker().image()->brokers()) {
    if (const ListenerImage* at = broker->listener(node.first_client_listener()->endpoint.name))
      addresses.push_back(address_text(at->host, at->port));
  }
  return address_list(addresses);
}

bool SecuritySetup::is_enabled(const SettingValues& node) {
  return node.get(settings::kSecure) || node.find(settings::kBootstrapSecretFile).has_value() ||
         SecretsDirectory(first_directory(node)).exists();
}

Result<SecuritySetup, std::string> SecuritySetup::configure(SettingValues& node, std::vector<std::string> names) {
  if (!has_role(node, "broker")) {
    return Failure(
        std::string("process.roles: the nodes of a secure cluster connect to each other on the client port, so none "
                    "can be only a controller; expects broker, or broker,controller"));
  }
  SecuritySetup files(node);
  SettingList directories = node.get(settings::kLogDirs);
  while (const auto directory = directories.next()) files.directories_.emplace_back(*directory);
  if (const auto before = files.directory_.read(secure_file::kNames); before.ok() && names.empty()) {
    std::istringstream lines(*before);
    for (std::string name; lines >> name;) names.push_back(name);
  }
  files.given_names_ = names;
  files.password_file_ = node.find(settings::kAdminPasswordFile).value_or("");
  // Its secrets keep a node secure whatever the setting says, and the rules for a secure node read the setting.
  if (const auto set = node.set(settings::kSecure.name, "true", ConfigSource::static_broker); !set.ok())
    return Failure(set.error().text);
  OTTLA_TRY_DONE(set_listeners(node, files.directory_, names));
  OTTLA_TRY_DONE(set_default(node, settings::kSaslEnabledMechanisms.name, "SCRAM-SHA-512,SCRAM-SHA-256,PLAIN"));
  files.has_own_certificate_ =
      !is_chosen(node, settings::kSslKeystoreLocation.name) && !is_chosen(node, settings::kSslKeystoreKey.name);
  if (files.has_own_certificate_)
    OTTLA_TRY_DONE(
        set_default(node, settings::kSslKeystoreLocation.name, files.directory_.path(secure_file::kServerKeystore)));
  if (const auto errors = check_node_settings(node); !errors.empty()) return Failure(errors.front().text);
  // The admin's file names the first listener.
  const std::vector<Endpoint> endpoints = client_endpoints(node);
  if (endpoints.empty() || listener_protocol(node, endpoints.front().name) != "SASL_SSL") {
    return Failure(
        std::string("listeners: a secure node needs one with TLS and SASL, such as SASL_SSL://0.0.0.0:9092, and it "
                    "must be the first"));
  }
  for (const Endpoint& endpoint : endpoints) names.push_back(endpoint.advertised_host);
  names.insert(names.end(), {machine_name(), "localhost", "127.0.0.1", "::1"});
  for (const std::string& name : names) {
    if (name.empty() || std::ranges::find(files.names_, name) != files.names_.end()) continue;
    OTTLA_TRY_DONE(check_host_name(name));
    files.names_.push_back(name);
  }
  return files;
}

Result<void, std::string> SecuritySetup::close_new_directories() const {
  for (const std::string& directory : directories_) OTTLA_TRY_DONE(make_private(directory, false));
  return {};
}

Result<void, std::string> SecuritySetup::make(Entropy& entropy, const std::vector<BrokerId>& initial_voters) {
  OTTLA_TRY_DONE(close_new_directories());
  if (!directory_.exists()) {
    std::string password = make_password(entropy);
    if (!password_file_.empty()) {
      OTTLA_TRY(password, read_secret_file(settings::kAdminPasswordFile.name, password_file_));
    }
    SecretsDirectory::Files first{{secure_file::kNewPassword, password}};
    // Once the directory exists, a restart does not ask the initial voters for their ids again.
    for (const BrokerId id : initial_voters) first[secure_file::kInitialVoters] += std::to_string(id.value()) + "\n";
    OTTLA_TRY_DONE(directory_.make(first));
    created_directory_ = true;
  }
  OTTLA_TRY_DONE(directory_.recover());
  if (directory_.has(secure_file::kNewPassword)) {
    OTTLA_TRY(password_, directory_.read(secure_file::kNewPassword));
  }
  if (directory_.has(secure_file::kInitialVoters)) {
    OTTLA_TRY(const std::string text, directory_.read(secure_file::kInitialVoters));
    std::istringstream ids(text);
    for (int32_t id = 0; ids >> id;) initial_voters_.emplace_back(id);
  }
  // Once the node has its certificate, new CAs would only lock the others out.
  if (!directory_.has(secure_file::kNode)) OTTLA_TRY_DONE(make_bootstrap_files(entropy));
  OTTLA_TRY(sasl_secret_, directory_.read(secure_file::kSaslSecret));
  std::string names;
  for (const std::string& name : given_names_) names += name + "\n";
  const auto before = directory_.read(secure_file::kNames);
  if (!before.ok() || *before != names) OTTLA_TRY_DONE(directory_.write(secure_file::kNames, names));
  return renew_certificate();
}

Result<void, std::string> SecuritySetup::make_bootstrap_files(Entropy& entropy) const {
  if (!directory_.has(secure_file::kSaslSecret))
    OTTLA_TRY_DONE(directory_.write(secure_file::kSaslSecret, make_password(entropy)));
  OTTLA_TRY_DONE(make_ca_files(directory_, secure_file::kClientCa, secure_file::kClientTruststore,
                               "Ottla's authority for " + names_.front()));
  return make_ca_files(directory_, secure_file::kNodeCa, secure_file::kNodeTruststore, "Ottla's authority for nodes");
}

void SecuritySetup::apply_to(NodeOptions& options) const {
  for (const std::string_view name : {settings::kSuperUsers.name, settings::kAllowEveryoneIfNoAclFound.name}) {
    if (is_chosen(*options.settings, name))
      options.sink->warn("a secure cluster ignores this setting; use `ottla acl allow` to grant permissions",
                         {{"setting", name}});
  }
  if (!password_.empty()) options.admin = make_admin_credentials(password_, *options.entropy);
  options.sasl_secret = sasl_secret_;
  options.awaited_voters = initial_voters_;
  options.certificate_names = names_;
  options.renew_certificate = [this] {
    const auto renewed = renew_certificate();
    return renewed.ok() ? std::string() : renewed.error();
  };
}

void SecuritySetup::undo() const {
  std::error_code ignored;  // the start fails for a better reason
  if (created_directory_) std::filesystem::remove_all(directory_.path(""), ignored);
}

Result<void, std::string> SecuritySetup::finish(SecuritySetup* files, const Node& node) {
  if (files == nullptr && !node.broker().is_secure()) return {};
  if (files == nullptr) {
    return Failure(std::string(
        "the cluster is secure, but the ottla.secure folder is missing from the data directory. Restore it from a "
        "backup, or start the node with --secure, which creates new certificates and a new admin password"));
  }
  const SecretsDirectory& secrets = files->directory_;
  if (!node.broker().is_secure())
    return Failure(secrets.path("") +
                   " belongs to a different cluster than the data next to it. Remove it, and start with --secure");
  for (const std::string& directory : files->directories_) OTTLA_TRY_DONE(make_private(directory, true));
  if (files->password_.empty()) return {};
  ClientConfigFile config{
      .user = std::string(kAdmin), .password = std::exchange(files->password_, ""), .address = admin_addresses(node)};
  if (files->has_own_certificate_) {
    OTTLA_TRY(config.trusted_pem, secrets.read(secure_file::kClientTruststore));
  }
  OTTLA_TRY_DONE(secrets.write(secure_file::kAdminConfig, text_of(config)));
  return secrets.remove(secure_file::kNewPassword);
}

Result<void, std::string> SecuritySetup::renew_password(const SecretsDirectory& secrets, Entropy& entropy) {
  OTTLA_TRY_DONE(secrets.write(secure_file::kNewPassword, make_password(entropy)));
  // Root may help a node that runs as somebody else, who has to read the file.
  const std::string path = secrets.path(secure_file::kNewPassword);
  struct stat owner{};
  if (::stat(secrets.path("").c_str(), &owner) == 0 && ::lchown(path.c_str(), owner.st_uid, owner.st_gid) == 0)
    return {};
  return Failure("cannot change the owner of " + path + " to match its folder: " + std::strerror(errno));
}

// --- The certificate that clients see

std::string SecuritySetup::server_file(const std::string& certificate, const std::string& key) const {
  std::string text = "For";
  for (const std::string& name : names_) text += " " + name;
  return text + "\n" + certificate + key;
}

bool SecuritySetup::is_renewal_due(const std::string& text, const std::string& issuer) const {
  if (!has_own_certificate_) return false;
  const auto info = read_certificate(text);
  if (info.ok() && !issuer.empty() && info->issuer != issuer) return true;
  return !info.ok() || info->time_left <= kRenewalThreshold || !text.starts_with(server_file("", ""));
}

Result<void, std::string> SecuritySetup::renew_certificate() const {
  if (!has_own_certificate_ || !directory_.has(secure_file::kClientCa)) return {};
  OTTLA_TRY(const std::string authority, directory_.read(secure_file::kClientCa));
  OTTLA_TRY(const CertificateInfo issuer, read_certificate(authority));
  const auto server = directory_.read(secure_file::kServerKeystore);
  if (!is_renewal_due(server.ok() ? *server : "", issuer.subject)) return {};
  OTTLA_TRY(const KeyPair keys, make_key_pair());
  OTTLA_TRY(const std::string certificate,
            issue_server_certificate(authority, keys.public_key, names_, kServerCertificateValidityDays));
  return directory_.write(secure_file::kServerKeystore, server_file(certificate, keys.private_key));
}

}  // namespace ottla
