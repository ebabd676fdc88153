// ListGroups, versions 0 to 5: the groups that this broker coordinates. States and types to filter by may be in
// upper or lower case.
#include "core/protocol/wire/messages/16_list_groups.h"

#include <algorithm>
#include <map>

#include "core/broker/api/arena_list.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/request_steps.h"
#include "core/broker/groups/group_module.h"
#include "core/foundation/base/ascii.h"

namespace ottla::api::list_groups {
namespace {

using Request = wire::ListGroupsRequest;
using Response = wire::ListGroupsResponse;

bool passes(const wire::Array<wire::String>& filter, std::string_view value) {
  return filter.empty() || std::any_of(filter.begin(), filter.end(), [&](const wire::String& allowed) {
           return equals_ignore_case(allowed.view(), value);
         });
}

// Lists the groups of one coordinator per step.
struct Listing {
  [[nodiscard]] bool done() const { return next == logs.size() || !context->open(); }
  int64_t step() {
    const std::vector<GroupCoordinators::Access> all = services.groups->coordinators.all();
    const auto access = std::ranges::find(all, logs[next++], &GroupCoordinators::Access::log);
    const ErrorCode error = access == all.end() ? ErrorCode::coordinator_not_available : access->error;
    if (error != ErrorCode::none) {
      response.error_code = static_cast<int16_t>(error);
      return 1;
    }
    wire::Arena& arena = context->arena();
    const RequestAuthorizer auth(services, *context);
    const bool is_cluster_authorized = auth.is_cluster_describe_authorized();
    const std::vector<ListedGroup> listed = access->coordinator->list();
    for (const ListedGroup& group : listed) {
      const auto [verdict, is_new] = verdicts.try_emplace({group.state, group.type});
      if (is_new)
        verdict->second = passes(request.states_filter, group.state) && passes(request.types_filter, group.type);
      if (!verdict->second) continue;
      if (!is_cluster_authorized && !auth.is_describe_authorized(ResourceType::group, group.id)) continue;
      groups.push_back({arena.copy(group.id), arena.copy(group.protocol_type), group.state, group.type}, arena);
    }
    return std::ssize(listed);
  }
  void finish(bool) {
    response.groups = groups.all();
    context->respond(response);
  }

  Services& services;
  RequestContextPtr context;
  const Request& request;
  // These logs of __consumer_offsets stand for the group coordinators whose groups are listed.
  std::vector<LogNumber> logs{};
  size_t next = 0;
  // This caches whether a combination of group state and group type passes the request's filters.
  std::map<std::pair<std::string_view, std::string_view>, bool> verdicts{};
  ArenaList<Response::Group> groups{};
  Response response{};
};

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ListGroupsRequest& request) {
  const std::vector<GroupCoordinators::Access> coordinators = services.groups->coordinators.all();
  const bool loading = std::ranges::any_of(coordinators, &GroupCoordinators::Access::loading);
  if (loading && context->may_retry())
    return wait_until_loaded(services, services.groups->coordinators.shards(), std::move(context), request, &handle);
  Listing listing{services, std::move(context), request};
  for (const auto& access : coordinators) listing.logs.push_back(access.log);
  DelayedSteps<Listing>::run(services, std::move(listing));
}

}  // namespace ottla::api::list_groups
