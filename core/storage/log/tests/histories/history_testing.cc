#include "core/storage/log/tests/histories/history_testing.h"

#include <algorithm>
#include <array>

#include "core/foundation/base/prng.h"
#include "core/storage/log/tests/histories/run_testing.h"

namespace ottla::log_testing {

namespace {

constexpr std::string_view kOperationNames[] = {
#define OTTLA_OPERATION(name, weight) #name,
#include "core/storage/log/tests/histories/operations_testing.inc"
#undef OTTLA_OPERATION
};
constexpr uint32_t kOperationWeights[] = {
#define OTTLA_OPERATION(name, weight) weight,
#include "core/storage/log/tests/histories/operations_testing.inc"
#undef OTTLA_OPERATION
};
// Two failures count as the same if this many of their first letters are equal.
constexpr size_t kSamePrefixSize = 14;
constexpr size_t kOperationKindCount = std::size(kOperationNames);

}  // namespace

std::string_view text(OperationKind kind) { return kOperationNames[static_cast<size_t>(kind)]; }

// Each history prefers some operations and leaves out others. On average weights, a bug that needs many truncations and
// no retention, or the reverse, would hardly ever show.
History History::random(uint64_t seed, size_t operation_count) {
  History history{.seed = seed, .operations = {}};
  Prng prng(seed ^ 0x5eed'0f'1061);
  std::array<uint32_t, kOperationKindCount> weights;
  uint32_t sum = 0;
  for (size_t kind = 0; kind < kOperationKindCount; ++kind) {
    constexpr uint32_t kBias[] = {0, 1, 2, 2, 2, 6};
    weights[kind] = kOperationWeights[kind] * kBias[prng.below(std::size(kBias))];
    const bool always = kind <= static_cast<size_t>(OperationKind::append_replicated) ||
                        kind == static_cast<size_t>(OperationKind::compact);
    if (always) weights[kind] += kOperationWeights[kind];
    sum += weights[kind];
  }
  history.operations.reserve(operation_count + 1);
  while (history.operations.size() < operation_count) {
    uint64_t drawn = prng.below(sum);
    size_t kind = 0;
    while (drawn >= weights[kind]) drawn -= weights[kind++];
    const uint64_t numbers = prng.next();
    history.operations.push_back(
        {static_cast<OperationKind>(kind), static_cast<uint32_t>(numbers), static_cast<uint32_t>(numbers >> 32)});
  }
  // Bytes are damaged only at the end, because a partition that is quarantined for it can do nothing more.
  if (prng.chance(1, 3))
    history.operations.push_back(
        {OperationKind::bit_rot, static_cast<uint32_t>(prng.next()), static_cast<uint32_t>(prng.next())});
  return history;
}

std::string History::text() const {
  std::string code = "  const History history{.seed = " + std::to_string(seed) + ", .operations = {\n";
  for (const Operation& operation : operations) {
    code += "    {OperationKind::" + std::string(log_testing::text(operation.kind)) + ", " +
            std::to_string(operation.a) + "u, " + std::to_string(operation.b) + "u},\n";
  }
  return code + "  }};\n  Marks marks;\n  EXPECT_EQ(run(history, marks).violation, \"\");\n";
}

void Outcome::add(const Outcome& other) {
  for (const auto count :
       {&Outcome::operations_done, &Outcome::crashes, &Outcome::crashes_in_recovery, &Outcome::kills, &Outcome::stops,
        &Outcome::unloads, &Outcome::appends, &Outcome::reads, &Outcome::truncations, &Outcome::compactions,
        &Outcome::crashes_in_compaction, &Outcome::faults, &Outcome::damaged_files, &Outcome::quarantined}) {
    this->*count += other.*count;
  }
}

std::string Outcome::text() const {
  const auto counted = [](uint64_t count, const char* what) { return std::to_string(count) + " " + what; };
  return counted(operations_done, "operations, ") + counted(crashes, "crashes, ") +
         counted(crashes_in_recovery, "more during recovery, ") + counted(kills, "kills, ") +
         counted(stops, "stops, ") + counted(unloads, "unloads, ") + counted(appends, "appends, ") +
         counted(reads, "reads, ") + counted(truncations, "truncations, ") + counted(compactions, "compactions, ") +
         counted(crashes_in_compaction, "crashes during one, ") + counted(faults, "faults, ") +
         counted(damaged_files, "damaged files, ") + counted(quarantined, "quarantined");
}

Outcome run(const History& history, Marks& marks) { return HistoryRun(history, marks).run(); }

History shrink(const History& history, size_t runs_max) {
  History shortest = history;
  Marks marks;
  const Outcome first = run(history, marks);
  shortest.operations.resize(std::min<size_t>(first.operations_done, shortest.operations.size()));
  size_t runs = 1;
  for (size_t part = std::max<size_t>(shortest.operations.size() / 2, 1);; part = (part + 1) / 2) {
    bool left_out = false;
    for (size_t from = 0; from < shortest.operations.size() && runs < runs_max;) {
      History candidate = shortest;
      const auto start = candidate.operations.begin() + static_cast<std::ptrdiff_t>(from);
      const size_t count = std::min(part, candidate.operations.size() - from);
      candidate.operations.erase(start, start + static_cast<std::ptrdiff_t>(count));
      ++runs;
      const std::string violation = run(candidate, marks).violation;
      if (violation.empty() || violation.substr(0, kSamePrefixSize) != first.violation.substr(0, kSamePrefixSize)) {
        from += part;
      } else {
        shortest = std::move(candidate);
        left_out = true;
      }
    }
    if (runs >= runs_max || (part == 1 && !left_out)) return shortest;
  }
}

}  // namespace ottla::log_testing
