// CreateAcls, versions 0 to 3: answered by the controller. Without an authorizer nobody would keep to the rules, so
// each is answered with SECURITY_DISABLED.
#include "core/wire/messages/30_create_acls.h"

#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla {
namespace {

void refuse(Request& request, const wire::CreateAclsRequest& asked, ErrorCode error, std::string_view why) {
  using Response = wire::CreateAclsResponse;
  const auto results = request.arena().array<Response::CreationResult>(asked.creations.size());
  for (Response::CreationResult& result : results) {
    result.error_code = static_cast<int16_t>(error);
    result.error_message = why;
  }
  Response response;
  response.results = results;
  request.answer(response);
}

}  // namespace

void handle_create_acls(Services& services, RequestPtr request, const wire::CreateAclsRequest& asked) {
  if (services.rules == nullptr) return refuse(*request, asked, ErrorCode::security_disabled, kNoAuthorizer);
  forward<wire::CreateAclsRequest, refuse>(services, std::move(request), asked, kControllerWaitMs);
}

}  // namespace ottla
