// The server side of the SASL mechanisms, which authenticate the cluster's users and a listener's JAAS users.
#pragma once

#include <memory>
#include <string_view>

#include "core/access/sasl.h"
#include "core/broker/runtime/broker_state.h"

namespace ottla {

class PasswordVerifier;

// `mechanism` must be one that the settings allow. The other arguments must outlive the returned server.
std::unique_ptr<SaslServer> make_sasl_server(const BrokerState& broker, PasswordVerifier& passwords,
                                             const BrokerListener& listener, std::string_view mechanism);

}  // namespace ottla
