// SyncGroup: the leader's assignment is written, and when it is committed each member hears its part.
#include "core/group/classic_groups.h"
#include "core/group/group_records.h"

namespace ottla {
namespace {

bool differs(const wire::Nullable<wire::String>& received, const std::optional<std::string>& is) {
  return received && is && received->view() != *is;
}

}  // namespace

void ClassicGroups::sync(const wire::SyncGroupRequest& request, GroupReplyPtr reply) {
  const std::string_view id = request.member_id.view();
  if (request.group_id.empty()) return refuse_sync(journal_, std::move(reply), ErrorCode::invalid_group_id);
  if (is_empty(request.group_id.view())) {
    return refuse_sync(journal_, std::move(reply), ErrorCode::unknown_member_id);
  }
  ClassicGroup& group = *find_mutable(request.group_id.view());
  ErrorCode error = group.check_member(id, request.group_instance_id);
  if (error == ErrorCode::none && request.generation_id != group.generation) error = ErrorCode::illegal_generation;
  if (error == ErrorCode::none &&
      (differs(request.protocol_type, group.protocol_type) || differs(request.protocol_name, group.protocol))) {
    error = ErrorCode::inconsistent_group_protocol;
  }
  if (error == ErrorCode::none && group.state == ClassicGroupState::preparing) error = ErrorCode::rebalance_in_progress;
  if (error != ErrorCode::none) return refuse_sync(journal_, std::move(reply), error);

  group.unsynced.erase(std::string(id));
  ClassicMember& member = *group.find(id);
  renew_session(group, member);
  if (group.state == ClassicGroupState::stable) {
    send_sync_response(group, member, std::move(reply));
  } else {
    if (member.syncing != nullptr) {
      refuse_sync(journal_, std::move(member.syncing), ErrorCode::rebalance_in_progress);
    }
    member.syncing = std::move(reply);
    if (group.is_leader(id)) store_assignment(group, request);
  }
  schedule(group);
}

void ClassicGroups::store_assignment(ClassicGroup& group, const wire::SyncGroupRequest& request) {
  for (const auto& assigned : request.assignments) {
    ClassicMember* member = group.find(assigned.member_id.view());
    if (member != nullptr) member->assignment = assigned.assignment.view().text();
  }
  group.state = ClassicGroupState::stable;
  group.since = wall_;
  CoordinatorRecords records;
  add_classic_group(records, group.id(), group.record());
  if (const ErrorCode error = journal_.write(records); error != ErrorCode::none) {
    context_.sink->warn("could not write an assignment", {{"group", group.id()}, {"why", error_name(error)}});
    refuse_syncing(group, client_error_of_write(error));
    return prepare_rebalance(group, "the assignment could not be written");
  }
  for (auto& [id, member] : group.members) {
    if (member.syncing == nullptr) continue;
    renew_session(group, member);
    send_sync_response(group, member, std::move(member.syncing));
  }
}

void ClassicGroups::send_sync_response(const ClassicGroup& group, const ClassicMember& member, GroupReplyPtr reply) {
  wire::SyncGroupResponse response;
  response.protocol_type = wire::String(std::string_view(*group.protocol_type));
  response.protocol_name = wire::String(std::string_view(*group.protocol));
  response.assignment = BytesView::of(member.assignment);
  respond_with(response, journal_, std::move(reply));
}

void ClassicGroups::refuse_syncing(ClassicGroup& group, ErrorCode error) {
  for (auto& [id, member] : group.members) {
    member.assignment.clear();
    if (member.syncing == nullptr) continue;
    renew_session(group, member);
    refuse_sync(journal_, std::move(member.syncing), error);
  }
}

}  // namespace ottla
