// The delivered records of one partition that are not acknowledged yet. The caller may acknowledge them in any order.
// The offset to commit never passes the first unacknowledged one.
#pragma once

#include <deque>
#include <optional>
#include <set>
#include <span>

#include "core/foundation/model/ids.h"

namespace ottla {

class UnackedRecords {
 public:
  explicit UnackedRecords(Offset from = Offset(0)) : next_(from) {}

  // Records at these offsets were delivered. No other ones lie below `next`.
  void add(std::span<const int64_t> offsets, Offset next);
  // Offsets that were not delivered are ignored: another member may own the partition by now.
  void ack(Offset offset);
  void ack_below(Offset end);
  // Sets the position. Delivered records below it still need their acknowledgement.
  void seek(Offset next);

  [[nodiscard]] bool empty() const { return delivered_.empty(); }
  // The position: the offset of the next record to deliver.
  [[nodiscard]] Offset next() const { return next_; }
  // The first unacknowledged record from this offset on.
  [[nodiscard]] std::optional<Offset> first_from(Offset offset) const;
  // Everything below it is acknowledged.
  [[nodiscard]] Offset committable() const { return delivered_.empty() ? next_ : Offset(delivered_.front()); }

 private:
  void drop_acked_prefix();

  std::deque<int64_t> delivered_;  // from the first unacknowledged one on
  // The offsets in delivered_ that are already acknowledged.
  std::set<int64_t> acked_;
  Offset next_;
};

}  // namespace ottla
