#include "cluster/transport/http/request_checks.h"

#include <algorithm>

#include "cluster/transport/http/parser.h"
#include "cluster/transport/net/socket.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/model/handles/node.h"

namespace ottla {
namespace {

bool is_known_host(std::string_view authority, std::span<const std::string> names) {
  const size_t colon = authority.rfind(':');
  if (colon != std::string_view::npos && authority.find_first_not_of("0123456789", colon + 1) == std::string_view::npos)
    authority = authority.substr(0, colon);
  if (authority.starts_with('[') && authority.ends_with(']')) authority = authority.substr(1, authority.size() - 2);
  const std::string host = lower_case(authority);
  return is_ip_address(host) || host == "localhost" ||
         std::ranges::any_of(names, [&](const std::string& name) { return name == host || name == "*"; });
}

// Confluent's registry also takes application/octet-stream. A page cannot send that to another origin either.
bool is_json_media_type(std::string_view content_type) {
  std::string type = lower_case(content_type.substr(0, content_type.find(';')));
  type.erase(type.find_last_not_of(" \t") + 1);
  return type == "application/json" || type == "application/octet-stream" ||
         (type.starts_with("application/") && type.ends_with("+json") && type.find(',') == std::string::npos);
}

}  // namespace

std::optional<HttpRefusal> check_request(const HttpRequest& request, bool needs_host,
                                         std::span<const std::string> host_names) {
  for (const std::string_view name : {"host", "origin", "authorization"}) {
    if (std::ranges::count(request.headers, name, &HttpField::name) > 1)
      return HttpRefusal{400, "there is more than one " + std::string(name) + " header"};
  }
  const auto host = request.header("host");
  if (!host && needs_host) return HttpRefusal{400, "the Host header is missing"};
  if (host && !is_known_host(*host, host_names)) {
    return HttpRefusal{403, "the Host header has a name that this node does not recognize as its own; add it to " +
                                std::string(settings::kHttpHostNames.name)};
  }
  if (!request.target.starts_with('/')) return HttpRefusal{400, "the target is not a path that begins with /"};
  if (request.method == "GET") return std::nullopt;

  if (const auto given = request.header("origin")) {
    const std::string origin = lower_case(*given);
    const std::string own = lower_case(host.value_or(""));
    if (origin != "http://" + own && origin != "https://" + own)
      return HttpRefusal{403, "the request comes from a web page of another origin"};
  }
  if ((request.method == "POST" || !request.body.empty()) &&
      !is_json_media_type(request.header("content-type").value_or(""))) {
    return HttpRefusal{415, "Content-Type is not JSON; expects application/json"};
  }
  return std::nullopt;
}

}  // namespace ottla
