#include "cluster/http/client.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <utility>

#include "cluster/http/parser.h"
#include "cluster/net/socket.h"
#include "cluster/net/tls.h"
#include "core/base/base64.h"
#include "core/os/os_error.h"
#include "core/os/posix_clock.h"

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

// Nothing if a part of the request could be taken for the end of its line.
std::optional<std::string> request_bytes(const HttpUrl& url, const HttpRequest& request) {
  if (request.method.empty() || !is_visible_ascii(request.method)) return std::nullopt;
  if (!request.target.starts_with('/') || !is_visible_ascii(request.target)) return std::nullopt;
  std::string text =
      request.method + " " + url.prefix + request.target + " HTTP/1.1\r\nHost: " + url.authority() + "\r\n";
  bool has_authorization = false;
  for (const HttpField& header : request.headers) {
    if (!is_visible_ascii(header.name) || header.value.find_first_of("\r\n") != std::string::npos) return std::nullopt;
    has_authorization |= to_lower_ascii(header.name) == "authorization";
    text += header.name + ": " + header.value + "\r\n";
  }
  if (url.user && !has_authorization) text += "Authorization: " + basic_authorization(*url.user, url.password) + "\r\n";
  if (!request.body.empty() || request.method == "POST" || request.method == "PUT")
    text += "Content-Length: " + std::to_string(request.body.size()) + "\r\n";
  return std::move(text) + "\r\n" + request.body;
}

}  // namespace

Result<HttpUrl, std::string> HttpUrl::parse(std::string_view text) {
  const auto refuse = [](const char* why) {
    return Failure(std::string("the URL ") + why + "; expects http[s]://[user:password@]host[:port][/path]");
  };
  HttpUrl url;
  const size_t scheme_size = text.find("://");
  const std::string scheme = to_lower_ascii(text.substr(0, scheme_size));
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
    const char* const end = authority.data() + authority.size();
    const auto read = std::from_chars(authority.data() + colon + 1, end, url.port);
    if (read.ec != std::errc() || read.ptr != end || url.port == 0) return refuse("has no port from 1 to 65535");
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

class HttpClient::Connection {
 public:
  using Kind = HttpError::Kind;
  // Ends the waits of a call.
  struct Limit {
    Instant deadline;
    std::function<bool()> is_cancelled;
  };

  // A forked child must not end the parent's TLS session, so it leaks its copy.
  ~Connection() {
    if (process_ != ::getpid()) (void)tls_.release();
  }

  Result<void, HttpError> open(const HttpUrl& url, const TlsClient* tls, const Limit& limit) {
    const auto address = look_up(url.host, url.port);
    if (!address.ok()) return Failure(HttpError{Kind::unreachable, address.error().text});
    auto socket = connect_to(*address, kKeepaliveTimeout);
    int code = socket.ok() ? 0 : socket.error();
    if (socket.ok()) {
      socket_ = std::move(*socket);
      OTTLA_TRY_DONE(wait(POLLOUT, limit));
      socklen_t size = sizeof(code);
      if (::getsockopt(socket_.number(), SOL_SOCKET, SO_ERROR, &code, &size) != 0) code = errno;
    }
    if (code != 0) return Failure(HttpError{Kind::unreachable, std::string("cannot connect: ") + std::strerror(code)});
    if (!url.is_tls) return {};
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

  Result<HttpResponse, HttpError> exchange(std::string_view request, HttpParser& parser, const Limit& limit) {
    has_response_begun = is_reusable = false;
    while (!request.empty()) {
      const TlsSession::Transfer sent = write(request);
      if (is_end(sent.outcome)) break;  // the server may have responded before it closed
      request.remove_prefix(sent.size);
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

  // Of the last exchange.
  bool has_response_begun = false;
  bool is_reusable = false;

 private:
  using Outcome = TlsSession::Outcome;
  static constexpr Duration kKeepaliveTimeout = Duration::from_s(10);
  static constexpr int64_t kCancelCheckMs = 100;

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
    uint8_t buffer[16 * limits::kKiB];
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

  static Result<void, HttpError> check(const Limit& limit) {
    if (limit.is_cancelled()) return Failure(HttpError{Kind::cancelled, "the request was cancelled"});
    if (monotonic_now() >= limit.deadline) return Failure(HttpError{Kind::timed_out, "it did not respond in time"});
    return {};
  }

  Result<void, HttpError> wait(short wanted, const Limit& limit) const {
    pollfd events{socket_.number(), wanted, 0};
    while (true) {
      const int64_t left_ms = std::clamp<int64_t>((limit.deadline - monotonic_now()).ms() + 1, 0, kCancelCheckMs);
      if (::poll(&events, 1, static_cast<int>(left_ms)) > 0) return {};
      OTTLA_TRY_DONE(check(limit));
    }
  }

  const pid_t process_ = ::getpid();
  FileDescriptor socket_;
  std::unique_ptr<TlsSession> tls_;  // null: plain text
};

HttpClient::HttpClient(Options options) : options_(std::move(options)) {
  if (!options_.url.is_tls || options_.tls != nullptr) return;
  auto tls = TlsClient::make({});
  if (tls.ok()) options_.tls = std::move(*tls);
  if (!tls.ok()) tls_error_ = tls.error();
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

Result<HttpResponse, HttpError> HttpClient::send(const HttpRequest& request, Duration limit, bool is_repeatable,
                                                 const std::function<bool()>& is_cancelled) {
  using Kind = HttpError::Kind;
  const auto fail = [this](HttpError error) {
    error.text = options_.url.text() + ": " + error.text;
    return Failure(std::move(error));
  };
  if (is_cancelled_) return fail({Kind::cancelled, "the request was cancelled"});
  if (!tls_error_.empty()) return fail({Kind::rejected, tls_error_});
  const std::optional<std::string> bytes = request_bytes(options_.url, request);
  if (!bytes) return fail({Kind::malformed, "the target or a header of the request has a character that HTTP forbids"});
  constexpr Duration kLimitMax = Duration::from_s(365 * 24 * 3600);  // the sum must not overflow
  const Connection::Limit bound{monotonic_now() + std::min(limit, kLimitMax),
                                [&] { return is_cancelled_ || (is_cancelled && is_cancelled()); }};
  const auto kind = request.method == "HEAD" ? HttpParser::Kind::response_to_head : HttpParser::Kind::response;

  for (std::unique_ptr<Connection> connection = take_kept();; connection.reset()) {
    const bool was_kept = connection != nullptr;
    if (!was_kept) {
      connection = std::make_unique<Connection>();
      if (auto opened = connection->open(options_.url, options_.tls.get(), bound); !opened.ok())
        return fail(std::move(opened).error());
    }
    HttpParser parser(kind, options_.response_size_max);
    auto response = connection->exchange(*bytes, parser, bound);
    if (response.ok()) {
      if (connection->is_reusable) keep(std::move(connection));
      return response;
    }
    const bool was_stale = was_kept && response.error().kind == Kind::broken && !connection->has_response_begun;
    if (!was_stale || !(is_repeatable || request.method == "GET")) return fail(std::move(response).error());
  }
}

}  // namespace ottla
