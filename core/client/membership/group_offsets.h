// The offsets up to which a group has read, as its coordinator knows them.
#pragma once

#include <functional>
#include <vector>

#include "core/client/membership/membership.h"

namespace ottla {

class GroupOffsets {
 public:
  GroupOffsets(CoordinatorClient& coordinator, const Membership& membership)
      : coordinator_(coordinator), membership_(membership) {}
  GroupOffsets(const GroupOffsets&) = delete;
  GroupOffsets& operator=(const GroupOffsets&) = delete;

  // Writes offsets down in the member's name. Repeats that until it is done, refused, or `timeout` is over. It ends
  // when the group has gone on without the member: the partitions may belong to others, who have committed more.
  void commit(const MemberOffsets& offsets, Duration timeout, const std::function<void(ErrorCode)>& done);
  // Partitions for which nothing is committed are missing in the answer.
  void fetch(const MemberPartitions& partitions, Duration timeout,
             const std::function<void(ErrorCode, const MemberOffsets&)>& done);

  void tick();
  [[nodiscard]] Instant next_deadline() const;

 private:
  struct Retry {
    Instant at;
    std::function<void()> run;
  };
  bool retry_later(Instant deadline, std::function<void()> again);

  CoordinatorClient& coordinator_;
  const Membership& membership_;
  std::vector<Retry> retries_;
};

}  // namespace ottla
