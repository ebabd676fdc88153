#include "cluster/server/node/heap_trimmer.h"

#include <time.h>

#include <utility>

#include "core/foundation/os/system.h"

namespace ottla {

void HeapTrimmer::turn(Instant now) {
  constexpr Duration kInterval = Duration::from_s(3);
  constexpr Duration kQuietCpuTimeMax = kInterval / 10;
  next_check_ = now + kInterval;
  timespec used{};
  if (::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used) != 0) return;
  const Duration cpu_time = Duration::from_s(used.tv_sec) + Duration::from_ns(used.tv_nsec);
  // Every quiet interval ends with a trim. A burst can take much memory in little CPU time, and the pools release its
  // blocks only seconds later.
  if (cpu_time - std::exchange(cpu_time_, cpu_time) <= kQuietCpuTimeMax) os::trim_heap();
}

}  // namespace ottla
