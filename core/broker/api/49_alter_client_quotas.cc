// AlterClientQuotas, versions 0 to 1: forwarded to the controller.
#include "core/protocol/wire/messages/49_alter_client_quotas.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::alter_client_quotas {
namespace {

void refuse(RequestContext& context, const wire::AlterClientQuotasRequest& request, ErrorCode error,
            std::string_view why) {
  refuse_each(context, &wire::AlterClientQuotasResponse::entries, request.entries, error, why,
              [](auto& result, const auto& entry) { result.entity = entry.entity; });
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::AlterClientQuotasRequest& request) {
  forward<wire::AlterClientQuotasRequest, refuse>(services, std::move(context), request, kControllerWaitMs);
}

}  // namespace ottla::api::alter_client_quotas
