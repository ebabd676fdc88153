// Lets other Python threads run while this one waits.
#pragma once

#include <pybind11/pybind11.h>
#include <unistd.h>

namespace ottla::python {

// In place of pybind11::gil_scoped_release. When the interpreter ends, it ends the threads that still wait for its lock by
// unwinding them, and a destructor that is unwound ends the whole process. So such a thread sleeps here until the process
// ends. The main thread goes on meanwhile.
class OthersRun {
 public:
  OthersRun() : state_(PyEval_SaveThread()) {}
  ~OthersRun() {
    try {
      PyEval_RestoreThread(state_);
    } catch (...) {
      while (true) ::pause();
    }
  }
  OthersRun(const OthersRun&) = delete;
  OthersRun& operator=(const OthersRun&) = delete;

 private:
  PyThreadState* const state_;
};

}  // namespace ottla::python
