// What the SASL tests share: alice, whose password is "pencil", and SCRAM's proofs for any text.
#pragma once

#include <algorithm>

#include "core/access/bearer.h"
#include "core/access/scram.h"
#include "core/foundation/base/base64.h"

namespace ottla::sasl_testing {

// Every exchange gets the same nonce, so a recorded one can be replayed.
struct NoEntropy final : Entropy {
  void fill(std::span<uint8_t> out) override { std::ranges::fill(out, uint8_t{0}); }
};

// The only tokens are "of-alice", "of-carol", "of-erin" and "of-", which names nobody. They are valid for a minute.
// "of-dora" has a key that is known only when `has_new_key` is set.
struct FewTokens final : TokenValidator {
  [[nodiscard]] Result<TokenClaims, TokenRefusal> validate(std::string_view token, Timestamp) const override {
    if (token == "of-dora" && !has_new_key) return Failure(TokenRefusal{"has an unknown key", true});
    if (token != "of-alice" && token != "of-carol" && token != "of-dora" && token != "of-erin" && token != "of-")
      return Failure(TokenRefusal{"is forged"});
    return TokenClaims{std::string(token.substr(3)), groups, Duration::from_s(60)};
  }
  void await_keys(std::weak_ptr<SaslWaiter> exchange) const override { waiter = std::move(exchange); }

  std::string groups;
  bool has_new_key = false;
  mutable std::weak_ptr<SaslWaiter> waiter;
};
inline Timestamp no_clock() { return {}; }
inline bool is_alice(std::string_view user) { return user == "alice"; }

class Password {
 public:
  explicit Password(ScramMechanism mechanism, std::string_view text = "pencil", std::string_view salt = "salt")
      : hash_(hash_of(mechanism)),
        salted_(pbkdf2(hash_, BytesView::of(text), BytesView::of(salt), kScramIterationsMin)),
        credential_(make_credential(mechanism, salted_.view().text(), salt, kScramIterationsMin)) {}

  // Finds the credential, which only alice has.
  std::optional<ScramCredential> operator()(std::string_view user) const {
    return is_alice(user) ? std::optional(credential_) : std::nullopt;
  }
  // The client's last message with its proof, after these first messages of both sides.
  [[nodiscard]] std::string prove(const std::string& first, const std::string& response,
                                  const std::string& last) const {
    Digest proof = sign(credential_.stored_key, first, response, last);
    const Digest key = hmac(hash_, salted_.view(), BytesView::of("Client Key"));
    for (size_t i = 0; i < proof.size; ++i) proof.bytes[i] ^= key.bytes[i];
    return last + ",p=" + base64_encode(proof.view());
  }
  // The server's last message.
  [[nodiscard]] std::string confirm(const std::string& first, const std::string& response,
                                    const std::string& last) const {
    const Digest signature = sign(credential_.server_key, first, response, last);
    return "v=" + base64_encode(signature.view());
  }

 private:
  [[nodiscard]] Digest sign(std::string_view key, const std::string& first, const std::string& response,
                            const std::string& last) const {
    const std::string text = first.substr(first.find(',', 2) + 1) + "," + response + "," + last;
    return hmac(hash_, BytesView::of(key), BytesView::of(text));
  }

  Sha2 hash_;
  Digest salted_;
  ScramCredential credential_;
};

}  // namespace ottla::sasl_testing
