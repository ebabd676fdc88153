// The records of one partition that a share consumer has acquired, and its acknowledgements that are still to be sent.
// Both are kept as ranges, so a run of records costs no more than one record.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"

namespace ottla {

class HeldRecords {
 public:
  // The protocol's acknowledge types, and `unstarted`: a release that only Ottla does not count as an attempt.
  enum class Outcome : int8_t { gap = 0, accept = 1, release = 2, reject = 3, renew = 4, unstarted = 5 };

  struct Lock {
    Offset first;
    Offset end;
    Instant acquired_at;
    Instant expires_at;
  };
  struct Acknowledgement {
    Offset first;
    Offset end;
    Outcome outcome;
    // Only a reject or a release has a reason.
    std::string reason{};
  };

  // Replaces older locks on the same offsets.
  void add(const Lock& lock);
  // Both give up the locks in this range, and return how many there were.
  int64_t acknowledge(Offset first, Offset end, Outcome outcome, std::string_view reason = {}) {
    return remove(first, end, &outcome, reason);
  }
  int64_t forget(Offset first, Offset end) { return remove(first, end, nullptr, {}); }
  void renew(Instant expires_at);

  [[nodiscard]] bool contains(Offset offset) const;
  [[nodiscard]] int64_t count() const { return count_; }
  [[nodiscard]] const std::vector<Lock>& locks() const { return locks_; }

  // They ascend and do not overlap, as the protocol requires.
  std::vector<Acknowledgement> take_acknowledgements();

 private:
  int64_t remove(Offset first, Offset end, const Outcome* outcome, std::string_view reason);

  std::vector<Lock> locks_;  // they ascend and do not overlap
  int64_t count_ = 0;
  std::vector<Acknowledgement> acknowledgements_;
};

}  // namespace ottla
