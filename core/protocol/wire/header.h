// The headers before a message's body. They are coded by hand because no table fits them: the version of the body
// decides which of two headers a request has, and one field keeps its old form in the new header.
//
//   request   key, version, correlation id, client id with a 16-bit length; then tags if the body is flexible
//   response  correlation id; then tags if the body is flexible. Never tags in ApiVersions, because clients that do not
//             know the version yet must be able to read its response
#pragma once

#include <cstdint>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/result.h"
#include "core/protocol/wire/codec.h"

namespace ottla::wire {

struct RequestHeader {
  int16_t api_key = 0;
  Version api_version = 0;
  int32_t correlation_id = 0;
  Nullable<String> client_id = null;
};

bool request_header_has_tags(int16_t api_key, Version version);
bool response_header_has_tags(int16_t api_key, Version version);

// Reads the header of a request's frame and returns the body. Accepts any key and version, because the caller decides
// how to respond to unknown ones. If the key is unknown, tags may still stand before the body.
Result<BytesView, Error> decode_request_header(BytesView frame, RequestHeader& out);
Result<void, Error> encode_request_header(const RequestHeader& header, BytesBuffer& out);

// `api_key` and `version` are those of the request that this response belongs to.
Result<BytesView, Error> decode_response_header(int16_t api_key, Version version, BytesView frame,
                                                int32_t& correlation_id);
void encode_response_header(int16_t api_key, Version version, int32_t correlation_id, BytesBuffer& out);

}  // namespace ottla::wire
