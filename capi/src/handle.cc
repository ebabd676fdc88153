#include "capi/src/handle.h"

#include <pthread.h>

#include <cstdio>
#include <cstdlib>
#include <string>

namespace ottla::capi {

std::atomic<uint32_t> fork_count{0};
std::atomic<pid_t> process_id{::getpid()};

namespace {
[[maybe_unused]] const int counts_forks = ::pthread_atfork(nullptr, nullptr, [] {
  ++fork_count;
  process_id = ::getpid();
});
}  // namespace

void abort_on_misuse(const char* function, const std::string& why) {
  (void)std::fprintf(stderr, "%s: %s\n", function, why.c_str());
  std::abort();
}

void abort_on_invalid_handle(const char* function, const char* type_name) {
  abort_on_misuse(function, std::string("this ") + type_name + " was destroyed or is not a valid handle");
}

ottla_error* forked_handle_error(const char* function, const char* type_name, pid_t owner) {
  return fail(ErrorCode::invalid_state, std::string(function) + ": this " + type_name + " belongs to process " +
                                            std::to_string(owner) +
                                            ", and this process is a fork of it; open another one here");
}

}  // namespace ottla::capi
