// The SCRAM credentials of users, as the metadata log has them.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "core/access/scram.h"
#include "core/metadata/image.h"

namespace ottla {

// The only super user of a secure cluster (core/metadata/features.h), and its password.
inline constexpr std::string_view kAdmin = "admin";
struct AdminCredentials {
  ScramCredential sha256;
  ScramCredential sha512;
};
AdminCredentials make_admin_credentials(std::string_view password, Entropy& entropy);

std::optional<ScramCredential> find_credential(const MetadataImage& image, ScramMechanism mechanism,
                                               std::string_view user);
bool has_password(const MetadataImage& image, std::string_view user);
// True also if the user has none in either image.
bool has_same_password(const MetadataImage& left, const MetadataImage& right, std::string_view user);
// Visits all of them, in the order of mechanisms and users.
void for_each_credential(const MetadataImage& image,
                         const std::function<void(std::string_view user, ScramMechanism, int32_t iterations)>& visit);

}  // namespace ottla
