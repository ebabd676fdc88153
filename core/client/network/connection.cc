#include "core/client/network/connection.h"

#include <algorithm>

#include "core/access/bearer.h"
#include "core/access/plain.h"
#include "core/foundation/base/endian.h"
#include "core/protocol/wire/messages/17_sasl_handshake.h"
#include "core/protocol/wire/messages/18_api_versions.h"
#include "core/protocol/wire/messages/36_sasl_authenticate.h"
#include "core/protocol/wire/throttle_time.h"

namespace ottla {

namespace {

constexpr auto kUnsupportedVersion = static_cast<int16_t>(ErrorCode::unsupported_version);

constexpr Duration kTokenPollInterval = Duration::from_ms(10);

// `secret` is the password or the token.
std::unique_ptr<SaslClient> make_sasl_client(const ClientCredentials& credentials, const std::string& secret,
                                             Entropy& entropy) {
  if (const auto scram = find_scram_mechanism(credentials.mechanism))
    return std::make_unique<ScramClient>(*scram, credentials.user, secret, entropy);
  return std::make_unique<SingleMessageSaslClient>(
      credentials.mechanism == kPlainMechanism ? plain_message(credentials.user, secret) : bearer_message(secret));
}

}  // namespace

void ClientConnection::opened(Instant now) {
  send_api_versions(wire::message_of<wire::ApiVersionsRequest>().versions.last, now);
}

void ClientConnection::send_api_versions(wire::Version version, Instant now) {
  wire::ApiVersionsRequest request;
  request.client_software_name = "ottla";
  request.client_software_version = OTTLA_VERSION;
  if (send(request, version, now)) in_flight_.back().is_internal = true;
}

bool ClientConnection::send(const wire::Message& message, const void* request, wire::Version version, Instant now,
                            Duration timeout, bool expects_response) {
  OTTLA_ASSERT(message.versions.contains(version), message.key, version);
  if (broken_) return false;
  const wire::RequestHeader header{
      .api_key = message.key,
      .api_version = version,
      .correlation_id = next_correlation_id_,
      .client_id = std::string_view(options_.client_id),
  };
  if (!wire::encode_request(message, request, header, output_).ok()) return false;
  if (expects_response)
    in_flight_.push_back({next_correlation_id_, message.key, version, std::max(now, muted_until_) + timeout, false});
  next_correlation_id_ = next_correlation_id_ == INT32_MAX ? 0 : next_correlation_id_ + 1;
  return true;
}

void ClientConnection::received(BytesView bytes, Instant now) {
  if (broken_) return;
  input_.append(bytes);
  size_t used = 0;
  while (!broken_) {
    const BytesView rest = input_.view().from(used);
    const auto size = wire::frame_size(rest, options_.frame_size_max);
    if (!size.ok()) return fail(ErrorCode::malformed, ErrorCode::transport);
    if (!size.value().has_value() || rest.size() - wire::kFramePrefixSize < *size.value()) break;
    used += wire::kFramePrefixSize + *size.value();
    on_frame(Bytes::copy_of(rest.slice(wire::kFramePrefixSize, *size.value())), now);
  }
  if (used == 0 || broken_) return;
  const size_t left = input_.size() - used;
  std::memmove(input_.data(), input_.data() + used, left);
  input_.resize(left);
}

void ClientConnection::on_frame(Bytes frame, Instant now) {
  if (in_flight_.empty()) return fail(ErrorCode::malformed, ErrorCode::transport);
  const InFlight sent = in_flight_.front();
  int32_t correlation_id = 0;
  const auto body = wire::decode_response_header(sent.api_key, sent.version, frame.view(), correlation_id);
  if (!body.ok() || correlation_id != sent.correlation_id) return fail(ErrorCode::malformed, ErrorCode::transport);
  in_flight_.pop_front();
  ClientResponse raw_response{.error = ErrorCode::none,
                              .api_key = sent.api_key,
                              .version = sent.version,
                              .frame = std::move(frame),
                              .body = body.value()};
  obey_throttle_time(raw_response, now);
  if (sent.is_internal) {
    on_internal_response(raw_response, now);
  } else {
    responses_.push_back(std::move(raw_response));
  }
}

// The broker does not begin the requests in flight during that time either, so their timeouts are extended. The wait is
// one request timeout at most, because the client would not learn that its quota was raised.
void ClientConnection::obey_throttle_time(const ClientResponse& raw_response, Instant now) {
  const int32_t time_ms = wire::read_throttle_time_ms(wire::find_api(raw_response.api_key)->response(),
                                                      raw_response.version, raw_response.body, scratch_);
  constexpr Duration kMuteMax = Duration::from_s(600);  // a broker that dies meanwhile must be noticed some time
  const Duration time = std::clamp(Duration::from_ms(time_ms), Duration(), kMuteMax);
  throttled_until_ = std::max(throttled_until_, now + std::min(time, options_.request_timeout));
  const Duration longer = now + time - std::max(now, muted_until_);
  muted_until_ = now + time;
  if (longer <= Duration()) return;
  for (InFlight& sent : in_flight_) sent.deadline = sent.deadline + longer;
}

// A broker that does not support our version of ApiVersions responds in version 0, with the versions that it supports.
void ClientConnection::on_api_versions(const ClientResponse& raw_response, Instant now) {
  if (raw_response.body.size() < sizeof(int16_t)) return fail(ErrorCode::malformed, ErrorCode::transport);
  const auto error = load_be<int16_t>(raw_response.body.data());
  const bool unknown = error == kUnsupportedVersion;
  wire::Arena arena;
  wire::ApiVersionsResponse response;
  const bool read =
      wire::decode(raw_response.body, unknown ? wire::Version(0) : raw_response.version, arena, response).ok();
  if (unknown && raw_response.version > 0) {
    wire::Version lower = 0;
    for (const auto& row : response.api_keys) {
      if (read && row.api_key == raw_response.api_key)
        lower = std::min<wire::Version>(row.max_version, raw_response.version - 1);
    }
    return send_api_versions(std::max<wire::Version>(lower, 0), now);
  }
  if (!read || error != 0) return fail(ErrorCode::malformed, ErrorCode::transport);
  for (const auto& row : response.api_keys) versions_[row.api_key] = {row.min_version, row.max_version};
  for (const auto& row : response.finalized_features) {
    features_[std::string(row.name.view())] = row.max_version_level;
  }
  if (!options_.credentials) {
    ready_ = true;
    return;
  }
  authenticate(now);
}

// --- SASL authentication

// A broker may take minutes over a request in flight, and the handshake would time out behind it. So it waits here.
void ClientConnection::authenticate(Instant now) {
  ready_ = false;
  if (!in_flight_.empty()) return;
  const ClientCredentials& credentials = *options_.credentials;
  OTTLA_ASSERT(options_.entropy != nullptr &&
               credentials.token_endpoint.has_value() == (credentials.tokens != nullptr));
  const auto [secret, error] =
      credentials.tokens != nullptr ? credentials.tokens->current() : TokenSource::State{credentials.password};
  if (secret.empty() && credentials.tokens != nullptr) {
    authenticate_at_ = now + kTokenPollInterval;
    if (!error.empty()) fail_authentication(error);
    return;
  }
  authenticate_at_ = Instant::never();
  session_begun_ = now;
  sasl_ = make_sasl_client(credentials, secret, *options_.entropy);
  wire::SaslHandshakeRequest request;
  request.mechanism = std::string_view(credentials.mechanism);
  send_internal(request, now);
}

void ClientConnection::on_internal_response(const ClientResponse& raw_response, Instant now) {
  if (raw_response.api_key == wire::SaslHandshakeRequest::kApi.key) return on_sasl_handshake(raw_response, now);
  if (raw_response.api_key == wire::SaslAuthenticateRequest::kApi.key) return on_sasl_authenticate(raw_response, now);
  on_api_versions(raw_response, now);
}

template <class Request>
void ClientConnection::send_internal(const Request& request, Instant now) {
  const auto version = version_for(wire::message_of<Request>());
  if (!version) return fail_authentication("it does not support SASL authentication");
  if (send(request, *version, now)) in_flight_.back().is_internal = true;
}

void ClientConnection::on_sasl_handshake(const ClientResponse& raw_response, Instant now) {
  wire::Arena arena;
  wire::SaslHandshakeResponse response;
  if (!raw_response.read(arena, response)) return fail(ErrorCode::malformed, ErrorCode::transport);
  if (response.error_code != 0) {
    std::string offered;
    for (const auto& name : response.mechanisms) offered += (offered.empty() ? "" : ", ") + std::string(name.view());
    return fail_authentication(offered.empty()
                                   ? "its listener does not use SASL"
                                   : "its listener offers " + offered + ", not " + options_.credentials->mechanism);
  }
  send_sasl_authenticate(sasl_->begin(), now);
}

void ClientConnection::send_sasl_authenticate(const std::string& message, Instant now) {
  wire::SaslAuthenticateRequest request;
  request.auth_bytes = wire::Bytes(BytesView::of(message));
  send_internal(request, now);
}

void ClientConnection::on_sasl_authenticate(const ClientResponse& raw_response, Instant now) {
  wire::Arena arena;
  wire::SaslAuthenticateResponse response;
  if (!raw_response.read(arena, response)) return fail(ErrorCode::malformed, ErrorCode::transport);
  if (response.error_code != 0) {
    if (options_.credentials->tokens != nullptr) options_.credentials->tokens->on_refused();
    return fail_authentication(std::string(response.error_message.or_empty().view()));
  }
  const SaslStep step = sasl_->evaluate(response.auth_bytes.view().text());
  if (step.outcome == SaslStep::Outcome::in_progress) return send_sasl_authenticate(step.response, now);
  if (step.outcome == SaslStep::Outcome::refused) return fail_authentication(step.why);
  sasl_.reset();
  ready_ = has_session_ = true;
  // Tokens are renewed after 80% of their lifetime, so a new one is there by then.
  if (response.session_lifetime_ms > 0)
    authenticate_at_ = session_begun_ + Duration::from_ms(response.session_lifetime_ms) / 100 * 85;
}

void ClientConnection::fail_authentication(std::string why) {
  authentication_error_ = std::move(why);
  fail(ErrorCode::sasl_authentication_failed, ErrorCode::sasl_authentication_failed);
}

int16_t ClientConnection::finalized(std::string_view feature) const {
  const auto found = features_.find(feature);
  return found == features_.end() ? int16_t{0} : found->second;
}

std::optional<wire::Version> ClientConnection::version_for(const wire::Message& request, wire::Version highest) const {
  const auto theirs = versions_.find(request.key);
  if (theirs == versions_.end()) return std::nullopt;
  const auto version = std::min({theirs->second.last, request.versions.last, highest});
  if (version < theirs->second.first || version < request.versions.first) return std::nullopt;
  return version;
}

bool ClientConnection::take_response(ClientResponse& raw_response) {
  if (responses_.empty()) return false;
  raw_response = std::move(responses_.front());
  responses_.pop_front();
  return true;
}

void ClientConnection::tick(Instant now) {
  if (!broken_ && authenticate_at_ <= now) authenticate(now);
  if (!broken_ && next_deadline() <= now) fail(ErrorCode::timed_out, ErrorCode::transport);
}

Instant ClientConnection::next_deadline() const {
  Instant first = ready_ || in_flight_.empty() ? authenticate_at_ : Instant::never();
  for (const InFlight& sent : in_flight_) first = std::min(first, sent.deadline);
  return broken_ ? Instant::never() : first;
}

void ClientConnection::closed() { fail(ErrorCode::transport, ErrorCode::transport); }

void ClientConnection::fail(ErrorCode first, ErrorCode others) {
  if (broken_) return;
  broken_ = true;
  input_.clear();
  output_.clear();
  ErrorCode error = first;
  for (const InFlight& sent : in_flight_) {
    if (!sent.is_internal)
      responses_.push_back({.error = error, .api_key = sent.api_key, .version = sent.version, .frame = {}, .body = {}});
    error = others;
  }
  in_flight_.clear();
}

}  // namespace ottla
