// Turns tables of Arrow's C interface into Python's lists, and lists into such tables.
#pragma once

#include <pybind11/pybind11.h>

#include <ottla/ottla.hpp>

namespace ottla::python {

// Reads the whole stream and releases it. Returns a list of (name, format, values), with a column's values in a list.
pybind11::list columns_of(ArrowArrayStream& stream);

// Adds stream_of(columns) and schema_of(columns), which return capsules for __arrow_c_stream__ and __arrow_c_schema__.
// schema_of_stream(stream) makes the second out of the first.
// A capsule as __arrow_c_stream__ returns it, and the stream in such a one.
pybind11::capsule capsule_of_stream(const ArrowArrayStream& stream);
ArrowArrayStream* stream_in(const pybind11::capsule& capsule);

void add_table(pybind11::module_& module);

}  // namespace ottla::python
