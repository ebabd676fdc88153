// Assertions that are always on. A failed assertion is a bug in Ottla: it reports and aborts the process, in release
// builds too, because a broker that goes on with a broken invariant can lose acknowledged records.
//
//   OTTLA_ASSERT(first < last, first, last);        // the values of up to four named expressions are reported
//   OTTLA_UNREACHABLE("a batch without a magic");
//
// Errors of the disk, of a peer or of input are no bugs: return them as a Result.
#pragma once

#include <cstdint>
#include <string_view>
#include <type_traits>

namespace ottla {

// The facts about a failed assertion. The views are valid only while the hook runs.
struct CrashReport {
  const char* expression;
  const char* file;
  int line;
  std::string_view context;  // "first=3 last=2", empty when nothing was named
};

// Runs once, on the first thread that fails an assertion. When it returns, the process aborts. The hooks of the seeded
// tests print the seed.
//
// A second failure while the hook runs reports to stderr and aborts at once. It may come from the hook itself or from
// another thread; core has no threads, so it cannot tell which, and cannot wait. A host with threads therefore keeps
// its hook brief and writes the most important facts first.
//
// The hook must return normally: no exception, no longjmp. set_crash_hook() returns the hook that was installed before;
// null stands for the default, which writes to stderr.
using CrashHook = void (*)(const CrashReport&);
CrashHook set_crash_hook(CrashHook hook);

namespace assert_detail {

// A named value in the context of an assertion. It is formatted only if the assertion fails.
class Value {
 public:
  template <class T>
  Value(const T& value) {  // NOLINT(google-explicit-constructor): every call site would name it otherwise
    if constexpr (std::is_same_v<T, bool>) {
      kind_ = Kind::boolean;
      bits_ = value ? 1 : 0;
    } else if constexpr (std::is_enum_v<T>) {
      kind_ = Kind::number;
      bits_ = static_cast<int64_t>(value);
    } else if constexpr (std::is_integral_v<T>) {
      kind_ = std::is_signed_v<T> ? Kind::number : Kind::unsigned_number;
      bits_ = static_cast<int64_t>(value);
    } else if constexpr (std::is_convertible_v<T, std::string_view>) {
      kind_ = Kind::text;
      text_ = value;
    } else {
      kind_ = Kind::number;  // a StrongId or another type with value()
      bits_ = static_cast<int64_t>(value.value());
    }
  }

 private:
  friend struct Formatter;
  enum class Kind : uint8_t { boolean, number, unsigned_number, text };
  Kind kind_;
  int64_t bits_ = 0;
  std::string_view text_;
};

[[noreturn]] void fail(const char* expression, const char* file, int line, const char* names);
[[noreturn]] void fail(const char* expression, const char* file, int line, const char* names, const Value& a);
[[noreturn]] void fail(const char* expression, const char* file, int line, const char* names, const Value& a,
                       const Value& b);
[[noreturn]] void fail(const char* expression, const char* file, int line, const char* names, const Value& a,
                       const Value& b, const Value& c);
[[noreturn]] void fail(const char* expression, const char* file, int line, const char* names, const Value& a,
                       const Value& b, const Value& c, const Value& d);

}  // namespace assert_detail

#define OTTLA_ASSERT(condition, ...)                                                                         \
  do {                                                                                                       \
    if (!(condition)) [[unlikely]] {                                                                         \
      ::ottla::assert_detail::fail(#condition, __FILE__, __LINE__, #__VA_ARGS__ __VA_OPT__(, ) __VA_ARGS__); \
    }                                                                                                        \
  } while (false)

#define OTTLA_UNREACHABLE(why) ::ottla::assert_detail::fail("unreachable: " why, __FILE__, __LINE__, "")

}  // namespace ottla
