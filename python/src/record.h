// The records that were read, as Python's objects.
#pragma once

#include <pybind11/pybind11.h>

#include <ottla/ottla.hpp>

#include "python/src/client.h"

namespace ottla::python {

void add_record(pybind11::module_& module);

// The records of a batch, in a list. `type` is the class ottla.Record, and `topic` the object with their topic's name
// and serdes.
pybind11::list records_of(const Batch& batch, const pybind11::object& type, const pybind11::object& topic);

// The next records of a Reader or Consumer. None when everything is read, or none came in time.
template <class Source>
pybind11::object poll_records(Source& source, const pybind11::object& type, const pybind11::object& topic,
                              int64_t wait_ms, int64_t* incarnation = nullptr) {
  Batch batch;
  poll_interruptibly(wait_ms, [&](int64_t slice_ms) {
    batch = source.poll(slice_ms);
    return batch.size() > 0 || source.at_end();
  });
  if (batch.size() == 0) return pybind11::none();
  if (incarnation != nullptr) *incarnation = batch.member_incarnation();
  return records_of(batch, type, topic);
}

}  // namespace ottla::python
