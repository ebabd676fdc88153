// The only member of a share group, and its operator. It joins, which creates the group's state, and leaves again. In
// some runs it then resets a partition, while the consumers keep their sessions and locks. It also looks up the lag.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/sim/world/invariants/share_invariants.h"
#include "core/sim/world/workloads/record_clients.h"

namespace ottla::sim {

class ShareAdminClient {
 public:
  // The partitions are those of one topic.
  ShareAdminClient(World& world, Invariants& invariants, ShareInvariants& shares, std::string group,
                   std::vector<TopicPartition> partitions, uint64_t reset_count);

  // It completes the reset that it has begun, and from then on only looks up the lag.
  void quiesce() { quiescing_ = true; }
  // Whether a lookup that was sent after this time found no lag.
  [[nodiscard]] bool is_caught_up(Instant since) const { return caught_up_at_ > since; }

 private:
  struct Reset {
    TopicPartition partition;
    Offset start;
    Instant begun;
  };

  void act();
  void heartbeat(bool joins);
  void send_reset();
  void look_up_lag();
  // read(response) returns the error in it.
  template <class Request, class Response, class Build, class Read>
  void call(Build build, Read read);

  World& world_;
  const SimClock& clock_;
  Invariants& invariants_;
  ShareInvariants& shares_;
  const std::string group_;
  const std::vector<TopicPartition> partitions_;
  uint64_t resets_left_;
  Prng prng_;
  SimClient& client_;
  bool has_joined_ = false;
  bool is_member_ = false;
  std::optional<Reset> reset_;  // it is repeated until it is confirmed
  Instant caught_up_at_;
  bool in_flight_ = false;
  bool quiescing_ = false;
  PeriodicTask task_;
};

}  // namespace ottla::sim
