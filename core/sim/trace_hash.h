// One number for everything that happened in a run, in order. Tests compare the numbers of two runs with the same seed:
// if anything differed, the numbers differ. (It is no protection against attackers.)
#pragma once

#include <bit>
#include <concepts>
#include <cstdint>
#include <string_view>

#include "core/foundation/base/endian.h"

namespace ottla::sim {

class TraceHash {
 public:
  void add(std::string_view text) {
    mix(text.size());  // so that "ab","c" and "a","bc" differ
    for (; text.size() >= sizeof(uint64_t); text.remove_prefix(sizeof(uint64_t)))
      mix(load_be<uint64_t>(reinterpret_cast<const uint8_t*>(text.data())));
    for (const char c : text) mix(static_cast<uint8_t>(c));
  }
  void add(std::integral auto value) { mix(static_cast<uint64_t>(value)); }
  [[nodiscard]] uint64_t value() const { return hash_; }

 private:
  void mix(uint64_t word) { hash_ = std::rotl((hash_ ^ word) * 0x9e3779b97f4a7c15, 29); }
  uint64_t hash_ = 0xcbf29ce484222325;
};

}  // namespace ottla::sim
