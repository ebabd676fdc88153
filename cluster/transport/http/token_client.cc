#include "cluster/transport/http/token_client.h"

#include <algorithm>
#include <charconv>
#include <system_error>
#include <utility>

#include "cluster/transport/net/client_host.h"
#include "core/foundation/json/json.h"
#include "core/foundation/model/limits/authentication.h"
#include "core/foundation/model/quoted.h"
#include "core/foundation/os/posix_clock.h"
#include "core/foundation/os/posix_entropy.h"

namespace ottla {
namespace {

constexpr Duration kAssumedTokenLifetime = Duration::from_s(60);  // if the provider does not name one
constexpr Duration kTokenUseMax = Duration::from_s(24 * 3600);

// A string's characters, or a number's digits: some providers write `expires_in` as a string.
std::string_view member_text(const JsonValue& object, std::string_view name) {
  const JsonValue* member = object.find(name);
  return member != nullptr && (member->is_string() || member->is_number()) ? member->text() : std::string_view();
}

}  // namespace

TokenClient::TokenClient(TokenEndpoint endpoint) : endpoint_(std::move(endpoint)) {
  auto parsed = HttpUrl::parse_with_target(endpoint_.url);
  if (!parsed.ok()) {
    error_ = "sasl.oauthbearer.token.endpoint.url: " + parsed.error();
    return;
  }
  HttpClient::Options http{
      .url = parsed->first, .response_size_max = limits::kIssuerResponseSizeMax, .may_use_proxy = true};
  if (http.url.is_tls) {
    auto tls =
        make_client_tls({.truststore = {.file = endpoint_.truststore, .password = endpoint_.truststore_password}});
    if (!tls.ok()) {
      error_ = "sasl.jaas.config: " + tls.error();
      return;
    }
    http.tls = std::move(*tls);
  }
  target_ = std::move(parsed->second);
  http_ = std::make_unique<HttpClient>(std::move(http));
}

TokenClient::~TokenClient() {
  if (!thread_.joinable()) return;
  http_->cancel();
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

TokenSource::State TokenClient::current() {
  const std::lock_guard lock(mutex_);
  try {
    if (http_ != nullptr && !thread_.joinable()) thread_ = Thread([this] { keep_renewing(); });
  } catch (const std::system_error& error) {
    return {.error = std::string("cannot get a token: out of threads: ") + error.what()};
  }
  return {monotonic_now() < valid_until_ ? token_ : "", error_};
}

void TokenClient::on_refused() {
  const std::lock_guard lock(mutex_);
  request_at_ = std::min(request_at_, requested_at_ + endpoint_.backoff_max);
  changed_.notify_all();
}

Result<std::string, std::string> TokenClient::await(Instant deadline, const std::function<bool()>& is_cancelled) {
  while (true) {
    State known = current();
    if (!known.token.empty()) return std::move(known.token);
    if (!known.error.empty()) return Failure(std::move(known.error));
    if (monotonic_now() >= deadline || (is_cancelled && is_cancelled()))
      return Failure(std::string("the provider at sasl.oauthbearer.token.endpoint.url does not respond"));
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, time_until(std::min(deadline, monotonic_now() + Duration::from_ms(100))),
                      [this] { return monotonic_now() < valid_until_ || !error_.empty(); });
  }
}

void TokenClient::keep_renewing() {
  std::unique_lock lock(mutex_);
  while (!is_stopping_) {
    const Instant begun = monotonic_now();
    if (begun < request_at_) {
      changed_.wait_for(lock, time_until(request_at_));
      continue;
    }
    requested_at_ = begun;
    lock.unlock();
    auto token = request();
    lock.lock();
    error_ = token.ok() ? "" : "cannot get a token from " + token.error();
    request_at_ = token.ok() ? begun + token->lifetime / 5 * 4
                             : monotonic_now() + backoff_.next(endpoint_.backoff_min, endpoint_.backoff_max);
    if (token.ok()) {
      backoff_.reset();
      token_ = std::move(token->text);
      valid_until_ = begun + token->lifetime;
    }
    changed_.notify_all();
  }
}

Result<TokenClient::Token, std::string> TokenClient::request() {
  const auto encoded = [this](const std::string& text) {
    return endpoint_.encodes_header ? percent_encode(text) : text;
  };
  const std::string authorization = basic_authorization(encoded(endpoint_.client_id), encoded(endpoint_.client_secret));
  HttpRequest request{.method = "POST",
                      .target = target_,
                      .headers = {{"authorization", authorization},
                                  {"content-type", "application/x-www-form-urlencoded"},
                                  {"accept", "application/json"}},
                      .body = "grant_type=client_credentials"};
  if (!endpoint_.scope.empty()) request.body += "&scope=" + percent_encode(endpoint_.scope);
  const auto response = http_->send(request, endpoint_.timeout, true);
  if (!response.ok()) return Failure(response.error().text);

  const auto parsed = parse_json(response->body);
  const JsonValue none;
  const JsonValue& body = parsed.ok() ? *parsed : none;
  const std::string provider = http_->url().text() + ": ";
  if (response->status != 200) {
    std::string why = provider + "it responded with status " + std::to_string(response->status);
    // Providers repeat the request in their errors, in any encoding. So only the codes of RFC 6749 go into logs.
    constexpr std::string_view kCodes[] = {"invalid_request",     "invalid_client",         "invalid_grant",
                                           "unauthorized_client", "unsupported_grant_type", "invalid_scope",
                                           "access_denied",       "server_error",           "temporarily_unavailable"};
    if (const std::string_view code = member_text(body, "error"); std::ranges::count(kCodes, code) > 0)
      why += ": " + quoted(code);
    return Failure(std::move(why));
  }
  const std::string_view token = member_text(body, "access_token");
  // Other characters could end a field of the SASL message, or a header of HTTP.
  if (token.empty() || !std::ranges::all_of(token, [](char c) { return c > ' ' && c < '\x7f'; }))
    return Failure(provider + "its response has no valid access_token");
  const std::string_view digits = member_text(body, "expires_in");
  int64_t seconds = kAssumedTokenLifetime.s();
  std::from_chars(digits.data(), digits.data() + digits.size(), seconds);
  if (seconds <= 0) return Failure(provider + "its token has already expired");
  // A token has its times in whole seconds, so it may expire a second early.
  const Duration lifetime = std::min(Duration::from_s(seconds), kTokenUseMax);
  return Token{std::string(token), std::max(lifetime - Duration::from_s(1), lifetime / 2)};
}

Client::Options with_sasl_support(Client::Options options) {
  static PosixEntropy entropy;
  options.network.connection.entropy = &entropy;
  if (auto& credentials = options.network.connection.credentials; credentials && credentials->token_endpoint)
    credentials->tokens = std::make_shared<TokenClient>(*credentials->token_endpoint);
  return options;
}

}  // namespace ottla
