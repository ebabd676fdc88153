#include "core/foundation/base/keyed_hash.h"

#include <sys/random.h>

#include <bit>

namespace ottla {
namespace {

uint64_t load_le(const uint8_t* from, size_t size) {
  uint64_t word = 0;
  for (size_t i = 0; i < size; ++i) word |= uint64_t{from[i]} << (8 * i);
  return word;
}

struct SipState {
  uint64_t v0, v1, v2, v3;

  void rounds(int count) {
    for (; count > 0; --count) {
      v0 += v1;
      v2 += v3;
      v1 = std::rotl(v1, 13) ^ v0;
      v3 = std::rotl(v3, 16) ^ v2;
      v0 = std::rotl(v0, 32);
      v2 += v1;
      v0 += v3;
      v1 = std::rotl(v1, 17) ^ v2;
      v3 = std::rotl(v3, 21) ^ v0;
      v2 = std::rotl(v2, 32);
    }
  }
  void take(uint64_t word) {
    v3 ^= word;
    rounds(2);
    v0 ^= word;
  }
  [[nodiscard]] uint64_t mixed() const { return v0 ^ v1 ^ v2 ^ v3; }
};

}  // namespace

KeyHash hash_key(BytesView key, const HashSecret& secret) {
  SipState state{secret[0] ^ 0x736f6d6570736575, secret[1] ^ 0x646f72616e646f6d ^ 0xee, secret[0] ^ 0x6c7967656e657261,
                 secret[1] ^ 0x7465646279746573};
  const size_t whole = key.size() / 8 * 8;
  for (size_t at = 0; at < whole; at += 8) state.take(load_le(key.data() + at, 8));
  state.take(load_le(key.data() + whole, key.size() - whole) | uint64_t{key.size() & 0xff} << 56);
  KeyHash hash;
  state.v2 ^= 0xee;
  state.rounds(4);
  hash.low = state.mixed();
  state.v1 ^= 0xdd;
  state.rounds(4);
  hash.high = state.mixed();
  return hash;
}

const HashSecret& process_hash_secret() {
  static const HashSecret secret = [] {
    HashSecret drawn{};
    const int status = getentropy(drawn.data(), sizeof drawn);
    OTTLA_ASSERT(status == 0);
    return drawn;
  }();
  return secret;
}

}  // namespace ottla
