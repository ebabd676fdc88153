// Sends records for ottla/_producer.py, and hands out their results.
#pragma once

#include <pybind11/pybind11.h>

#include <ottla/ottla.hpp>

namespace ottla::python {

void add_writer(pybind11::module_& module);

// What is in an object of Python's class Writer.
const Producer& producer_in(const pybind11::handle& object);

}  // namespace ottla::python
