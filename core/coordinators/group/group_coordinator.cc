#include "core/coordinators/group/group_coordinator.h"

#include <algorithm>
#include <utility>

#include "core/coordinators/group/state/group_records.h"
#include "core/foundation/model/limits/groups.h"

namespace ottla {
namespace {

template <class Request>
Committer committer_of(const Request& request, bool in_transaction, wire::Version version, const MetadataImage& image) {
  const auto all_partitions = [&request, &image](const Committer::PartitionCondition& holds) {
    for (const auto& topic : request.topics) {
      const TopicImage* found = find_committed_topic(image, topic);
      if (found == nullptr) continue;
      for (const auto& partition : topic.partitions) {
        const PartitionIndex index(partition.partition_index);
        if (found->find(index) != nullptr && !holds(*found, index)) return false;
      }
    }
    return true;
  };
  return {.group = request.group_id.view(),
          .member = request.member_id.view(),
          .instance = request.group_instance_id,
          .generation = request.generation_id_or_member_epoch,
          .in_transaction = in_transaction,
          .version = version,
          .all_partitions = all_partitions};
}

}  // namespace

GroupKind* GroupCoordinator::kind_of(std::string_view group) const {
  const auto found = std::ranges::find_if(kinds_, [&](const GroupKind* kind) { return kind->has(group); });
  return found == kinds_.end() ? nullptr : *found;
}

GroupError GroupCoordinator::check_kind(std::string_view group, const GroupKind& expected) const {
  const GroupKind* kind = kind_of(group);
  if (kind == nullptr || kind == &expected) return {};
  return {ErrorCode::group_id_not_found, "The group has type " + std::string(kind->type()) + ", not " +
                                             std::string(expected.type()) + ". Use another group id."};
}

std::string GroupCoordinator::why_not_found(std::string_view group, const GroupKind& expected) const {
  if (kind_of(group) == nullptr) return GroupError::not_found(group).message;
  return "Group " + std::string(group) + " is not a " + std::string(expected.type()) + " group.";
}

// A share group cannot use committed offsets, so it does not take over a group that has only those.
GroupError GroupCoordinator::check_share_group(std::string_view group) const {
  if (kind_of(group) != nullptr || !offsets_.has(group)) return check_kind(group, shares_);
  return {ErrorCode::group_id_not_found, "The group has committed consumer offsets. Use another group id."};
}

// --- Offsets

void GroupCoordinator::commit_offsets(const wire::OffsetCommitRequest& request, GroupReplyPtr reply) {
  const Committer committer = committer_of(request, false, reply->version(), *context_.image);
  commit(request, committer, std::move(reply));
}

void GroupCoordinator::commit_offsets(const wire::TxnOffsetCommitRequest& request, GroupReplyPtr reply) {
  const Committer committer = committer_of(request, true, reply->version(), *context_.image);
  commit(request, committer, std::move(reply));
}

template <class Request>
void GroupCoordinator::commit(const Request& request, const Committer& committer, GroupReplyPtr reply) {
  const ErrorCode validation_error = check_commit(committer);
  GroupKind* kind = kind_of(committer.group);
  if (kind != nullptr && validation_error == ErrorCode::none) kind->on_offset_commit(committer);
  offsets_.commit(request, validation_error, wall_, std::move(reply));
}

ErrorCode GroupCoordinator::check_commit(const Committer& committer) const {
  if (committer.group.size() > limits::kGroupStringSizeMax) return ErrorCode::invalid_group_id;
  if (const GroupKind* kind = kind_of(committer.group)) return kind->check_commit(committer);
  if (committer.generation < 0) return ErrorCode::none;
  if (exists(committer.group)) return ErrorCode::unknown_member_id;
  return committer.supports_newer_errors() ? ErrorCode::group_id_not_found : ErrorCode::illegal_generation;
}

// A simple group has only offsets. It gets a record before it loses any, here and with a deleted topic. So it stays
// until the next check for expired groups, as in Kafka, and a DeleteGroups that follows finds it.
void GroupCoordinator::delete_offsets(const wire::OffsetDeleteRequest& request, GroupReplyPtr reply) {
  const std::string_view id = request.group_id.view();
  ErrorCode validation_error = exists(id) ? ErrorCode::none : ErrorCode::group_id_not_found;
  if (const GroupKind* kind = kind_of(id)) validation_error = kind->check_offset_delete(id);
  if (id.empty()) validation_error = ErrorCode::invalid_group_id;
  if (validation_error == ErrorCode::none && kind_of(id) == nullptr)
    validation_error = client_error_of_write(classic_.create_empty({std::string(id)}));
  offsets_.remove(request, validation_error, offset_usage(id), std::move(reply));
}

OffsetUsage GroupCoordinator::offset_usage(std::string_view id) const {
  const GroupKind* kind = kind_of(id);
  return kind == nullptr ? OffsetUsage() : kind->offset_usage(id);
}

void GroupCoordinator::on_topics_deleted(const std::set<std::string, std::less<>>& topics) {
  const std::vector<OffsetKey> keys = hard_state_.offset_keys_in(topics);
  std::set<std::string> simple_groups;
  for (const OffsetKey& key : keys) {
    if (kind_of(key.group) == nullptr) simple_groups.insert(key.group);
  }
  (void)classic_.create_empty(simple_groups);  // a group without a record only ends with its last offset
  (void)offsets_.remove_all(keys);             // offsets that could not be removed expire
  shares_.offsets().schedule_cleanup(now_);
}

// --- Members. The classic protocol's requests may come from members of a consumer group, too: see migration.cc.

void GroupCoordinator::join(const wire::JoinGroupRequest& request, const GroupClient& client, GroupReplyPtr reply) {
  const std::string_view group = request.group_id.view();
  ErrorCode error = check_join(request, client, context_.settings);
  if (error == ErrorCode::none && consumers_.has(group)) {
    if (!consumers_.is_empty(group)) return consumers_.classic_join(request, client, std::move(reply));
    error = client_error_of_write(consumers_.remove(group));
  }
  if (error == ErrorCode::none && streams_.has(group) && streams_.is_empty(group))
    error = client_error_of_write(streams_.remove(group));
  if (error == ErrorCode::none && check_kind(group, classic_)) error = ErrorCode::inconsistent_group_protocol;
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
  GroupError failure = consumers_.validate_request(request, *reply);
  if (!failure && classic_.has(id) && request.member_epoch == 0) failure = convert_to_consumer_group(id);
  if (!failure) failure = check_kind(id, consumers_);
  if (failure) return respond_with_error<wire::ConsumerGroupHeartbeatResponse>(failure, writer_, std::move(reply));
  consumers_.heartbeat(request, client, std::move(reply));
}

ErrorCode GroupCoordinator::force_rebalance(std::string_view group) {
  GroupKind* kind = kind_of(group);
  return kind == nullptr || kind->is_empty(group) ? ErrorCode::group_id_not_found : kind->force_rebalance(group);
}

// --- Deletion and expiration of groups

ErrorCode GroupCoordinator::delete_group(std::string_view id, ReplyPtr& reply) {
  if (!exists(id)) return ErrorCode::group_id_not_found;
  GroupKind* kind = kind_of(id);
  if (kind != nullptr && !kind->is_empty(id)) return ErrorCode::non_empty_group;
  if (!offsets_.remove_group(id)) return ErrorCode::coordinator_not_available;
  const ErrorCode error = kind == nullptr ? ErrorCode::none : kind->remove(id);
  if (error == ErrorCode::none) writer_.respond(std::move(reply));
  return client_error_of_write(error);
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
  GroupKind* kind = kind_of(id);
  return kind == nullptr || !kind->may_expire(id) || kind->remove(id) == ErrorCode::none;
}

// --- Soft state and time

void GroupCoordinator::on_loaded(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  for (GroupKind* kind : kinds_) kind->on_loaded(now, wall);
  expire_from_ = first_key_of({});
  expire_at_ = now + context_.settings.offset_check_interval;
}

void GroupCoordinator::on_rolled_back(ErrorCode reason) {
  on_unloaded(reason);
  on_loaded(now_, wall_);
}

void GroupCoordinator::on_unloaded(ErrorCode reason) {
  for (GroupKind* kind : kinds_) kind->fail_pending_requests(reason);
}

void GroupCoordinator::tick(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  for (GroupKind* kind : kinds_) kind->tick(now, wall);
  while (now_ >= expire_at_ && writer_.budget().has_left()) {
    if (context_.is_clock_trusted && expire_some()) continue;
    expire_from_ = first_key_of({});
    expire_at_ = now_ + context_.settings.offset_check_interval;
    break;
  }
}

Instant GroupCoordinator::next_deadline() const {
  Instant next = Instant::never();
  for (const GroupKind* kind : kinds_) next = std::min(next, kind->next_deadline());
  const bool may_expire = !hard_state_.offsets.empty() || !hard_state_.classic.empty() ||
                          !hard_state_.consumers.groups.empty() || !hard_state_.streams.groups.empty();
  return may_expire ? std::min(next, expire_at_) : next;
}

void GroupCoordinator::expire_now() {
  expire_from_ = first_key_of({});
  expire_at_ = now_;
}

bool GroupCoordinator::is_expiring() const { return now_ >= expire_at_; }

// --- OffsetFetch, DescribeGroups and ListGroups

void GroupCoordinator::fetch_offsets(const wire::OffsetFetchRequest::Group& request, bool require_stable,
                                     wire::Arena& arena, wire::OffsetFetchResponse::Group& out) const {
  out.group_id = request.group_id;
  const std::string_view group = request.group_id.view();
  const std::string_view member = request.member_id.or_empty().view();
  if (const GroupKind* kind = kind_of(group)) {
    const ErrorCode error = kind->check_offset_fetch(group, member, request.member_epoch);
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
  const bool has_only_offsets = kind_of(id) == nullptr && hard_state_.has_offsets(id, true);
  out.group_state = has_only_offsets ? "Empty" : "Dead";
  if (has_only_offsets || version < kGroupIdNotFoundMinVersion) return;
  out.error_code = static_cast<int16_t>(ErrorCode::group_id_not_found);
  out.error_message = arena.copy(why_not_found(id, classic_));
}

std::vector<ListedGroup> GroupCoordinator::list() const {
  std::vector<ListedGroup> groups;
  for (std::optional<OffsetKey> from = first_key_of({}); from.has_value();) {
    hard_state_.offsets.for_each_committed_from(*std::exchange(from, std::nullopt),
                                                [&](const OffsetKey& key, const auto&) {
                                                  if (kind_of(key.group) == nullptr)
                                                    groups.push_back({key.group, "", "Empty", classic_.type()});
                                                  from = first_key_after(key.group);
                                                  return false;
                                                });
  }
  for (const GroupKind* kind : kinds_) kind->list(groups);
  std::ranges::sort(groups, {}, &ListedGroup::id);
  return groups;
}

}  // namespace ottla
