#include "cluster/transport/net/tcp_probe.h"

#include <poll.h>

#include "cluster/transport/net/socket.h"

namespace ottla {

bool accepts_connections(const std::string& host, uint16_t port) {
  constexpr Duration kTcpProbeTimeout = Duration::from_s(1);
  const auto address = look_up(host, port);
  if (!address.ok()) return false;
  const auto socket = connect_to(*address, kTcpProbeTimeout);
  if (!socket.ok()) return false;
  pollfd polled{socket->number(), POLLOUT, 0};
  return ::poll(&polled, 1, static_cast<int>(kTcpProbeTimeout.ms())) == 1 && polled.revents == POLLOUT;
}

}  // namespace ottla
