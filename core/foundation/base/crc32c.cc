#include "core/foundation/base/crc32c.h"

#include "core/foundation/base/crc32c_kernels.h"
#include "core/foundation/base/crc32c_polynomial.h"

namespace ottla {
namespace {

// Entry i moves a register over i * kStep zero bytes.
template <uint64_t kStep>
constexpr std::array<uint32_t, 256> kOverBytes = [] {
  std::array<uint32_t, 256> factors{};
  for (size_t i = 0; i < factors.size(); ++i) factors[i] = crc32c_detail::x_power(i * kStep * 8);
  return factors;
}();

}  // namespace

crc32c_detail::NamedKernel crc32c_detail::chosen_kernel() {
  const std::span<const NamedKernel> kernels = hardware_kernels();
  return kernels.empty() ? NamedKernel{"portable", portable} : kernels.back();
}

uint32_t crc32c_extend(uint32_t crc, BytesView bytes) {
  // Chosen at the first call and never changed: a CPU keeps its instructions while a program runs.
  static const crc32c_detail::Kernel kernel = crc32c_detail::chosen_kernel().run;
  return ~kernel(~crc, bytes.data(), bytes.size());
}

uint32_t crc32c_combine(uint32_t crc_a, uint32_t crc_b, uint64_t size_b) {
  OTTLA_ASSERT(size_b <= UINT64_MAX / 8, size_b);
  // A checksum is the register inverted before and after. Both inversions cancel out of this sum.
  // The log does this for every batch, so the factors for the two lowest bytes of the size stand in tables.
  using crc32c_detail::times;
  uint32_t moved = times(crc_a, kOverBytes<1>[size_b & 0xff]);
  if (size_b > 0xff) moved = times(moved, kOverBytes<256>[size_b >> 8 & 0xff]);
  if (size_b > 0xffff) moved = times(moved, crc32c_detail::x_power((size_b >> 16 << 16) * 8));
  return moved ^ crc_b;
}

}  // namespace ottla
