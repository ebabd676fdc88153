#include "cluster/transport/net/loop.h"

#include <kj/exception.h>
#include <kj/timer.h>
#include <pthread.h>

#include <algorithm>
#include <utility>

#include "cluster/transport/net/socket_calls.h"
#include "core/foundation/base/assert.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {

namespace {

sigset_t sigpipe_set() {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, SIGPIPE);
  return set;
}

// One for the process, as the action is. It is never destroyed, because a fork may come after the destructors.
std::mutex& sigpipe_action_mutex = *new std::mutex;
// Forks wait for the mutex. The system removes these handlers when the library is unloaded.
[[maybe_unused]] const int atfork_registration =
    ::pthread_atfork([] { sigpipe_action_mutex.lock(); },  //
                     [] { sigpipe_action_mutex.unlock(); }, [] { sigpipe_action_mutex.unlock(); });

}  // namespace

Loop::SigpipeGuard::SigpipeGuard() : lock_(sigpipe_action_mutex) {
  const sigset_t pipe = sigpipe_set();
  sigset_t before;
  OTTLA_ASSERT(::pthread_sigmask(SIG_BLOCK, &pipe, &before) == 0);
  was_blocked_ = sigismember(&before, SIGPIPE) == 1;
  OTTLA_ASSERT(::sigaction(SIGPIPE, nullptr, &action_) == 0);
}

Loop::SigpipeGuard::~SigpipeGuard() {
  // The lock is still held when the loop could not be made, for lack of a descriptor for example.
  if (lock_.owns_lock()) restore_action();
  if (was_blocked_) return;
  // A signal that arrived while it was blocked was caused by this loop, so it must not reach the program now.
  os::discard_pending_sigpipe();
  const sigset_t pipe = sigpipe_set();
  (void)::pthread_sigmask(SIG_UNBLOCK, &pipe, nullptr);
}

void Loop::SigpipeGuard::restore_action() {
  OTTLA_ASSERT(::sigaction(SIGPIPE, &action_, nullptr) == 0);
  lock_.unlock();
}

Loop::Loop() : events_(port_), scope_(events_) { sigpipe_guard_.restore_action(); }
Loop::~Loop() noexcept(false) = default;

void Loop::remove_handler(EventHandler& handler) {
  const auto at = std::find(handlers_.begin(), handlers_.end(), &handler);
  if (at != handlers_.end()) handlers_.erase(at);
}

void Loop::run_until(const std::function<bool()>& done) {
  bool has_polled = true;  // at the sockets, since the last turns
  has_done_handshakes_ = false;
  awake_since_ = monotonic_now();
  while (true) {
    state_.exchange(State::awake);  // unlike a store, this makes visible what was written before a wake()
    events_.run(kEventsMax);
    take_turns();
    if (done()) return;
    // What the handlers have just sent to other nodes needs another round before it is written. Somebody waits for it,
    // so it comes before whatever has arrived meanwhile.
    if (std::exchange(has_polled, false) && events_.isRunnable()) continue;
    has_polled = true;
    has_done_handshakes_ = false;
    if (any_handler_wants_turn() || events_.isRunnable() || state_.exchange(State::asleep) == State::woken) {
      port_.poll();
    } else {
      arm_timer();
      busy_time_ = busy_time_ + (monotonic_now() - awake_since_);
      port_.wait();
      awake_since_ = monotonic_now();
    }
  }
}

bool Loop::may_handshake(const EventHandler& handler) {
  if (has_done_handshakes_) return false;
  OTTLA_ASSERT(handler.has_handshakes());
  size_t at = next_handshaker_ % handlers_.size();
  while (!handlers_[at]->has_handshakes()) at = (at + 1) % handlers_.size();
  if (handlers_[at] != &handler) return false;
  next_handshaker_ = at + 1;
  return has_done_handshakes_ = true;
}

void Loop::take_turns() {
  const Instant now = monotonic_now();
  busy_time_ = busy_time_ + (now - std::exchange(awake_since_, now));
  for (size_t at = 0; at < handlers_.size(); ++at) {
    EventHandler& handler = *handlers_[at];
    if (!handler.wants_turn() && handler.next_deadline() > now) continue;
    handler.turn(now);
    // The handler was removed during its turn, so the others have moved. They get theirs in the next round.
    if (at >= handlers_.size() || handlers_[at] != &handler) return;
  }
}

bool Loop::any_handler_wants_turn() const {
  return std::any_of(handlers_.begin(), handlers_.end(),
                     [](const EventHandler* handler) { return handler->wants_turn(); });
}

void Loop::arm_timer() {
  Instant wanted = Instant::never();
  for (const EventHandler* handler : handlers_) wanted = std::min(wanted, handler->next_deadline());
  if (wanted >= timer_deadline_) return;
  timer_deadline_ = wanted;
  const Duration delay = std::max(wanted - monotonic_now(), Duration());
  const kj::TimePoint at = kj::systemPreciseMonotonicClock().now() + delay.ns() * kj::NANOSECONDS;
  timer_ = port_.getTimer().atTime(at).then([this] { timer_deadline_ = Instant::never(); }).eagerlyEvaluate(nullptr);
}

}  // namespace ottla
