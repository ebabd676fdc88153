// Hashes that depend on a secret, so that a client cannot choose keys that collide.
#pragma once

#include <array>
#include <concepts>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <tuple>
#include <type_traits>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/uuid.h"

namespace ottla {

using HashSecret = std::array<uint64_t, 2>;

struct KeyHash {
  uint64_t low = 0;
  uint64_t high = 0;

  friend bool operator==(const KeyHash&, const KeyHash&) = default;
};
// SipHash-2-4 with 128 bits.
KeyHash hash_key(BytesView key, const HashSecret& secret);

// Differs from run to run. So it may decide where a table keeps a key, and nothing that can be observed.
const HashSecret& process_hash_secret();

// The hash of tables. It takes numbers, strong ids, texts, UUIDs, pointers, and structs with a member fields() that
// returns std::tie() of such. Texts go through SipHash. A number takes two multiplications, because producer ids are
// looked up for every batch.
class KeyedHash {
 public:
  // Not noexcept: then libstdc++ stores the hash with each key, and does not compute it again.
  template <class K>
  size_t operator()(const K& key) const {
    return static_cast<size_t>(fold(add(secret_[0], key), 0x9e3779b97f4a7c15));
  }

 private:
  static uint64_t fold(uint64_t a, uint64_t b) {
    __extension__ const auto product = static_cast<unsigned __int128>(a) * b;
    return static_cast<uint64_t>(product) ^ static_cast<uint64_t>(product >> 64);
  }

  template <class K>
  [[nodiscard]] uint64_t add(uint64_t state, const K& key) const {
    if constexpr (std::integral<K>) {
      return fold(state ^ static_cast<uint64_t>(key), secret_[1]);
    } else if constexpr (std::convertible_to<K, std::string_view>) {
      const std::string_view text = key;
      return add(state, text.empty() ? 0 : hash_key(BytesView::of(text), secret_).low);
    } else if constexpr (std::same_as<K, Uuid>) {
      uint64_t halves[2];
      std::memcpy(halves, key.bytes.data(), sizeof halves);
      return add(add(state, halves[0]), halves[1]);
    } else if constexpr (requires { key.fields(); }) {
      std::apply([&](const auto&... field) { ((state = this->add(state, field)), ...); }, key.fields());
      return state;
    } else {
      // The std::hash of a strong id or a pointer is just its value.
      return add(state, std::hash<K>()(key));
    }
  }

  HashSecret secret_ = process_hash_secret();
};

}  // namespace ottla
