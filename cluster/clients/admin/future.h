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

#include <algorithm>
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
  // These three replace an error by T(): any error, one with this code, or one that `is_expected` accepts.
  Future ignore_errors() const {
    return recover([](const Error&) { return T(); });
  }
  Future ignore_error(ErrorCode code) const {
    return recover([code](const Error& error) { return error.code == code ? T() : throw Error(error); });
  }
  Future ignore_error(bool (*is_expected)(const Error&)) const {
    return recover([is_expected](const Error& error) { return is_expected(error) ? T() : throw Error(error); });
  }
  // For an optional value: if it is empty, the future that fallback() returns takes its place.
  template <class Fallback>
  Future or_else(Fallback fallback) const {
    return then([fallback](T found) { return found ? Future(std::move(found)) : fallback(); });
  }
  Future<Done> discard_value() const {
    return then([](const T&) { return Done(); });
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

// Calls step(element) for all, and has at most `at_once` of their futures in progress.
template <class T, class Step>
Future<Done> for_each_in_turn(std::vector<T> elements, size_t at_once, const Step& step) {
  const auto all = std::make_shared<const std::vector<T>>(std::move(elements));
  Future<Done> previous = Done();
  for (size_t first = 0; first < all->size(); first += at_once) {
    previous = previous.then([all, first, at_once, step](Done) {
      std::vector<Future<Done>> running;
      for (size_t at = first; at < std::min(first + at_once, all->size()); ++at) running.push_back(step((*all)[at]));
      return when_all(running).discard_value();
    });
  }
  return previous;
}

// Splits a list for requests of bounded size.
template <class T>
std::vector<std::vector<T>> in_chunks(const std::vector<T>& all, size_t size_max) {
  std::vector<std::vector<T>> chunks;
  for (size_t at = 0; at < all.size(); at += size_max)
    chunks.emplace_back(all.begin() + at, all.begin() + std::min(at + size_max, all.size()));
  return chunks;
}

}  // namespace ottla::admin
