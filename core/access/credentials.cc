#include "core/access/credentials.h"

#include "core/metadata/opaque_record.h"
#include "core/protocol/wire/records/metadata_security.h"

namespace ottla {
std::optional<ScramCredential> find_credential(const MetadataImage& image, ScramMechanism mechanism,
                                               std::string_view user) {
  const BytesView found = image.opaque_record(credential_key(static_cast<int8_t>(mechanism), user));
  if (found.empty()) return std::nullopt;
  wire::Arena arena;
  const auto record = read_opaque_record<wire::UserScramCredentialRecord>(found, arena);
  return ScramCredential{.salt = std::string(record.salt.view().text()),
                         .stored_key = std::string(record.stored_key.view().text()),
                         .server_key = std::string(record.server_key.view().text()),
                         .iterations = record.iterations};
}

bool has_password(const MetadataImage& image, std::string_view user) {
  return find_credential(image, ScramMechanism::sha512, user) || find_credential(image, ScramMechanism::sha256, user);
}

bool has_same_password(const MetadataImage& left, const MetadataImage& right, std::string_view user) {
  const auto is_same = [&](ScramMechanism mechanism) {
    const auto key = credential_key(static_cast<int8_t>(mechanism), user);
    return left.opaque_record(key) == right.opaque_record(key);
  };
  return is_same(ScramMechanism::sha256) && is_same(ScramMechanism::sha512);
}

void for_each_credential(const MetadataImage& image,
                         const std::function<void(std::string_view user, ScramMechanism, int32_t iterations)>& visit) {
  wire::Arena arena;
  image.for_each_opaque_record(
      [&](BytesView bytes) {
        const auto record = read_opaque_record<wire::UserScramCredentialRecord>(bytes, arena);
        visit(record.name.view(), static_cast<ScramMechanism>(record.mechanism), record.iterations);
        arena.reset();
      },
      kCredentialKeyPrefix);
}

// The password is long and random. More iterations would only make its check slower than that of unknown users.
AdminCredentials make_admin_credentials(std::string_view password, Entropy& entropy) {
  const auto make = [&](ScramMechanism mechanism, Sha2 kind) {
    uint8_t random[kScramSaltSize];
    entropy.fill(random);
    const std::string salt(reinterpret_cast<const char*>(random), sizeof(random));
    const Digest salted = pbkdf2(kind, BytesView::of(password), BytesView::of(salt), kScramIterationsMin);
    return make_credential(mechanism, salted.view().text(), salt, kScramIterationsMin);
  };
  return {.sha256 = make(ScramMechanism::sha256, Sha2::sha256), .sha512 = make(ScramMechanism::sha512, Sha2::sha512)};
}

}  // namespace ottla
