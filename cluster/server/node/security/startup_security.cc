#include "cluster/server/node/security/startup_security.h"

#include "cluster/server/node/config/endpoints.h"
#include "cluster/server/node/membership/address_book.h"
#include "cluster/server/node/security/bootstrap_secret.h"
#include "cluster/server/node/security/invitation.h"
#include "cluster/server/node/security/secure_discovery.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/handles/security.h"
#include "core/foundation/model/limits/authentication.h"
#include "core/foundation/os/named_file.h"

namespace ottla {
namespace {

constexpr const char* kHowToJoin =
    "a node joins a secure cluster by invitation: run `ottla invite` on one of its nodes to get the command. "
    "Alternatively, give all nodes the same secret in ottla.bootstrap.secret.file";

auto config_error(std::string text) { return Failure(StartError{std::move(text), ErrorCode::bad_setting}); }

// A node that joins may have a directory beside those of others (data_directory.h). Only that directory shows whether
// it is secure.
Result<LockedDirectory, StartError> choose_directory(SettingValues& node, bool is_invited) {
  OTTLA_TRY(LockedDirectory own, find_previous_directory(first_directory(node), configured_node_id(node)));
  if (own.disk == nullptr && is_invited) {
    OTTLA_TRY(own, make_new_directory(first_directory(node)));
  }
  if (own.disk != nullptr) OTTLA_ASSERT(node.set(settings::kLogDirs.name, own.name, ConfigSource::static_broker).ok());
  return own;
}

std::vector<std::string> voter_addresses(const SettingValues& node) {
  std::vector<std::string> addresses;
  for (const VoterAddress& voter : initial_voters(node)) addresses.push_back(voter.address);
  return addresses;
}

// One node bootstraps a secure cluster alone. For those that it admits, the other initial voters are the nodes to join.
void replace_voters_by_join(SettingValues& node, const SecretsDirectory& secrets) {
  const Endpoint own = client_endpoints(node).front();
  std::string others;
  for (const VoterAddress& voter : initial_voters(node)) {
    const bool is_self = (voter.id != kNoBroker && voter.id == configured_node_id(node)) ||
                         voter.address == address_text(own.advertised_host, own.advertised_port);
    if (!is_self) others += (others.empty() ? "" : ",") + voter.address;
  }
  if (initial_voters(node).empty()) return;
  node.unset(settings::kControllerQuorumVoters.name, ConfigSource::static_broker);
  node.unset(settings::kControllerQuorumBootstrapServers.name, ConfigSource::static_broker);
  if (secrets.has(secure_file::kInvited))
    OTTLA_ASSERT(node.set(settings::kJoin.name, others, ConfigSource::static_broker).ok());
}

// A node that has only lost sight of its first directory must not make the keys of a new cluster there.
Result<void, StartError> check_other_directories_are_new(const SettingValues& node) {
  OTTLA_TRY(const auto disks, open_disks(node, open_posix_disk));
  return Broker::check_directories_are_new(disk_pointers(disks));
}

Result<void, StartError> make_files(SecuritySetup& files, Entropy& entropy, const std::vector<BrokerId>& voters = {}) {
  const auto made = files.make(entropy, voters);
  if (made.ok()) return {};
  files.undo();
  return Failure(StartError{made.error()});
}

}  // namespace

Result<void, StartError> find_cluster_by_secret(StartupSecurity& start, const NodeOptions& options, Loop& loop) {
  if (start.contacts.empty()) return {};
  SettingValues& node = *options.settings;
  start.incarnation = Uuid::random(*options.entropy);
  OTTLA_TRY(const std::vector<BrokerId> voters, discover_secure_cluster(loop, *options.threads, *options.sink,
                                                                        {.node = node,
                                                                         .files = *start.files,
                                                                         .incarnation = *start.incarnation,
                                                                         .contacts = start.contacts,
                                                                         .may_bootstrap = join_addresses(node).empty(),
                                                                         .is_cancelled = options.is_cancelled}));
  replace_voters_by_join(node, start.files->secrets());
  return make_files(*start.files, *options.entropy, voters);
}

Result<StartupSecurity, StartError> prepare_startup(SettingValues& node, const SettingsSource& source,
                                                    size_t node_count, Entropy& entropy) {
  StartupSecurity start;
  bool joins = node_count == 1 && !join_addresses(node).empty();
  const bool has_token = joins && (!source.token.empty() || !source.token_file.empty());
  const bool has_secret = node_count == 1 && node.find(settings::kBootstrapSecretFile).has_value();
  const bool is_invited = has_token || (joins && has_secret);
  if (joins && node.source(settings::kLogDirs.name) == ConfigSource::default_config) {
    OTTLA_TRY(start.directory, choose_directory(node, is_invited));
    if (start.directory.disk == nullptr && node.get(settings::kSecure)) return config_error(kHowToJoin);
    if (start.directory.disk == nullptr) return start;
  }
  if (!is_invited && !SecuritySetup::is_enabled(node)) return start;
  if (!has_secret && !initial_voters(node).empty())
    return config_error(
        "a secure cluster is bootstrapped by one node, and the others join by invitation (ottla invite); remove the "
        "other voters from the settings, or set ottla.bootstrap.secret.file");
  auto files = SecuritySetup::configure(node, source.names);
  if (!files.ok()) return config_error(files.error());
  const SecretsDirectory& secrets = files->secrets();
  const std::string data = first_directory(node);
  if (start.directory.disk == nullptr) {
    OTTLA_TRY(start.directory, lock_data_directory(data));
  }
  if (!secrets.exists() && has_address_book(data)) {
    return config_error(data +
                        " holds the data of a node in a multi-node cluster, and has no ottla.secure folder. Only a "
                        "single node can be made secure; others join it with empty directories");
  }
  const bool has_data = start.directory.disk->status("meta.properties").ok();
  if (!has_data && !joins && initial_voters(node).empty()) OTTLA_TRY_DONE(check_other_directories_are_new(node));
  if (has_secret && !has_token && !has_data && !secrets.exists())
    start.contacts = joins ? join_addresses(node) : voter_addresses(node);
  if (!start.contacts.empty()) {
    if (!joins && configured_node_id(node) == kNoBroker)
      return config_error("node.id: must be set, because the initial voter with the lowest id bootstraps the cluster");
    if (const auto read = BootstrapSecret(node).refresh(); !read.ok()) return config_error(read.error());
    if (const auto closed = files->close_new_directories(); !closed.ok()) return config_error(closed.error());
    start.files = std::move(*files);
    return start;
  }
  if (has_secret) {
    replace_voters_by_join(node, secrets);
    joins = !join_addresses(node).empty();
  }
  if (!joins && !has_data && secrets.has(secure_file::kInvited))
    return config_error("this node was invited, but has not joined yet; use --join");
  if (joins && !secrets.has(secure_file::kNode)) {
    if (!is_invited) return config_error(kHowToJoin);
    if (has_data || secrets.exists())
      return config_error(data +
                          " holds the data of another cluster; an invited node needs an empty directory (log.dirs)");
    using Text = Result<std::string, std::string>;
    const Text token =
        source.token_file.empty() ? Text(source.token) : read_user_file(source.token_file, limits::kTokenSizeMax);
    if (!token.ok()) return config_error("--token-file: " + token.error());
    // This comes first, because the token works only once.
    if (const auto closed = files->close_new_directories(); !closed.ok()) return config_error(closed.error());
    start.incarnation = Uuid::random(entropy);
    const auto accepted = accept_invitation(*token, node, *files, *start.incarnation);
    if (!accepted.ok()) return Failure(StartError{accepted.error()});
  }
  OTTLA_TRY_DONE(make_files(*files, entropy));
  start.files = std::move(*files);
  return start;
}

}  // namespace ottla
