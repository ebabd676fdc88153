// Helpers for exporting tables through Arrow's C interface: schemas, and arrays that own their buffers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "capi/ottla.h"

namespace ottla::capi {

inline constexpr char kArrowText[] = "U";  // with 64-bit positions
inline constexpr char kArrowBytes[] = "Z";

// The schema copies the texts, and owns its children.
ArrowSchema make_schema(std::string_view name, std::string_view format, std::vector<ArrowSchema> children = {},
                        bool nullable = false);

// An array keeps the memory of its buffers alive. A consumer may take a child out of its parent, so each has parts of
// its own.
struct ArrayParts {
  std::shared_ptr<const void> owner;
  std::vector<int32_t> partitions{};  // memory for buffers that the owner does not have
  std::vector<uint8_t> bits{};
  std::vector<uint8_t> validity{};
  std::vector<const void*> buffers{};
  std::vector<ArrowArray> children{};
  std::vector<ArrowArray*> pointers{};
};
ArrowArray make_array(size_t length, int64_t null_count, std::unique_ptr<ArrayParts> parts);
// A bit for each value, as Arrow packs them.
std::vector<uint8_t> pack_bits(const std::vector<uint8_t>& values);
// Fills in the validity bitmap, which is the first buffer. Returns the null count.
int64_t mark_nulls(const std::vector<uint8_t>& is_set, ArrayParts& parts);

// Makes a stream that owns `source`. The source has these members:
//
//   ArrowSchema schema() const;
//   int next(ArrowArray& batch);  returns 0 or an errno; at the end of the stream it leaves `batch` empty
//   std::string error;            why next() has failed; a source that cannot fail omits it
template <class Source>
ArrowArrayStream make_stream(Source source) {
  ArrowArrayStream stream{};
  stream.private_data = new Source(std::move(source));
  stream.get_schema = [](ArrowArrayStream* self, ArrowSchema* schema) {
    *schema = static_cast<Source*>(self->private_data)->schema();
    return 0;
  };
  stream.get_next = [](ArrowArrayStream* self, ArrowArray* batch) {
    *batch = ArrowArray{};
    return static_cast<Source*>(self->private_data)->next(*batch);
  };
  stream.get_last_error = [](ArrowArrayStream* self) -> const char* {
    [[maybe_unused]] const auto& own = *static_cast<Source*>(self->private_data);
    if constexpr (requires { &Source::error; }) {
      if (!own.error.empty()) return own.error.c_str();
    }
    return nullptr;
  };
  stream.release = [](ArrowArrayStream* self) {
    delete static_cast<Source*>(self->private_data);
    self->release = nullptr;
  };
  return stream;
}

}  // namespace ottla::capi
