#include "core/client/classic_group_protocol.h"

#include <algorithm>
#include <utility>

#include "core/wire/messages/12_heartbeat.h"
#include "core/wire/messages/13_leave_group.h"

namespace ottla {
namespace {

constexpr std::string_view kType = "consumer";
constexpr int32_t kNoGeneration = -1;

bool keeps_partitions(const std::vector<ClassicAssignor>& assignors) {
  return std::ranges::all_of(assignors, [](auto one) { return one == ClassicAssignor::cooperative_sticky; });
}

}  // namespace

ClassicGroupProtocol::ClassicGroupProtocol(GroupTalk& talk, Membership& me)
    : talk_(talk), me_(me), cooperative_(keeps_partitions(talk.options.assignors)), lane_(talk.network.open_lane()) {
  begin(false);
}

void ClassicGroupProtocol::begin(bool keeps_id) {
  me_.begin(me_.is_in);
  me_.epoch = given_in_ = kNoGeneration;
  if (!keeps_id) me_.id.clear();
  owes_ = false;
  step_ = Step::joins;
  next_ = talk_.now();
}

void ClassicGroupProtocol::tick() {
  // The session stands still while the coordinator lets a member that joins wait for the others. One that is over stays
  // over: the member may have slept.
  const bool is_joining = talking_ && waits_for_others_ && step_ == Step::joins;
  if (is_joining && talk_.now() < me_.kept_until) me_.kept_until = talk_.now() + talk_.options.session_timeout;
  if (talking_ || next_ > talk_.now()) return;
  switch (step_) {
    case Step::joins: return may_join() ? join() : beat();
    case Step::shares: return share();
    case Step::syncs: return sync();
    case Step::member: return topics_have_changed() || wanted_ != talk_.options.topics ? join_again() : beat();
    case Step::leaves: return say_goodbye();
    case Step::gone: return;
  }
}

Instant ClassicGroupProtocol::next_deadline() const {
  return talking_ || step_ == Step::gone ? Instant::never() : next_;
}

void ClassicGroupProtocol::changed() {
  if (me_.has == me_.assigned) given_in_ = me_.epoch;
  if (step_ == Step::joins && may_join()) next_ = talk_.now();
  if (step_ != Step::member || !owes_ || !std::ranges::includes(me_.assigned, me_.has)) return;
  owes_ = false;
  join_again();
}

void ClassicGroupProtocol::resubscribed() {
  if (step_ == Step::member) next_ = talk_.now();
}

void ClassicGroupProtocol::leave() {
  if (step_ == Step::leaves || step_ == Step::gone) return;
  ++asked_;  // a JoinGroup may wait for long; its answer does not matter any more
  talking_ = false;
  // The place of a static member is kept until its session is over.
  step_ = me_.id.empty() || talk_.options.instance ? Step::gone : Step::leaves;
  next_ = talk_.now();
}

template <class Request, class Response>
void ClassicGroupProtocol::ask(std::function<void(Request&, wire::Arena&)> build,
                               std::function<void(ErrorCode, const Response&)> done, bool waits_for_others) {
  talking_ = true;
  waits_for_others_ = waits_for_others;
  const Instant sent = talk_.now();
  const Duration patience = waits_for_others ? talk_.options.rebalance_timeout : Duration();
  talk_.ask<Request, Response>(
      [this, build = std::move(build)](Request& request, wire::Arena& arena) {
        request.group_id = std::string_view(talk_.options.group);
        if constexpr (requires { request.group_instance_id; }) {
          request.member_id = std::string_view(me_.id);
          if (talk_.options.instance) request.group_instance_id = std::string_view(*talk_.options.instance);
        }
        build(request, arena);
      },
      [this, sent, asked = ++asked_, done = std::move(done)](ErrorCode error, const Response& told) {
        if (asked != asked_) return;
        talking_ = false;
        next_ = talk_.now();
        if (error == ErrorCode::none) error = error_from_wire(told.error_code);
        const bool is_alive = error == ErrorCode::none || error == ErrorCode::rebalance_in_progress;
        if (is_alive) me_.kept_until = std::max(me_.kept_until, sent + talk_.options.session_timeout);
        done(error, told);
      },
      wire::kVersionLast, waits_for_others ? lane_ : kGroupLane, patience);
}

bool ClassicGroupProtocol::obeys(ErrorCode error) {
  switch (error) {
    case ErrorCode::none: return false;
    case ErrorCode::rebalance_in_progress: join_again(); return true;
    case ErrorCode::illegal_generation: begin(true); return true;
    case ErrorCode::unknown_member_id: begin(false); return true;
    default: break;
  }
  if (talk_.is_worth_a_retry(error)) {
    next_ = talk_.now() + GroupTalk::kPause;
  } else {
    me_.refusal = error;
  }
  return true;
}

// --- Joining

bool ClassicGroupProtocol::may_join() const { return cooperative_ || me_.has.empty(); }

void ClassicGroupProtocol::join_again() {
  step_ = Step::joins;
  next_ = talk_.now();
  if (cooperative_) return;
  me_.assigned.clear();
  me_.has_assignment = false;
}

void ClassicGroupProtocol::join() {
  ask<wire::JoinGroupRequest, wire::JoinGroupResponse>(
      [this](wire::JoinGroupRequest& request, wire::Arena& arena) {
        claimed_ = me_.has;
        wanted_ = talk_.options.topics;
        MemberInterest interest{.id = {}, .topics = talk_.options.topics, .owned = claimed_, .generation = given_in_};
        interest.rack = talk_.options.rack;
        const wire::String metadata = arena.copy(write_interest(interest));
        const auto protocols = arena.array<wire::JoinGroupRequest::Protocol>(talk_.options.assignors.size());
        for (size_t i = 0; i < protocols.size(); ++i) {
          protocols[i].name = name_of(talk_.options.assignors[i]);
          protocols[i].metadata = BytesView::of(metadata.view());
        }
        request.session_timeout_ms = static_cast<int32_t>(talk_.options.session_timeout.ms());
        request.rebalance_timeout_ms = static_cast<int32_t>(talk_.options.rebalance_timeout.ms());
        request.protocol_type = kType;
        request.protocols = protocols;
      },
      [this](ErrorCode error, const wire::JoinGroupResponse& told) { joined(error, told); }, true);
}

void ClassicGroupProtocol::joined(ErrorCode error, const wire::JoinGroupResponse& told) {
  if (error == ErrorCode::member_id_required) {
    me_.id = told.member_id.view();
    return;
  }
  if (obeys(error)) return;
  me_.id = told.member_id.view();
  me_.epoch = told.generation_id;
  me_.is_in = true;
  assignor_ = told.protocol_name.or_empty().view();
  members_.clear();
  shares_.clear();
  partition_counts_.clear();
  step_ = Step::syncs;
  if (told.leader.view() != me_.id || told.skip_assignment) return;
  step_ = Step::shares;
  for (const auto& member : told.members) {
    MemberInterest interest = read_interest(member.metadata.view().text()).value_or(MemberInterest());
    interest.id = member.member_id.view();
    if (member.group_instance_id) interest.instance = std::string(member.group_instance_id->view());
    for (const std::string& topic : interest.topics) talk_.metadata.want(topic);
    members_.push_back(std::move(interest));
  }
}

void ClassicGroupProtocol::share() {
  partition_counts_.clear();
  for (const MemberInterest& member : members_) {
    for (const std::string& topic : member.topics) {
      const ClientTopic* known = talk_.metadata.find(topic);
      if (known == nullptr) {  // somebody else's topic, which this client has never used
        talk_.metadata.refresh();
        next_ = talk_.now() + GroupTalk::kPause;
        return;
      }
      partition_counts_[topic] = static_cast<int32_t>(known->partitions.size());
    }
  }
  const auto assignor = find_classic_assignor(assignor_);
  if (!assignor) {
    me_.refusal = ErrorCode::inconsistent_group_protocol;
    return;
  }
  shares_ = share_out(*assignor, members_, partition_counts_);
  step_ = Step::syncs;
}

// The leader notices that topics have got partitions. Then it joins again, and the whole group with it.
bool ClassicGroupProtocol::topics_have_changed() const {
  return std::ranges::any_of(partition_counts_, [&](const auto& one) {
    const ClientTopic* known = talk_.metadata.find(one.first);
    return known != nullptr && known->partitions.size() != static_cast<size_t>(one.second);
  });
}

void ClassicGroupProtocol::sync() {
  ask<wire::SyncGroupRequest, wire::SyncGroupResponse>(
      [this](wire::SyncGroupRequest& request, wire::Arena& arena) {
        const auto assignments = arena.array<wire::SyncGroupRequest::Assignment>(shares_.size());
        for (size_t i = 0; i < shares_.size(); ++i) {
          assignments[i].member_id = std::string_view(members_[i].id);
          assignments[i].assignment = BytesView::of(arena.copy(write_assignment(shares_[i])).view());
        }
        request.generation_id = me_.epoch;
        request.protocol_type = wire::String(kType);
        request.protocol_name = wire::String(std::string_view(assignor_));
        request.assignments = assignments;
      },
      [this](ErrorCode error, const wire::SyncGroupResponse& told) { synced(error, told); }, true);
}

void ClassicGroupProtocol::synced(ErrorCode error, const wire::SyncGroupResponse& told) {
  // The group has changed its protocol since the member joined, and knows it by another assignor now.
  if (error == ErrorCode::inconsistent_group_protocol) return join_again();
  if (obeys(error)) return;
  auto assigned = read_assignment(told.assignment.view().text());
  if (!assigned) {
    me_.refusal = ErrorCode::inconsistent_group_protocol;
    return;
  }
  me_.assigned = std::move(*assigned);
  me_.has_assignment = true;
  // Partitions that this member claimed, and did not get again, are nobody's yet. It gives them up and joins again, so
  // that others can have them.
  owes_ = !std::ranges::includes(me_.assigned, claimed_);
  step_ = Step::member;
  next_ = talk_.now() + talk_.options.heartbeat_interval;
  changed();
}

// --- Staying and leaving

void ClassicGroupProtocol::beat() {
  ask<wire::HeartbeatRequest, wire::HeartbeatResponse>(
      [this](wire::HeartbeatRequest& request, wire::Arena&) { request.generation_id = me_.epoch; },
      [this](ErrorCode error, const wire::HeartbeatResponse&) {
        // It knows that it has to join again, but may have to wait until the caller has given up its partitions.
        if (step_ == Step::joins && error == ErrorCode::rebalance_in_progress) error = ErrorCode::none;
        if (obeys(error)) return;
        if (step_ == Step::member || !may_join()) next_ = talk_.now() + talk_.options.heartbeat_interval;
      });
}

void ClassicGroupProtocol::say_goodbye() {
  ask<wire::LeaveGroupRequest, wire::LeaveGroupResponse>(
      [this](wire::LeaveGroupRequest& request, wire::Arena& arena) {
        request.member_id = std::string_view(me_.id);
        const auto members = arena.array<wire::LeaveGroupRequest::Member>(1);
        members[0].member_id = std::string_view(me_.id);
        request.members = members;
      },
      [this](ErrorCode, const wire::LeaveGroupResponse&) { step_ = Step::gone; });
}

}  // namespace ottla
