// Bootstraps a new cluster. The configured voter with the lowest id does so, once all the others have reported in two
// rounds that their logs are empty (rules.h). Until then it also looks for a leader, because the cluster may already
// exist.
#pragma once

#include "core/replication/raft/context.h"

namespace ottla::raft {

class Bootstrap {
 public:
  explicit Bootstrap(Context& context);

  // Call this when startup is complete, and the node knows its directory id.
  void start();

  // Whether this node may write the first batch now. Its log must be empty.
  [[nodiscard]] bool is_ready() const { return may_bootstrap(state_); }
  [[nodiscard]] VoterSet initial_voters() const { return first_voters(state_); }

  // Only the node that is to bootstrap the cluster sends requests, and only to the configured voters.
  void send_requests();
  void send_request(BrokerId node);
  void on_request(BrokerId from, const BootstrapRequest& request);
  void on_response(BrokerId from, const BootstrapResponse& response);

 private:
  Context& context_;
  BootstrapState state_;
  uint64_t round_ = 1;
  // The next time at which the node logs which voters it is waiting for.
  Instant log_at_;
};

}  // namespace ottla::raft
