// Translates errno into IoError's codes. This is the only place that does.
#pragma once

#include <cerrno>

#include "core/foundation/io/io_error.h"

namespace ottla {

[[nodiscard]] IoError os_error(IoOperation operation, int os_code);

// The failure of the system call that has just set errno.
[[nodiscard]] Failure<IoError> last_os_failure(IoOperation operation);

// Repeats a call until no signal interrupts it. A request to stop is noticed between operations, not inside one.
template <class Call>
auto retry_interrupted(Call call) {
  while (true) {
    const auto result = call();
    if (result >= 0 || errno != EINTR) return result;
  }
}

}  // namespace ottla
