// A broker without a controller asks another one whether it has been fenced (isolation_check.h). These messages are
// sent from ottla_version::kGrayFailures on.
#pragma once

#include "core/foundation/model/ids.h"

namespace ottla {

struct FencingRequest {
  Offset metadata_end;  // of the sender's image
};

struct FencingResponse {
  bool is_fenced = false;  // in newer metadata than the sender has
};

}  // namespace ottla
