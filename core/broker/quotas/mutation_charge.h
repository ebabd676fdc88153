// Charges one request to controller_mutation_rate (KIP-599), at the node that has taken it. Only the partitions that
// were really created or deleted count. So a refused request costs nothing, and neither does one that only validates.
//
// A client in debt gets THROTTLING_QUOTA_EXCEEDED if its version knows that error. Other requests are carried out, and
// their connection waits afterwards.
#pragma once

#include <cstdint>

#include "core/broker/connection/request_context.h"
#include "core/metadata/image.h"

namespace ottla {

class MutationCharge {
 public:
  // Whether the request must be refused with that error. Its connection is throttled then.
  static bool is_refused(const RequestContext& context);

  // `image` is the broker's, before the controller gets the request.
  MutationCharge(const RequestContext& context, const ImagePtr& image)
      : before_(context.throttle() != nullptr ? image : nullptr) {}
  // `body` is the controller's response, to a request of any API. `image` includes its changes.
  void settle(RequestContext& context, int16_t api_key, wire::Version version, BytesView body,
              const MetadataImage& image) const;

 private:
  ImagePtr before_;  // null: the client has no quotas
};

}  // namespace ottla
