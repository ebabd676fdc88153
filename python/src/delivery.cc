#include "python/src/delivery.h"

namespace py = pybind11;

namespace ottla::python {
namespace {

PyObject* code_of(PyObject* self, void* /*unused*/) {
  const int32_t code = reinterpret_cast<DeliveryObject*>(self)->code;
  if (code == kInFlight) Py_RETURN_NONE;
  return PyLong_FromLong(code);
}

// Keeps a callback until the result is there. False if it is there already.
PyObject* call_later(PyObject* self, PyObject* callback) {
  auto* delivery = reinterpret_cast<DeliveryObject*>(self);
  if (delivery->code != kInFlight) Py_RETURN_FALSE;
  if (delivery->callbacks == nullptr) delivery->callbacks = PyList_New(0);
  if (delivery->callbacks == nullptr || PyList_Append(delivery->callbacks, callback) != 0) return nullptr;
  Py_RETURN_TRUE;
}

}  // namespace

void add_delivery(py::module_& module) {
  static PyMemberDef members[] = {
      {"_producer", T_OBJECT_EX, offsetof(DeliveryObject, producer), READONLY, nullptr},
      {"topic", T_OBJECT_EX, offsetof(DeliveryObject, topic), READONLY, nullptr},
      {"_callbacks", T_OBJECT, offsetof(DeliveryObject, callbacks), 0, nullptr},
      {"_reason", T_OBJECT, offsetof(DeliveryObject, reason), READONLY, nullptr},
      {"_partition", T_INT, offsetof(DeliveryObject, partition), READONLY, nullptr},
      {"_offset", T_LONGLONG, offsetof(DeliveryObject, offset), READONLY, nullptr},
      {"_may_be_stored", T_BOOL, offsetof(DeliveryObject, may_be_stored), READONLY, nullptr},
      {"_seen", T_BOOL, offsetof(DeliveryObject, is_seen), 0, nullptr},
      {nullptr, 0, 0, 0, nullptr}};
  static PyGetSetDef getters[] = {{"_code", &code_of, nullptr, nullptr, nullptr},
                                  {nullptr, nullptr, nullptr, nullptr, nullptr}};
  static PyMethodDef methods[] = {{"_call_later", &call_later, METH_O, nullptr}, {nullptr, nullptr, 0, nullptr}};
  add_type<DeliveryObject>(module, "ottla._native.Delivery", members, getters, methods);
}

}  // namespace ottla::python
