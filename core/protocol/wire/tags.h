// Helpers for tagged fields, shared by the functions that write.
#pragma once

#include <cstddef>

#include "core/protocol/wire/schema.h"

namespace ottla::wire {

// Whether this tagged field is written: the version has it, and its value is not the default.
bool is_written_tag(const Field& field, const Schema& schema, const void* structure, Version version);
// The size of its value, without tag and size.
size_t tagged_size(const Field& field, const void* structure, Version version);

}  // namespace ottla::wire
