// The server side of the SASL mechanisms, on the users of the cluster.
#pragma once

#include <memory>
#include <string_view>

#include "core/access/sasl.h"
#include "core/broker/services.h"

namespace ottla {

// `mechanism` is one that the settings allow. The services and the listener outlive the result.
std::unique_ptr<SaslServer> make_sasl_server(Services& services, const BrokerListener& listener,
                                             std::string_view mechanism);

}  // namespace ottla
