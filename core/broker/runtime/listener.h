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
  std::string advertised_host;  // clients get this address in metadata
  uint16_t advertised_port = 0;
  bool is_controller_listener = false;             // Kafka's tools reach the controller here (--bootstrap-controller)
  std::vector<std::string> mechanisms{};           // the enabled SASL mechanisms; none: no authentication
  std::shared_ptr<const TokenValidator> tokens{};  // for OAUTHBEARER
  std::optional<Duration> session_max{};           // connections.max.reauth.ms
  // ssl.principal.mapping.rules: the user of a certificate's subject, or nothing if no rule matches. Null: the subject.
  std::function<std::optional<std::string>(const std::string& subject)> map_subject{};
  std::shared_ptr<const JaasUsers> jaas_users{};  // for PLAIN; null: the settings name none
};

}  // namespace ottla
