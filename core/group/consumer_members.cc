// Members of the consumer protocol that leave or fall silent, and their sessions.
#include <algorithm>

#include "core/group/consumer_groups.h"
#include "core/group/group_records.h"

namespace ottla {
namespace {}  // namespace

bool ConsumerGroups::is_empty(std::string_view group) const { return member_count(group) == 0; }

size_t ConsumerGroups::member_count(std::string_view group) const {
  size_t count = 0;
  hard_.consumer_members.for_each_from(MemberKeyView(group, {}), [&](const MemberKey& key, const auto&) {
    count += key.group == group ? 1 : 0;
    return key.group == group;
  });
  return count;
}

const std::string* ConsumerGroups::static_member(std::string_view group, std::string_view instance) const {
  const std::string* found = nullptr;
  hard_.consumer_members.for_each_from(MemberKeyView(group, {}),
                                       [&](const MemberKey& key, const ConsumerMember& member) {
                                         if (key.group != group) return false;
                                         if (member.instance == instance) found = &key.member;
                                         return found == nullptr;
                                       });
  return found;
}

ErrorCode ConsumerGroups::check_member(std::string_view group, std::string_view member, int32_t epoch) const {
  if (epoch < 0 && is_empty(group)) return ErrorCode::none;
  const CurrentAssignment* current = hard_.current_assignments.find(MemberKeyView(group, member));
  const ConsumerMember* known = hard_.consumer_members.find(MemberKeyView(group, member));
  if (current == nullptr || known == nullptr) return ErrorCode::unknown_member_id;
  if (current->epoch == epoch) return ErrorCode::none;
  return known->classic ? ErrorCode::illegal_generation : ErrorCode::stale_member_epoch;
}

ErrorCode ConsumerGroups::check_commit(const Committer& by) const {
  if (by.in_transaction && by.is_standalone()) return ErrorCode::none;  // the producer does not know the member
  const ErrorCode error = check_member(by.group, by.member, by.generation);
  const bool is_translated = by.in_transaction && !by.supports_newer_errors() && error == ErrorCode::stale_member_epoch;
  return is_translated ? ErrorCode::illegal_generation : error;
}

// --- Leaving

void ConsumerGroups::leave(const wire::ConsumerGroupHeartbeatRequest& request, GroupReplyPtr reply) {
  const std::string_view group = request.group_id.view();
  std::string id(request.member_id.view());
  const ConsumerMember* member = hard_.consumer_members.find(MemberKeyView(group, id));
  if (request.instance_id) {
    const std::string* holder = static_member(group, request.instance_id->view());
    if (holder == nullptr)
      return refuse(std::move(reply), {ErrorCode::unknown_member_id, "No member has this instance id."});
    if (*holder != id)
      return refuse(std::move(reply), {ErrorCode::fenced_instance_id, "Another member has taken over."});
  }
  if (member == nullptr)
    return refuse(std::move(reply), {ErrorCode::unknown_member_id, "The group does not know this member."});
  if (request.member_epoch == kStaticLeaveEpoch) {
    // The member keeps what it had until it is back, or until its session ends.
    CurrentAssignment away;
    if (const CurrentAssignment* current = hard_.current_assignments.find(MemberKeyView(group, id))) away = *current;
    away.epoch = kStaticLeaveEpoch;
    away.revoking.clear();
    away.state = CurrentAssignment::State::stable;
    CoordinatorRecords records;
    add_current_assignment(records, {group, id}, away);
    if (const ErrorCode error = journal_.write(records); error != ErrorCode::none)
      return refuse(std::move(reply), {error});
  } else if (!remove(group, id)) {
    return refuse(std::move(reply), {ErrorCode::coordinator_not_available});
  }
  wire::ConsumerGroupHeartbeatResponse response;
  response.member_id = wire::String(std::string_view(id));
  response.member_epoch = request.member_epoch;
  reply->prepare(response);
  journal_.respond(std::move(reply));
}

void ConsumerGroups::add_member_tombstones(CoordinatorRecords& records, std::string_view group,
                                           std::string_view member) const {
  const MemberKeyView key(group, member);
  add_current_assignment_tombstone(records, key);
  add_consumer_target_member_tombstone(records, key);
  add_consumer_member_tombstone(records, key);
}

bool ConsumerGroups::remove(std::string_view group, std::string_view member) {
  if (downgrade_(group, member)) return true;
  CoordinatorRecords records;
  add_member_tombstones(records, group, member);
  drop_unused_patterns(records, group, patterns_in_use(group, member));
  if (const ConsumerGroup* known = hard_.consumer_groups.find(group)) {
    ConsumerGroup next = *known;
    ++next.epoch;
    add_consumer_group(records, group, next);
  }
  if (journal_.write(records) != ErrorCode::none) return false;
  soft_.sessions.erase(MemberKey(MemberKeyView(group, member)));
  Soft::Seen& seen = soft_.groups[std::string(group)];
  seen.changed = now_;
  seen.changed_here = true;
  return true;
}

void ConsumerGroups::add_tombstones(CoordinatorRecords& records, std::string_view group) const {
  drop_unused_patterns(records, group, {});
  if (hard_.consumer_targets.find(group) != nullptr) add_consumer_target_tombstone(records, group);
  add_consumer_group_tombstone(records, group);
}

void ConsumerGroups::add_all_tombstones(CoordinatorRecords& records, std::string_view group) const {
  hard_.consumer_members.for_each_from(MemberKeyView(group, {}), [&](const MemberKey& key, const auto&) {
    if (key.group != group) return false;
    add_member_tombstones(records, group, key.member);
    return true;
  });
  add_tombstones(records, group);
}

void ConsumerGroups::forget(std::string_view group) {
  auto at = soft_.sessions.lower_bound(MemberKeyView(group, {}));
  while (at != soft_.sessions.end() && at->first.group == group) at = soft_.sessions.erase(at);
  if (const auto seen = soft_.groups.find(group); seen != soft_.groups.end()) soft_.groups.erase(seen);
}

void ConsumerGroups::adopt(std::string_view group) {
  hard_.consumer_members.for_each_from(MemberKeyView(group, {}), [&](const MemberKey& key, const auto& member) {
    if (key.group != group) return false;
    Session& session = soft_.sessions[key];
    session = {.expires = now_ + session_timeout(key.group, member)};
    schedule(session);
    return true;
  });
}

// --- Sessions

void ConsumerGroups::loaded(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  soft_ = Soft();
  next_ = Instant::never();
  hard_.consumer_members.for_each([&](const MemberKey& key, const ConsumerMember& member) {
    Session session{.expires = now + session_timeout(key.group, member)};
    const CurrentAssignment* current = hard_.current_assignments.find(key);
    if (current != nullptr && current->state == CurrentAssignment::State::unrevoked) {
      session.rebalance_deadline = now + member.rebalance_timeout;
    }
    schedule(session);
    soft_.sessions[key] = session;
    return true;
  });
}

void ConsumerGroups::renew_session(const MemberUpdate& update) {
  Session& session = soft_.sessions[MemberKey{update.group, update.id}];
  session.expires = now_ + session_timeout(update.group, update.member);
  if (update.member.classic) {
    session.rebalance_deadline = now_ + update.member.rebalance_timeout;  // it has to sync until then
  } else if (update.current.state != CurrentAssignment::State::unrevoked) {
    session.rebalance_deadline = Instant::never();
  } else if (session.rebalance_deadline == Instant::never()) {
    session.rebalance_deadline = now_ + update.member.rebalance_timeout;
  }
  schedule(session);
}

Duration ConsumerGroups::session_timeout(std::string_view group, const ConsumerMember& member) const {
  return member.classic ? member.classic->session_timeout : context_.consumer_timeouts(group).session_timeout;
}

void ConsumerGroups::tick(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  if (now_ < next_) return;
  std::vector<MemberKey> gone;
  for (const auto& [key, session] : soft_.sessions) {
    if (std::min(session.expires, session.rebalance_deadline) <= now_) gone.push_back(key);
  }
  for (const MemberKey& key : gone) {
    if (!soft_.sessions.contains(key)) continue;  // its group has just changed to the classic protocol
    context_.sink->debug("removes a silent member", {{"group", key.group}, {"member", key.member}});
    if (remove(key.group, key.member)) continue;
    soft_.sessions[key] = {.expires = now_ + Duration::from_s(1)};  // the next attempt
  }
  next_ = Instant::never();
  for (const auto& [key, session] : soft_.sessions) schedule(session);
}

}  // namespace ottla
