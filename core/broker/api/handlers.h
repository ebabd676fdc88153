// The handlers of all served APIs, each in a file of its own in api/. A handler gets the request and its body, which is
// decoded into the request's arena. It answers the request or parks it.
//
//   void handle_metadata(Services& services, RequestPtr request, const wire::MetadataRequest& asked);
#pragma once

#include "core/broker/connection/request_context.h"

namespace ottla {

struct Services;

namespace wire {
#define OTTLA_SERVED(key, Name, name, order) struct Name##Request;
#include "core/broker/api/served.inc"
#undef OTTLA_SERVED
}  // namespace wire

#define OTTLA_SERVED(key, Name, name, order) \
  void handle_##name(Services& services, RequestPtr request, const wire::Name##Request& asked);
#include "core/broker/api/served.inc"
#undef OTTLA_SERVED

// Answers a client of a later release in version 0. Its body is not decoded.
void handle_unknown_api_versions(Services& services, RequestPtr request);

}  // namespace ottla
