// What a server checks before any route sees a request. A web page can make a browser send requests to a port of its
// machine, so these checks matter most where nobody has to authenticate.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "core/foundation/http/message.h"

namespace ottla {

struct HttpRefusal {
  int32_t status;
  std::string why;
};

// Host must be an IP address, localhost, or one of `host_names`, which are in lower case; "*" stands for any. That
// defeats a page whose own name is made to resolve to this server. A request that may change something must have a
// body of JSON, which a form cannot send, and no Origin but the server's own.
std::optional<HttpRefusal> check_request(const HttpRequest& request, bool needs_host,
                                         std::span<const std::string> host_names);

}  // namespace ottla
