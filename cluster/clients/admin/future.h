// The result of an admin operation, which comes later: a value or an Error.
//
//   fetch_metadata(admin, {"orders"})
//       .then([](Metadata metadata) { return metadata.partitions.size(); })
//       .recover([](const Error& error) -> size_t { if (error.unknown_topic.empty()) throw error; return 0; });
//
// A future belongs to the thread that drives its client, and has one consumer: call then(), recover() or finally() once.
// The operation continues if its future is dropped. A step runs at once if its input is there already, and otherwise
// inside Scheduler::tick(). So it must own what it captures.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "cluster/clients/admin/error.h"
#include "core/foundation/base/result.h"

namespace ottla::admin {

// The value of an operation that has none.
struct Done {};

// Owns an object of any type. Operations have hundreds of steps and values, and std::function or std::make_shared for
// each would take most of their compile time.
using Untyped = std::shared_ptr<void>;
Untyped make_untyped(void* object, void (*destroy)(void*));
template <class T>
Untyped make_untyped(T object) {
  return make_untyped(new T(std::move(object)), [](void* owned) { delete static_cast<T*>(owned); });
}

// A future without its type, so that the code for all types is compiled once.
struct FutureState {
  using Ptr = std::shared_ptr<FutureState>;

  Untyped value{};
  std::optional<Error> error{};
  std::function<void(FutureState&)> consumer{};

  static Ptr ready(Untyped value);

  [[nodiscard]] bool is_ready() const { return value != nullptr || error.has_value(); }
  // Takes the value or the error of another state, and calls the consumer.
  void complete(FutureState& outcome);
  void on_ready(std::function<void(FutureState&)> call);
  // The state that `step` returns for this one's outcome, or the Error that it throws.
  Ptr chain(std::function<Ptr(FutureState&)> step);
  // Future::then() and Future::recover(). `call` knows the types.
  Ptr then(Untyped step, Ptr (*call)(void* step, void* value));
  Ptr recover(Untyped step, Ptr (*call)(void* step, const Error& error));
};

template <class T>
class Future;

// The future of a step that returns T.
template <class T>
struct FutureOf {
  using Type = Future<T>;
};
template <class T>
struct FutureOf<Future<T>> : FutureOf<T> {};

template <class T>
class [[nodiscard]] Future {
 public:
  using Value = T;

  // NOLINTNEXTLINE(google-explicit-constructor): a step may return a value in place of a future
  Future(T value) : state_(FutureState::ready(make_untyped(std::move(value)))) {}
  explicit Future(FutureState::Ptr state) : state_(std::move(state)) {}

  // step(value) returns a value or a future, or throws an Error. It is left out after an error.
  template <class Step>
  auto then(Step step) const {
    using Next = typename FutureOf<decltype(step(std::declval<T>()))>::Type;
    return Next(state_->then(make_untyped(std::move(step)), [](void* kept, void* value) {
      return Next((*static_cast<Step*>(kept))(std::move(*static_cast<T*>(value)))).state();
    }));
  }
  // step(error) returns a value or a future in place of the error, or throws an Error.
  template <class Step>
  Future recover(Step step) const {
    return Future(state_->recover(make_untyped(std::move(step)), [](void* kept, const Error& error) {
      return Future((*static_cast<Step*>(kept))(error)).state();
    }));
  }
  // Ends a chain: calls `done` with the value or the error. It must not throw.
  void finally(std::function<void(Result<T, Error>)> done) const {
    state_->on_ready([done = std::move(done)](FutureState& outcome) {
      outcome.error ? done(Failure(*outcome.error)) : done(std::move(*static_cast<T*>(outcome.value.get())));
    });
  }

  [[nodiscard]] const FutureState::Ptr& state() const { return state_; }

 private:
  FutureState::Ptr state_;
};

// The values of operations that run at the same time, in their order; or the first error in that order.
template <class T>
Future<std::vector<T>> when_all(const std::vector<Future<T>>& futures) {
  Future<std::vector<T>> all = std::vector<T>();
  for (const Future<T>& future : futures) {
    all = all.then([future](std::vector<T> values) {
      return future.then([values = std::move(values)](T value) mutable {
        values.push_back(std::move(value));
        return std::move(values);
      });
    });
  }
  return all;
}

}  // namespace ottla::admin
