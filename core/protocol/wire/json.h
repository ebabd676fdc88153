// write_json() of codec.h, for callers that write some members in their own way.
#pragma once

#include <functional>

#include "core/protocol/wire/codec.h"

namespace ottla::wire {

// Gets each member before it is written. It may write members of its own, and returns true if they replace this one.
using MemberWriter = std::function<bool(const Schema& schema, const Field& field, const void* structure)>;

void write_json(const Message& message, const void* structure, Version version, JsonWriter& json,
                const MemberWriter& custom);

}  // namespace ottla::wire
