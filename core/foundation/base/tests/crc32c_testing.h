// Reference implementations of CRC32C and a stopwatch, to check and measure the kernels.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/foundation/base/crc32c_kernels.h"

namespace ottla::crc32c_detail {

// Computes one bit at a time, straight from the definition.
uint32_t bitwise(uint32_t state, const uint8_t* data, size_t size);

// The plain loop over SSE4.2's instruction that most programs use. Absent if the CPU lacks it.
std::optional<Kernel> one_stream_sse42();

// The best bytes per nanosecond (GB/s) of `rounds` runs over one buffer of `size` bytes. Each run takes some ten
// microseconds of this thread's processor time, so waiting for a CPU does not count. The best of many short runs is one
// whose caches nobody disturbed.
double best_speed(Kernel kernel, const uint8_t* data, size_t size, int rounds);

}  // namespace ottla::crc32c_detail
