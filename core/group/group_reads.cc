// Requests that only read: offsets, descriptions, lists.
#include <map>

#include "core/group/group_coordinator.h"

namespace ottla {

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
  constexpr wire::Version kNotFoundSince = 6;
  out.group_id = id;
  if (const ClassicGroup* group = classic_.find(id)) return ClassicGroups::describe(*group, arena, out);
  // A client that commits offsets without being a member makes a group, which has only offsets.
  const bool has_only_offsets = !consumers_.has(id) && hard_.has_offsets(id, true);
  out.group_state = has_only_offsets ? "Empty" : "Dead";
  if (has_only_offsets || version < kNotFoundSince) return;
  out.error_code = static_cast<int16_t>(ErrorCode::group_id_not_found);
  out.error_message = wire::String("There is no such group.");
}

std::vector<ListedGroup> GroupCoordinator::list() const {
  std::map<std::string, ListedGroup> groups;
  hard_.offsets.for_each_committed([&](const OffsetKey& key, const auto&) {
    if (!groups.contains(key.group)) groups[key.group] = {key.group, "", "Empty", "Classic"};
    return true;
  });
  for (const auto& [id, group] : classic_.all()) {
    groups[id] = {id, group.protocol_type.value_or(""), text(group.state), "Classic"};
  }
  hard_.consumer_groups.for_each([&](const std::string& id, const ConsumerGroup&) {
    groups[id] = {id, "consumer", consumers_.state(id), "Consumer"};
    return true;
  });
  std::vector<ListedGroup> listed;
  for (auto& [id, group] : groups) listed.push_back(std::move(group));
  return listed;
}

}  // namespace ottla
