// Where a connection comes from, as the host tells the broker.
#pragma once

#include <cstdint>
#include <string>

namespace ottla {

struct ClientAddress {
  std::string text;  // "127.0.0.1", without the port
  uint16_t port = 0;
  std::string certificate_subject{};  // the subject of a trusted client certificate: "CN=billing"
  bool is_encrypted = false;
};

}  // namespace ottla
