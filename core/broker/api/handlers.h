// The handlers of all served APIs. Each has a file and a namespace of its own. A handler gets the request's context and
// its body, which is decoded into the context's arena. It responds, or parks the request.
//
//   void api::metadata::handle(Services& services, RequestContextPtr context, const wire::MetadataRequest& request);
#pragma once

#include "core/broker/connection/request_context.h"

namespace ottla {

struct Services;

namespace wire {
#define OTTLA_SERVED(key, Name, name, order, audit) struct Name##Request;
#include "core/broker/api/served.inc"
#undef OTTLA_SERVED
}  // namespace wire

#define OTTLA_SERVED(key, Name, name, order, audit)                                               \
  namespace api::name {                                                                           \
  void handle(Services& services, RequestContextPtr context, const wire::Name##Request& request); \
  }
#include "core/broker/api/served.inc"
#undef OTTLA_SERVED

namespace api::api_versions {
// Responds in version 0 to an ApiVersions request whose version is too new. The request's body is not decoded.
void handle_unknown_version(Services& services, RequestContextPtr context);
}  // namespace api::api_versions

}  // namespace ottla
