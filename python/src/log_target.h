// A Python callable that gets log lines. Any thread may call or destroy it, without holding the GIL.
#pragma once

#include <pybind11/pybind11.h>

#include <ottla/ottla.hpp>
#include <string_view>

namespace ottla::python {

class LogTarget {
 public:
  explicit LogTarget(pybind11::object callable) : callable_(std::move(callable)) {}
  ~LogTarget();
  LogTarget(const LogTarget&) = delete;
  LogTarget& operator=(const LogTarget&) = delete;

  // Passes on a line, with the level of Python's module logging. An exception of the callable goes to
  // sys.unraisablehook. Does nothing once the interpreter is finalizing.
  void write(LogLevel level, std::string_view line) const;
  // Whether this thread is inside such a callable now.
  static bool is_in_callback();

 private:
  pybind11::object callable_;
};

}  // namespace ottla::python
