// Lets one thread sleep for several clients.
#pragma once

#include <span>

#include "cluster/transport/net/client_host.h"

namespace ottla {

// Sleeps until a socket of a host or the descriptor `wakeup` is ready, but at most for `ms`, and lets the hosts handle
// their sockets. Returns whether `wakeup` is ready.
bool poll_clients(std::span<ClientHost* const> hosts, int wakeup, int ms);

}  // namespace ottla
