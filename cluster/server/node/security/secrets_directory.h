// The directory ottla.secure in a node's first data directory, which only its owner may read. Each file is written
// atomically.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "core/foundation/base/result.h"

namespace ottla {

namespace secure_file {

// For clients:
inline constexpr std::string_view kClientCa = "authority.pem";      // with its key; only voters have it
inline constexpr std::string_view kClientTruststore = "trust.pem";  // that CA without its key, for clients to trust
inline constexpr std::string_view kServerKeystore = "server.pem";   // the node's certificate and key, for a year
inline constexpr std::string_view kNames = "names";                 // the node's host names, one on each line
inline constexpr std::string_view kSaslSecret = "login.secret";     // as in BrokerOptions
// For links, the same three:
inline constexpr std::string_view kNodeCa = "nodes-authority.pem";
inline constexpr std::string_view kNodeTruststore = "nodes-trust.pem";
inline constexpr std::string_view kNode = "node.pem";
inline constexpr std::string_view kMembers = "members";                  // whose certificates are valid (members.h)
inline constexpr std::string_view kAddress = "address";                  // where `ottla invite` finds the node
inline constexpr std::string_view kInvited = "invited";                  // an invited node notes its port here
inline constexpr std::string_view kRetiredSecret = "bootstrap.retired";  // an HMAC of the one before the last rotation
// Only the node that bootstrapped the cluster has these:
inline constexpr std::string_view kNewPassword = "admin.new";         // until the cluster has it
inline constexpr std::string_view kInitialVoters = "initial-voters";  // their ids, for the first metadata record
inline constexpr std::string_view kAdminConfig = "admin.properties";

}  // namespace secure_file

class SecretsDirectory {
 public:
  using Files = std::map<std::string_view, std::string>;
  explicit SecretsDirectory(const std::string& data_directory);

  [[nodiscard]] std::string path(std::string_view file) const { return directory_ + "/" + std::string(file); }
  [[nodiscard]] bool exists() const { return has(""); }
  [[nodiscard]] bool has(std::string_view file) const;

  // Errors are messages for the user.
  [[nodiscard]] Result<std::string, std::string> read(std::string_view file) const;
  [[nodiscard]] Result<void, std::string> write(std::string_view file, const std::string& text) const;
  [[nodiscard]] Result<void, std::string> remove(std::string_view file) const;
  // The directory appears with all of these, or not at all.
  [[nodiscard]] Result<void, std::string> make(const Files& files) const;
  // Writes all of these or none, and removes those whose text is empty. After a crash or an error, recover() completes
  // the change. This also calls it first.
  [[nodiscard]] Result<void, std::string> replace(const Files& files) const;
  [[nodiscard]] Result<void, std::string> recover() const;

 private:
  std::string directory_;
};

// For commands that are given log.dirs: the directory of the first node if several secure ones have their data there
// (ottla node --nodes), and otherwise `log_directory` itself.
std::string secure_node_directory(const std::string& log_directory);

}  // namespace ottla
