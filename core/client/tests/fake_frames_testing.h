// How the fakes read requests and write responses.
#pragma once

#include <optional>

#include "core/foundation/model/errors.h"
#include "core/protocol/wire/frame.h"

namespace ottla::client_testing {

template <class M>
Bytes frame_of(const M& response, const wire::RequestHeader& header,
               std::optional<wire::Version> version = std::nullopt) {
  BytesBuffer out;
  const auto done = wire::encode_response(response, version.value_or(header.api_version), header.correlation_id, out);
  OTTLA_ASSERT(done.ok());
  return out.freeze();
}

template <class M>
M read_request(const wire::RequestHeader& header, BytesView body, wire::Arena& arena) {
  M request;
  const auto done = wire::decode(body, header.api_version, arena, request);
  OTTLA_ASSERT(done.ok());
  return request;
}

inline int16_t number(ErrorCode error) { return static_cast<int16_t>(error); }

}  // namespace ottla::client_testing
