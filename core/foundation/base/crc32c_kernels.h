// All ways to compute CRC32C. crc32c.cc chooses one, and the tests compare them with each other.
//
// A kernel moves the register over bytes; the register is a checksum without its two inversions. Kernels take any size
// and any alignment.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

namespace ottla::crc32c_detail {

using Kernel = uint32_t (*)(uint32_t state, const uint8_t* data, size_t size);

struct NamedKernel {
  const char* name;
  Kernel run;
};

// Works on any CPU: eight tables, eight bytes a step.
uint32_t portable(uint32_t state, const uint8_t* data, size_t size);

// The kernels that this CPU has instructions for, the best one last. Empty if there are none.
std::span<const NamedKernel> hardware_kernels();

// The kernel that crc32c_extend() runs.
NamedKernel chosen_kernel();

}  // namespace ottla::crc32c_detail
