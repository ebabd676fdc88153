#include "python/src/table.h"

#include <memory>
#include <span>
#include <string>
#include <utility>

#include "python/src/arrow_buffers.h"

namespace py = pybind11;

namespace ottla::python {
namespace {

bool bit(const void* bits, int64_t at) { return (static_cast<const uint8_t*>(bits)[at / 8] >> at % 8 & 1) != 0; }

// The formats that a simulation's tables have: integers, floats, strings and booleans.
py::object cell(const ArrowArray& column, char format, int64_t row) {
  const void* const* buffers = column.buffers;
  if (buffers[0] != nullptr && !bit(buffers[0], row)) return py::none();
  switch (format) {
    case 'l': return py::int_(static_cast<const int64_t*>(buffers[1])[row]);
    case 'g': return py::float_(static_cast<const double*>(buffers[1])[row]);
    case 'b': return py::bool_(bit(buffers[1], row));
    default: {
      const auto* bounds = static_cast<const int64_t*>(buffers[1]);
      return py::str(static_cast<const char*>(buffers[2]) + bounds[row],
                     static_cast<size_t>(bounds[row + 1] - bounds[row]));
    }
  }
}

// --- From lists

ArrowSchema schema_from(const py::list& columns) {
  auto table = std::make_unique<ArrowBuffers>();
  table->format = "+s";
  for (const py::handle column : columns) {
    auto buffers = std::make_unique<ArrowBuffers>();
    buffers->name = py::cast<std::string>(column.attr("__getitem__")(0));
    buffers->format = py::cast<std::string>(column.attr("__getitem__")(1));
    table->schemas.push_back(finish_schema(std::move(buffers)));
  }
  return finish_schema(std::move(table));
}

ArrowArray column_from(char format, const py::list& values) {
  auto buffers = std::make_unique<ArrowBuffers>();
  const size_t count = values.size();
  buffers->validity.resize((count + 7) / 8);
  if (format == 'U') buffers->numbers.push_back(0);
  if (format == 'b') buffers->bytes.resize((count + 7) / 8);
  for (size_t row = 0; row < count; ++row) {
    const py::handle value = values[row];
    const bool is_set = !value.is_none();
    const auto mask = static_cast<uint8_t>(1U << row % 8);
    if (is_set) buffers->validity[row / 8] |= mask;
    switch (format) {
      case 'l': buffers->numbers.push_back(is_set ? py::cast<int64_t>(value) : 0); break;
      case 'g': buffers->reals.push_back(is_set ? py::cast<double>(value) : 0); break;
      case 'b':
        if (is_set && py::cast<bool>(value))
          buffers->bytes[row / 8] = static_cast<char>(buffers->bytes[row / 8] | mask);
        break;
      default:
        if (is_set) buffers->bytes += py::cast<std::string>(value);
        buffers->numbers.push_back(static_cast<int64_t>(buffers->bytes.size()));
    }
  }
  buffers->buffers = {buffers->validity.data()};
  if (format == 'l' || format == 'U') buffers->buffers.push_back(buffers->numbers.data());
  if (format == 'g') buffers->buffers.push_back(buffers->reals.data());
  if (format == 'b' || format == 'U') buffers->buffers.push_back(buffers->bytes.data());
  return finish_array(std::move(buffers), static_cast<int64_t>(count));
}

struct Stream {
  ArrowSchema schema{};
  ArrowArray array{};
  ~Stream() {
    if (schema.release != nullptr) schema.release(&schema);
    if (array.release != nullptr) array.release(&array);
  }
};

// Only the first call gets the schema's parts, and a reader may ask more than once. So each gets a copy.
int get_schema(ArrowArrayStream* stream, ArrowSchema* out) {
  const ArrowSchema& own = static_cast<Stream*>(stream->private_data)->schema;
  auto table = std::make_unique<ArrowBuffers>();
  table->format = own.format;
  for (int64_t i = 0; i < own.n_children; ++i) {
    auto buffers = std::make_unique<ArrowBuffers>();
    buffers->name = own.children[i]->name;
    buffers->format = own.children[i]->format;
    table->schemas.push_back(finish_schema(std::move(buffers)));
  }
  *out = finish_schema(std::move(table));
  return 0;
}

int get_next(ArrowArrayStream* stream, ArrowArray* out) {
  *out = std::exchange(static_cast<Stream*>(stream->private_data)->array, ArrowArray{});
  return 0;
}

const char* get_last_error(ArrowArrayStream*) { return nullptr; }

void release_stream(ArrowArrayStream* stream) {
  delete static_cast<Stream*>(stream->private_data);
  stream->release = nullptr;
}

template <class Arrow>
py::capsule capsule_of(std::unique_ptr<Arrow> owned, const char* name) {
  const auto destroy = [](PyObject* capsule) {
    auto* left = static_cast<Arrow*>(PyCapsule_GetPointer(capsule, PyCapsule_GetName(capsule)));
    if (left->release != nullptr) left->release(left);
    delete left;
  };
  return py::capsule(owned.release(), name, destroy);
}

py::capsule stream_of(const py::list& columns) {
  auto held = std::make_unique<Stream>();
  held->schema = schema_from(columns);
  auto table = std::make_unique<ArrowBuffers>();
  table->buffers = {nullptr};
  for (const py::handle column : columns) {
    const auto format = py::cast<std::string>(column.attr("__getitem__")(1));
    table->arrays.push_back(column_from(format[0], column.attr("__getitem__")(2)));
  }
  const int64_t length = table->arrays.empty() ? 0 : table->arrays.front().length;
  held->array = finish_array(std::move(table), length);
  auto stream = std::make_unique<ArrowArrayStream>();
  *stream = {get_schema, get_next, get_last_error, release_stream, held.release()};
  return capsule_of(std::move(stream), "arrow_array_stream");
}

py::capsule schema_of(const py::list& columns) {
  return capsule_of(std::make_unique<ArrowSchema>(schema_from(columns)), "arrow_schema");
}

py::capsule schema_of_stream(const py::capsule& capsule) {
  ArrowArrayStream* stream = stream_in(capsule);
  auto schema = std::make_unique<ArrowSchema>();
  if (stream->get_schema(stream, schema.get()) != 0) throw py::value_error("the stream has no schema");
  return capsule_of(std::move(schema), "arrow_schema");
}

// Of each child: its name, its format, its parts, and whether it has metadata. A dictionary has its values' format.
py::list part_types(const ArrowSchema& whole) {
  py::list parts;
  for (const ArrowSchema* part : std::span(whole.children, static_cast<size_t>(whole.n_children))) {
    const ArrowSchema& values = part->dictionary != nullptr ? *part->dictionary : *part;
    parts.append(py::make_tuple(part->name == nullptr ? "" : part->name, values.format, part_types(values),
                                part->metadata != nullptr));
  }
  return parts;
}

// If the stream has no schema, its next reader says why.
py::list column_types(const py::capsule& capsule) {
  ArrowArrayStream* stream = stream_in(capsule);
  Stream held;
  return stream->get_schema(stream, &held.schema) == 0 ? part_types(held.schema) : py::list();
}

}  // namespace

py::capsule capsule_of_stream(const ArrowArrayStream& stream) {
  return capsule_of(std::make_unique<ArrowArrayStream>(stream), "arrow_array_stream");
}

ArrowArrayStream* stream_in(const py::capsule& capsule) {
  auto* stream = static_cast<ArrowArrayStream*>(PyCapsule_GetPointer(capsule.ptr(), "arrow_array_stream"));
  if (stream == nullptr) throw py::error_already_set();
  if (stream->release == nullptr) throw py::value_error("the table's stream was read already");
  return stream;
}

py::list columns_of(ArrowArrayStream& stream) {
  ArrowSchema schema{};
  ArrowArray table{};
  stream.get_schema(&stream, &schema);
  stream.get_next(&stream, &table);
  py::list columns;
  for (int64_t i = 0; i < schema.n_children; ++i) {
    const ArrowSchema& described = *schema.children[i];
    py::list values;
    for (int64_t row = 0; row < table.length; ++row) values.append(cell(*table.children[i], described.format[0], row));
    columns.append(py::make_tuple(described.name, described.format, values));
  }
  table.release(&table);
  schema.release(&schema);
  stream.release(&stream);
  return columns;
}

void add_table(py::module_& module) {
  module.def("stream_of", &stream_of, py::arg("columns"));
  module.def("schema_of", &schema_of, py::arg("columns"));
  module.def("schema_of_stream", &schema_of_stream, py::arg("stream"));
  module.def("column_types", &column_types, py::arg("stream"));
}

}  // namespace ottla::python
