// SCRAM (RFC 5802): a client authenticates by proving that it knows a password, and the server proves that it knows the
// client's credential. The password itself is never sent, and the credential is not enough to authenticate if it is
// stolen.
//
//   client  n,,n=alice,r=NONCE
//   server  r=NONCE-AND-MORE,s=SALT,i=4096
//   client  c=biws,r=NONCE-AND-MORE,p=PROOF
//   server  v=SIGNATURE
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "core/access/sasl.h"
#include "core/foundation/base/entropy.h"
#include "core/foundation/base/sha2.h"

namespace ottla {

// The numbers are those of the metadata log and of requests.
enum class ScramMechanism : int8_t { sha256 = 1, sha512 = 2 };

std::string_view mechanism_name(ScramMechanism mechanism);  // "SCRAM-SHA-512"
inline Sha2 hash_of(ScramMechanism mechanism) {
  return mechanism == ScramMechanism::sha256 ? Sha2::sha256 : Sha2::sha512;
}
std::optional<ScramMechanism> find_scram_mechanism(std::string_view name);

inline constexpr size_t kUserNameSizeMax = 256;
// The salt size of the credentials that Ottla itself creates.
inline constexpr size_t kScramSaltSize = 24;
inline constexpr int32_t kScramIterationsMin = 4096;
inline constexpr int32_t kScramIterationsMax = 16384;

// The server keeps this in place of the password.
struct ScramCredential {
  std::string salt;
  std::string stored_key;
  std::string server_key;
  int32_t iterations = kScramIterationsMin;
};
// `salted_password` is what pbkdf2() makes of the password, the salt and the iterations.
ScramCredential make_credential(ScramMechanism mechanism, std::string_view salted_password, std::string_view salt,
                                int32_t iterations);

class ScramServer final : public SaslServer {
 public:
  // Finds a user's credential. A user without one gets a fake salt, and is refused at the end like everybody whose
  // password is wrong.
  using Find = std::function<std::optional<ScramCredential>(std::string_view user)>;
  // `secret` seeds the fake salts: repeated attempts get the same one, as for a user that exists.
  ScramServer(ScramMechanism mechanism, Find find, std::string_view secret, Entropy& entropy);

  SaslStep evaluate(std::string_view message) override;
  [[nodiscard]] const std::string& user() const override { return user_; }

 private:
  SaslStep begin(std::string_view message);
  SaslStep check(std::string_view message);

  Sha2 hash_;
  Find find_;
  std::string secret_;
  std::string nonce_;  // the server's part, and then all of it
  std::string client_nonce_;
  std::string user_;
  std::string header_;    // the client's first message begins with it
  std::string messages_;  // the first ones of both sides, which the proof covers
  std::optional<ScramCredential> credential_;
  bool has_begun_ = false;
};

class ScramClient final : public SaslClient {
 public:
  ScramClient(ScramMechanism mechanism, std::string user, std::string password, Entropy& entropy);

  std::string begin() override;
  SaslStep evaluate(std::string_view message) override;

 private:
  Sha2 hash_;
  std::string user_;
  std::string password_;
  std::string nonce_;
  std::string first_;      // this side's first message, without its header
  std::string signature_;  // that the server must return
};

}  // namespace ottla
