// One connection of a client. Requests are pipelined, and responses come back in the same order. It has no socket: the
// owner passes in the received bytes, and sends those of take_output().
//
//   connection.opened(now);                                // sends ApiVersions and authenticates
//   ...
//   if (connection.ready()) {
//     const auto version = connection.version_for(wire::message_of<wire::MetadataRequest>());
//     connection.send(request, *version, now);
//   }
//   connection.received(bytes, now);
//   while (connection.take_response(response)) ...         // one for each request, in the order of sending
//
// Every request gets a response, if only an error. A response that is late or malformed breaks the connection, because
// later responses could not be matched with their requests. Then broken() is true, the other requests in flight get the
// error `transport`, and the owner must close the connection.
//
// If the broker limits the session, the connection re-authenticates before its end (KIP-368). It is not ready meanwhile.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "core/access/sasl.h"
#include "core/client/network/credentials.h"
#include "core/foundation/base/bytes.h"
#include "core/foundation/base/entropy.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/errors.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/protocol/wire/codec.h"
#include "core/protocol/wire/frame.h"
#include "core/protocol/wire/registry.h"

namespace ottla {

// A broker whose response is overdue for so long counts as unresponsive: its process may be paused, or its machine
// down. Requests that any broker can serve then go to another one, long before the request timeout.
inline constexpr Duration kUnresponsiveAfter = Duration::from_s(1);

struct ClientResponse {
  ErrorCode error = ErrorCode::none;  // with transport, timed_out or malformed there is no body
  int16_t api_key = 0;
  wire::Version version = 0;
  Bytes frame;     // owns the bytes of `body`; a slice of it keeps a part alive
  BytesView body;  // in the request's version

  // The response points into the frame and the arena.
  template <wire::WireMessage M>
  [[nodiscard]] bool read(wire::Arena& arena, M& response) const {
    return error == ErrorCode::none && wire::decode(body, version, arena, response).ok();
  }
};

class ClientConnection {
 public:
  struct Options {
    std::string client_id = "ottla";
    std::optional<ClientCredentials> credentials{};  // needs the entropy
    Entropy* entropy = nullptr;
    Duration request_timeout = Duration::from_s(30);
    size_t frame_size_max = limits::kFrameSizeMax;
  };

  explicit ClientConnection(Options options) : options_(std::move(options)) {}
  ClientConnection(const ClientConnection&) = delete;
  ClientConnection& operator=(const ClientConnection&) = delete;

  void opened(Instant now);
  void received(BytesView bytes, Instant now);
  void closed();  // the other side closed it, or it was lost
  // Ends the connection when a response is overdue, and re-authenticates when that is due.
  void tick(Instant now);
  [[nodiscard]] Instant next_deadline() const;

  // Requests may be sent: the broker's versions are known, and the client is authenticated.
  [[nodiscard]] bool ready() const { return ready_ && !broken_; }
  [[nodiscard]] bool broken() const { return broken_; }
  // It was ready before, and should be again soon.
  [[nodiscard]] bool is_reauthenticating() const { return has_session_ && !ready_ && !broken_; }
  // The broker has asked for no further request until then (KIP-219).
  [[nodiscard]] Instant throttled_until() const { return throttled_until_; }
  // Why authentication failed; empty if it has not.
  [[nodiscard]] const std::string& authentication_error() const { return authentication_error_; }
  // The highest version that both sides know, but at most `highest`; none if there is no such version.
  [[nodiscard]] std::optional<wire::Version> version_for(const wire::Message& request,
                                                         wire::Version highest = wire::kVersionLast) const;

  // The level at which the cluster has finalized a feature; 0 if it has not.
  [[nodiscard]] int16_t finalized(std::string_view feature) const;

  // Returns false, and sends nothing, if the message cannot be encoded in this version (because a string is too long).
  template <wire::WireMessage M>
  bool send(const M& request, wire::Version version, Instant now, std::optional<Duration> timeout = std::nullopt) {
    return send(wire::message_of<M>(), &request, version, now, timeout.value_or(options_.request_timeout), true);
  }
  bool send(const wire::Message& message, const void* request, wire::Version version, Instant now, Duration timeout,
            bool expects_response);

  // The bytes to send, if any.
  [[nodiscard]] Bytes take_output() { return output_.empty() ? Bytes() : output_.freeze(); }
  bool take_response(ClientResponse& raw_response);
  [[nodiscard]] size_t in_flight_count() const { return in_flight_.size(); }
  // When the broker will count as unresponsive; never if no request is in flight.
  [[nodiscard]] Instant unresponsive_at() const {
    return in_flight_.empty() ? Instant::never()
                              : in_flight_.front().deadline - options_.request_timeout + kUnresponsiveAfter;
  }

 private:
  struct InFlight {
    int32_t correlation_id;
    int16_t api_key;
    wire::Version version;
    Instant deadline;
    bool is_internal;  // ApiVersions and SASL, whose responses the owner does not get
  };

  void send_api_versions(wire::Version version, Instant now);
  void on_internal_response(const ClientResponse& raw_response, Instant now);
  void on_api_versions(const ClientResponse& raw_response, Instant now);
  template <class Request>
  void send_internal(const Request& request, Instant now);
  void authenticate(Instant now);
  void send_sasl_authenticate(const std::string& message, Instant now);
  void on_sasl_handshake(const ClientResponse& raw_response, Instant now);
  void on_sasl_authenticate(const ClientResponse& raw_response, Instant now);
  void fail_authentication(std::string why);
  void on_frame(Bytes frame, Instant now);
  void obey_throttle_time(const ClientResponse& raw_response, Instant now);
  void fail(ErrorCode first, ErrorCode others);

  Options options_;
  BytesBuffer input_;
  BytesBuffer output_;
  std::deque<InFlight> in_flight_;
  std::deque<ClientResponse> responses_;
  std::map<int16_t, wire::Versions> versions_;  // that the broker supports
  std::map<std::string, int16_t, std::less<>> features_;
  std::unique_ptr<SaslClient> sasl_;
  Instant authenticate_at_ = Instant::never();  // when the next authentication begins, or looks for its token again
  Instant session_begun_;                       // no later than by the clock of the broker
  std::string authentication_error_;
  Instant throttled_until_;
  Instant muted_until_;  // by the broker; timeouts count from then
  wire::Arena scratch_;
  int32_t next_correlation_id_ = 0;
  bool ready_ = false;
  bool has_session_ = false;  // it has authenticated once
  bool broken_ = false;
};

}  // namespace ottla
