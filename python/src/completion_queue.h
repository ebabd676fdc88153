// Wraps ottla::Queue for an event loop (ottla/aio.py): starts operations, and hands out their results without waiting.
#pragma once

#include <pybind11/pybind11.h>

namespace ottla::python {

void add_answers(pybind11::module_& module);

}  // namespace ottla::python
