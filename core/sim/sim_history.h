// What a simulated disk was asked to do: counts of all operations, the last ones in full, and a hash of all of them.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/io/io_error.h"
#include "core/sim/trace_hash.h"

namespace ottla::sim {

// Counts of operations, failed ones included. Unlike times they are the same in every run, so tests set budgets by
// them.
struct SimCounters {
  std::array<uint64_t, kIoOperationCount> operations{};
  uint64_t bytes_read = 0;
  uint64_t bytes_written = 0;
  uint64_t failures = 0;
  uint64_t files_of_sync_all = 0;  // the dirty ones that it wrote

  [[nodiscard]] uint64_t of(IoOperation operation) const { return operations[static_cast<size_t>(operation)]; }
};

class SimHistory {
 public:
  explicit SimHistory(size_t entries_max) : entries_max_(entries_max) {}

  // `position` and `size` are 0 for operations that have none.
  void begin(IoOperation operation, std::string_view path, int64_t position, int64_t size);
  // The last operation has failed.
  void fail(IoError::Code code);
  // Notes an event that no caller asked for, such as a crash.
  void record_event(std::string_view what);

  [[nodiscard]] const SimCounters& counters() const { return counters_; }
  SimCounters& counters() { return counters_; }
  [[nodiscard]] uint64_t trace_hash() const { return hash_.value(); }
  // One line for each operation, the oldest first: "184 write t-0/0.log 4096+512" and "185 sync t-0/0.log: input/output
  // error".
  [[nodiscard]] std::string text() const;

 private:
  struct Entry {
    uint64_t number = 0;
    IoOperation operation = IoOperation::none;  // none for a note
    std::string path;
    int64_t position = 0;
    int64_t size = 0;
    std::optional<IoError::Code> failed;
  };
  Entry& next_entry();

  size_t entries_max_;
  std::vector<Entry> entries_;  // a ring once it is full; its strings are reused
  // The number of entries that were ever added.
  uint64_t number_ = 0;
  SimCounters counters_;
  TraceHash hash_;
};

}  // namespace ottla::sim
