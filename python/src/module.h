// The parts of the module that only Python uses. Each function adds the classes and functions of one source file.
#pragma once

#include <pybind11/pybind11.h>

namespace ottla::python {

void add_cluster(pybind11::module_& module);
void add_producer(pybind11::module_& module);
void add_send_method(pybind11::module_& module);
void add_simulation(pybind11::module_& module);
void add_sql_decoder(pybind11::module_& module);
void add_worker(pybind11::module_& module);

}  // namespace ottla::python
