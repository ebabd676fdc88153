// A broker that cannot reach a controller asks another broker whether it has been fenced (isolation_check.h). These
// messages require feature level ottla_version::kGrayFailures.
#pragma once

#include "core/foundation/model/ids.h"

namespace ottla {

struct FencingRequest {
  // The sender's metadata image ends at this offset.
  Offset metadata_end;
};

struct FencingResponse {
  // This is true if the receiver has newer metadata than the sender, in which the sender is fenced or unregistered.
  bool is_fenced = false;
};

}  // namespace ottla
