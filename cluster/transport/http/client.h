// A small blocking client of HTTP/1.1, for one server. It follows no redirects.
//
//   auto url = HttpUrl::parse("https://user:secret@registry:8081/prefix");
//   HttpClient client({.url = url.value()});
//   auto response = client.send({.method = "GET", .target = "/subjects"}, Duration::from_s(30));
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/foundation/base/result.h"
#include "core/foundation/base/time.h"
#include "core/foundation/http/message.h"
#include "core/foundation/model/limits/http.h"

namespace ottla {

class TlsClient;

struct HttpUrl {
  bool is_tls = false;
  std::string host{};  // an IPv6 address has no brackets
  uint16_t port = 80;
  std::string prefix{};               // the path without its last '/': "" or "/apis/registry"
  std::optional<std::string> user{};  // these two are decoded
  std::string password{};

  // Takes http[s]://[user[:password]@]host[:port][/prefix]. The error does not repeat the password.
  static Result<HttpUrl, std::string> parse(std::string_view text);
  // Like parse(), for the URL of one resource, which may have a query. Returns the server's URL and the request's
  // target.
  static Result<std::pair<HttpUrl, std::string>, std::string> parse_with_target(std::string_view text);
  // The host, and the port unless it is the scheme's: the value of the header Host.
  [[nodiscard]] std::string authority() const;
  // Without the user and the password, so it may be shown.
  [[nodiscard]] std::string text() const;
};

// The value of an Authorization header.
std::string basic_authorization(std::string_view user, std::string_view password);

// The proxy that the variables https_proxy or http_proxy, all_proxy and no_proxy name for this server; each may also be in
// upper case. Nothing if there is none, and for a server on loopback.
Result<std::optional<HttpUrl>, std::string> find_proxy(const HttpUrl& server);

struct HttpError {
  enum class Kind : uint8_t {
    unreachable,  // no byte of the request was sent
    rejected,     // one side refused the other in the TLS handshake. Trying again does not help
    broken,       // the connection ended, and the server may have carried out the request
    timed_out,    // the server may still carry it out
    cancelled,    // the server may still carry out the request
    malformed,    // the request or the response is not HTTP, or the response is too large
  };
  Kind kind;
  std::string text;  // names the server
};

// Any threads may call it at the same time. Each call has a connection to itself, which is kept for later calls. It
// raises no SIGPIPE. A forked child may go on using it, and opens connections of its own.
class HttpClient {
 public:
  struct Options {
    HttpUrl url;
    std::shared_ptr<TlsClient> tls{};  // for https; null: trusts the CAs that the system trusts
    size_t response_size_max = limits::kHttpResponseSizeMax;
    bool may_use_proxy = false;  // see find_proxy()
    // The client keeps this many idle connections.
    size_t kept_max = 4;
    // A call times out early if no byte has moved for this long.
    std::optional<Duration> silence_max{};
  };
  explicit HttpClient(Options options);
  ~HttpClient();
  HttpClient(const HttpClient&) = delete;
  HttpClient& operator=(const HttpClient&) = delete;

  // Any status is a response. The names of its headers are in lower case.
  //
  // The client puts the URL's prefix before the target. It adds Host and Content-Length, and Authorization if the URL
  // has a user and the request has no such header.
  //
  // A kept connection that the server has closed is replaced before the request. If it breaks before the first byte
  // of the response, a GET is sent once more, and so is any request with `is_repeatable`.
  //
  // `limit` covers everything. `is_cancelled` is called in this thread while it waits:
  // after each signal, and ten times a second.
  Result<HttpResponse, HttpError> send(const HttpRequest& request, Duration limit, bool is_repeatable = false,
                                       const std::function<bool()>& is_cancelled = nullptr) {
    return send(request, request.body, limit, is_repeatable, is_cancelled);
  }
  // Sends `body` in place of the request's own, without copying a large one.
  Result<HttpResponse, HttpError> send(const HttpRequest& request, std::string_view body, Duration limit,
                                       bool is_repeatable, const std::function<bool()>& is_cancelled);
  // Ends the calls that wait within a tenth of a second, and refuses all later ones.
  void cancel() { is_cancelled_ = true; }
  [[nodiscard]] const HttpUrl& url() const { return options_.url; }

 private:
  class Connection;

  std::unique_ptr<Connection> take_kept();
  void keep(std::unique_ptr<Connection> connection);

  Options options_;
  std::optional<HttpUrl> proxy_;
  std::string setup_error_;
  // The slots have no lock, which a fork could leave locked.
  std::vector<std::atomic<Connection*>> kept_;
  std::atomic<bool> is_cancelled_ = false;
};

}  // namespace ottla
