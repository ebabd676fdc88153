#pragma once

#include <cstdio>
#include <cstdlib>

namespace ottla::playground {

// Ends the WebAssembly instance. The page shows `reason`, and starts a new instance for the next run.
[[noreturn]] inline void give_up(const char* reason) {
  std::fprintf(stderr, "%s\n", reason);
  std::abort();
}

}  // namespace ottla::playground
