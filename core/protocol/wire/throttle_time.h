// The field ThrottleTimeMs, which most responses have (KIP-219). Brokers set it and clients read it through these
// functions, without knowing the API.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/protocol/wire/codec.h"

namespace ottla::wire {

// Null if the response has no throttle time in this version.
const Field* throttle_time_field(const Message& response, Version version);
// Where it is in an encoded body. Nothing if there is none, or if it follows a field of variable size, as in Produce.
std::optional<size_t> throttle_time_position(const Message& response, Version version);
// The throttle time of an encoded body; 0 if it has none, or is malformed.
int32_t read_throttle_time_ms(const Message& response, Version version, BytesView body, Arena& scratch);

}  // namespace ottla::wire
