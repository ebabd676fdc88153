// The classic protocol of groups. All members join; one of them, the leader, learns who the others are and shares out
// the partitions. When members come or go, the answers to heartbeats say so, and everybody joins again.
//
// With cooperative-sticky alone, members keep their partitions meanwhile, and join once more when one has had to give
// some up. If any other assignor may be chosen, a member first gives up everything, because others may get its
// partitions at once.
#pragma once

#include "core/client/classic_assignment.h"
#include "core/wire/messages/11_join_group.h"
#include "core/wire/messages/14_sync_group.h"

namespace ottla {

class ClassicGroupProtocol final : public GroupProtocol {
 public:
  ClassicGroupProtocol(GroupTalk& talk, Membership& me);
  ~ClassicGroupProtocol() override { talk_.network.close_lane(lane_); }

  void tick() override;
  [[nodiscard]] Instant next_deadline() const override;
  void changed() override;
  void resubscribed() override;
  void leave() override;
  [[nodiscard]] bool has_left() const override { return step_ == Step::gone; }

 private:
  enum class Step : uint8_t {
    joins,
    shares,  // as the leader, once it knows the topics of all members
    syncs,
    member,
    leaves,
    gone,
  };

  void begin(bool keeps_id);
  [[nodiscard]] bool may_join() const;
  void join_again();
  void join();
  void joined(ErrorCode error, const wire::JoinGroupResponse& told);
  void share();
  void sync();
  void synced(ErrorCode error, const wire::SyncGroupResponse& told);
  void beat();
  void say_goodbye();
  // Does what an answer with an error asks for. Returns false if there is none.
  bool obeys(ErrorCode error);
  template <class Request, class Response>
  void ask(std::function<void(Request&, wire::Arena&)> build, std::function<void(ErrorCode, const Response&)> done,
           bool waits_for_others = false);
  [[nodiscard]] bool topics_have_changed() const;

  GroupTalk& talk_;
  Membership& me_;
  const bool cooperative_;
  const ClientLane lane_;  // for requests that wait until all members have sent them
  Step step_ = Step::joins;
  bool talking_ = false;
  bool waits_for_others_ = false;  // the request under way is a JoinGroup or a SyncGroup
  uint64_t asked_ = 0;             // numbers the requests: a late answer to an earlier one is ignored
  Instant next_;
  MemberPartitions claimed_;         // what it said it had when it joined
  std::vector<std::string> wanted_;  // the topics that it asked for then
  bool owes_ = false;                // others wait for some of that: it joins again when it has given them up
  int32_t given_in_ = -1;            // the generation of its partitions
  std::string assignor_;             // that the group has chosen
  // Of the leader: who is in the group, what each gets, and how many partitions the topics had then.
  std::vector<MemberInterest> members_;
  std::vector<MemberPartitions> shares_;
  std::map<std::string, int32_t> partition_counts_;
};

}  // namespace ottla
