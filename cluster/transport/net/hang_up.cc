#include "cluster/transport/net/hang_up.h"

#include <fcntl.h>
#include <poll.h>

namespace ottla {

bool has_hung_up(int descriptor) {
  // macOS reports a hang-up only to those who ask for an event, and POLLNVAL for devices such as /dev/null.
  pollfd watched{descriptor, POLLOUT, 0};
  return ::fcntl(descriptor, F_GETFD) < 0 ||
         (::poll(&watched, 1, 0) > 0 && (watched.revents & (POLLHUP | POLLERR)) != 0);
}

}  // namespace ottla
