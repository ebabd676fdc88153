#include "core/foundation/base/sha2.h"

#include <algorithm>
#include <bit>

#include "core/foundation/base/endian.h"

namespace ottla {
namespace {

// The first 64 bits of the fractional parts of the cube roots of the first 80 primes, and of the square roots of the
// first 8. SHA-256 uses the upper halves.
constexpr uint64_t kCubeRoots[] = {
    0x428a2f98d728ae22, 0x7137449123ef65cd, 0xb5c0fbcfec4d3b2f, 0xe9b5dba58189dbbc, 0x3956c25bf348b538,
    0x59f111f1b605d019, 0x923f82a4af194f9b, 0xab1c5ed5da6d8118, 0xd807aa98a3030242, 0x12835b0145706fbe,
    0x243185be4ee4b28c, 0x550c7dc3d5ffb4e2, 0x72be5d74f27b896f, 0x80deb1fe3b1696b1, 0x9bdc06a725c71235,
    0xc19bf174cf692694, 0xe49b69c19ef14ad2, 0xefbe4786384f25e3, 0x0fc19dc68b8cd5b5, 0x240ca1cc77ac9c65,
    0x2de92c6f592b0275, 0x4a7484aa6ea6e483, 0x5cb0a9dcbd41fbd4, 0x76f988da831153b5, 0x983e5152ee66dfab,
    0xa831c66d2db43210, 0xb00327c898fb213f, 0xbf597fc7beef0ee4, 0xc6e00bf33da88fc2, 0xd5a79147930aa725,
    0x06ca6351e003826f, 0x142929670a0e6e70, 0x27b70a8546d22ffc, 0x2e1b21385c26c926, 0x4d2c6dfc5ac42aed,
    0x53380d139d95b3df, 0x650a73548baf63de, 0x766a0abb3c77b2a8, 0x81c2c92e47edaee6, 0x92722c851482353b,
    0xa2bfe8a14cf10364, 0xa81a664bbc423001, 0xc24b8b70d0f89791, 0xc76c51a30654be30, 0xd192e819d6ef5218,
    0xd69906245565a910, 0xf40e35855771202a, 0x106aa07032bbd1b8, 0x19a4c116b8d2d0c8, 0x1e376c085141ab53,
    0x2748774cdf8eeb99, 0x34b0bcb5e19b48a8, 0x391c0cb3c5c95a63, 0x4ed8aa4ae3418acb, 0x5b9cca4f7763e373,
    0x682e6ff3d6b2b8a3, 0x748f82ee5defb2fc, 0x78a5636f43172f60, 0x84c87814a1f0ab72, 0x8cc702081a6439ec,
    0x90befffa23631e28, 0xa4506cebde82bde9, 0xbef9a3f7b2c67915, 0xc67178f2e372532b, 0xca273eceea26619c,
    0xd186b8c721c0c207, 0xeada7dd6cde0eb1e, 0xf57d4f7fee6ed178, 0x06f067aa72176fba, 0x0a637dc5a2c898a6,
    0x113f9804bef90dae, 0x1b710b35131c471b, 0x28db77f523047d84, 0x32caab7b40c72493, 0x3c9ebe0a15c9bebc,
    0x431d67c49c100d4c, 0x4cc5d4becb3e42b6, 0x597f299cfc657e2a, 0x5fcb6fab3ad6faec, 0x6c44198c4a475817,
};
constexpr uint64_t kSquareRoots[] = {
    0x6a09e667f3bcc908, 0xbb67ae8584caa73b, 0x3c6ef372fe94f82b, 0xa54ff53a5f1d36f1,
    0x510e527fade682d1, 0x9b05688c2b3e6c1f, 0x1f83d9abfb41bd6b, 0x5be0cd19137e2179,
};

// The two functions differ in the size of a word, the number of rounds, and how far bits are moved. In `small`, the
// last number is a shift; all others are rotations.
struct Moves {
  int first, second, third;
};
template <class Word>
struct Parts;
template <>
struct Parts<uint32_t> {
  static constexpr size_t kRounds = 64;
  static constexpr Moves kBigA{2, 13, 22}, kBigE{6, 11, 25}, kSmallOld{7, 18, 3}, kSmallNew{17, 19, 10};
};
template <>
struct Parts<uint64_t> {
  static constexpr size_t kRounds = 80;
  static constexpr Moves kBigA{28, 34, 39}, kBigE{14, 18, 41}, kSmallOld{1, 8, 7}, kSmallNew{19, 61, 6};
};

template <class Word>
constexpr Word upper(uint64_t constant) {
  return static_cast<Word>(constant >> (64 - 8 * sizeof(Word)));
}
template <class Word>
Word big(Word x, const Moves& by) {
  return std::rotr(x, by.first) ^ std::rotr(x, by.second) ^ std::rotr(x, by.third);
}
template <class Word>
Word small(Word x, const Moves& by) {
  return std::rotr(x, by.first) ^ std::rotr(x, by.second) ^ static_cast<Word>(x >> by.third);
}

template <class Word>
class Hasher {
 public:
  static constexpr size_t kBlock = 16 * sizeof(Word);
  static constexpr size_t kSize = 8 * sizeof(Word);

  Hasher() {
    for (size_t i = 0; i < 8; ++i) state_[i] = upper<Word>(kSquareRoots[i]);
  }

  void add(BytesView bytes) {
    total_ += bytes.size();
    while (!bytes.empty()) {
      if (held_ == 0 && bytes.size() >= kBlock) {
        take_block(bytes.data());
        bytes = bytes.from(kBlock);
        continue;
      }
      const size_t part = std::min(bytes.size(), kBlock - held_);
      std::copy_n(bytes.data(), part, block_ + held_);
      held_ += part;
      bytes = bytes.from(part);
      if (held_ < kBlock) continue;
      take_block(block_);
      held_ = 0;
    }
  }

  void finish(uint8_t* out) {
    const uint64_t bits = total_ * 8;
    const uint8_t padding_start = 0x80;
    add({&padding_start, 1});
    if (held_ > kBlock - 2 * sizeof(Word)) {
      std::fill(block_ + held_, block_ + kBlock, uint8_t{0});
      take_block(block_);
      held_ = 0;
    }
    std::fill(block_ + held_, block_ + kBlock, uint8_t{0});
    store_be(block_ + kBlock - sizeof bits, bits);
    take_block(block_);
    for (size_t i = 0; i < 8; ++i) store_be(out + i * sizeof(Word), state_[i]);
  }

 private:
  using P = Parts<Word>;

  void take_block(const uint8_t* block) {
    Word words[16];
    for (size_t i = 0; i < 16; ++i) words[i] = load_be<Word>(block + i * sizeof(Word));
    Word s[8];
    std::copy(state_, state_ + 8, s);
    for (size_t round = 0; round < P::kRounds; round += 8) {
      // Instead of moving all letters by one place after each round, the next round calls them by other names.
      for (size_t i = 0; i < 8; ++i) {
        const auto letter = [&](size_t which) -> Word& { return s[(which + 8 - i) % 8]; };
        const Word chosen = (letter(4) & letter(5)) ^ (~letter(4) & letter(6));
        const Word majority = (letter(0) & letter(1)) ^ (letter(0) & letter(2)) ^ (letter(1) & letter(2));
        letter(7) += big(letter(4), P::kBigE) + chosen + upper<Word>(kCubeRoots[round + i]) + next(words, round + i);
        letter(3) += letter(7);
        letter(7) += big(letter(0), P::kBigA) + majority;
      }
    }
    for (size_t i = 0; i < 8; ++i) state_[i] += s[i];
  }

  static Word next(Word* words, size_t round) {
    Word& word = words[round % 16];
    if (round >= 16) {
      word += small(words[(round + 1) % 16], P::kSmallOld) + words[(round + 9) % 16] +
              small(words[(round + 14) % 16], P::kSmallNew);
    }
    return word;
  }

  Word state_[8];
  uint8_t block_[kBlock];
  size_t held_ = 0;  // bytes of the block
  uint64_t total_ = 0;
};

// HMAC (RFC 2104). Both hashers have taken the key already, so each text costs only itself.
template <class Word>
class Hmac {
 public:
  explicit Hmac(BytesView key) {
    uint8_t block[Hasher<Word>::kBlock] = {};
    if (key.size() > sizeof block) {
      Hasher<Word> hasher;
      hasher.add(key);
      hasher.finish(block);
    } else {
      std::copy(key.begin(), key.end(), block);
    }
    for (uint8_t& byte : block) byte ^= 0x36;
    inner_.add({block, sizeof block});
    for (uint8_t& byte : block) byte ^= 0x36 ^ 0x5c;
    outer_.add({block, sizeof block});
  }

  void of(std::initializer_list<BytesView> text, uint8_t* out) const {
    Hasher<Word> inner = inner_;
    for (const BytesView part : text) inner.add(part);
    inner.finish(out);
    Hasher<Word> outer = outer_;
    outer.add({out, Hasher<Word>::kSize});
    outer.finish(out);
  }

 private:
  Hasher<Word> inner_;
  Hasher<Word> outer_;
};

template <class Word>
void stretch(BytesView password, BytesView salt, int32_t iterations, uint8_t* out) {
  constexpr size_t kSize = Hasher<Word>::kSize;
  constexpr uint8_t kFirstBlock[] = {0, 0, 0, 1};
  const Hmac<Word> hmac(password);
  uint8_t last[kSize];
  hmac.of({salt, {kFirstBlock, sizeof kFirstBlock}}, last);
  std::copy(last, last + kSize, out);
  for (int32_t i = 1; i < iterations; ++i) {
    hmac.of({{last, kSize}}, last);
    for (size_t at = 0; at < kSize; ++at) out[at] ^= last[at];
  }
}

template <class Do>
Digest with_word(Sha2 kind, Do&& act) {
  Digest digest;
  if (kind == Sha2::sha256) {
    digest.size = Hasher<uint32_t>::kSize;
    act(uint32_t(), digest.bytes.data());
  } else {
    digest.size = Hasher<uint64_t>::kSize;
    act(uint64_t(), digest.bytes.data());
  }
  return digest;
}

}  // namespace

Digest sha2(Sha2 kind, BytesView bytes) {
  return with_word(kind, [&]<class Word>(Word, uint8_t* out) {
    Hasher<Word> hasher;
    hasher.add(bytes);
    hasher.finish(out);
  });
}

Digest hmac(Sha2 kind, BytesView key, BytesView text) {
  return with_word(kind, [&]<class Word>(Word, uint8_t* out) { Hmac<Word>(key).of({text}, out); });
}

Digest pbkdf2(Sha2 kind, BytesView password, BytesView salt, int32_t iterations) {
  return with_word(kind, [&]<class Word>(Word, uint8_t* out) { stretch<Word>(password, salt, iterations, out); });
}

bool constant_time_equal(BytesView a, BytesView b) {
  if (a.size() != b.size()) return false;
  uint8_t differs = 0;
  for (size_t i = 0; i < a.size(); ++i) differs = static_cast<uint8_t>(differs | (a[i] ^ b[i]));
  return differs == 0;
}

}  // namespace ottla
