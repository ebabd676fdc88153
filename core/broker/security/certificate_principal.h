// The principal of a client that has authenticated with a certificate.
#pragma once

#include <string>

#include "core/broker/runtime/listener.h"
#include "core/foundation/base/result.h"
#include "core/foundation/model/principal.h"
#include "core/metadata/image.h"

namespace ottla {

// Maps a certificate's subject to a principal with the listener's ssl.principal.mapping.rules. An error is a message
// for the node's log.
Result<Principal, std::string> principal_of_certificate(const MetadataImage& image, const BrokerListener& listener,
                                                        const std::string& subject);

}  // namespace ottla
