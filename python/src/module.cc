// The module ottla._native, the part of the package that is C++. It uses only ottla.hpp. It links libottla.so, which
// the wheel has beside it, so `pip install` installs the C library too.
#include <pybind11/pybind11.h>
#include <ottla/ottla.hpp>

#include "python/src/client.h"
#include "python/src/errors.h"
#include "python/src/interruptible_call.h"
#include "python/src/module.h"
#include "python/src/record.h"
#include "python/src/registry.h"
#include "python/src/sigterm.h"

PYBIND11_MODULE(_native, module) {
  ottla::python::add_errors(module);
  ottla::python::add_cluster(module);
  ottla::python::add_client(module);
  ottla::python::add_worker(module);
  ottla::python::add_record(module);
  ottla::python::add_producer(module);
  ottla::python::add_send_method(module);
  ottla::python::add_registry(module);
  ottla::python::add_simulation(module);
  ottla::python::add_sql_decoder(module);
  module.def("version", &ottla::version);
  module.def("setting_exists", &ottla::setting_exists, pybind11::arg("scope"), pybind11::arg("name"));
  module.def("setting_is_list", &ottla::setting_is_list, pybind11::arg("scope"), pybind11::arg("name"));
  module.def("defer_sigterm", &ottla::python::defer_sigterm, pybind11::arg("fd"), pybind11::arg("seconds"));
  module.def("detached_call_count", &ottla::python::detached_call_count);
  module.def("forget_detached_calls", &ottla::python::forget_detached_calls);
}
