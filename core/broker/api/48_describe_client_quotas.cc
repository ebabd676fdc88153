// DescribeClientQuotas, versions 0 to 1: quotas are not supported, so a valid filter finds none.
#include "core/wire/messages/48_describe_client_quotas.h"
#include "core/broker/api/handlers.h"
#include "core/broker/auth/request_authorizer.h"
#include "core/broker/connection/request_context.h"

namespace ottla::api::describe_client_quotas {
namespace {

using Request = wire::DescribeClientQuotasRequest;

struct FilterError {
  ErrorCode error = ErrorCode::none;
  std::string_view why;
};

enum : unsigned { kUser = 1, kClientId = 2, kIp = 4 };
constexpr int8_t kMatchTypeExact = 0;
constexpr int8_t kMatchLast = 2;

FilterError check(const Request& request) {
  unsigned seen = 0;
  for (const Request::Component& component : request.components) {
    const std::string_view type = component.entity_type;
    const unsigned bit = type == "user" ? kUser : type == "client-id" ? kClientId : type == "ip" ? kIp : 0U;
    if (type.empty()) return {ErrorCode::invalid_request, "An entity type is empty."};
    if (bit == 0) return {ErrorCode::unsupported_version, "Entity types are user, client-id and ip."};
    if ((seen & bit) != 0) return {ErrorCode::invalid_request, "An entity type is named more than once."};
    seen |= bit;
    if (component.match_type < 0 || component.match_type > kMatchLast) {
      return {ErrorCode::invalid_request, "Match types are 0, 1 and 2."};
    }
    if ((component.match_type == kMatchTypeExact) == component.match.is_null()) {
      return {ErrorCode::invalid_request, "A name is given for exact matches, and for no others."};
    }
  }
  if ((seen & kIp) != 0 && seen != kIp) return {ErrorCode::invalid_request, "An address stands alone in a filter."};
  return {};
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DescribeClientQuotasRequest& request) {
  wire::DescribeClientQuotasResponse response;
  response.error_message = wire::null;
  const bool allowed = RequestAuthorizer(services, *context).cluster(AclOperation::describe_configs);
  const FilterError refusal = allowed ? check(request) : FilterError{ErrorCode::cluster_authorization_failed, {}};
  if (refusal.error != ErrorCode::none) {
    response.error_code = static_cast<int16_t>(refusal.error);
    response.error_message = refusal.why;
    response.entries = wire::null;
  }
  context->respond(response);
}

}  // namespace ottla::api::describe_client_quotas
