// Schemas and arrays of Arrow's C interface that own their memory.
#pragma once

#include <cstdint>
#include <memory>
#include <ottla/ottla.hpp>
#include <string>
#include <vector>

namespace ottla::python {

// One column, or the whole table with its columns as children. A consumer that moves a child out owns it alone.
struct ArrowBuffers {
  std::string name;
  std::string format;
  std::vector<uint8_t> validity;
  std::vector<int64_t> numbers;  // or the bounds of texts
  std::vector<double> reals;
  std::string bytes;  // of texts, or bits
  std::vector<const void*> buffers;
  std::vector<ArrowArray> arrays;
  std::vector<ArrowArray*> array_pointers;
  std::vector<ArrowSchema> schemas;
  std::vector<ArrowSchema*> schema_pointers;
};

// All but the table itself, which has no name, may be null.
ArrowSchema finish_schema(std::unique_ptr<ArrowBuffers> parts);
ArrowArray finish_array(std::unique_ptr<ArrowBuffers> parts, int64_t length);

}  // namespace ottla::python
