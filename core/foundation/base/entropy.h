// The only source of unpredictable bits: ids, nonces and secrets come from here. The node passes in the system's
// entropy. The simulator passes in a seeded one, so that a run repeats byte for byte.
#pragma once

#include <cstdint>
#include <span>

namespace ottla {

class Entropy {
 public:
  virtual ~Entropy() = default;
  virtual void fill(std::span<uint8_t> out) = 0;
};

}  // namespace ottla
