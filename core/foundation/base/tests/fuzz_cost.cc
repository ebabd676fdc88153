// Makes cost a goal of every fuzzer, beside coverage. libFuzzer keeps an input that sets a new counter. There is one for
// each level of processor time and of peak memory, at each size of the input. So the corpus grows towards inputs that
// are small and expensive, until one exceeds the limits of .ci/fuzz.
#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdio>
#include <ctime>

#include "core/foundation/base/tests/alloc_count_testing.h"

namespace {

constexpr size_t kSizeLevels = 8;
constexpr size_t kCostLevels = 128;

[[gnu::used, gnu::section("__libfuzzer_extra_counters")]] uint8_t counters[2][kSizeLevels][kCostLevels];

void note_cost(size_t measure, const char* unit, int64_t cost, size_t input_size) {
  static int64_t highest[2] = {};
  const auto level = static_cast<size_t>(3 * std::log2(static_cast<double>(cost) + 1));
  counters[measure][std::min<size_t>(std::bit_width(input_size) / 2, kSizeLevels - 1)][level] = 1;
  if (cost <= highest[measure]) return;
  highest[measure] = cost;
  std::fprintf(stderr, "highest cost: %lld %s for %zu bytes\n", static_cast<long long>(cost), unit, input_size);
}

}  // namespace

// The linker puts this function between libFuzzer and each fuzzer.
extern "C" int __real_LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);
extern "C" int __wrap_LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const ottla::AllocCount allocations;
  const std::clock_t began = std::clock();
  const int result = __real_LLVMFuzzerTestOneInput(data, size);
  note_cost(0, "ms", (std::clock() - began) / (CLOCKS_PER_SEC / 1000), size);
  note_cost(1, "kB", allocations.peak_size() / 1000, size);
  return result;
}
