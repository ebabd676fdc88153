// Commits and fetches a group's offsets: OffsetCommit and OffsetFetch.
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

  // Commits offsets as the member. Retries until success, a non-retriable error, or `timeout`. It stops when the member
  // is fenced: the partitions may belong to others, who have committed later offsets.
  void commit(const MemberOffsets& offsets, Duration timeout, const std::function<void(ErrorCode)>& done);
  // Partitions for which nothing is committed are missing in the response.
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
