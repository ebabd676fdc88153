// What consumers have said about the dead records of one share-partition, until their letters are written. It is only
// in memory, so a leader that drops its state loses it.
#pragma once

#include <map>
#include <string>

#include "core/coordinators/share/share_partition.h"

namespace ottla {

// Why a consumer has rejected or released records, in its own words.
struct FailureReason {
  Offset first;
  Offset end;
  std::string text;
};
using FailureReasons = std::map<Offset, FailureReason>;  // by their `end`

class DeadReasons {
 public:
  // `node_size` adds up the texts of all objects on the node, and must outlive them.
  explicit DeadReasons(size_t& node_size) : node_size_(node_size) {}
  ~DeadReasons() { clear(); }
  DeadReasons(const DeadReasons&) = delete;
  DeadReasons& operator=(const DeadReasons&) = delete;

  // Keeps the reason for those of its records that are dead. Beyond the limits, it keeps only that there was one.
  void keep(const SharePartition& state, const FailureReason& reason);
  // Forgets the reasons of records that are no longer dead.
  void prune(const SharePartition& state);
  void clear();
  // Adds the leader's own reasons, for records whose consumer has not ended their last attempt.
  [[nodiscard]] FailureReasons for_letters(const SharePartition& state) const;

 private:
  void add(FailureReason reason);

  size_t& node_size_;
  size_t size_ = 0;
  FailureReasons reasons_;  // an empty text was not kept
};

}  // namespace ottla
