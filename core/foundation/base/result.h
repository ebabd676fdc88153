// Result<T, E> is a value or an operating error (of the disk, a peer or input). The caller must look at it.
//
//   Result<Segment, IoError> open(...);
//   OTTLA_TRY(Segment segment, open(...));          // returns the error to our own caller
//
// Each module that can fail names its own E: a small value with a stable code, and a text only where a person reads it.
// If Kafka's protocol defines the error, it is an error code in the response instead. A bug is an OTTLA_ASSERT.
#pragma once

#include <new>
#include <type_traits>
#include <utility>

#include "core/foundation/base/assert.h"

namespace ottla {

// Wraps an error so that it converts to any Result with that error: `return Failure(IoError::not_found);`
template <class E>
class [[nodiscard]] Failure {
 public:
  explicit constexpr Failure(E error) : error_(std::move(error)) {}
  constexpr E& error() & { return error_; }
  constexpr E&& error() && { return std::move(error_); }

 private:
  E error_;
};

namespace result_detail {

struct NoValue {};

// A tagged union. There are hundreds of Result types, and std::variant takes several times as long to compile for each.
// This form is trivially copyable, so a small Result is returned in registers.
template <class T, class E, bool = std::is_trivially_copyable_v<T> && std::is_trivially_copyable_v<E>>
struct Storage {
  explicit constexpr Storage(T&& given) : value(std::move(given)), ok(true) {}
  template <class F>
  constexpr Storage(NoValue, F&& given) : error(std::forward<F>(given)), ok(false) {}

  union {
    T value;
    E error;
  };
  bool ok;
};

template <class T, class E>
struct Storage<T, E, false> {
  explicit Storage(T&& given) : value(std::move(given)), ok(true) {}
  template <class F>
  Storage(NoValue, F&& given) : error(std::forward<F>(given)), ok(false) {}
  Storage(const Storage& other) : ok(other.ok) {
    if (ok) {
      new (&value) T(other.value);
    } else {
      new (&error) E(other.error);
    }
  }
  Storage(Storage&& other) noexcept : ok(other.ok) {
    if (ok) {
      new (&value) T(std::move(other.value));
    } else {
      new (&error) E(std::move(other.error));
    }
  }
  // `other` is a copy, so it survives even if the source was this object or a part of it.
  Storage& operator=(Storage other) noexcept {
    this->~Storage();
    new (this) Storage(std::move(other));
    return *this;
  }
  ~Storage() { ok ? value.~T() : error.~E(); }

  union {
    T value;
    E error;
  };
  bool ok;
};

}  // namespace result_detail

template <class T, class E>
class [[nodiscard]] Result {
 public:
  using Value = T;
  using Error = E;

  // NOLINTBEGIN(google-explicit-constructor): `return value;` and `return Failure(error);` are the point
  constexpr Result(T value) : state_(std::move(value)) {}
  template <class F>
    requires std::is_convertible_v<F, E>
  constexpr Result(Failure<F> failure) : state_(result_detail::NoValue(), std::move(failure).error()) {}
  // NOLINTEND(google-explicit-constructor)

  [[nodiscard]] constexpr bool ok() const { return state_.ok; }
  constexpr explicit operator bool() const { return ok(); }

  constexpr T& value() & {
    OTTLA_ASSERT(ok());
    return state_.value;
  }
  constexpr const T& value() const& {
    OTTLA_ASSERT(ok());
    return state_.value;
  }
  // Returns a copy, not a reference: `for (auto& one : list().value())` would otherwise iterate over a destroyed
  // Result.
  constexpr T value() && {
    OTTLA_ASSERT(ok());
    return std::move(state_.value);
  }
  constexpr const E& error() const& {
    OTTLA_ASSERT(!ok());
    return state_.error;
  }
  constexpr E&& error() && {
    OTTLA_ASSERT(!ok());
    return std::move(state_.error);
  }
  constexpr T value_or(T otherwise) && { return ok() ? std::move(state_.value) : std::move(otherwise); }

  constexpr T* operator->() { return &value(); }
  constexpr const T* operator->() const { return &value(); }
  constexpr T& operator*() & { return value(); }
  constexpr const T& operator*() const& { return value(); }
  constexpr T operator*() && { return std::move(*this).value(); }

 private:
  result_detail::Storage<T, E> state_;
};

template <class E>
class [[nodiscard]] Result<void, E> {
 public:
  using Value = void;
  using Error = E;

  constexpr Result() : state_(result_detail::NoValue()) {}
  template <class F>
    requires std::is_convertible_v<F, E>
  constexpr Result(Failure<F> failure)  // NOLINT(google-explicit-constructor)
      : state_(result_detail::NoValue(), std::move(failure).error()) {}

  [[nodiscard]] constexpr bool ok() const { return state_.ok; }
  constexpr explicit operator bool() const { return ok(); }
  constexpr void value() const { OTTLA_ASSERT(ok()); }
  constexpr const E& error() const& {
    OTTLA_ASSERT(!ok());
    return state_.error;
  }
  constexpr E&& error() && {
    OTTLA_ASSERT(!ok());
    return std::move(state_.error);
  }

 private:
  result_detail::Storage<result_detail::NoValue, E> state_;
};

#define OTTLA_TRY_CONCAT_(a, b) a##b
#define OTTLA_TRY_NAME_(a, b)   OTTLA_TRY_CONCAT_(a, b)

// OTTLA_TRY(T name, expression): declares `name` with the value, or returns the error from the enclosing function.
#define OTTLA_TRY(declaration, ...) OTTLA_TRY_IMPL_(OTTLA_TRY_NAME_(ottla_try_, __LINE__), declaration, __VA_ARGS__)
#define OTTLA_TRY_IMPL_(result, declaration, ...)                       \
  auto result = (__VA_ARGS__);                                          \
  if (!result.ok()) return ::ottla::Failure(std::move(result).error()); \
  declaration = std::move(result).value()

// OTTLA_TRY_DONE(expression): the same for a Result<void, E>.
#define OTTLA_TRY_DONE(...)                                                       \
  do {                                                                            \
    auto ottla_done = (__VA_ARGS__);                                              \
    if (!ottla_done.ok()) return ::ottla::Failure(std::move(ottla_done).error()); \
  } while (false)

}  // namespace ottla
