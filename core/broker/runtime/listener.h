// A listener as the broker sees it: its advertised address, and how its clients authenticate. The host owns the socket.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/base/strong_id.h"
#include "core/foundation/base/time.h"

namespace ottla {

struct JaasUsers;
class TokenValidator;

using ListenerId = StrongId<struct ListenerIdTag, uint32_t>;

struct BrokerListener {
  std::string name;
  // Clients get this address in Metadata responses.
  std::string advertised_host;
  uint16_t advertised_port = 0;
  // Kafka's tools reach the controller through such a listener (--bootstrap-controller).
  bool is_controller_listener = false;
  // These are the enabled SASL mechanisms. If there are none, the listener does not use SASL.
  std::vector<std::string> mechanisms{};
  // The validator checks OAUTHBEARER tokens.
  std::shared_ptr<const TokenValidator> tokens{};
  // This is the value of connections.max.reauth.ms.
  std::optional<Duration> session_max{};
  // Applies ssl.principal.mapping.rules to a certificate's subject, and returns the user name, or nullopt if no rule
  // matches. If this function is null, the subject itself is the user name.
  std::function<std::optional<std::string>(const std::string& subject)> map_subject{};
  // These are the users that the JAAS settings define for PLAIN. The pointer is null if they define none.
  std::shared_ptr<const JaasUsers> jaas_users{};
};

}  // namespace ottla
