// Groups of Kafka Streams (KIP-1071). They reconcile as consumer groups do (reconciling_groups.h), with tasks as units.
//
// The first member sends the topology, and the group keeps it while it has members. A group has no tasks until all its
// topics exist and have matching partition counts. The statuses in each heartbeat response tell the members what is
// missing.
//
// A task is active on at most one member, and a process has a task at most once, whether active or standby. A standby
// task that will become active is not revoked, so it keeps its state and continues to read the changelog until then.
#pragma once

#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/coordinators/group/reconciling_groups.h"
#include "core/protocol/wire/messages/89_streams_group_describe.h"

namespace ottla {

// Asks the controller for topics, with the permissions of the client whose heartbeat is being handled. The result goes
// to StreamsGroups::on_topic_creation_ended(), within kStreamsTopicCreationWait.
using CreateStreamsTopics = std::function<void(std::span<const StreamsTopic> topics)>;
inline constexpr Duration kStreamsTopicCreationWait = Duration::from_s(10);

class StreamsGroups final : public ReconcilingGroups<StreamsProtocol> {
 public:
  // Makes a group id available for a streams group, or returns why that is not possible. It is called only for valid
  // requests.
  using ClaimId = std::function<GroupError(std::string_view group, bool joins)>;

  StreamsGroups(GroupContext& context, CoordinatorWriter& writer, const GroupState& hard_state, ClaimId claim_id)
      : ReconcilingGroups(context, writer, hard_state.streams),
        topologies_(hard_state.topologies),
        claim_id_(std::move(claim_id)) {}

  void heartbeat(const Request& request, const GroupClient& client, const CreateStreamsTopics& create_topics,
                 GroupReplyPtr reply);
  // Takes the result of a topic creation. `refusal` is an error message for the members, or is empty after a success.
  void on_topic_creation_ended(std::string_view group, std::string refusal);
  void describe(std::string_view group, wire::Arena& arena, wire::StreamsGroupDescribeResponse::Group& out) const;

  // A streams group may also be in the state "NotReady".
  [[nodiscard]] std::string_view state(std::string_view group) const override;
  void drop_soft_state(std::string_view group) override;
  [[nodiscard]] OffsetUsage offset_usage(std::string_view group) const override;
  void on_loaded(Instant now, Timestamp wall) override;
  void check_invariants(const InvariantCheck& check) const override;

 private:
  // The soft state of a group that has members.
  struct SoftState {
    TopologyPtr topology;
    // GroupContext::topics_changed had this value when `configured` and `metadata_hash` were computed.
    std::optional<Offset> topics_changed;
    ConfiguredTopology configured;
    int64_t metadata_hash = 0;

    Instant delayed_until;
    Instant next_creation;
    std::string creation_refusal;
    // A change of this counter tells members that their list of interactive query endpoints is stale. The counter
    // starts at a random value, so that the next coordinator does not repeat its values.
    uint32_t endpoint_changes = 0;
    std::optional<std::string> shutdown_requester;
    CoordinatorMemory::Charge charge;
  };

  [[nodiscard]] GroupError validate_request(const Request& request) const;
  [[nodiscard]] const TopologyPtr& topology_of(std::string_view group) const;
  // Checks the request. `topology` holds the group's topology, and is replaced if the request may set a new one.
  [[nodiscard]] GroupError admit(const Request& request, const GroupReply& client, TopologyPtr& topology) const;
  [[nodiscard]] static GroupError apply_request(const Request& request, MemberUpdate& update);
  SoftState& refresh_soft_state(std::string_view group, const TopologyPtr& topology);
  [[nodiscard]] GroupError update_assignment(MemberUpdate& update, SoftState& soft);
  [[nodiscard]] std::vector<Tasks> assign(const MemberUpdate& update, const StreamsGroup& group,
                                          const SoftState& soft) const;
  [[nodiscard]] std::vector<StreamsStatus> statuses(const MemberUpdate& update, const SoftState& soft) const;
  [[nodiscard]] wire::Array<Response::EndpointToPartitions> endpoints(std::string_view group, wire::Arena& arena) const;
  void send_response(const Request& request, const MemberUpdate& update, const SoftState& soft, GroupReplyPtr reply);

  // --- ReconcilingGroups
  bool remove_member(const MemberKeyView& key) override;
  [[nodiscard]] GroupTimeouts timeouts(std::string_view group, const StreamsMember& member) const override;
  [[nodiscard]] size_t size_max() const override { return context_.settings.streams_size_max; }
  [[nodiscard]] Tasks conflicts(const StreamsMember& member, const Tasks& wanted, const StreamsMember& other,
                                const Tasks& held) const override;
  [[nodiscard]] Tasks precursors(const Tasks& tasks) const override;
  [[nodiscard]] UnitFinder unit_finder(std::string_view group) const override;
  void add_own_group_tombstones(CoordinatorRecords& records, std::string_view group) const override;

  const TimelineMap<std::string, TopologyPtr>& topologies_;
  const TopologyPtr no_topology_ = std::make_shared<Topology>();
  ClaimId claim_id_;
  std::map<std::string, SoftState, std::less<>> soft_state_;
};

}  // namespace ottla
