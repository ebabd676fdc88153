// DeleteAcls, versions 0 to 3: forwarded to the controller. Without an authorizer the response is SECURITY_DISABLED.
#include "core/protocol/wire/messages/31_delete_acls.h"

#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::delete_acls {
namespace {

void refuse(RequestContext& context, const wire::DeleteAclsRequest& request, ErrorCode error, std::string_view why) {
  refuse_each(context, &wire::DeleteAclsResponse::filter_results, request.filters, error, why,
              [](auto&, const auto&) {});
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DeleteAclsRequest& request) {
  if (services.authorizer == nullptr) return refuse(*context, request, ErrorCode::security_disabled, kNoAuthorizer);
  forward<wire::DeleteAclsRequest, refuse>(services, std::move(context), request, kControllerWaitMs);
}

}  // namespace ottla::api::delete_acls
