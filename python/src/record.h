// The records that were read, as Python's objects.
#pragma once

#include <pybind11/pybind11.h>

#include <ottla/ottla.hpp>

namespace ottla::python {

void add_record(pybind11::module_& module);

// The records of a batch, in a list. `type` is the class ottla.Record, and `topic` the object with their topic's name
// and serdes.
pybind11::list records_of(const Batch& batch, const pybind11::object& type, const pybind11::object& topic);
pybind11::object first_record_of(const Batch& batch, const pybind11::handle& type, const pybind11::handle& topic);

}  // namespace ottla::python
