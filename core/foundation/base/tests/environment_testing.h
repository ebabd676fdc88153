// The environment variables that tests read. `make sim` and the mutants set them.
#pragma once

#include <cstdint>
#include <cstdlib>

namespace ottla {

inline uint64_t from_environment(const char* name, uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

// The seeds of a random test.
inline uint64_t first_seed() { return from_environment("OTTLA_FIRST_SEED", 1); }
inline uint64_t seed_count(uint64_t usual) { return from_environment("OTTLA_SEEDS", usual); }

// Whether a test rewrites its generated page or golden file.
inline bool updates_files() { return from_environment("OTTLA_UPDATE", 0) != 0; }

}  // namespace ottla
