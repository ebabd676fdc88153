#include "cluster/transport/net/poll_clients.h"

#include <poll.h>

#include <vector>

namespace ottla {

bool poll_clients(std::span<ClientHost* const> hosts, int wakeup, int ms) {
  std::vector<pollfd> polled{{wakeup, POLLIN, 0}};
  std::vector<size_t> firsts;
  for (ClientHost* host : hosts) firsts.push_back(polled.size()), host->add_sockets(polled);
  if (::poll(polled.data(), static_cast<nfds_t>(polled.size()), ms) <= 0) return false;
  for (size_t at = 0; at < hosts.size(); ++at) hosts[at]->handle_sockets(std::span(polled).subspan(firsts[at]));
  return polled[0].revents != 0;
}

}  // namespace ottla
