// The records of one partition that the caller has got, and which of them it is done with. It may finish them in any
// order; what may be committed never passes the first one that is not done.
#pragma once

#include <deque>
#include <optional>
#include <set>
#include <span>

#include "core/model/ids.h"

namespace ottla {

class UnackedRecords {
 public:
  explicit UnackedRecords(Offset from = Offset(0)) : next_(from) {}

  // The caller gets records at these offsets. No other ones lie below `next`.
  void add(std::span<const int64_t> offsets, Offset next);
  // Offsets that are not in hand are ignored: another member may have the partition by now.
  void ack(Offset one);
  void ack_below(Offset end);
  // The caller goes on at another place. It still works on what it has got from before that.
  void seek(Offset next);

  [[nodiscard]] bool empty() const { return delivered_.empty(); }
  // Where the records begin that the caller has not got yet.
  [[nodiscard]] Offset next() const { return next_; }
  // Everything below it is done.
  [[nodiscard]] Offset committable() const { return delivered_.empty() ? next_ : Offset(delivered_.front()); }

 private:
  void drop_acked_prefix();

  std::deque<int64_t> delivered_;  // from the first one on that is not done
  std::set<int64_t> acked_;        // of these
  Offset next_;
};

}  // namespace ottla
