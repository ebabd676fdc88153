// Waits for calls that take time. Other Python threads run meanwhile, and Ctrl-C interrupts the wait.
//
// The library's calls cannot be interrupted. So each runs on a thread of its own. If a signal handler raises, the wait
// ends, but the call continues in the background. Therefore it must share everything that it needs, and the last owner
// cleans up.
#pragma once

#include <functional>
#include <memory>
#include <optional>

namespace ottla::python {

// Returns when `call` has returned, and throws what it threw. Returns earlier only with an exception of a signal
// handler. The caller must hold the GIL, and `call` must not need it. If there is no thread left, Ctrl-C
// has to wait for the call.
void wait_for(std::function<void()> call);

// The same for a call that has a result.
template <class Call>
auto wait_for_value(Call call) {
  const auto result = std::make_shared<std::optional<decltype(call())>>();
  wait_for([=] { result->emplace(call()); });
  return std::move(**result);
}

// Runs `call`, which must not throw, on a thread of its own. Nobody waits for it except the end of the process. False
// if there is no thread left.
bool run_detached(std::function<void()> call);

// The number of calls that still run although nobody waits for them. The process should not end before they do.
int detached_call_count();

// For a forked child, where the running calls belong to the parent.
void forget_detached_calls();

}  // namespace ottla::python
