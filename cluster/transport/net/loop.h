// The event loop of a thread: KJ's, run in turns. KJ polls the system and runs its events, then every handler with work
// takes a turn, and then KJ runs again. So a handler sees everything that became ready at once, and handles it
// together: with one sync round, and one gathered write for each connection. Neither side starves the other, since KJ
// runs a limited number of events between two turns and polls the system after each.
//
// A loop belongs to the thread that made it and does not survive a fork. A thread has one loop at most, and several
// nodes may share it. Other threads reach it through wake(); kj::Executor does not work on it.
//
// A loop leaves the process as it is, since the process may be somebody else's program. KJ would make the whole process
// ignore SIGPIPE. The loop restores that, and blocks the signal in its own thread only: sendfile() has no flag that
// avoids it.
#pragma once

#include <kj/async-unix.h>
#include <signal.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <vector>

#include "core/foundation/base/time.h"

namespace ottla {

class EventHandler {
 public:
  virtual ~EventHandler() = default;
  // Called when wants_turn() is true or the deadline has come. A handler may remove itself here, or add others.
  virtual void turn(Instant now) = 0;
  [[nodiscard]] virtual bool wants_turn() const = 0;
  [[nodiscard]] virtual Instant next_deadline() const = 0;
  // Whether TLS handshakes wait for Loop::may_handshake(). Such a handler wants a turn.
  [[nodiscard]] virtual bool has_handshakes() const { return false; }
};

class Loop {
 public:
  Loop();
  ~Loop() noexcept(false);
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;

  void add_handler(EventHandler& handler) { handlers_.push_back(&handler); }
  void remove_handler(EventHandler& handler);

  // Runs until `done` returns true after a round of turns.
  void run_until(const std::function<bool()>& done);
  // Ends the loop's sleep, so that it polls its handlers again. Any thread may call this. It costs no system call
  // unless the loop sleeps.
  void wake() const {
    if (state_.exchange(State::woken) == State::asleep) port_.wake();
  }
  // A TLS handshake takes up to milliseconds, and anybody can begin one at every port. So only one handler does
  // handshakes between two polls of the sockets, and the handlers take turns.
  [[nodiscard]] bool may_handshake(const EventHandler& handler);

  // For how long the loop has not slept, up to the start of the present round. Being preempted counts as work.
  [[nodiscard]] Duration busy_time() const { return busy_time_; }

  // KJ's port, on which descriptors and signals are observed.
  [[nodiscard]] kj::UnixEventPort& port() { return port_; }

 private:
  // Protects the process's handling of SIGPIPE. It is made before KJ's objects and goes after them.
  class SigpipeGuard {
   public:
    SigpipeGuard();
    ~SigpipeGuard();
    SigpipeGuard(const SigpipeGuard&) = delete;
    SigpipeGuard& operator=(const SigpipeGuard&) = delete;
    // Puts back the signal action that KJ replaced.
    void restore_action();

   private:
    // Held from before the action is read until it is put back. Otherwise a second loop that begins at the same time
    // could take KJ's action for the original one. A fork waits for the lock too: the child would inherit KJ's action,
    // and a lock that no thread there can release.
    std::unique_lock<std::mutex> lock_;
    struct sigaction action_{};
    bool was_blocked_ = false;
  };

  // How many events KJ may run between two turns: a chain of promises that are all ready might never end.
  static constexpr unsigned kEventsMax = 4096;

  // `woken`: wake() was called since the present round began.
  enum class State : uint8_t { awake, woken, asleep };

  void take_turns();
  [[nodiscard]] bool any_handler_wants_turn() const;
  void arm_timer();

  SigpipeGuard sigpipe_guard_;
  kj::UnixEventPort port_;
  kj::EventLoop events_;
  kj::WaitScope scope_;
  std::vector<EventHandler*> handlers_;
  mutable std::atomic<State> state_ = State::awake;
  Duration busy_time_;
  Instant awake_since_;               // as far as busy_time_ does not have it yet
  size_t next_handshaker_ = 0;        // where the search in handlers_ begins
  bool has_done_handshakes_ = false;  // since the last poll
  // KJ's timer. When a deadline moves away, the timer stays and fires too early, which is cheaper than moving it each
  // time.
  kj::Promise<void> timer_ = nullptr;
  Instant timer_deadline_ = Instant::never();
};

}  // namespace ottla
