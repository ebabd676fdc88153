// Serves the requests that a ShareRouter sends, whether they come from another node or from this one.
#pragma once

#include <functional>

#include "core/broker/peers/share_messages.h"

namespace ottla {

struct Services;

// The responder is called once, perhaps before serve_share_request() returns. The request is not used after that call,
// or after the return.
using ShareResponder = std::function<void(ShareResponse)>;

// Responds when the loads and saves are committed.
void serve_share_request(Services& services, const ShareStateRequest& request, ShareResponder respond);
// Responds when the batch is committed. The topic's rules apply as they do to a producer, but ACLs do not.
void serve_share_request(Services& services, const DeadLettersRequest& request, ShareResponder respond);

}  // namespace ottla
