// DeleteAcls, versions 0 to 3: forwarded to the controller, or with SECURITY_DISABLED without an authorizer.
#include "core/protocol/wire/messages/31_delete_acls.h"

#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::delete_acls {
namespace {

void refuse(RequestContext& context, const wire::DeleteAclsRequest& request, ErrorCode error, std::string_view why) {
  using Response = wire::DeleteAclsResponse;
  const auto results = context.arena().array<Response::FilterResult>(request.filters.size());
  for (Response::FilterResult& result : results) {
    result.error_code = static_cast<int16_t>(error);
    result.error_message = why;
  }
  Response response;
  response.filter_results = results;
  context.respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DeleteAclsRequest& request) {
  if (services.authorizer == nullptr) return refuse(*context, request, ErrorCode::security_disabled, kNoAuthorizer);
  forward<wire::DeleteAclsRequest, refuse>(services, std::move(context), request, kControllerWaitMs);
}

}  // namespace ottla::api::delete_acls
