// DeleteAcls, versions 0 to 3: answered by the controller, or with SECURITY_DISABLED without an authorizer.
#include "core/wire/messages/31_delete_acls.h"

#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla {
namespace {

void refuse(Request& request, const wire::DeleteAclsRequest& asked, ErrorCode error, std::string_view why) {
  using Response = wire::DeleteAclsResponse;
  const auto results = request.arena().array<Response::FilterResult>(asked.filters.size());
  for (Response::FilterResult& result : results) {
    result.error_code = static_cast<int16_t>(error);
    result.error_message = why;
  }
  Response response;
  response.filter_results = results;
  request.answer(response);
}

}  // namespace

void handle_delete_acls(Services& services, RequestPtr request, const wire::DeleteAclsRequest& asked) {
  if (services.rules == nullptr) return refuse(*request, asked, ErrorCode::security_disabled, kNoAuthorizer);
  forward<wire::DeleteAclsRequest, refuse>(services, std::move(request), asked, kControllerWaitMs);
}

}  // namespace ottla
