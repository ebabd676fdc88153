// The worker of a queue.
#pragma once

#include <pybind11/pybind11.h>

#include <ottla/ottla.hpp>

namespace ottla::python {

void add_worker(pybind11::module_& module);

// Unwraps an object of Python's class Worker.
const Worker& unwrap_worker(const pybind11::handle& object);

}  // namespace ottla::python
