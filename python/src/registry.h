// The client of a schema registry, parsed schemas, and their decoders.
#pragma once

#include <pybind11/pybind11.h>

#include <memory>
#include <ottla/ottla.hpp>

namespace ottla::python {

void add_registry(pybind11::module_& module);

// Unwraps an object of Python's class Decoder; null for None.
std::shared_ptr<const Decoder> unwrap_decoder(const pybind11::handle& object);

}  // namespace ottla::python
