// CreatePartitions, versions 0 to 3: forwarded to the controller.
#include "core/protocol/wire/messages/37_create_partitions.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::create_partitions {
namespace {

void refuse(RequestContext& context, const wire::CreatePartitionsRequest& request, ErrorCode error,
            std::string_view why) {
  refuse_each(context, &wire::CreatePartitionsResponse::results, request.topics, error, why,
              [](auto& result, const auto& topic) { result.name = topic.name; });
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::CreatePartitionsRequest& request) {
  forward<wire::CreatePartitionsRequest, refuse>(services, std::move(context), request, request.timeout_ms);
}

}  // namespace ottla::api::create_partitions
