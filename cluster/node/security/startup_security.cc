#include "cluster/node/security/startup_security.h"

#include "cluster/node/config/endpoints.h"
#include "cluster/node/membership/address_book.h"
#include "cluster/node/security/invitation.h"
#include "core/model/settings_handles.h"
#include "core/os/named_file.h"

namespace ottla {
namespace {

constexpr const char* kHowToJoin =
    "a node joins a secure cluster by invitation: `ottla invite` on one of its nodes prints the command";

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

}  // namespace

Result<StartupSecurity, StartError> prepare_startup(SettingValues& node, const SettingsSource& source,
                                                    size_t node_count, Entropy& entropy) {
  StartupSecurity start;
  const bool joins = node_count == 1 && !join_addresses(node).empty();
  const bool is_invited = joins && (!source.token.empty() || !source.token_file.empty());
  if (joins && node.source(settings::kLogDirs.name) == ConfigSource::default_config) {
    OTTLA_TRY(start.directory, choose_directory(node, is_invited));
    if (start.directory.disk == nullptr && node.get(settings::kSecure)) return config_error(kHowToJoin);
    if (start.directory.disk == nullptr) return start;
  }
  if (!is_invited && !SecuritySetup::is_enabled(node)) return start;
  if (!initial_voters(node).empty())
    return config_error(
        "a secure cluster is bootstrapped by one node, and the others join by invitation (ottla invite); expects "
        "settings "
        "that name no other voters");
  auto files = SecuritySetup::configure(node, source.names);
  if (!files.ok()) return config_error(files.error());
  const SecretsDirectory& secrets = files->secrets();
  const std::string data = first_directory(node);
  if (start.directory.disk == nullptr) {
    OTTLA_TRY(start.directory, lock_data_directory(data));
  }
  if (!secrets.exists() && has_address_book(data)) {
    return config_error(
        data +
        " has the data of a node of several, and no folder ottla.secure. Only a single node can be made "
        "secure; others join it with empty directories");
  }
  const bool has_data = start.directory.disk->status("meta.properties").ok();
  if (!joins && !has_data && secrets.has(secure_file::kInvited))
    return config_error("this node was invited, and has not joined yet; expects --join");
  if (joins && !secrets.has(secure_file::kNode)) {
    if (!is_invited) return config_error(kHowToJoin);
    if (has_data || secrets.exists())
      return config_error(data +
                          " has the data of another cluster; an invited node needs an empty directory (log.dirs)");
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
  if (const auto made = files->make(entropy); !made.ok()) {
    files->undo();
    return Failure(StartError{made.error()});
  }
  start.files = std::move(*files);
  return start;
}

}  // namespace ottla
