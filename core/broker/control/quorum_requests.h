// The requests that a node serves because it leads the metadata quorum. Those about the quorum itself are handled here:
// DescribeQuorum, AddRaftVoter and RemoveRaftVoter. All others go to the controller.
//
// A voter change is not possible at every moment. So it is retried in every turn, for some seconds, and
// only then refused with the reason. Once the change is written, the response waits until it is committed.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/broker/control/controller_router.h"
#include "core/broker/runtime/listener.h"
#include "core/protocol/wire/messages/55_describe_quorum.h"
#include "core/protocol/wire/messages/80_add_raft_voter.h"
#include "core/protocol/wire/messages/81_remove_raft_voter.h"
#include "core/replication/controller/controller_runtime.h"
#include "core/replication/raft/quorum.h"

namespace ottla {

class QuorumRequestHandler final : public LocalController {
 public:
  struct Options {
    BrokerId self = kNoBroker;
    // Everything that these options point to must outlive the handler.
    const std::string* cluster_id = nullptr;
    ControllerRuntime* controller = nullptr;
    Quorum* quorum = nullptr;
    const std::vector<BrokerListener>* listeners = nullptr;
  };
  QuorumRequestHandler(const Options& options, Instant now) : options_(options), now_(now) {}

  void tick(Instant now) { now_ = now; }
  [[nodiscard]] Instant next_deadline() const;
  // Advances the pending voter changes. Returns true if one was written, so that the quorum has work to do.
  bool turn();

  // --- LocalController
  ControllerRequestId send(ControllerRequest request) override;
  [[nodiscard]] BrokerId leader() const override { return options_.quorum->leader(); }
  [[nodiscard]] LeaderEpoch epoch() const override { return options_.quorum->epoch(); }
  [[nodiscard]] bool is_active() const override { return options_.controller->is_active(); }
  std::span<const ControllerReply> take_responses() override;

 private:
  struct Change {
    ControllerRequestId id;
    bool adds = false;
    wire::Version version = 0;
    Voter voter;
    bool until_committed = true;
    // If the change could not be written by this time, the request is refused.
    Instant retry_until;
    // The request is answered at this time even if the change is not committed yet.
    Instant deadline;
    // The quorum epoch in which the voter change was written, or nothing if it has not been written yet.
    std::optional<LeaderEpoch> epoch;
    // This response is sent when the change is committed.
    ControllerResponse response{};
  };

  [[nodiscard]] BrokerId free_id(const Incarnation& incarnation) const;
  // These two functions return the response, or nullopt if the request has to wait.
  std::optional<ControllerResponse> handle(ControllerRequestId id, const ForwardedRequest& request);
  std::optional<ControllerResponse> advance(Change& change);
  // The result points into the arena and the controller's image.
  wire::DescribeQuorumResponse describe(const wire::DescribeQuorumRequest& body, wire::Arena& arena) const;
  std::span<const wire::DescribeQuorumResponse::Listener> listeners_of(const BrokerImage& broker,
                                                                       wire::Arena& arena) const;
  void describe_quorum(wire::Arena& arena, wire::DescribeQuorumResponse::Partition& result) const;
  std::optional<ControllerResponse> begin(Change change, const wire::Nullable<wire::String>& cluster_id,
                                          int64_t timeout_ms);
  [[nodiscard]] std::string reason(const Change& change, VoterChange why) const;
  [[nodiscard]] std::string voters() const;

  const Options options_;
  Instant now_;
  uint64_t last_request_ = 0;
  std::vector<Change> changes_;
  std::vector<ControllerReply> replies_;
  std::vector<ControllerReply> returned_;
};

}  // namespace ottla
