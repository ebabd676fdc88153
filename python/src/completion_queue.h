// Wraps ottla::Queue: starts operations, and returns their results. An event loop (ottla/aio.py) polls it without
// waiting.
#pragma once

#include <pybind11/pybind11.h>

namespace ottla::python {

void add_completion_queue(pybind11::module_& module);

}  // namespace ottla::python
