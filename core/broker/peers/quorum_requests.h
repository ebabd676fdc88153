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

#include "core/broker/peers/controller_router.h"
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
    const std::string* cluster_id = nullptr;  // this and the next three outlive the object
    ControllerRuntime* controller = nullptr;
    Quorum* quorum = nullptr;
    const std::vector<BrokerListener>* listeners = nullptr;  // of this node
  };
  QuorumRequestHandler(const Options& options, Instant now) : options_(options), now_(now) {}

  void tick(Instant now) { now_ = now; }
  [[nodiscard]] Instant next_deadline() const;
  // Does what can be done now. True: the quorum has something to do.
  bool turn();

  // --- LocalController
  ControllerRequestId send(ControllerRequest request) override;
  [[nodiscard]] BrokerId leader() const override { return options_.quorum->leader(); }
  [[nodiscard]] LeaderEpoch epoch() const override { return options_.quorum->epoch(); }
  [[nodiscard]] bool is_active() const override { return options_.controller->is_active(); }
  std::span<const ControllerReply> take_responses() override;

 private:
  // A request to change the voters.
  struct Change {
    ControllerRequestId id;
    bool adds = false;
    wire::Version version = 0;
    Voter voter;
    bool until_committed = true;
    Instant retry_until;               // it is refused then, if nothing could be written
    Instant deadline;                  // it is answered then in any case
    std::optional<LeaderEpoch> epoch;  // in which the change was written
    ControllerResponse response{};     // for when it is committed
  };

  [[nodiscard]] BrokerId free_id(const Incarnation& incarnation) const;
  // Each returns a response, unless it has to wait.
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
