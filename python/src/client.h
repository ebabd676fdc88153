// The client of the module: requests, readers and consumers. producer.h has the producer.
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

constexpr int64_t kSignalCheckMs = 50;                     // how long it may take until Ctrl-C is noticed
constexpr const char* kConsumerHandle = "ottla_consumer";  // the name of its capsule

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

class PythonClient {
 public:
  // `log` gets the level and the text of a warning that no call can return.
  PythonClient(const std::vector<std::pair<std::string, std::string>>& settings, const pybind11::object& log);
  ~PythonClient();
  PythonClient(const PythonClient&) = delete;
  PythonClient& operator=(const PythonClient&) = delete;

  void connect(int64_t wait_ms) const;
  // The code and the text of the response.
  [[nodiscard]] std::pair<int32_t, std::string> request(const std::string& api, const std::string& body,
                                                        const std::string& to, int64_t timeout_ms) const;
  // The same for an admin operation.
  [[nodiscard]] std::pair<int32_t, std::string> admin(const std::string& operation, const std::string& arguments,
                                                      int64_t timeout_ms) const;
  [[nodiscard]] const std::shared_ptr<Client>& client() const { return client_; }

 private:
  std::shared_ptr<Client> client_;
};

void add_client(pybind11::module_& module);

// Unwrap an object of Python's classes Reader and Consumer.
const Reader& unwrap_reader(const pybind11::handle& object);
const Consumer& unwrap_consumer(const pybind11::handle& object);

}  // namespace ottla::python
