// The random bits of the system.
#pragma once

#include "core/foundation/base/entropy.h"

namespace ottla {

// Any thread may use it. It waits only if the machine has just booted and has no random bits yet. It asserts if the
// system refuses, because ids that repeat would be worse than no process.
class PosixEntropy final : public Entropy {
 public:
  void fill(std::span<uint8_t> out) override;
};

}  // namespace ottla
