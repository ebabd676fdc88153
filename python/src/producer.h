// Sends records for ottla/_client/producer.py, and dispatches their results.
#pragma once

#include <pybind11/pybind11.h>

#include <ottla/ottla.hpp>

namespace ottla::python {

void add_producer(pybind11::module_& module);

}  // namespace ottla::python
