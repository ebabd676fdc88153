// Releases the GIL, so that other Python threads run while this one waits.
#pragma once

#include <pybind11/pybind11.h>
#include <unistd.h>

namespace ottla::python {

// In place of pybind11::gil_scoped_release. When the interpreter ends, it ends the threads that still wait for its lock
// by unwinding them, and a destructor that is unwound ends the whole process. So such a thread sleeps here until the
// process ends. The main thread continues meanwhile.
class GilRelease {
 public:
  GilRelease() : state_(PyEval_SaveThread()) {}
  ~GilRelease() {
    try {
      PyEval_RestoreThread(state_);
    } catch (...) {
      while (true) ::pause();
    }
  }
  GilRelease(const GilRelease&) = delete;
  GilRelease& operator=(const GilRelease&) = delete;

 private:
  PyThreadState* const state_;
};

template <class Call>
auto without_gil(Call&& call) {
  const GilRelease gil_release;
  return call();
}

}  // namespace ottla::python
