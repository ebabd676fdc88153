// Validation and responses for members of the classic protocol. Such members are in a classic group, or in a consumer
// group during a migration, so ClassicGroups and ConsumerGroups both use these functions.
#pragma once

#include <string>
#include <string_view>

#include "core/coordinators/group/group_reply.h"
#include "core/coordinators/group/group_settings.h"
#include "core/foundation/base/entropy.h"
#include "core/protocol/wire/messages/11_join_group.h"
#include "core/protocol/wire/messages/12_heartbeat.h"
#include "core/protocol/wire/messages/13_leave_group.h"
#include "core/protocol/wire/messages/14_sync_group.h"

namespace ottla {

// Checks the parts of a JoinGroup request that do not depend on the group. Fails with invalid_group_id,
// invalid_session_timeout or invalid_request.
[[nodiscard]] ErrorCode check_join(const wire::JoinGroupRequest& request, const GroupClient& client,
                                   const GroupSettings& settings);

// A client that times out and retries its JoinGroup would leave a dead member in the group each time. So a dynamic
// member first gets its member id, with the error member_id_required, and then joins with it (KIP-394).
[[nodiscard]] bool requires_known_member_id(const wire::JoinGroupRequest& request, wire::Version version);
[[nodiscard]] std::string new_member_id(const wire::JoinGroupRequest& request, const GroupClient& client,
                                        Entropy& entropy);

[[nodiscard]] Duration rebalance_timeout_of(const wire::JoinGroupRequest& request);

void send_join_error(CoordinatorWriter& writer, GroupReplyPtr reply, std::string_view member, ErrorCode error);
void send_sync_error(CoordinatorWriter& writer, GroupReplyPtr reply, ErrorCode error);
void send_heartbeat_response(CoordinatorWriter& writer, GroupReplyPtr reply, ErrorCode error);

// Builds the response to a LeaveGroup request. `remove_leaving_member` removes one member and returns its error. Before
// version 3 a request has one member, whose error is the top-level error.
template <class RemoveLeavingMember>
wire::LeaveGroupResponse build_leave_group_response(const wire::LeaveGroupRequest& request, GroupReply& reply,
                                                    RemoveLeavingMember&& remove_leaving_member) {
  constexpr wire::Version kBatchedMembersMinVersion = 3;
  wire::LeaveGroupResponse response;
  if (reply.version() < kBatchedMembersMinVersion) {
    wire::LeaveGroupRequest::Member alone;
    alone.member_id = request.member_id;
    response.error_code = static_cast<int16_t>(remove_leaving_member(alone));
    return response;
  }
  const auto members = reply.arena().array<wire::LeaveGroupResponse::Member>(request.members.size());
  for (size_t i = 0; i < members.size(); ++i) {
    members[i].member_id = request.members[i].member_id;
    members[i].group_instance_id = request.members[i].group_instance_id;
    members[i].error_code = static_cast<int16_t>(remove_leaving_member(request.members[i]));
  }
  response.members = members;
  return response;
}

}  // namespace ottla
