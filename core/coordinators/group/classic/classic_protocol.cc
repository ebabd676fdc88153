#include "core/coordinators/group/classic/classic_protocol.h"

#include <algorithm>

#include "core/foundation/base/uuid.h"
#include "core/foundation/model/limits/groups.h"

namespace ottla {
namespace {

// These texts become parts of records, which have 16 bits for the length of each.
bool fits_in_record(const wire::JoinGroupRequest& request, const GroupClient& client) {
  constexpr size_t kMax = limits::kGroupStringSizeMax;
  return request.member_id.size() <= kMax && request.group_instance_id.or_empty().size() <= kMax &&
         request.protocol_type.size() <= kMax && client.id.size() <= kMax &&
         std::all_of(request.protocols.begin(), request.protocols.end(),
                     [](const auto& protocol) { return protocol.name.size() <= kMax; });
}

}  // namespace

ErrorCode check_join(const wire::JoinGroupRequest& request, const GroupClient& client, const GroupSettings& settings) {
  if (request.group_id.empty() || request.group_id.size() > limits::kGroupStringSizeMax)
    return ErrorCode::invalid_group_id;
  const Duration session = Duration::from_ms(request.session_timeout_ms);
  if (session < settings.session_timeout_min || session > settings.session_timeout_max) {
    return ErrorCode::invalid_session_timeout;
  }
  if (request.protocols.size() > limits::kJoinProtocolsMax) return ErrorCode::invalid_request;
  return fits_in_record(request, client) ? ErrorCode::none : ErrorCode::invalid_request;
}

bool requires_known_member_id(const wire::JoinGroupRequest& request, wire::Version version) {
  constexpr wire::Version kMemberIdRequiredMinVersion = 4;
  return version >= kMemberIdRequiredMinVersion && request.member_id.empty() && !request.group_instance_id;
}

std::string new_member_id(const wire::JoinGroupRequest& request, const GroupClient& client, Entropy& entropy) {
  const std::string_view named = request.group_instance_id ? request.group_instance_id->view() : client.id;
  return std::string(named) + "-" + Uuid::random(entropy).text();
}

Duration rebalance_timeout_of(const wire::JoinGroupRequest& request) {
  return Duration::from_ms(request.rebalance_timeout_ms == -1 ? request.session_timeout_ms
                                                              : request.rebalance_timeout_ms);
}

void send_join_error(CoordinatorWriter& writer, GroupReplyPtr reply, std::string_view member, ErrorCode error) {
  constexpr wire::Version kNullProtocolMinVersion = 7;
  wire::JoinGroupResponse response;
  response.error_code = static_cast<int16_t>(error);
  response.member_id = member;
  if (reply->version() >= kNullProtocolMinVersion) response.protocol_name = wire::null;
  respond_with(response, writer, std::move(reply));
}

void send_sync_error(CoordinatorWriter& writer, GroupReplyPtr reply, ErrorCode error) {
  wire::SyncGroupResponse response;
  response.error_code = static_cast<int16_t>(error);
  respond_with(response, writer, std::move(reply));
}

void send_heartbeat_response(CoordinatorWriter& writer, GroupReplyPtr reply, ErrorCode error) {
  wire::HeartbeatResponse response;
  response.error_code = static_cast<int16_t>(error);
  respond_with(response, writer, std::move(reply));
}

}  // namespace ottla
