// Makes frames that no honest client would send.
#pragma once

#include <string>
#include <string_view>

#include "core/broker/api/served.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/base/prng.h"
#include "core/protocol/wire/frame.h"
#include "core/protocol/wire/registry.h"

namespace ottla {

// A frame with any body.
std::string frame_of(int16_t key, wire::Version version, std::string_view body);
// A frame with a random but valid body.
std::string random_frame(const wire::ApiInfo& api, wire::Version version, Prng& prng);
// The first `size` bytes of the frame, with a matching length prefix.
std::string shortened(const std::string& frame, size_t size);
// The position of the body in such frames.
size_t body_begin(const wire::ApiInfo& api, wire::Version version);
std::string api_versions_frame();
// A Metadata request for no topic, with this many unknown tagged fields.
std::string tagged_frame(uint32_t tags);
// A Produce request for partition 0 of the topic, with one compressed record of `size` zeros.
std::string bomb_frame(const std::string& topic, size_t size);

}  // namespace ottla
