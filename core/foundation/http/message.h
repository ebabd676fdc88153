// HTTP requests and responses as values. A host reads and writes their bytes (cluster/transport/http).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ottla {

struct HttpField {
  std::string name;
  std::string value;
};

struct HttpRequest {
  std::string method;                // "GET". The server passes HEAD on as GET
  std::string target;                // as it was sent: "/subjects/a%2Fb/versions?normalize=true"
  std::vector<HttpField> headers{};  // their names are in lower case
  std::string body{};

  [[nodiscard]] std::optional<std::string_view> header(std::string_view name) const;
};

struct HttpResponse {
  int32_t status = 200;
  std::string content_type{};
  std::string body{};
  std::vector<HttpField> headers{};  // beyond the content's type and length
};

// An error as a line of text.
inline HttpResponse plain_error(int32_t status, std::string_view why) {
  return {.status = status, .content_type = "text/plain; charset=utf-8", .body = std::string(why) + "\n"};
}

// A request's target, split and then decoded.
struct HttpTarget {
  std::vector<std::string> path;  // the segments that are not empty
  std::vector<HttpField> query;

  // Nothing if the target does not begin with '/', has a malformed escape, or is not UTF-8 when decoded.
  static std::optional<HttpTarget> parse(std::string_view target);
  // The first with this name.
  [[nodiscard]] std::optional<std::string_view> parameter(std::string_view name) const;
};

// Escapes a text for a segment of a path, or for the value of a parameter.
std::string percent_encode(std::string_view text);

}  // namespace ottla
