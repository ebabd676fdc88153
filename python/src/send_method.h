// Topic.send() without a frame of Python, which took a third of its time.
//
// SendMethod wraps the method that is written in Python. It handles send(value) and send(value, key=key) itself, once
// the connection has a producer. It passes all other calls on, so the wrapped method raises every error of arguments.
#pragma once

#include <pybind11/pybind11.h>

namespace ottla::python {

void add_send_method(pybind11::module_& module);

}  // namespace ottla::python
