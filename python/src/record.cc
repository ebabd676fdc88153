#include "python/src/record.h"

#include <ottla/ottla.hpp>

#include "python/src/native_type.h"

namespace py = pybind11;

namespace ottla::python {
namespace {

// ottla.Record inherits from it.
struct RecordObject {
  PyObject_HEAD PyObject* topic;
  PyObject* key;  // bytes; null for a null, like the value
  PyObject* value;
  PyObject* headers;  // a list; null if there are none and nobody has accessed them
  long long offset;
  long long timestamp;
  int32_t partition;

  void clear() {
    Py_CLEAR(topic);
    Py_CLEAR(key);
    Py_CLEAR(value);
    Py_CLEAR(headers);
  }
};

PyObject* headers_of(PyObject* self, void* /*unused*/) {
  auto* record = reinterpret_cast<RecordObject*>(self);
  if (record->headers == nullptr) record->headers = PyList_New(0);
  Py_XINCREF(record->headers);
  return record->headers;
}

py::list headers_of(const Batch& batch, size_t index) {
  py::list headers;
  for (const auto& [name, value] : batch.headers(index)) {
    headers.append(py::make_tuple(py::str(name.data(), name.size()),
                                  value ? py::object(py::bytes(value->data(), value->size())) : py::none()));
  }
  return headers;
}

// One column of a batch.
struct BytesColumnView {
  const int64_t* bounds = nullptr;
  const uint8_t* bytes = nullptr;
  const uint8_t* is_set = nullptr;

  [[nodiscard]] PyObject* at(size_t index) const {
    if (is_set[index] == 0) return nullptr;
    PyObject* made = PyBytes_FromStringAndSize(reinterpret_cast<const char*>(bytes) + bounds[index],
                                               bounds[index + 1] - bounds[index]);
    if (made == nullptr) throw py::error_already_set();
    return made;
  }
};

// The columns of a batch. Looking them up costs more than making a record, so it is done once for all its records.
class BatchView {
 public:
  explicit BatchView(const Batch& batch)
      : batch_(batch),
        partition_(batch.partition()),
        offsets_(ottla_batch_offsets(batch.handle())),
        timestamps_(ottla_batch_timestamps(batch.handle())),
        header_bounds_(ottla_batch_header_bounds(batch.handle())) {
    ottla_batch_keys(batch.handle(), &keys_.bounds, &keys_.bytes, &keys_.is_set);
    ottla_batch_values(batch.handle(), &values_.bounds, &values_.bytes, &values_.is_set);
  }

  [[nodiscard]] py::object record(size_t index, const py::handle& type, const py::handle& topic) const {
    auto* record = make_object<RecordObject>(reinterpret_cast<PyTypeObject*>(type.ptr()));
    auto made = py::reinterpret_steal<py::object>(reinterpret_cast<PyObject*>(record));
    record->topic = topic.inc_ref().ptr();
    record->partition = partition_;
    record->offset = offsets_[index];
    record->timestamp = timestamps_[index];
    record->key = keys_.at(index);
    record->value = values_.at(index);
    if (header_bounds_[index + 1] > header_bounds_[index]) record->headers = headers_of(batch_, index).release().ptr();
    return made;
  }

 private:
  const Batch& batch_;
  int32_t partition_;
  const int64_t* offsets_;
  const int64_t* timestamps_;
  const int64_t* header_bounds_;
  BytesColumnView keys_;
  BytesColumnView values_;
};

PyObject* bytes_or_null(const py::object& value) {
  return value.is_none() ? nullptr : py::object(value).release().ptr();
}

// Makes one record, for unpickling.
py::object make_record(const py::object& type, const py::object& topic, int32_t partition, int64_t offset,
                       int64_t timestamp, const py::object& key, const py::object& value, const py::list& headers) {
  auto* record = make_object<RecordObject>(reinterpret_cast<PyTypeObject*>(type.ptr()));
  auto made = py::reinterpret_steal<py::object>(reinterpret_cast<PyObject*>(record));
  record->topic = py::object(topic).release().ptr();
  record->partition = partition;
  record->offset = offset;
  record->timestamp = timestamp;
  record->key = bytes_or_null(key);
  record->value = bytes_or_null(value);
  record->headers = py::object(headers).release().ptr();
  return made;
}

}  // namespace

py::object first_record_of(const Batch& batch, const py::handle& type, const py::handle& topic) {
  return BatchView(batch).record(0, type, topic);
}

py::list records_of(const Batch& batch, const py::object& type, const py::object& topic) {
  const size_t count = batch.size();
  const BatchView view(batch);
  py::list records(count);
  for (size_t i = 0; i < count; ++i) {
    PyList_SET_ITEM(records.ptr(), static_cast<Py_ssize_t>(i), view.record(i, type, topic).release().ptr());
  }
  return records;
}

void add_record(py::module_& module) {
  static PyMemberDef members[] = {{"_topic", T_OBJECT, offsetof(RecordObject, topic), READONLY, nullptr},
                                  {"partition", T_INT, offsetof(RecordObject, partition), READONLY, nullptr},
                                  {"offset", T_LONGLONG, offsetof(RecordObject, offset), READONLY, nullptr},
                                  {"timestamp_ms", T_LONGLONG, offsetof(RecordObject, timestamp), READONLY, nullptr},
                                  {"key_bytes", T_OBJECT, offsetof(RecordObject, key), READONLY, nullptr},
                                  {"value_bytes", T_OBJECT, offsetof(RecordObject, value), READONLY, nullptr},
                                  {nullptr, 0, 0, 0, nullptr}};
  static PyGetSetDef getters[] = {{"headers", &headers_of, nullptr, nullptr, nullptr},
                                  {nullptr, nullptr, nullptr, nullptr, nullptr}};
  static PyMethodDef methods[] = {{nullptr, nullptr, 0, nullptr}};
  add_type<RecordObject>(module, "ottla._native.Record", members, getters, methods);
  module.def("make_record", &make_record, py::arg("type"), py::arg("topic"), py::arg("partition"), py::arg("offset"),
             py::arg("timestamp"), py::arg("key"), py::arg("value"), py::arg("headers"));
}

}  // namespace ottla::python
