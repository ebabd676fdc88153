// CreateAcls, versions 0 to 3: forwarded to the controller. Without an authorizer nothing would enforce the ACLs, so
// each is answered with SECURITY_DISABLED.
#include "core/protocol/wire/messages/30_create_acls.h"

#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::create_acls {
namespace {

void refuse(RequestContext& context, const wire::CreateAclsRequest& request, ErrorCode error, std::string_view why) {
  refuse_each(context, &wire::CreateAclsResponse::results, request.creations, error, why, [](auto&, const auto&) {});
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::CreateAclsRequest& request) {
  if (services.authorizer == nullptr) return refuse(*context, request, ErrorCode::security_disabled, kNoAuthorizer);
  forward<wire::CreateAclsRequest, refuse>(services, std::move(context), request, kControllerWaitMs);
}

}  // namespace ottla::api::create_acls
