// What the operations of this module need from outside: time, turns for their clients, and other threads. They have no
// sockets of their own, so the simulator runs the same code as the program (process_host.h).
//
// An operation is a plain function that waits in Host::run_until(). It throws an admin::Error if it fails. No callback
// refers to its state: it polls its futures and requests. So it can be ended by an exception at any wait.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/clients/admin/admin.h"
#include "core/foundation/base/entropy.h"

namespace ottla::mirror {

using admin::Done;
using admin::Error;
using admin::for_each_in_turn;
using admin::Future;
using admin::in_chunks;

// The user wants the operation to end. It is no Error, so nothing retries it.
struct Interrupted {};

struct Progress {
  int64_t done = 0;  // offsets, since the operation or its pass began
  int64_t left = 0;  // offsets
  int64_t size = 0;  // the bytes of `done`
};

// How an operation reaches a cluster.
struct Cluster {
  admin::Scheduler* scheduler = nullptr;
  std::string bootstrap{};
  // Its schema registry; null if that is left out. They block, and are called on another thread.
  std::function<std::string()> export_schemas{};
  // Throws unless all was imported. Returns sentences about what it had to change.
  std::function<std::vector<std::string>(const std::string&, bool only_adds)> import_schemas{};
  // New schemas get ids above the floor. Returns the floor, also for 0; nothing if the registry is not Ottla's.
  std::function<std::optional<int32_t>(int32_t floor)> raise_id_floor{};
  bool has_named_registry = false;  // Apache Kafka cannot name its registry itself

  // For operations that are retried until this time has passed.
  [[nodiscard]] admin::Admin admin(Duration patience = Duration::from_s(30)) const {
    return admin::Admin{.scheduler = scheduler}.within(patience);
  }
};

class Host {
 public:
  virtual ~Host() = default;

  [[nodiscard]] virtual Instant now() const = 0;
  [[nodiscard]] virtual Timestamp wall() const = 0;
  virtual Entropy& entropy() = 0;

  // Gives turns to the clients and their schedulers until the time that `due` returns has come. It calls `due` after
  // each turn. It may throw Interrupted.
  virtual void run_until(const std::function<Instant()>& due) = 0;
  // Calls `work` on another thread after the delay, and then `done` in run_until().
  virtual void start(Duration delay, std::function<void()> work, std::function<void()> done) = 0;

  // The host sets this when it ends. A blocking call must then end soon, because the host waits for it.
  [[nodiscard]] const std::atomic<bool>& is_closing() const { return is_closing_; }

  // Sentences for the user. A warning is about something that is not copied, or may not be.
  virtual void tell(const std::string& text) = 0;
  virtual void warn(const std::string& text) = 0;
  // It is called often.
  virtual void show(const Progress& progress) = 0;

  void sleep(Duration duration) {
    run_until([end = now() + duration] { return end; });
  }

  // Returns the future's value, or throws its Error.
  template <class T>
  T await(const Future<T>& future) {
    const admin::FutureState& state = *future.state();
    if (!state.is_ready()) run_until([&] { return state.is_ready() ? Instant() : Instant::never(); });
    if (state.error) throw Error(*state.error);
    return std::move(*static_cast<T*>(state.value.get()));
  }

  // The result of a call that blocks. `work` owns all that it uses.
  template <class T>
  Future<T> offload(std::function<T()> work, Duration delay = {}) {
    const auto outcome = std::make_shared<admin::FutureState>();
    const auto result = std::make_shared<admin::FutureState>();
    const auto run = [outcome, work = std::move(work)] {
      try {
        outcome->value = admin::make_untyped(work());
      } catch (const Error& error) {
        outcome->error = error;
      } catch (const std::runtime_error& error) {
        outcome->error = Error(ErrorCode::invalid_state, error.what());
      }
    };
    start(delay, run, [outcome, result] { result->complete(*outcome); });
    return Future<T>(result);
  }

 protected:
  std::atomic<bool> is_closing_ = false;
};

}  // namespace ottla::mirror
