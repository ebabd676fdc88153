// CRC32C with the instructions of 64-bit ARM. Every server's CPU has them, but the architecture's first version did
// not. One stream is enough: the instruction takes 8 bytes and gives its result after two cycles.

#include "core/foundation/base/crc32c_kernels.h"

#if defined(__aarch64__)

#include <arm_acle.h>
#ifdef __linux__
#include <asm/hwcap.h>
#include <sys/auxv.h>
#endif

#include <array>
#include <cstring>

namespace ottla::crc32c_detail {
namespace {

__attribute__((target("+crc"))) uint32_t one_stream(uint32_t state, const uint8_t* data, size_t size) {
  for (; size >= 8; data += 8, size -= 8) {
    uint64_t word = 0;
    std::memcpy(&word, data, sizeof word);
    state = __crc32cd(state, word);
  }
  for (; size > 0; ++data, --size) state = __crc32cb(state, *data);
  return state;
}

constexpr std::array<NamedKernel, 1> kKernels = {{{"one-stream", one_stream}}};

}  // namespace

std::span<const NamedKernel> hardware_kernels() {
#ifdef __linux__
  return std::span(kKernels).first((getauxval(AT_HWCAP) & HWCAP_CRC32) != 0 ? 1 : 0);
#else
  return kKernels;  // every Mac has them
#endif
}

}  // namespace ottla::crc32c_detail

#endif
