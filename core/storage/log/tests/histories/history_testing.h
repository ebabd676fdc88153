// Histories: long random runs of one log on a disk that fails, compared with a model that cannot fail
// (model_testing.h).
//
//   const History history = History::random(seed, 200);
//   const Outcome outcome = run(history, marks);
//   if (!outcome.violation.empty()) std::cout << shrink(history, ...).text();
//
// A history is a seed, which decides everything about the world, and a list of operations, which have their own random
// numbers. So any part of the list is a history too, and a failing history is made shorter by leaving out operations.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/storage/log/marks.h"

namespace ottla::log_testing {

// Each is a row of operations_testing.inc.
enum class OperationKind : uint8_t {
#define OTTLA_OPERATION(name, weight) name,
#include "core/storage/log/tests/histories/operations_testing.inc"
#undef OTTLA_OPERATION
};

struct Operation {
  OperationKind kind;
  // Random numbers for its choices: which producer, how many records, how many changes until the power is cut.
  uint32_t a;
  uint32_t b;

  friend bool operator==(const Operation&, const Operation&) = default;
};

struct History {
  uint64_t seed = 0;
  std::vector<Operation> operations;

  static History random(uint64_t seed, size_t operation_count);
  // As code, to be pasted into a test that repeats the history.
  [[nodiscard]] std::string text() const;
};

struct Outcome {
  std::string violation;    // the first invariant violation; empty if there was none
  std::string diagnostics;  // after a violation: the log's lines, and the last disk operations
  uint64_t operations_done = 0;
  uint64_t crashes = 0;
  uint64_t crashes_in_recovery = 0;
  uint64_t kills = 0;
  uint64_t stops = 0;
  uint64_t unloads = 0;
  uint64_t appends = 0;
  uint64_t reads = 0;
  uint64_t truncations = 0;
  uint64_t compactions = 0;  // segments that replaced others
  uint64_t crashes_in_compaction = 0;
  uint64_t faults = 0;  // disk operations that were made to fail
  uint64_t damaged_files = 0;
  uint64_t quarantined = 0;  // because of damage to batches
  uint64_t trace_hash = 0;   // of all disk operations

  void add(const Outcome& other);  // adds up the counts
  [[nodiscard]] std::string text() const;
};

Outcome run(const History& history, Marks& marks);

// Leaves out ever smaller parts of a failing history, and returns the shortest that still violates an invariant. At
// most `runs_max` runs.
History shrink(const History& history, size_t runs_max = 2'000);

std::string_view text(OperationKind kind);

}  // namespace ottla::log_testing
