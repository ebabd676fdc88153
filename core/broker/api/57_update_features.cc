// UpdateFeatures, versions 0 to 2: answered by the controller.
#include "core/wire/messages/57_update_features.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla {

void handle_update_features(Services& services, RequestPtr request, const wire::UpdateFeaturesRequest& asked) {
  forward<wire::UpdateFeaturesRequest, refuse_whole<wire::UpdateFeaturesResponse>>(services, std::move(request), asked,
                                                                                   asked.timeout_ms);
}

}  // namespace ottla
