// Limits on certificates, and on how nodes and clients get them.
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// These bound the certificates that a client or another node presents. OpenSSL decodes them all before it verifies any.
inline constexpr size_t kClientChainSizeMax = 16 * kKiB;
inline constexpr size_t kPeerChainSizeMax = 4 * kKiB;
inline constexpr size_t kCertificateNamesMax = 100;

// This many invitations may be open at a time.
inline constexpr size_t kInvitationsMax = 100;
// A node reports this many addresses in each list of `ottla ca`.
inline constexpr size_t kListedClientsMax = 100;
// A generated client configuration file lists this many nodes.
inline constexpr size_t kClientFileAddressesMax = 5;

}  // namespace ottla::limits
