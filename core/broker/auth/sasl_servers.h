// The server side of the SASL mechanisms, on the users of the cluster and the JAAS users of a listener.
#pragma once

#include <memory>
#include <string_view>

#include "core/access/sasl.h"
#include "core/broker/runtime/broker_state.h"

namespace ottla {

class PasswordVerifier;

// `mechanism` is one that the settings allow. The other arguments must outlive the result.
std::unique_ptr<SaslServer> make_sasl_server(const BrokerState& broker, PasswordVerifier& passwords,
                                             const BrokerListener& listener, std::string_view mechanism);

}  // namespace ottla
