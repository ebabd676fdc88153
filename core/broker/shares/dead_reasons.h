// Keeps the reasons that consumers gave for the dead records of one share-partition, until their dead letters are
// written. The reasons are only in memory, so they are lost when the leader drops its state.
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
// The reasons are keyed by their end offset.
using FailureReasons = std::map<Offset, FailureReason>;

class DeadReasons {
 public:
  // `node_size` is the total size of the reason texts on this node. All DeadReasons objects share it, and it must
  // outlive them.
  explicit DeadReasons(size_t& node_size) : node_size_(node_size) {}
  ~DeadReasons() { clear(); }
  DeadReasons(const DeadReasons&) = delete;
  DeadReasons& operator=(const DeadReasons&) = delete;

  // Keeps the reason for those of its records that are dead. If a memory limit is reached, the text is dropped, and
  // only the fact that there was a reason is kept.
  void keep(const SharePartition& state, const FailureReason& reason);
  // Forgets the reasons of records that are no longer dead.
  void prune(const SharePartition& state);
  void clear();
  // Returns the consumers' reasons, plus the leader's own for records whose lock expired or whose session ended in the
  // last attempt.
  [[nodiscard]] FailureReasons for_letters(const SharePartition& state) const;

 private:
  void add(FailureReason reason);

  size_t& node_size_;
  size_t size_ = 0;
  // An empty text means that there was no memory to keep the reason.
  FailureReasons reasons_;
};

}  // namespace ottla
