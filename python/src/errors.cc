#include "python/src/errors.h"

#include <exception>
#include <ottla/ottla.hpp>
#include <string_view>

namespace py = pybind11;

namespace ottla::python {
namespace {

template <class... Parts>
void raise_error_of(const Parts&... parts) {
  const py::object raised = py::module_::import("ottla.errors").attr("error_of")(parts...);
  PyErr_SetObject(py::type::handle_of(raised).ptr(), raised.ptr());
}

}  // namespace

void raise(const Error& error) {
  // A message may quote a record's bytes.
  const std::string_view message = error.message();
  const auto text = py::reinterpret_steal<py::object>(
      PyUnicode_DecodeUTF8(message.data(), static_cast<Py_ssize_t>(message.size()), "replace"));
  raise_error_of(error.code(), text, error.is_retriable(), error.is_fatal(), error.is_abortable());
}

void throw_timed_out(const std::string& text) {
  raise_error_of(static_cast<int32_t>(OTTLA_ERROR_TIMED_OUT), text, true);
  throw py::error_already_set();
}

namespace {

// Returns rows of (code, name, meaning, retriable, fatal, abortable).
py::list codes() {
  py::list rows;
  for (size_t i = 0; i < ottla_code_count(); ++i) {
    const int32_t code = ottla_code_at(i);
    rows.append(py::make_tuple(code, ottla_code_name(code), ottla_code_description(code), ottla_code_is_retriable(code),
                               ottla_code_is_fatal(code), ottla_code_is_abortable(code)));
  }
  return rows;
}

}  // namespace

void add_errors(py::module_& module) {
  py::register_local_exception_translator([](std::exception_ptr thrown) {
    try {
      if (thrown) std::rethrow_exception(thrown);
    } catch (const Error& error) {
      raise(error);
    }
  });
  module.def("codes", &codes);
}

}  // namespace ottla::python
