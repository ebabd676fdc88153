// Faults of a simulated disk other than crashes: rules that make chosen operations fail, and how often harmless
// irregularities happen.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/io/io_error.h"

namespace ottla::sim {

// "The third sync of a .log from now on fails with io, and so does every later one."
struct FaultRule {
  IoOperation operation = IoOperation::none;
  uint64_t nth = 1;                  // which operation fails, counted from when the rule was added; 1 is the next
  IoError::Code code = IoError::io;  // what the caller gets
  bool permanent = false;            // later ones fail too
  std::string path_contains{};       // counts only operations on such paths; empty: all. For a rename, `to` counts.
};

class SimFaults {
 public:
  void add(FaultRule rule);
  // Removes all rules.
  void clear() { rules_.clear(); }
  // How many operations have failed because of rules.
  [[nodiscard]] uint64_t hit_count() const { return hit_count_; }

  // Counts the operation for every rule. Returns the error of the first rule that applies, if any.
  std::optional<IoError::Code> check(IoOperation operation, std::string_view path);

 private:
  struct ActiveRule {
    FaultRule rule;
    uint64_t seen = 0;
  };
  std::vector<ActiveRule> rules_;
  uint64_t hit_count_ = 0;
};

// The initial options of a disk. SimDisk has setters for those that tests change later.
struct SimDiskOptions {
  int64_t capacity = int64_t{1} << 40;
  uint32_t files_open_max = 65'536;
  uint32_t would_block_per_mille = 0;  // how often read_cached refuses although the bytes are cached
  uint32_t write_back_per_mille = 30;  // how often the system writes some dirty pages to the medium after a write
  bool may_keep_unsynced = true;       // in a crash; otherwise that loses all that no sync has covered
  size_t history_max = 512;            // operations remembered
  bool ignores_case = false;           // but only make_directory() does
};

}  // namespace ottla::sim
