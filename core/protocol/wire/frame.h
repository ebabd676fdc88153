// Frames: on a connection, an int32 with its size stands before every request and every response.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/foundation/model/limits/protocol.h"
#include "core/protocol/wire/header.h"

namespace ottla::wire {

inline constexpr size_t kFramePrefixSize = 4;

// The size of the first frame in `received`, without its prefix. Nothing if the prefix is not complete yet. A size
// beyond `limit` is refused before any of the frame is received.
Result<std::optional<size_t>, Error> frame_size(BytesView received, size_t limit);

// begin_frame() leaves space for a prefix at the end of `out`, and end_frame() writes it. Everything that was appended
// in between is the frame. `external_size` is the number of its bytes that will be sent but are not in `out`.
size_t begin_frame(BytesBuffer& out);
void end_frame(BytesBuffer& out, size_t begin, size_t external_size = 0);

// Appends a whole frame. After an error, `out` and `gaps` are unchanged. The header must have the version; the key is
// set from the message.
Result<void, Error> encode_request(const Message& message, const void* structure, RequestHeader header,
                                   BytesBuffer& out);
// The gaps are positions in `out`. The prefix counts their bytes. `error_codes` is as for encode().
Result<void, Error> encode_response(const Message& message, const void* structure, Version version,
                                    int32_t correlation_id, BytesBuffer& out, std::vector<Gap>* gaps = nullptr,
                                    std::vector<int16_t>* error_codes = nullptr,
                                    size_t size_max = limits::kMessageSizeMax);

template <WireMessage M>
Result<void, Error> encode_request(const M& structure, const RequestHeader& header, BytesBuffer& out) {
  return encode_request(message_of<M>(), static_cast<const void*>(&structure), header, out);
}
template <WireMessage M>
Result<void, Error> encode_response(const M& structure, Version version, int32_t correlation_id, BytesBuffer& out,
                                    std::vector<Gap>* gaps = nullptr) {
  return encode_response(message_of<M>(), static_cast<const void*>(&structure), version, correlation_id, out, gaps);
}

}  // namespace ottla::wire
