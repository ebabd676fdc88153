// Keys, values and headers on their way from Python to the library.
#pragma once

#include <pybind11/pybind11.h>

#include <string>
#include <utility>
#include <vector>

namespace ottla::python {

// The bytes of an object that is bytes or None.
inline std::pair<const void*, size_t> bytes_of(PyObject* object, const char* what) {
  if (object == Py_None) return {nullptr, 0};
  if (!PyBytes_Check(object)) {
    throw pybind11::type_error(std::string("the ") + what + " must be bytes or None once it is encoded, not " +
                               Py_TYPE(object)->tp_name);
  }
  return {PyBytes_AS_STRING(object), static_cast<size_t>(PyBytes_GET_SIZE(object))};
}

inline const char* text_of(PyObject* object) {
  const char* text = PyUnicode_AsUTF8(object);
  if (text == nullptr) throw pybind11::error_already_set();
  return text;
}

// How a topic's records are serialized: a tuple of its name, the functions that encode values and keys, and whether a
// value that is bytes needs no encoding. Nulls are not encoded.
struct TopicEncoding {
  explicit TopicEncoding(PyObject* tuple)
      : topic(PyTuple_GET_ITEM(tuple, 0)),
        value(PyTuple_GET_ITEM(tuple, 1)),
        key(PyTuple_GET_ITEM(tuple, 2)),
        passes_bytes(PyTuple_GET_ITEM(tuple, 3) == Py_True) {}

  [[nodiscard]] pybind11::object encode_value(PyObject* object) const {
    if (passes_bytes && PyBytes_CheckExact(object)) return pybind11::reinterpret_borrow<pybind11::object>(object);
    return encode(value, object);
  }
  static pybind11::object encode(PyObject* with, PyObject* object) {
    if (object == Py_None) return pybind11::reinterpret_borrow<pybind11::object>(object);
    PyObject* made = PyObject_CallOneArg(with, object);
    if (made == nullptr) throw pybind11::error_already_set();
    return pybind11::reinterpret_steal<pybind11::object>(made);
  }

  PyObject* topic;
  PyObject* value;
  PyObject* key;
  bool passes_bytes;
};

struct Headers {
  std::vector<const char*> names;
  std::vector<const void*> values;
  std::vector<size_t> sizes;

  explicit Headers(PyObject* list) {
    if (list == Py_None) return;
    for (const pybind11::handle header : pybind11::handle(list)) {
      const auto pair = pybind11::reinterpret_borrow<pybind11::tuple>(header);
      names.push_back(text_of(pair[0].ptr()));
      const auto [data, size] = bytes_of(pair[1].ptr(), "value of a header");
      values.push_back(data);
      sizes.push_back(size);
    }
  }
};

// Keys and values on their way to the library, with references to the objects that hold them.
struct Chunk {
  std::vector<pybind11::object> held;
  std::vector<const void*> keys, values;
  std::vector<size_t> key_sizes, value_sizes;

  void add(pybind11::object key, pybind11::object value) {
    const auto [key_data, key_size] = bytes_of(key.ptr(), "key");
    const auto [value_data, value_size] = bytes_of(value.ptr(), "value");
    keys.push_back(key_data), key_sizes.push_back(key_size);
    values.push_back(value_data), value_sizes.push_back(value_size);
    held.push_back(std::move(key)), held.push_back(std::move(value));
  }
  void clear() { held.clear(), keys.clear(), key_sizes.clear(), values.clear(), value_sizes.clear(); }
};

}  // namespace ottla::python
