#include "capi/src/arrow_parts.h"

#include <algorithm>
#include <string>
#include <utility>

namespace ottla::capi {
namespace {

struct SchemaParts {
  std::string name;
  std::string format;
  std::vector<ArrowSchema> children;
  std::vector<ArrowSchema*> pointers;
};

// Releases a schema or an array, with the children that the consumer has not taken out of it.
template <class Parts, class Arrow>
void release_with_children(Arrow* parent) {
  for (int64_t i = 0; i < parent->n_children; ++i) {
    if (parent->children[i]->release != nullptr) parent->children[i]->release(parent->children[i]);
  }
  delete static_cast<Parts*>(parent->private_data);
  parent->release = nullptr;
}

}  // namespace

ArrowSchema make_schema(std::string_view name, std::string_view format, std::vector<ArrowSchema> children,
                        bool nullable) {
  auto parts = std::make_unique<SchemaParts>();
  parts->name = name;
  parts->format = format;
  parts->children = std::move(children);
  for (ArrowSchema& child : parts->children) parts->pointers.push_back(&child);
  ArrowSchema result{};
  result.format = parts->format.c_str();
  result.name = parts->name.c_str();
  result.flags = nullable ? ARROW_FLAG_NULLABLE : 0;
  result.n_children = static_cast<int64_t>(parts->children.size());
  result.children = parts->pointers.data();
  result.release = release_with_children<SchemaParts>;
  result.private_data = parts.release();
  return result;
}

ArrowArray make_array(size_t length, int64_t null_count, std::unique_ptr<ArrayParts> parts) {
  for (ArrowArray& child : parts->children) parts->pointers.push_back(&child);
  ArrowArray result{};
  result.length = static_cast<int64_t>(length);
  result.null_count = null_count;
  result.n_buffers = static_cast<int64_t>(parts->buffers.size());
  result.n_children = static_cast<int64_t>(parts->children.size());
  result.buffers = parts->buffers.data();
  result.children = parts->pointers.data();
  result.release = release_with_children<ArrayParts>;
  result.private_data = parts.release();
  return result;
}

std::vector<uint8_t> pack_bits(const std::vector<uint8_t>& values) {
  std::vector<uint8_t> bits((values.size() + 7) / 8);
  for (size_t i = 0; i < values.size(); ++i) {
    if (values[i] != 0) bits[i / 8] = static_cast<uint8_t>(bits[i / 8] | 1U << i % 8);
  }
  return bits;
}

int64_t mark_nulls(const std::vector<uint8_t>& is_set, ArrayParts& parts) {
  const auto null_count = std::count(is_set.begin(), is_set.end(), 0);
  if (null_count == 0) return 0;
  parts.validity = pack_bits(is_set);
  parts.buffers[0] = parts.validity.data();
  return null_count;
}

}  // namespace ottla::capi
