// The classic protocol of groups. All members join; one of them, the leader, learns who the others are and shares out
// the partitions. When members come or go, the answers to heartbeats say so, and everybody joins again.
//
// With cooperative-sticky alone, members keep their partitions meanwhile, and join once more when one has had to give
// some up. If any other assignor may be chosen, a member first gives up everything, because others may get its
// partitions at once.
#pragma once

#include "core/client/membership/classic_assignment.h"
#include "core/wire/messages/11_join_group.h"
#include "core/wire/messages/14_sync_group.h"

namespace ottla {

class ClassicGroupProtocol final : public GroupProtocol {
 public:
  ClassicGroupProtocol(CoordinatorClient& coordinator, Membership& membership);
  ~ClassicGroupProtocol() override { coordinator_.network.close_channel(channel_); }

  void tick() override;
  [[nodiscard]] Instant next_deadline() const override;
  void changed() override;
  void resubscribed() override;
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
  [[nodiscard]] bool may_join() const;
  void request_rejoin();
  void join();
  void on_join_response(ErrorCode error, const wire::JoinGroupResponse& response);
  void compute_assignment();
  void sync();
  void on_sync_response(ErrorCode error, const wire::SyncGroupResponse& response);
  void send_heartbeat();
  void send_leave_group();
  // Does what an answer with an error asks for. Returns false if there is none.
  bool handle_error(ErrorCode error);
  template <class Request, class Response>
  void send(std::function<void(Request&, wire::Arena&)> build, std::function<void(ErrorCode, const Response&)> done,
            bool waits_for_others = false);
  [[nodiscard]] bool topics_have_changed() const;

  CoordinatorClient& coordinator_;
  Membership& membership_;
  const bool cooperative_;
  const ClientChannel channel_;  // for requests that wait until all members have sent them
  Step step_ = Step::joining;
  bool in_flight_ = false;
  bool waits_for_others_ = false;  // the request under way is a JoinGroup or a SyncGroup
  uint64_t request_count_ = 0;     // numbers the requests: a late answer to an earlier one is ignored
  Instant next_;
  MemberPartitions claimed_partitions_;     // what it said it had when it joined
  std::vector<std::string> joined_topics_;  // the topics that it asked for then
  bool must_rejoin_ = false;                // others wait for some of that: it joins again when it has given them up
  int32_t owned_generation_ = -1;           // the generation of its partitions
  std::string assignor_;                    // that the group has chosen
  // Of the leader: who is in the group, what each gets, and how many partitions the topics had then.
  std::vector<MemberSubscription> members_;
  std::vector<MemberPartitions> assignments_;
  std::map<std::string, int32_t> partition_counts_;
};

}  // namespace ottla
