#include "cluster/server/node/security/bootstrap_secret.h"

#include <filesystem>

#include "core/foundation/base/hex.h"
#include "core/foundation/base/sha2.h"
#include "core/foundation/model/handles/security.h"
#include "core/foundation/model/limits/authentication.h"
#include "core/foundation/os/named_file.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {

Result<std::string, std::string> read_secret_file(std::string_view setting, const std::string& path) {
  const std::string name = std::string(setting) + ": ";
  auto text = read_user_file(path, limits::kTokenSizeMax);
  if (!text.ok()) return Failure(name + text.error());
  text->erase(text->find_last_not_of("\r\n") + 1);
  if (text->empty()) return Failure(name + path + " is empty; expects a line with the secret");
  return text;
}

BootstrapSecret::BootstrapSecret(const SettingValues& node)
    : path_(node.find(settings::kBootstrapSecretFile).value_or("")) {}

Result<void, std::string> BootstrapSecret::refresh() {
  if (!path_.empty() && monotonic_now() >= read_at_) {
    read_at_ = monotonic_now() + Duration::from_s(1);
    const std::string name = std::string(settings::kBootstrapSecretFile.name) + ": " + path_;
    std::error_code ignored;  // reading reports it
    if (std::filesystem::is_other(path_, ignored)) {
      secret_ = Failure(name + " cannot be read repeatedly; expects a regular file");
    } else if (secret_ = read_secret_file(settings::kBootstrapSecretFile.name, path_);
               secret_.ok() && secret_->size() < kSizeMin) {
      secret_ = Failure(name + " has a secret that is too short; expects at least " + std::to_string(kSizeMin) +
                        " random characters, such as from `openssl rand -hex 32`");
    }
  }
  if (!secret_.ok()) return Failure(secret_.error());
  return {};
}

std::string BootstrapSecret::proof(TlsSession::Side side, const std::string& channel_binding) {
  if (!refresh().ok()) return {};
  const std::string text =
      (side == TlsSession::Side::client ? "ottla bootstrap caller " : "ottla bootstrap callee ") + channel_binding;
  const Digest digest = hmac(Sha2::sha256, BytesView::of(*secret_), BytesView::of(text));
  return hex_encode(digest.view());
}

}  // namespace ottla
