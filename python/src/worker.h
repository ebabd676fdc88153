// The worker of a queue.
#pragma once

#include <pybind11/pybind11.h>

namespace ottla::python {

void add_worker(pybind11::module_& module);

}  // namespace ottla::python
