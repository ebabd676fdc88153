// Makes what a secure node needs (secrets_directory.h), and the settings that use it. The first start does that before
// the node accepts any client. If it is killed halfway, the next start continues with what is there.
//
//   configure() -> make() -> apply_to() -> the node starts -> finish()
//
// Errors are messages for the user.
#pragma once

#include <string>
#include <vector>

#include "cluster/server/node/node.h"
#include "cluster/server/node/security/secrets_directory.h"

namespace ottla {

// The validity of the server certificate that clients see. A new one is due when a third of that is left.
inline constexpr int kServerCertificateValidityDays = 365;

std::string first_directory(const SettingValues& node);

// The addresses for the admin's file: the node's first listener, and that listener of other nodes.
std::string admin_addresses(const Node& node);

class SecuritySetup {
 public:
  // Whether the node is to be secure, or was made so before.
  static bool is_enabled(const SettingValues& node);
  // Fills in the settings that the user has not set. `names` are the host names at which clients reach the node; empty:
  // those of the last start.
  static Result<SecuritySetup, std::string> configure(SettingValues& node, std::vector<std::string> names);

  // Closes empty data directories to other users; finish() closes the rest. Fails for one that cannot be closed.
  [[nodiscard]] Result<void, std::string> close_new_directories() const;
  // Does the same, and makes what is missing. The caller has locked the data directory.
  // `initial_voters` are those of a cluster that this node is about to bootstrap.
  Result<void, std::string> make(Entropy& entropy, const std::vector<BrokerId>& initial_voters = {});
  // This object outlives the nodes.
  void apply_to(NodeOptions& options) const;
  // The start has failed before the metadata changed: a node that was not secure stays so.
  void undo() const;
  // The node is ready, and must stop if this fails. `files` is null for a node that was not started as a secure
  // one.
  static Result<void, std::string> finish(SecuritySetup* files, const Node& node);
  // The next start gives the admin a new password.
  static Result<void, std::string> renew_password(const SecretsDirectory& secrets, Entropy& entropy);

  [[nodiscard]] const SecretsDirectory& secrets() const { return directory_; }
  [[nodiscard]] const std::vector<std::string>& names() const { return names_; }
  // Those of the names that the user has given, at this start or an earlier one.
  [[nodiscard]] const std::vector<std::string>& given_names() const { return given_names_; }
  [[nodiscard]] const std::string& sasl_secret() const { return sasl_secret_; }
  // The text of server.pem. Its first line has the names, so that a start notices when they have changed.
  [[nodiscard]] std::string server_file(const std::string& certificate, const std::string& key) const;
  // `issuer` is the subject of the CA that is to sign it.
  [[nodiscard]] bool is_renewal_due(const std::string& server_file, const std::string& issuer) const;

 private:
  explicit SecuritySetup(const SettingValues& node) : directory_(first_directory(node)) {}
  Result<void, std::string> make_bootstrap_files(Entropy& entropy) const;
  // If that is due, and this node has the CA's key. Any thread may call this.
  [[nodiscard]] Result<void, std::string> renew_certificate() const;

  SecretsDirectory directory_;
  // The data directories from log.dirs.
  std::vector<std::string> directories_;
  std::vector<std::string> given_names_;
  std::vector<std::string> names_;
  bool created_directory_ = false;
  bool has_own_certificate_ = false;
  std::string password_file_;
  std::string password_;  // empty: the cluster has it already
  std::string sasl_secret_;
  std::vector<BrokerId> initial_voters_;
};

}  // namespace ottla
