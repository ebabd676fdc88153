// The client of the module: requests, readers and consumers. producer.cc has the producer.
//
// An operation takes a queue and a tag as its last arguments, and does not wait. No signal ends the wait of a poll. So
// ottla/_client/client.py waits in short steps, and an event loop does not wait here at all.
#pragma once

#include <pybind11/pybind11.h>

#include <algorithm>
#include <memory>
#include <ottla/ottla.hpp>
#include <string>
#include <utility>
#include <vector>

#include "python/src/gil_release.h"

namespace ottla::python {

constexpr int64_t kSignalCheckMs = 50;  // how long it may take until Ctrl-C is noticed

// Calls step(wait_ms) until it returns true or the time is over; -1 waits for ever. False: the time is over.
template <class Step>
bool poll_interruptibly(int64_t wait_ms, Step&& step) {
  for (int64_t left = wait_ms;; left -= kSignalCheckMs) {
    const int64_t slice_ms = wait_ms < 0 ? kSignalCheckMs : std::clamp<int64_t>(left, 0, kSignalCheckMs);
    bool done = false;
    {
      const GilRelease gil_release;
      done = step(slice_ms);
    }
    if (done) return true;
    if (PyErr_CheckSignals() != 0) throw pybind11::error_already_set();
    if (wait_ms >= 0 && left <= kSignalCheckMs) return false;
  }
}

using Settings = std::vector<std::pair<std::string, std::string>>;

// The options of a client, a cluster or a simulation. `log` is a callable for a LogTarget, or None.
Options options_of(const Settings& settings, const pybind11::object& log);

class PythonClient {
 public:
  // `log` gets the level and the text of a warning that no call can return.
  PythonClient(const Settings& settings, const pybind11::object& log);
  ~PythonClient();
  PythonClient(const PythonClient&) = delete;
  PythonClient& operator=(const PythonClient&) = delete;

  void connect(int64_t wait_ms) const;
  // Takes an object that was made with this client, for Python. Its destructor may wait for a thread that logs, so it
  // runs without the GIL.
  template <class T>
  [[nodiscard]] std::shared_ptr<T> adopt(T made) const {
    return {new T(std::move(made)), [client = client_](T* object) mutable {
              const GilRelease gil_release;
              delete object;
              client.reset();
            }};
  }
  [[nodiscard]] const std::shared_ptr<Client>& client() const { return client_; }

 private:
  std::shared_ptr<Client> client_;
};

void add_client(pybind11::module_& module);

}  // namespace ottla::python
