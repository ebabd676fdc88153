// DescribeAcls, versions 0 to 3: the ACLs that a filter selects, from this broker's image. Without an
// authorizer the response is SECURITY_DISABLED, as in Kafka.
#include "core/protocol/wire/messages/29_describe_acls.h"

#include <map>
#include <vector>

#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"

namespace ottla::api::describe_acls {

void handle(Services& services, RequestContextPtr context, const wire::DescribeAclsRequest& request) {
  using Response = wire::DescribeAclsResponse;
  if (services.authorizer == nullptr)
    return respond_with_top_level_error<Response>(*context, request, ErrorCode::security_disabled, kNoAuthorizer);
  if (!RequestAuthorizer(services, *context).cluster(AclOperation::describe))
    return respond_with_top_level_error<Response>(*context, request, ErrorCode::cluster_authorization_failed, {});
  wire::Arena& arena = context->arena();
  const StandardAclFilter filter = read_filter(request);
  std::map<ResourcePattern, std::vector<Response::Acl>> found;
  for (const StandardAcl& acl : read_acls(*services.image)) {
    if (!filter.matches(acl)) continue;
    found[acl.resource].push_back({arena.copy(acl.principal.text()), arena.copy(acl.host),
                                   static_cast<int8_t>(acl.operation), static_cast<int8_t>(acl.permission)});
  }
  const auto resources = arena.array<Response::Resource>(found.size());
  size_t count = 0;
  for (const auto& [pattern, acls] : found) {
    resources[count++] = {static_cast<int8_t>(pattern.type), arena.copy(pattern.name),
                          static_cast<int8_t>(pattern.pattern), arena.copy_array(acls)};
  }
  Response response;
  response.error_message = wire::null;
  response.resources = resources;
  context->respond(response);
}

}  // namespace ottla::api::describe_acls
