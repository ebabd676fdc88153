// The classic group protocol. All members send JoinGroup. One of them, the leader, gets all subscriptions and computes
// the assignment. When members join or leave, heartbeats return REBALANCE_IN_PROGRESS, and everybody rejoins.
//
// With cooperative-sticky alone the rebalance is cooperative: members keep their partitions, and rejoin once more after
// they have revoked some. With any other assignor it is eager: a member first revokes everything, because others may
// get its partitions at once.
#pragma once

#include "core/client/membership/classic_assignment.h"
#include "core/protocol/wire/messages/11_join_group.h"
#include "core/protocol/wire/messages/14_sync_group.h"

namespace ottla {

class ClassicGroupProtocol final : public GroupProtocol {
 public:
  ClassicGroupProtocol(CoordinatorClient& coordinator, Membership& membership);
  ~ClassicGroupProtocol() override { coordinator_.network.close_channel(channel_); }

  void tick() override;
  [[nodiscard]] Instant next_deadline() const override;
  void on_owned_changed() override;
  void on_subscription_changed() override;
  void leave() override;
  [[nodiscard]] bool has_left() const override { return step_ == Step::left; }

 private:
  enum class Step : uint8_t {
    joining,
    assigning,  // as the leader, once it knows the topics of all members
    syncing,
    stable,
    leaving,
    left,
  };

  void begin(bool keeps_id);
  [[nodiscard]] bool can_join() const;
  void request_rejoin();
  void join();
  void on_join_response(ErrorCode error, const wire::JoinGroupResponse& response);
  void compute_assignment();
  void sync();
  void on_sync_response(ErrorCode error, const wire::SyncGroupResponse& response);
  void send_heartbeat();
  void send_leave_group();
  // Reacts to the error of a response. Returns false if there is none.
  bool handle_error(ErrorCode error);
  template <class Request, class Response>
  void send(std::function<void(Request&, wire::Arena&)> build, std::function<void(ErrorCode, const Response&)> done,
            bool blocks_on_rebalance = false);
  [[nodiscard]] bool topics_have_changed() const;

  CoordinatorClient& coordinator_;
  Membership& membership_;
  const bool cooperative_;
  const ClientChannel channel_;  // for JoinGroup and SyncGroup, which the coordinator holds
  Step step_ = Step::joining;
  bool in_flight_ = false;
  bool blocks_on_rebalance_ = false;  // the request in flight is a JoinGroup or a SyncGroup
  uint64_t request_count_ = 0;        // numbers the requests: a late response to an earlier one is ignored
  Instant next_;
  MemberPartitions claimed_partitions_;     // the owned partitions in its last JoinGroup
  std::vector<std::string> joined_topics_;  // the subscription in its last JoinGroup
  bool must_rejoin_ = false;                // once it has revoked the partitions that others wait for
  int32_t owned_generation_ = -1;           // in which its partitions were assigned
  std::string assignor_;                    // that the group has chosen
  // For the leader: the members, their assignments, and the partition counts that these are based on.
  std::vector<MemberSubscription> members_;
  std::vector<MemberPartitions> assignments_;
  std::map<std::string, int32_t> partition_counts_;
};

}  // namespace ottla
