#include "cluster/server/node/heap_trimmer.h"

#include <time.h>

#include <utility>

#include "core/foundation/os/system.h"

namespace ottla {

void HeapTrimmer::turn(Instant now) {
  constexpr Duration kInterval = Duration::from_s(3);  // within which the pools release the blocks that are not used
  constexpr Duration kQuietCpuTimeMax = kInterval / 10;
  next_check_ = now + kInterval;
  timespec used{};
  if (::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used) != 0) return;
  const Duration cpu_time = Duration::from_s(used.tv_sec) + Duration::from_ns(used.tv_nsec);
  const bool is_busy = cpu_time - std::exchange(cpu_time_, cpu_time) > kQuietCpuTimeMax;
  if (std::exchange(was_busy_, is_busy) && !is_busy) os::trim_heap();
}

}  // namespace ottla
