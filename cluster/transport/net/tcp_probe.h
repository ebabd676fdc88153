// Finds out whether something listens at an address, without speaking its protocol.
#pragma once

#include <cstdint>
#include <string>

namespace ottla {

// Blocks for the lookup of the name, and then for a second at most.
bool accepts_connections(const std::string& host, uint16_t port);

}  // namespace ottla
