#include "cluster/transport/http/client.h"

#include <arpa/inet.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdlib>
#include <cstring>
#include <future>
#include <system_error>
#include <utility>

#include "cluster/transport/http/parser.h"
#include "cluster/transport/net/socket.h"
#include "cluster/transport/net/thread.h"
#include "cluster/transport/net/tls.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/base/base64.h"
#include "core/foundation/base/parse_integer.h"
#include "core/foundation/base/split.h"
#include "core/foundation/model/limits/units.h"
#include "core/foundation/model/settings_load.h"
#include "core/foundation/os/os_error.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {
namespace {

bool is_visible_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c > ' ' && c < '\x7f'; });
}

std::optional<std::string> decode_user_info(std::string_view text) {
  std::string decoded;
  for (size_t at = 0; at < text.size(); ++at) {
    uint8_t byte = static_cast<uint8_t>(text[at]);
    if (byte == '%') {
      const char* digits = text.data() + at + 1;
      if (text.size() - at < 3 || std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2) return std::nullopt;
      at += 2;
    }
    decoded += static_cast<char>(byte);
  }
  return decoded;
}

std::string proxy_authorization(const HttpUrl& proxy) {
  return proxy.user ? "Proxy-Authorization: " + basic_authorization(*proxy.user, proxy.password) + "\r\n" : "";
}

std::string_view proxy_variable(const char* lower, const char* upper) {
  for (const char* name : {lower, upper}) {
    if (const char* value = std::getenv(name); value != nullptr && *value != '\0') return value;
  }
  return {};
}

// `network` is as "10.0.0.0/8".
bool is_in_network(const std::string& host, const std::string& network) {
  const size_t slash = network.find('/');
  const int family = host.find(':') == std::string::npos ? AF_INET : AF_INET6;
  uint8_t address[16] = {};
  uint8_t prefix[16] = {};
  size_t bits = 0;
  if (std::from_chars(network.data() + slash + 1, network.data() + network.size(), bits).ec != std::errc() ||
      bits > 128 || ::inet_pton(family, host.c_str(), address) != 1 ||
      ::inet_pton(family, network.substr(0, slash).c_str(), prefix) != 1)
    return false;
  return std::memcmp(address, prefix, bits / 8) == 0 &&
         (bits % 8 == 0 || ((address[bits / 8] ^ prefix[bits / 8]) >> (8 - bits % 8)) == 0);
}

// An entry of no_proxy is *, a network, or a host with its subdomains and perhaps a port.
bool is_exempt(const HttpUrl& server, std::string entry) {
  if (entry == "*" || entry.find('/') != std::string::npos) return entry == "*" || is_in_network(server.host, entry);
  entry.erase(0, entry.find_first_not_of("*."));
  const auto matches = [&](const std::string& name) { return name == entry || name.ends_with("." + entry); };
  const std::string host = lower_case(server.host);
  return matches(host) || matches(address_text(host, server.port));
}

// Nothing if a part of the request could be taken for the end of its line. A proxy sees it only if there is no TLS.
std::optional<std::string> request_head(const HttpUrl& url, const std::optional<HttpUrl>& proxy,
                                        const HttpRequest& request, size_t body_size) {
  if (request.method.empty() || !is_visible_ascii(request.method)) return std::nullopt;
  if (!request.target.starts_with('/') || !is_visible_ascii(request.target)) return std::nullopt;
  const bool is_for_proxy = proxy && !url.is_tls;
  std::string text = request.method + " " + (is_for_proxy ? url.text() : url.prefix) + request.target +
                     " HTTP/1.1\r\nHost: " + url.authority() + "\r\n" +
                     (is_for_proxy ? proxy_authorization(*proxy) : "");
  bool has_authorization = false;
  for (const HttpField& header : request.headers) {
    if (!is_visible_ascii(header.name) || header.value.find_first_of("\r\n") != std::string::npos) return std::nullopt;
    has_authorization |= lower_case(header.name) == "authorization";
    text += header.name + ": " + header.value + "\r\n";
  }
  if (url.user && !has_authorization) text += "Authorization: " + basic_authorization(*url.user, url.password) + "\r\n";
  if (body_size != 0 || request.method == "POST" || request.method == "PUT")
    text += "Content-Length: " + std::to_string(body_size) + "\r\n";
  return std::move(text) + "\r\n";
}

}  // namespace

Result<HttpUrl, std::string> HttpUrl::parse(std::string_view text) {
  const auto refuse = [](const char* why) {
    return Failure(std::string("the URL ") + why + "; expects http[s]://[user:password@]host[:port][/path]");
  };
  HttpUrl url;
  const size_t scheme_size = text.find("://");
  const std::string scheme = lower_case(text.substr(0, scheme_size));
  if (scheme_size == std::string_view::npos || (scheme != "http" && scheme != "https"))
    return refuse("does not begin with http:// or https://");
  url.is_tls = scheme == "https";
  url.port = url.is_tls ? 443 : 80;
  text.remove_prefix(scheme_size + 3);
  if (!is_visible_ascii(text) || text.find_first_of("?#") != std::string_view::npos)
    return refuse("has a space, a query, or a character that needs an escape");

  std::string_view authority = text.substr(0, text.find('/'));
  url.prefix = text.substr(authority.size());
  url.prefix.erase(url.prefix.find_last_not_of('/') + 1);
  // Otherwise a part of the password would be taken for the path, and be shown.
  if (url.prefix.find('@') != std::string::npos) return refuse("has an @ in its path, or a / in its password");
  if (const size_t at = authority.rfind('@'); at != std::string_view::npos) {
    const size_t colon = std::min(authority.find(':'), at);
    url.user = decode_user_info(authority.substr(0, colon));
    const auto password = decode_user_info(colon == at ? "" : authority.substr(colon + 1, at - colon - 1));
    if (!url.user || !password) return refuse("has a % without two hexadecimal digits");
    url.password = *password;
    authority.remove_prefix(at + 1);
  }
  if (const size_t colon = authority.rfind(':'); colon != std::string_view::npos && !authority.ends_with(']')) {
    url.port = parse_integer<uint16_t>(authority.substr(colon + 1)).value_or(0);
    if (url.port == 0) return refuse("has no port from 1 to 65535");
    authority = authority.substr(0, colon);
  }
  const bool has_brackets = authority.starts_with('[') && authority.ends_with(']');
  url.host = has_brackets ? authority.substr(1, authority.size() - 2) : authority;
  const bool is_valid = has_brackets ? is_ip_address(url.host) : url.host.find_first_of(":[],") == std::string::npos;
  if (url.host.empty() || !is_valid) return refuse("does not name one host");
  return url;
}

Result<std::pair<HttpUrl, std::string>, std::string> HttpUrl::parse_with_target(std::string_view text) {
  const std::string_view without_query = text.substr(0, text.find('?'));
  OTTLA_TRY(HttpUrl url, parse(without_query));
  url.prefix.clear();
  const size_t path_at = without_query.find('/', without_query.find("://") + 3);
  const std::string_view path = path_at == std::string_view::npos ? "/" : without_query.substr(path_at);
  return std::pair(std::move(url), std::string(path).append(text.substr(without_query.size())));
}

std::string HttpUrl::authority() const {
  std::string whole = address_text(host, port);
  if (port == (is_tls ? 443 : 80)) whole.erase(whole.rfind(':'));
  return whole;
}

std::string HttpUrl::text() const { return (is_tls ? "https://" : "http://") + authority() + prefix; }

std::string basic_authorization(std::string_view user, std::string_view password) {
  return "Basic " + base64_encode(BytesView::of(std::string(user) + ":" + std::string(password)));
}

Result<std::optional<HttpUrl>, std::string> find_proxy(const HttpUrl& server) {
  std::string text(server.is_tls ? proxy_variable("https_proxy", "HTTPS_PROXY")
                                 : proxy_variable("http_proxy", "HTTP_PROXY"));
  if (text.empty()) text = proxy_variable("all_proxy", "ALL_PROXY");
  if (text.empty() || is_loopback(server.host)) return std::optional<HttpUrl>();
  std::string exempt = lower_case(proxy_variable("no_proxy", "NO_PROXY"));
  std::ranges::replace(exempt, ' ', ',');
  for (std::string_view rest = exempt; !rest.empty();) {
    const std::string entry(take_token(rest, ','));
    if (!entry.empty() && is_exempt(server, entry)) return std::optional<HttpUrl>();
  }
  auto proxy = HttpUrl::parse(text.find("://") == std::string::npos ? "http://" + text : text);
  if (proxy.ok() && !proxy->is_tls) return std::optional(std::move(*proxy));
  return Failure(
      std::string("the proxy set in the environment is not valid; expects http://[user:password@]host[:port]"));
}

class HttpClient::Connection {
 public:
  using Kind = HttpError::Kind;
  // Ends the waits of a call.
  struct Limit {
    Instant deadline;
    std::function<bool()> is_cancelled;
    std::optional<Duration> silence_max;
  };

  // A forked child must not end the parent's TLS session, so it leaks its copy.
  ~Connection() {
    if (process_ != ::getpid()) (void)tls_.release();
  }

  Result<void, HttpError> open(const HttpUrl& url, const std::optional<HttpUrl>& proxy, const TlsClient* tls,
                               const Limit& limit) {
    OTTLA_TRY(const SocketAddress address, find_address(proxy ? *proxy : url, limit));
    auto socket = connect_to(address, kKeepaliveTimeout);
    int code = socket.ok() ? 0 : socket.error();
    if (socket.ok()) {
      socket_ = std::move(*socket);
      OTTLA_TRY_DONE(wait(POLLOUT, limit));
      socklen_t size = sizeof(code);
      if (::getsockopt(socket_.number(), SOL_SOCKET, SO_ERROR, &code, &size) != 0) code = errno;
    }
    if (code != 0) return Failure(HttpError{Kind::unreachable, std::string("cannot connect: ") + std::strerror(code)});
    if (!url.is_tls) return {};
    if (proxy) OTTLA_TRY_DONE(open_tunnel(url, *proxy, limit));
    tls_ = tls->connect(socket_.number(), url.host);
    for (Outcome outcome; (outcome = tls_->continue_handshake()) != Outcome::done;) {
      if (is_end(outcome)) return Failure(ended(Kind::unreachable, "the TLS handshake failed"));
      OTTLA_TRY_DONE(wait(outcome == Outcome::wants_read ? POLLIN : POLLOUT, limit));
    }
    return {};
  }

  // An idle connection has nothing to read, unless the server has closed it.
  [[nodiscard]] bool is_usable() const {
    pollfd events{socket_.number(), POLLIN, 0};
    return process_ == ::getpid() && ::poll(&events, 1, 0) == 0;
  }

  Result<HttpResponse, HttpError> exchange(std::string_view request, std::string_view rest, HttpParser& parser,
                                           const Limit& limit) {
    has_response_begun = is_reusable = false;
    while (!request.empty()) {
      const TlsSession::Transfer sent = write(request);
      if (is_end(sent.outcome)) break;  // the server may have responded before it closed
      request.remove_prefix(sent.size);
      if (request.empty()) std::swap(request, rest);
      if (!request.empty()) OTTLA_TRY_DONE(check(limit));
      if (sent.outcome != Outcome::done)
        OTTLA_TRY_DONE(wait(sent.outcome == Outcome::wants_read ? POLLIN : POLLOUT, limit));
    }
    OTTLA_TRY(const bool is_clean, receive(parser, limit));
    is_reusable = is_clean && request.empty() && parser.keeps_alive();
    HttpRequest& message = parser.message();
    return HttpResponse{.status = parser.status(),
                        .content_type = std::string(message.header("content-type").value_or("")),
                        .body = std::move(message.body),
                        .headers = std::move(message.headers)};
  }

  // These flags describe the last exchange.
  bool has_response_begun = false;
  bool is_reusable = false;

 private:
  using Outcome = TlsSession::Outcome;
  static constexpr Duration kKeepaliveTimeout = Duration::from_s(10);
  static constexpr int64_t kCancelCheckMs = 100;

  // The system's resolver cannot be interrupted, and takes many seconds if its servers are out of reach. So it gets a
  // thread, which is left behind when the call ends first.
  static Result<SocketAddress, HttpError> find_address(const HttpUrl& url, const Limit& limit) {
    const auto task = std::make_shared<std::packaged_task<Result<SocketAddress, NetError>()>>(
        [host = url.host, port = url.port] { return look_up(host, port); });
    auto found = task->get_future();
    try {
      is_ip_address(url.host) || is_loopback(url.host) ? (*task)() : Thread([task] { (*task)(); }).detach();
    } catch (const std::system_error&) {
      (*task)();
    }
    while (found.wait_for(std::chrono::milliseconds(kCancelCheckMs)) != std::future_status::ready)
      OTTLA_TRY_DONE(check(limit));
    const auto address = found.get();
    if (!address.ok()) return Failure(HttpError{Kind::unreachable, address.error().text});
    return *address;
  }

  Result<void, HttpError> open_tunnel(const HttpUrl& url, const HttpUrl& proxy, const Limit& limit) {
    const std::string target = address_text(url.host, url.port);
    HttpParser parser(HttpParser::Kind::response_to_head, limits::kMiB);
    const auto response =
        exchange("CONNECT " + target + " HTTP/1.1\r\nHost: " + target + "\r\n" + proxy_authorization(proxy) + "\r\n",
                 "", parser, limit);
    if (!response.ok()) return Failure(HttpError{Kind::unreachable, response.error().text});
    if (response->status / 100 == 2) return {};
    return Failure(HttpError{response->status < 500 ? Kind::rejected : Kind::unreachable,
                             "the proxy refused the tunnel with status " + std::to_string(response->status)});
  }

  static bool is_end(Outcome outcome) { return outcome == Outcome::ended || outcome == Outcome::failed; }
  static TlsSession::Transfer transferred(int64_t size, Outcome when_blocked) {
    if (size > 0) return {Outcome::done, static_cast<size_t>(size)};
    return {size == 0 ? Outcome::ended : errno == EAGAIN ? when_blocked : Outcome::failed};
  }
  TlsSession::Transfer write(std::string_view bytes) {
    if (tls_ != nullptr) return tls_->write(BytesView::of(bytes));
    const auto call = [&] { return ::send(socket_.number(), bytes.data(), bytes.size(), MSG_NOSIGNAL); };
    return transferred(retry_interrupted(call), Outcome::wants_write);
  }
  TlsSession::Transfer read(std::span<uint8_t> into) {
    if (tls_ != nullptr) return tls_->read(into);
    const auto call = [&] { return ::recv(socket_.number(), into.data(), into.size(), 0); };
    return transferred(retry_interrupted(call), Outcome::wants_read);
  }

  // Returns whether the connection is open, and nothing has come after the response.
  Result<bool, HttpError> receive(HttpParser& parser, const Limit& limit) {
    using State = HttpParser::State;
    uint8_t buffer[64 * limits::kKiB];
    while (true) {
      const TlsSession::Transfer got = read(buffer);
      if (got.outcome == Outcome::ended && parser.finish() == State::complete) return false;
      if (is_end(got.outcome)) return Failure(ended(Kind::broken, "the connection ended before the response did"));
      if (got.outcome != Outcome::done) {
        OTTLA_TRY_DONE(wait(got.outcome == Outcome::wants_read ? POLLIN : POLLOUT, limit));
        continue;
      }
      has_response_begun = true;
      for (std::string_view input = BytesView(buffer, got.size).text(); !input.empty();) {
        const State state = parser.parse(input);
        if (state == State::failed) return Failure(HttpError{Kind::malformed, "in its response, " + parser.error()});
        if (state == State::complete && parser.status() >= 200) return input.empty();
        if (state == State::complete) parser.reset();  // an interim response
      }
      OTTLA_TRY_DONE(check(limit));  // a server may send without end
    }
  }

  // In TLS 1.3 a client learns only at its first read that the server has rejected its certificate.
  [[nodiscard]] HttpError ended(Kind kind, std::string what) const {
    if (tls_ != nullptr && !tls_->error().empty()) what += ": " + tls_->error();
    return {tls_ != nullptr && tls_->is_rejected() ? Kind::rejected : kind, std::move(what)};
  }

  static Result<void, HttpError> check(const Limit& limit, Instant silence_end = Instant::never()) {
    if (limit.is_cancelled()) return Failure(HttpError{Kind::cancelled, "the request was cancelled"});
    if (monotonic_now() >= std::min(limit.deadline, silence_end))
      return Failure(HttpError{Kind::timed_out, "it did not respond in time"});
    return {};
  }

  Result<void, HttpError> wait(short wanted, const Limit& limit) const {
    pollfd events{socket_.number(), wanted, 0};
    const Instant silence_end = limit.silence_max ? monotonic_now() + *limit.silence_max : Instant::never();
    while (true) {
      const int64_t left_ms = std::clamp<int64_t>((limit.deadline - monotonic_now()).ms() + 1, 0, kCancelCheckMs);
      if (::poll(&events, 1, static_cast<int>(left_ms)) > 0) return {};
      OTTLA_TRY_DONE(check(limit, silence_end));
    }
  }

  const pid_t process_ = ::getpid();
  FileDescriptor socket_;
  std::unique_ptr<TlsSession> tls_;  // null: plain text
};

HttpClient::HttpClient(Options options) : options_(std::move(options)), kept_(options_.kept_max) {
  if (options_.may_use_proxy) {
    const auto proxy = find_proxy(options_.url);
    proxy.ok() ? void(proxy_ = *proxy) : void(setup_error_ = proxy.error());
  }
  if (!options_.url.is_tls || options_.tls != nullptr) return;
  auto tls = TlsClient::make({});
  if (tls.ok()) options_.tls = std::move(*tls);
  if (!tls.ok()) setup_error_ = tls.error();
}

HttpClient::~HttpClient() {
  for (auto& slot : kept_) delete slot.load();
}

std::unique_ptr<HttpClient::Connection> HttpClient::take_kept() {
  for (auto& slot : kept_) {
    std::unique_ptr<Connection> connection(slot.exchange(nullptr));
    if (connection != nullptr && connection->is_usable()) return connection;
  }
  return nullptr;
}

void HttpClient::keep(std::unique_ptr<Connection> connection) {
  for (auto& slot : kept_) {
    if (connection != nullptr) connection.reset(slot.exchange(connection.release()));
  }
}

Result<HttpResponse, HttpError> HttpClient::send(const HttpRequest& request, std::string_view body, Duration limit,
                                                 bool is_repeatable, const std::function<bool()>& is_cancelled) {
  using Kind = HttpError::Kind;
  const auto fail = [this](HttpError error) {
    error.text = options_.url.text() + (proxy_ ? " via the proxy " + proxy_->text() : "") + ": " + error.text;
    return Failure(std::move(error));
  };
  if (is_cancelled_) return fail({Kind::cancelled, "the request was cancelled"});
  if (!setup_error_.empty()) return fail({Kind::rejected, setup_error_});
  std::optional<std::string> bytes = request_head(options_.url, proxy_, request, body.size());
  if (!bytes) return fail({Kind::malformed, "the target or a header of the request has a character that HTTP forbids"});
  // A small body shares its packet with the head.
  if (body.size() <= 16 * limits::kKiB) bytes->append(std::exchange(body, {}));
  constexpr Duration kLimitMax = Duration::from_s(365 * 24 * 3600);  // the sum must not overflow
  const Connection::Limit bound{monotonic_now() + std::min(limit, kLimitMax),
                                [&] { return is_cancelled_ || (is_cancelled && is_cancelled()); },
                                options_.silence_max};
  const auto kind = request.method == "HEAD" ? HttpParser::Kind::response_to_head : HttpParser::Kind::response;

  for (std::unique_ptr<Connection> connection = take_kept();; connection.reset()) {
    const bool was_kept = connection != nullptr;
    if (!was_kept) {
      connection = std::make_unique<Connection>();
      if (auto opened = connection->open(options_.url, proxy_, options_.tls.get(), bound); !opened.ok())
        return fail(std::move(opened).error());
    }
    HttpParser parser(kind, options_.response_size_max);
    auto response = connection->exchange(*bytes, body, parser, bound);
    if (response.ok()) {
      if (connection->is_reusable) keep(std::move(connection));
      return response;
    }
    const bool was_stale = was_kept && response.error().kind == Kind::broken && !connection->has_response_begun;
    if (!was_stale || !(is_repeatable || request.method == "GET")) return fail(std::move(response).error());
  }
}

}  // namespace ottla
