#include "core/foundation/os/posix_entropy.h"

#include <sys/random.h>

#include <algorithm>
#include <cerrno>

#include "core/foundation/base/assert.h"

namespace ottla {

void PosixEntropy::fill(std::span<uint8_t> out) {
  while (!out.empty()) {
    constexpr size_t kSizeMax = 256;
    const size_t count = std::min(out.size(), kSizeMax);
    const int status = ::getentropy(out.data(), count);
    OTTLA_ASSERT(status == 0, errno);
    out = out.subspan(count);
  }
}

}  // namespace ottla
