// UpdateFeatures, versions 0 to 2: forwarded to the controller.
#include "core/protocol/wire/messages/57_update_features.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::update_features {

void handle(Services& services, RequestContextPtr context, const wire::UpdateFeaturesRequest& request) {
  forward<wire::UpdateFeaturesRequest, respond_with_top_level_error<wire::UpdateFeaturesResponse>>(
      services, std::move(context), request, request.timeout_ms);
}

}  // namespace ottla::api::update_features
