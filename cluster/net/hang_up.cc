#include "cluster/net/hang_up.h"

#include <poll.h>

namespace ottla {

bool has_hung_up(int descriptor) {
  pollfd watched{descriptor, 0, 0};  // errors and hang-ups are reported without being asked for
  return ::poll(&watched, 1, 0) > 0;
}

}  // namespace ottla
