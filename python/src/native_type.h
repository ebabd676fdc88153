// Types of Python objects that exist once for each record. They are plain C types, because pybind11's objects take
// several times as long to make. Python classes inherit from them and have the methods.
//
// The garbage collector does not look at these objects. Otherwise it would visit a million of them, again and again,
// while a million records are in flight. They hold nothing that leads back to them, except callbacks until those are
// called.
#pragma once

#include <pybind11/pybind11.h>
#include <structmember.h>

namespace ottla::python {

// Makes an object of a Python class that inherits from T's type. All fields are 0.
template <class T>
T* make_object(PyTypeObject* type) {
  PyObject* made = type->tp_alloc(type, 0);
  if (made == nullptr) throw pybind11::error_already_set();
  if (PyObject_IS_GC(made) != 0) PyObject_GC_UnTrack(made);  // every class that is written in Python has it
  return reinterpret_cast<T*>(made);
}

template <class T>
void free_object(PyObject* object) {
  PyTypeObject* type = Py_TYPE(object);
  reinterpret_cast<T*>(object)->clear();
  type->tp_free(object);
  Py_DECREF(type);
}

// Adds the type to the module. Only the module makes its objects.
template <class T>
void add_type(pybind11::module_& module, const char* full_name, PyMemberDef* members, PyGetSetDef* getters,
              PyMethodDef* methods) {
  PyType_Slot slots[] = {{Py_tp_dealloc, reinterpret_cast<void*>(&free_object<T>)},
                         {Py_tp_members, members},
                         {Py_tp_getset, getters},
                         {Py_tp_methods, methods},
                         {0, nullptr}};
  PyType_Spec spec = {full_name, sizeof(T), 0, Py_TPFLAGS_DEFAULT | Py_TPFLAGS_BASETYPE, slots};
  const auto type = pybind11::reinterpret_steal<pybind11::object>(PyType_FromSpec(&spec));
  if (!type) throw pybind11::error_already_set();
  module.attr(pybind11::str(type.attr("__name__"))) = type;
}

}  // namespace ottla::python
