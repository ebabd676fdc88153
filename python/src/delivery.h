// The results of records that are sent: one object for each, or one for a whole send_many().
#pragma once

#include <pybind11/pybind11.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "python/src/native_type.h"

namespace ottla::python {

constexpr int32_t kInFlight = INT32_MIN;  // in place of a code

// The result of one record. ottla.Delivery inherits from it.
struct DeliveryObject {
  PyObject_HEAD PyObject* producer;
  PyObject* topic;
  PyObject* callbacks;  // a list, once there are some
  PyObject* reason;     // the text of the result, as bytes, if it has one
  long long offset;
  uint64_t generation;  // see in_flight.h
  int32_t partition;
  int32_t code;
  char may_be_stored;  // although it has failed
  char is_seen;        // the program has checked the result, so a failure need not be reported

  void clear() {
    Py_CLEAR(producer);
    Py_CLEAR(topic);
    Py_CLEAR(callbacks);
    Py_CLEAR(reason);
  }
};

// The results of one send_many(), or of one transaction operation.
struct BulkResult {
  uint64_t sent = 0;
  uint64_t completed = 0;
  int64_t first_failed = -1;
  int32_t code = 0;                                        // of the first that failed
  std::string reason;                                      // the same
  bool may_be_stored = false;                              // the same
  uint64_t not_stored_count = 0;                           // of the failed records, those that cannot be stored
  bool is_awaited = true;                                  // a caller will check the result
  std::vector<std::pair<uint64_t, uint64_t>> generations;  // the first index of each, and its number

  void complete(int64_t index, int32_t result_code, std::string_view text, bool is_in_doubt) {
    ++completed;
    if (result_code != 0 && !is_in_doubt) ++not_stored_count;
    if (result_code == 0 || (code != 0 && index > first_failed)) return;
    first_failed = index;
    code = result_code;
    reason = text;
    may_be_stored = is_in_doubt;
  }
  // What is sent from now on belongs to this generation.
  void enter(uint64_t generation) {
    if (generations.empty() || generations.back().second != generation) generations.emplace_back(sent, generation);
  }
  [[nodiscard]] uint64_t generation_of(uint64_t index) const {
    auto at = generations.end() - 1;
    while (at->first > index) --at;
    return at->second;
  }
};

void add_delivery(pybind11::module_& module);

}  // namespace ottla::python
