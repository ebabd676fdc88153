// The secret in ottla.bootstrap.secret.file: an invitation to a secure cluster that never expires. It never leaves the
// node. Two nodes prove to each other that they have it, and cluster/transport/rpc/peer.capnp says how.
#pragma once

#include <string>

#include "cluster/transport/net/tls.h"
#include "core/foundation/base/result.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

// Reads a secret from a file that a setting names, without the line end after it. The error is a message for the user.
Result<std::string, std::string> read_secret_file(std::string_view setting, const std::string& path);

class BootstrapSecret {
 public:
  // Whoever receives a proof can try secrets against it without limit, so a secret must not be a password.
  static constexpr size_t kSizeMin = 32;

  explicit BootstrapSecret(const SettingValues& node);

  // Reads the file, unless that was done within the last second. So a new secret needs no restart, and a file that is
  // removed or wrong admits nobody. The error is a message for the user.
  Result<void, std::string> refresh();
  // Empty if there is no secret now.
  std::string proof(TlsSession::Side side, const std::string& channel_binding);
  // Tells secrets apart, and proves nothing in any session. Empty if there is no secret now.
  std::string fingerprint() { return proof(TlsSession::Side::client, "fingerprint"); }

 private:
  std::string path_;
  Result<std::string, std::string> secret_ = Failure(std::string("there is no ottla.bootstrap.secret.file"));
  Instant read_at_;
};

}  // namespace ottla
