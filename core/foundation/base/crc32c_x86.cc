// CRC32C with the instructions of x86. Each function is compiled for the instructions it names, and runs only on a CPU
// that has them; the rest of the program needs no more than the baseline. The compiler works out all constants.
//
// Two ideas make it fast. CRC32 (SSE4.2) takes 8 bytes but needs 3 cycles for its result, so three independent streams
// run at once. Carry-less multiplication folds: a block of 16 bytes times x^(8d) modulo the polynomial may be added to
// the block d bytes further on without changing the checksum. So a few accumulators run over the data, and are folded
// into one at the end. Wider registers do the same to 2 or 4 blocks at once.

#include "core/foundation/base/crc32c_kernels.h"

#if defined(__x86_64__)

// GCC 12's own header leaves an unused register without a value, and GCC 12 warns about it (its bug 105593).
#if !defined(__clang__)
#pragma GCC diagnostic ignored "-Wmaybe-uninitialized"
#endif
#include <cpuid.h>
#include <immintrin.h>

#include <array>
#include <cstring>

#include "core/foundation/base/crc32c_polynomial.h"

// The SSE4.2 of some compilers does not include CRC32.
#define OTTLA_INLINE  __attribute__((always_inline)) inline
#define OTTLA_SSE42   __attribute__((target("sse4.2,crc32")))
#define OTTLA_PCLMUL  __attribute__((target("sse4.2,crc32,pclmul")))
#define OTTLA_VPCLMUL __attribute__((target("sse4.2,crc32,pclmul,avx2,vpclmulqdq")))
#define OTTLA_AVX512  __attribute__((target("sse4.2,crc32,pclmul,avx512f,vpclmulqdq")))

namespace ottla::crc32c_detail {
namespace {

template <class T>
OTTLA_INLINE T load(const uint8_t* from) {
  T value;
  std::memcpy(&value, from, sizeof value);
  return value;
}

// One stream, for data too small for anything else and for what the others leave over.
OTTLA_SSE42 OTTLA_INLINE uint32_t one_stream(uint32_t state, const uint8_t* data, size_t size) {
  uint64_t wide = state;
  for (; size >= 8; data += 8, size -= 8) wide = _mm_crc32_u64(wide, load<uint64_t>(data));
  state = static_cast<uint32_t>(wide);
  if ((size & 4) != 0) {
    state = _mm_crc32_u32(state, load<uint32_t>(data));
    data += 4;
  }
  if ((size & 2) != 0) {
    state = _mm_crc32_u16(state, load<uint16_t>(data));
    data += 2;
  }
  if ((size & 1) != 0) state = _mm_crc32_u8(state, *data);
  return state;
}

// ---- Three streams over neighbouring lanes of kLane bytes. They are joined by a multiplication, or by tables without
// one.

// The register `state` moved over kSize zero bytes, as 8 bytes that CRC32 turns into it. In this order of bits, CRC32
// takes a product of two numbers to be one x higher than it is, and itself multiplies by x^32.
template <size_t kSize>
OTTLA_PCLMUL OTTLA_INLINE uint64_t moved(uint64_t state) {
  constexpr uint32_t kPower = x_power(8 * kSize - 33);
  const __m128i product = _mm_clmulepi64_si128(_mm_cvtsi64_si128(static_cast<int64_t>(state)),
                                               _mm_cvtsi64_si128(static_cast<int64_t>(kPower)), 0);
  return static_cast<uint64_t>(_mm_cvtsi128_si64(product));
}

template <size_t kLane>
struct Streams {
  uint64_t a;
  uint64_t b = 0;
  uint64_t c = 0;

  OTTLA_SSE42 OTTLA_INLINE void take_word(const uint8_t* from) {
    a = _mm_crc32_u64(a, load<uint64_t>(from));
    b = _mm_crc32_u64(b, load<uint64_t>(from + kLane));
    c = _mm_crc32_u64(c, load<uint64_t>(from + 2 * kLane));
  }
  template <size_t kCount>
  OTTLA_SSE42 OTTLA_INLINE void take_words(const uint8_t* from) {
    take_word(from);
    if constexpr (kCount > 1) take_words<kCount - 1>(from + 8);
  }
  OTTLA_PCLMUL OTTLA_INLINE uint32_t join() const {
    return static_cast<uint32_t>(_mm_crc32_u64(0, moved<2 * kLane>(a) ^ moved<kLane>(b)) ^ c);
  }
  // Like join(), for when kMore bytes follow the lanes. `more` is the CRC register of those bytes, started from zero.
  template <size_t kMore>
  OTTLA_PCLMUL OTTLA_INLINE uint32_t join(uint32_t more) const {
    return static_cast<uint32_t>(
        _mm_crc32_u64(0, moved<2 * kLane + kMore>(a) ^ moved<kLane + kMore>(b) ^ moved<kMore>(c)) ^ more);
  }
};

template <size_t kLane>
OTTLA_PCLMUL OTTLA_INLINE uint32_t three_lanes(uint32_t state, const uint8_t* data) {
  Streams<kLane> streams{state};
  for (size_t i = 0; i < kLane; i += 8) streams.take_word(data + i);
  return streams.join();
}

template <size_t kLane>
OTTLA_PCLMUL OTTLA_INLINE uint32_t three_lanes_while_they_fit(uint32_t state, const uint8_t*& data, size_t& size) {
  for (; size >= 3 * kLane; data += 3 * kLane, size -= 3 * kLane) state = three_lanes<kLane>(state, data);
  return state;
}

OTTLA_PCLMUL uint32_t three_way(uint32_t state, const uint8_t* data, size_t size) {
  state = three_lanes_while_they_fit<4096>(state, data, size);
  state = three_lanes_while_they_fit<512>(state, data, size);
  state = three_lanes_while_they_fit<64>(state, data, size);
  return one_stream(state, data, size);
}

// For each byte of a register, first to last: its value after the register has moved over kSize zero bytes.
using MoveTables = std::array<std::array<uint32_t, 256>, 4>;
template <size_t kSize>
inline constexpr MoveTables kMoveTables = [] {
  MoveTables tables{};
  for (size_t n = 0; n < tables.size(); ++n) {
    for (uint32_t byte = 0; byte < 256; ++byte) tables[n][byte] = times(byte << 8 * n, x_power(8 * kSize));
  }
  return tables;
}();

template <size_t kSize>
uint32_t moved_by_tables(uint32_t state) {
  const MoveTables& to = kMoveTables<kSize>;
  return to[0][state & 0xff] ^ to[1][state >> 8 & 0xff] ^ to[2][state >> 16 & 0xff] ^ to[3][state >> 24];
}

template <size_t kLane>
OTTLA_SSE42 OTTLA_INLINE uint32_t three_lanes_by_tables(uint32_t state, const uint8_t*& data, size_t& size) {
  for (; size >= 3 * kLane; data += 3 * kLane, size -= 3 * kLane) {
    Streams<kLane> streams{state};
    for (size_t i = 0; i < kLane; i += 8) streams.take_word(data + i);
    const uint32_t a_and_b =
        moved_by_tables<kLane>(static_cast<uint32_t>(streams.a)) ^ static_cast<uint32_t>(streams.b);
    state = moved_by_tables<kLane>(a_and_b) ^ static_cast<uint32_t>(streams.c);
  }
  return state;
}

OTTLA_SSE42 uint32_t three_way_by_tables(uint32_t state, const uint8_t* data, size_t size) {
  state = three_lanes_by_tables<4096>(state, data, size);
  state = three_lanes_by_tables<512>(state, data, size);
  return one_stream(state, data, size);
}

// ---- Folding.

// On less data the accumulators cost more than they save. The widest registers need 256 bytes to be filled.
constexpr size_t kFoldMin = 128;

// The two factors that move a block of 16 bytes on by `distance` bytes. There are two because its first 8 bytes are 64
// bits further from the end than its last 8. Here, too, a product is one x short.
struct Factors {
  alignas(16) std::array<uint64_t, 2> of_halves;
};
constexpr Factors factors(size_t distance) {
  return {{uint64_t{x_power(8 * distance + 63)} << 32, uint64_t{x_power(8 * distance - 1)} << 32}};
}
template <size_t kDistance>
inline constexpr Factors kFactors = factors(kDistance);

template <size_t kDistance>
OTTLA_PCLMUL OTTLA_INLINE __m128i by() {
  return _mm_load_si128(reinterpret_cast<const __m128i*>(kFactors<kDistance>.of_halves.data()));
}
OTTLA_PCLMUL OTTLA_INLINE __m128i load_128(const uint8_t* from) {
  return _mm_loadu_si128(reinterpret_cast<const __m128i*>(from));
}
OTTLA_PCLMUL OTTLA_INLINE __m128i fold(__m128i block, __m128i factors, __m128i onto) {
  const __m128i first = _mm_clmulepi64_si128(block, factors, 0x00);
  const __m128i second = _mm_clmulepi64_si128(block, factors, 0x11);
  return _mm_xor_si128(_mm_xor_si128(first, second), onto);
}

// The register after the bytes that `block` stands for and then the rest of the data.
OTTLA_PCLMUL OTTLA_INLINE uint32_t finish(__m128i block, const uint8_t* data, size_t size) {
  for (; size >= 16; data += 16, size -= 16) block = fold(block, by<16>(), load_128(data));
  const uint64_t state = _mm_crc32_u64(0, static_cast<uint64_t>(_mm_cvtsi128_si64(block)));
  return one_stream(static_cast<uint32_t>(_mm_crc32_u64(state, static_cast<uint64_t>(_mm_extract_epi64(block, 1)))),
                    data, size);
}

OTTLA_PCLMUL OTTLA_INLINE uint32_t finish(__m128i block) { return finish(block, nullptr, 0); }

// Streams and folding keep different parts of the CPU busy. So a block is cut in two, and both run at the same time:
// kSteps x kWords x 24 bytes go to three streams, and the kSteps x 64 bytes behind them to four accumulators.
constexpr size_t kSteps = 16;
constexpr size_t kWords = 6;
constexpr size_t kLane = kSteps * kWords * 8;
constexpr size_t kBlock128 = 3 * kLane + kSteps * 64;

OTTLA_PCLMUL OTTLA_INLINE uint32_t block_128(uint32_t state, const uint8_t* data) {
  Streams<kLane> streams{state};
  const uint8_t* folded = data + 3 * kLane;
  __m128i a = _mm_setzero_si128();
  __m128i b = a;
  __m128i c = a;
  __m128i d = a;
  for (size_t step = 0; step < kSteps; ++step, data += kWords * 8, folded += 64) {
    a = fold(a, by<64>(), load_128(folded));
    b = fold(b, by<64>(), load_128(folded + 16));
    c = fold(c, by<64>(), load_128(folded + 32));
    d = fold(d, by<64>(), load_128(folded + 48));
    streams.take_words<kWords>(data);
  }
  return streams.join<kSteps * 64>(finish(fold(a, by<48>(), fold(b, by<32>(), fold(c, by<16>(), d)))));
}

OTTLA_PCLMUL uint32_t pclmul_128(uint32_t state, const uint8_t* data, size_t size) {
  for (; size >= kBlock128; data += kBlock128, size -= kBlock128) state = block_128(state, data);
  return three_way(state, data, size);
}

template <size_t kDistance>
OTTLA_VPCLMUL OTTLA_INLINE __m256i by_256() {
  return _mm256_broadcastsi128_si256(by<kDistance>());
}
OTTLA_VPCLMUL OTTLA_INLINE __m256i load_256(const uint8_t* from) {
  return _mm256_loadu_si256(reinterpret_cast<const __m256i*>(from));
}
OTTLA_VPCLMUL OTTLA_INLINE __m256i fold(__m256i blocks, __m256i factors, __m256i onto) {
  const __m256i first = _mm256_clmulepi64_epi128(blocks, factors, 0x00);
  const __m256i second = _mm256_clmulepi64_epi128(blocks, factors, 0x11);
  return _mm256_xor_si256(_mm256_xor_si256(first, second), onto);
}

OTTLA_VPCLMUL OTTLA_INLINE __m128i fold_halves(__m256i blocks) {
  return fold(_mm256_castsi256_si128(blocks), by<16>(), _mm256_extracti128_si256(blocks, 1));
}

constexpr size_t kBlock256 = 3 * kLane + kSteps * 128;

// Like block_128, but folds 128 bytes a step.
OTTLA_VPCLMUL OTTLA_INLINE uint32_t block_256(uint32_t state, const uint8_t* data) {
  Streams<kLane> streams{state};
  const uint8_t* folded = data + 3 * kLane;
  __m256i a = _mm256_setzero_si256();
  __m256i b = a;
  __m256i c = a;
  __m256i d = a;
  for (size_t step = 0; step < kSteps; ++step, data += kWords * 8, folded += 128) {
    a = fold(a, by_256<128>(), load_256(folded));
    b = fold(b, by_256<128>(), load_256(folded + 32));
    c = fold(c, by_256<128>(), load_256(folded + 64));
    d = fold(d, by_256<128>(), load_256(folded + 96));
    streams.take_words<kWords>(data);
  }
  a = fold(a, by_256<96>(), fold(b, by_256<64>(), fold(c, by_256<32>(), d)));
  return streams.join<kSteps * 128>(finish(fold_halves(a)));
}

OTTLA_VPCLMUL uint32_t vpclmul_256(uint32_t state, const uint8_t* data, size_t size) {
  for (; size >= kBlock256; data += kBlock256, size -= kBlock256) state = block_256(state, data);
  if (size < kFoldMin) return one_stream(state, data, size);
  __m256i a = _mm256_xor_si256(load_256(data), _mm256_zextsi128_si256(_mm_cvtsi32_si128(static_cast<int>(state))));
  __m256i b = load_256(data + 32);
  __m256i c = load_256(data + 64);
  __m256i d = load_256(data + 96);
  for (data += 128, size -= 128; size >= 128; data += 128, size -= 128) {
    a = fold(a, by_256<128>(), load_256(data));
    b = fold(b, by_256<128>(), load_256(data + 32));
    c = fold(c, by_256<128>(), load_256(data + 64));
    d = fold(d, by_256<128>(), load_256(data + 96));
  }
  a = fold(a, by_256<96>(), fold(b, by_256<64>(), fold(c, by_256<32>(), d)));
  for (; size >= 32; data += 32, size -= 32) a = fold(a, by_256<32>(), load_256(data));
  return finish(fold_halves(a), data, size);
}

template <size_t kDistance>
OTTLA_AVX512 OTTLA_INLINE __m512i by_512() {
  return _mm512_broadcast_i32x4(by<kDistance>());
}
OTTLA_AVX512 OTTLA_INLINE __m512i load_512(const uint8_t* from) { return _mm512_loadu_si512(from); }
OTTLA_AVX512 OTTLA_INLINE __m512i fold(__m512i blocks, __m512i factors, __m512i onto) {
  const __m512i first = _mm512_clmulepi64_epi128(blocks, factors, 0x00);
  const __m512i second = _mm512_clmulepi64_epi128(blocks, factors, 0x11);
  return _mm512_ternarylogic_epi64(first, second, onto, 0x96);  // the exclusive or of all three
}

OTTLA_AVX512 uint32_t vpclmul_512(uint32_t state, const uint8_t* data, size_t size) {
  if (size < 256) return vpclmul_256(state, data, size);
  __m512i a = _mm512_xor_si512(load_512(data), _mm512_zextsi128_si512(_mm_cvtsi32_si128(static_cast<int>(state))));
  __m512i b = load_512(data + 64);
  __m512i c = load_512(data + 128);
  __m512i d = load_512(data + 192);
  for (data += 256, size -= 256; size >= 256; data += 256, size -= 256) {
    a = fold(a, by_512<256>(), load_512(data));
    b = fold(b, by_512<256>(), load_512(data + 64));
    c = fold(c, by_512<256>(), load_512(data + 128));
    d = fold(d, by_512<256>(), load_512(data + 192));
  }
  a = fold(a, by_512<192>(), fold(b, by_512<128>(), fold(c, by_512<64>(), d)));
  for (; size >= 64; data += 64, size -= 64) a = fold(a, by_512<64>(), load_512(data));
  const __m128i first = fold(_mm512_castsi512_si128(a), by<48>(), _mm512_extracti32x4_epi32(a, 3));
  const __m128i second = fold(_mm512_extracti32x4_epi32(a, 1), by<32>(), first);
  return finish(fold(_mm512_extracti32x4_epi32(a, 2), by<16>(), second), data, size);
}

// What the CPU supports and the operating system allows. __builtin_cpu_supports depends on the compiler's run-time
// library, and that of Zig reports no feature at all.
struct Instructions {
  bool sse42 = false, pclmul = false, avx2 = false, vpclmul = false, avx512f = false;
};

// The registers that survive when the system switches to another thread.
__attribute__((target("xsave"))) uint64_t saved_registers() { return _xgetbv(0); }

Instructions instructions() {
  uint32_t a = 0, b = 0, c = 0, d = 0;
  if (__get_cpuid(1, &a, &b, &c, &d) == 0) return {};
  Instructions found{.sse42 = (c & bit_SSE4_2) != 0, .pclmul = (c & bit_PCLMUL) != 0};
  if ((c & bit_OSXSAVE) == 0) return found;
  const uint64_t saved = saved_registers();
  constexpr uint64_t kYmm = 0x06, kZmm = 0xe6;
  if ((saved & kYmm) != kYmm || __get_cpuid_count(7, 0, &a, &b, &c, &d) == 0) return found;
  found.avx2 = (b & bit_AVX2) != 0;
  found.vpclmul = (c & bit_VPCLMULQDQ) != 0;
  found.avx512f = (b & bit_AVX512F) != 0 && (saved & kZmm) == kZmm;
  return found;
}

constexpr std::array<NamedKernel, 5> kKernels = {{{"three-way-tables", three_way_by_tables},
                                                  {"three-way", three_way},
                                                  {"pclmul-128", pclmul_128},
                                                  {"vpclmul-256", vpclmul_256},
                                                  {"vpclmul-512", vpclmul_512}}};

}  // namespace

std::span<const NamedKernel> hardware_kernels() {
  // A CPU that has the instructions of one row also has those of the rows before it, so the result is the start of the
  // table.
  const Instructions cpu = instructions();
  size_t count = 0;
  if (cpu.sse42) count = 1;
  if (count == 1 && cpu.pclmul) count = 3;
  if (count == 3 && cpu.avx2 && cpu.vpclmul) count = 4;
  if (count == 4 && cpu.avx512f) count = 5;
  return std::span(kKernels).first(count);
}

}  // namespace ottla::crc32c_detail

#elif !defined(__aarch64__)

namespace ottla::crc32c_detail {
std::span<const NamedKernel> hardware_kernels() { return {}; }
}  // namespace ottla::crc32c_detail

#endif
