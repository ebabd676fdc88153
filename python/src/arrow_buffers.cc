#include "python/src/arrow_buffers.h"

namespace ottla::python {
namespace {

template <class Arrow>
void release(Arrow* built) {
  for (int64_t i = 0; i < built->n_children; ++i) {
    if (built->children[i]->release != nullptr) built->children[i]->release(built->children[i]);
  }
  delete static_cast<ArrowBuffers*>(built->private_data);
  built->release = nullptr;
}

}  // namespace

ArrowSchema finish_schema(std::unique_ptr<ArrowBuffers> parts) {
  for (ArrowSchema& child : parts->schemas) parts->schema_pointers.push_back(&child);
  ArrowSchema schema{};
  schema.format = parts->format.c_str();
  schema.name = parts->name.c_str();
  schema.flags = parts->name.empty() ? 0 : ARROW_FLAG_NULLABLE;
  schema.n_children = static_cast<int64_t>(parts->schemas.size());
  schema.children = parts->schema_pointers.data();
  schema.release = release<ArrowSchema>;
  schema.private_data = parts.release();
  return schema;
}

ArrowArray finish_array(std::unique_ptr<ArrowBuffers> parts, int64_t length) {
  for (ArrowArray& child : parts->arrays) parts->array_pointers.push_back(&child);
  ArrowArray array{};
  array.length = length;
  array.null_count = parts->validity.empty() ? 0 : -1;  // not counted
  array.n_buffers = static_cast<int64_t>(parts->buffers.size());
  array.n_children = static_cast<int64_t>(parts->arrays.size());
  array.buffers = parts->buffers.data();
  array.children = parts->array_pointers.data();
  array.release = release<ArrowArray>;
  array.private_data = parts.release();
  return array;
}

}  // namespace ottla::python
