#include "core/group/group_coordinator.h"

#include <algorithm>
#include <map>
#include <utility>

#include "core/group/state/group_records.h"
#include "core/model/limits.h"

namespace ottla {
namespace {

template <class Request>
Committer committer_of(const Request& request, bool in_transaction, wire::Version version) {
  return {.group = request.group_id.view(),
          .member = request.member_id.view(),
          .instance = request.group_instance_id,
          .generation = request.generation_id_or_member_epoch,
          .in_transaction = in_transaction,
          .version = version};
}

}  // namespace

// --- Offsets

void GroupCoordinator::commit_offsets(const wire::OffsetCommitRequest& request, GroupReplyPtr reply) {
  const Committer committer = committer_of(request, false, reply->version());
  commit(request, committer, std::move(reply));
}

void GroupCoordinator::commit_offsets(const wire::TxnOffsetCommitRequest& request, GroupReplyPtr reply) {
  const Committer committer = committer_of(request, true, reply->version());
  commit(request, committer, std::move(reply));
}

template <class Request>
void GroupCoordinator::commit(const Request& request, const Committer& committer, GroupReplyPtr reply) {
  const ErrorCode validation_error = check_commit(committer);
  if (validation_error == ErrorCode::none) classic_.on_offset_commit(committer.group, committer.member);
  offsets_.commit(request, validation_error, wall_, std::move(reply));
}

ErrorCode GroupCoordinator::check_commit(const Committer& committer) const {
  if (committer.group.size() > limits::kGroupStringSizeMax) return ErrorCode::invalid_group_id;
  if (consumers_.has(committer.group)) return consumers_.check_commit(committer);
  if (!classic_.is_empty(committer.group)) return classic_.check_commit(committer);
  if (committer.generation < 0) return ErrorCode::none;
  if (exists(committer.group)) return ErrorCode::unknown_member_id;
  return committer.supports_newer_errors() ? ErrorCode::group_id_not_found : ErrorCode::illegal_generation;
}

void GroupCoordinator::delete_offsets(const wire::OffsetDeleteRequest& request, GroupReplyPtr reply) {
  const std::string_view id = request.group_id.view();
  ErrorCode validation_error = exists(id) ? ErrorCode::none : ErrorCode::group_id_not_found;
  // Only consumers have subscriptions that we can read. Any offset of another group may be in use.
  if (!classic_.is_empty(id) && !classic_.find(id)->uses_consumer_protocol())
    validation_error = ErrorCode::non_empty_group;
  offsets_.remove(request, validation_error, offset_usage(id), std::move(reply));
}

OffsetUsage GroupCoordinator::offset_usage(std::string_view id) const {
  const ClassicGroup* group = classic_.find(id);
  OffsetUsage use;
  use.is_subscribed_to = [this, group, id](std::string_view topic) {
    return (group != nullptr && group->is_subscribed_to(topic)) || consumers_.is_subscribed_to(id, topic);
  };
  if (group == nullptr) return use;
  use.may_expire = group->offsets_may_expire();
  use.empty_since = group->empty_since();
  return use;
}

void GroupCoordinator::on_topics_deleted(const std::set<std::string, std::less<>>& topics) {
  (void)offsets_.remove_topics(topics);  // offsets that could not be removed expire
}

// --- Members. The classic protocol's requests may come from members of a consumer group, too: see migration.cc.

void GroupCoordinator::join(const wire::JoinGroupRequest& request, const GroupClient& client, GroupReplyPtr reply) {
  const std::string_view group = request.group_id.view();
  ErrorCode error = check_join(request, client, context_.settings);
  if (error == ErrorCode::none && consumers_.has(group)) {
    if (!consumers_.is_empty(group)) return consumers_.classic_join(request, client, std::move(reply));
    error = client_error_of_write(remove_consumer_group(group));
  }
  if (error != ErrorCode::none) return send_join_error(writer_, std::move(reply), request.member_id.view(), error);
  classic_.join(request, client, std::move(reply));
}

void GroupCoordinator::sync(const wire::SyncGroupRequest& request, GroupReplyPtr reply) {
  if (consumers_.has(request.group_id.view())) return consumers_.classic_sync(request, std::move(reply));
  classic_.sync(request, std::move(reply));
}

void GroupCoordinator::heartbeat(const wire::HeartbeatRequest& request, GroupReplyPtr reply) {
  if (consumers_.has(request.group_id.view())) return consumers_.classic_heartbeat(request, std::move(reply));
  classic_.heartbeat(request, std::move(reply));
}

void GroupCoordinator::leave(const wire::LeaveGroupRequest& request, GroupReplyPtr reply) {
  if (consumers_.has(request.group_id.view())) return consumers_.classic_leave(request, std::move(reply));
  classic_.leave(request, std::move(reply));
}

void GroupCoordinator::consumer_heartbeat(const wire::ConsumerGroupHeartbeatRequest& request, const GroupClient& client,
                                          GroupReplyPtr reply) {
  const std::string id(request.group_id.view());
  const ClassicGroup* classic = classic_.find(id);
  bool is_classic = classic != nullptr && (classic->state != ClassicGroupState::empty || !classic->pending.empty());
  if (classic != nullptr && request.member_epoch == 0 && consumers_.is_valid(request, reply->version())) {
    is_classic = !convert_to_consumer_group(id);
  }
  consumers_.heartbeat(request, client, is_classic, std::move(reply));
}

// --- Deletion and expiration of groups

ErrorCode GroupCoordinator::delete_group(std::string_view id, ReplyPtr& reply) {
  if (!exists(id)) return ErrorCode::group_id_not_found;
  if (!classic_.is_empty(id) || (consumers_.has(id) && !consumers_.is_empty(id))) return ErrorCode::non_empty_group;
  if (!offsets_.remove_group(id)) return ErrorCode::coordinator_not_available;
  ErrorCode error = classic_.remove(id);
  if (error == ErrorCode::none && consumers_.has(id)) error = remove_consumer_group(id);
  if (error == ErrorCode::none) writer_.respond(std::move(reply));
  return client_error_of_write(error);
}

ErrorCode GroupCoordinator::remove_consumer_group(std::string_view group) {
  CoordinatorRecords records;
  consumers_.add_tombstones(records, group);
  const ErrorCode error = writer_.write(records);
  if (error == ErrorCode::none) consumers_.drop_soft_state(group);
  return error;
}

// Offsets expire first. An empty group is deleted when it has none left. False: this check has ended, perhaps with an
// error. The next one begins at the first group again.
bool GroupCoordinator::expire_some() {
  const std::optional<std::string> next = hard_state_.first_group_from(expire_from_.group);
  if (!next.has_value()) return false;
  const std::string& id = *next;
  if (id != expire_from_.group) expire_from_ = first_key_of(id);
  writer_.budget().spend(3);
  if (!offsets_.expire(expire_from_, offset_usage(id), wall_)) return false;
  if (offsets_.has(id)) return true;
  const ClassicGroup* group = classic_.find(id);
  const bool is_unused = group != nullptr && group->state == ClassicGroupState::empty && group->pending.empty();
  if (is_unused && classic_.remove(id) != ErrorCode::none) return false;
  const bool is_empty_consumer_group = consumers_.has(id) && consumers_.is_empty(id);
  return !is_empty_consumer_group || remove_consumer_group(id) == ErrorCode::none;
}

// --- Soft state and time

void GroupCoordinator::on_loaded(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  classic_.on_loaded(now, wall);
  consumers_.on_loaded(now, wall);
  expire_from_ = first_key_of({});
  expire_at_ = now + context_.settings.offset_check_interval;
}

void GroupCoordinator::on_rolled_back(ErrorCode reason) {
  classic_.fail_pending_requests(reason);
  on_loaded(now_, wall_);
}

void GroupCoordinator::tick(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  classic_.tick(now, wall);
  consumers_.tick(now, wall);
  while (now_ >= expire_at_ && writer_.budget().has_left()) {
    if (expire_some()) continue;
    expire_from_ = first_key_of({});
    expire_at_ = now_ + context_.settings.offset_check_interval;
    break;
  }
}

Instant GroupCoordinator::next_deadline() const {
  const Instant next = std::min(classic_.next_deadline(), consumers_.next_deadline());
  const bool may_expire =
      !hard_state_.offsets.empty() || !hard_state_.classic.empty() || !hard_state_.consumer_groups.empty();
  return may_expire ? std::min(next, expire_at_) : next;
}

// --- OffsetFetch, DescribeGroups and ListGroups

void GroupCoordinator::fetch_offsets(const wire::OffsetFetchRequest::Group& request, bool require_stable,
                                     wire::Arena& arena, wire::OffsetFetchResponse::Group& out) const {
  out.group_id = request.group_id;
  const std::string_view group = request.group_id.view();
  const std::string_view member = request.member_id.or_empty().view();
  if (consumers_.has(group) && (!member.empty() || request.member_epoch >= 0)) {
    const ErrorCode error = consumers_.check_member(group, member, request.member_epoch);
    out.error_code = static_cast<int16_t>(error);
    if (error != ErrorCode::none) return;
  }
  offsets_.fetch(request, require_stable, arena, out);
}

void GroupCoordinator::describe(std::string_view id, wire::Version version, wire::Arena& arena,
                                wire::DescribeGroupsResponse::Group& out) const {
  constexpr wire::Version kGroupIdNotFoundMinVersion = 6;
  out.group_id = id;
  if (const ClassicGroup* group = classic_.find(id)) return ClassicGroups::describe(*group, arena, out);
  // A client that commits offsets without being a member creates a simple group, which has only offsets.
  const bool has_only_offsets = !consumers_.has(id) && hard_state_.has_offsets(id, true);
  out.group_state = has_only_offsets ? "Empty" : "Dead";
  if (has_only_offsets || version < kGroupIdNotFoundMinVersion) return;
  out.error_code = static_cast<int16_t>(ErrorCode::group_id_not_found);
  out.error_message = wire::String("There is no such group.");
}

std::vector<ListedGroup> GroupCoordinator::list() const {
  std::map<std::string, ListedGroup> groups;
  for (std::optional<OffsetKey> from = first_key_of({}); from.has_value();) {
    hard_state_.offsets.for_each_committed_from(*std::exchange(from, std::nullopt),
                                                [&](const OffsetKey& key, const auto&) {
                                                  groups[key.group] = {key.group, "", "Empty", "Classic"};
                                                  from = first_key_after(key.group);
                                                  return false;
                                                });
  }
  for (const auto& [id, group] : classic_.all()) {
    groups[id] = {id, group.protocol_type.value_or(""), text(group.state), "Classic"};
  }
  hard_state_.consumer_groups.for_each([&](const std::string& id, const ConsumerGroup&) {
    groups[id] = {id, "consumer", consumers_.state(id), "Consumer"};
    return true;
  });
  std::vector<ListedGroup> listed;
  for (auto& [id, group] : groups) listed.push_back(std::move(group));
  return listed;
}

}  // namespace ottla
