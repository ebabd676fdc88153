// One connection of a client. Requests go out one behind the other, and answers come back in the same order. It has no
// socket: the owner gives it the bytes that came in, and sends those of take_output().
//
//   connection.opened(now);                                          // sends ApiVersions and logs in by itself
//   ...
//   if (connection.ready()) {
//     const auto version = connection.version_for(wire::message_of<wire::MetadataRequest>());
//     connection.send(request, *version, now);
//   }
//   connection.received(bytes, now);
//   while (connection.take_response(answer)) ...                       // one for each request, in the order of sending
//
// Every request gets an answer, if only an error. An answer that is late or malformed breaks the connection, because
// later answers could not be matched with their requests. Then broken() is true, the other requests in flight get the
// error `transport`, and the owner must close the connection.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "core/access/sasl.h"
#include "core/base/bytes.h"
#include "core/base/entropy.h"
#include "core/base/time.h"
#include "core/model/errors.h"
#include "core/model/limits.h"
#include "core/wire/codec.h"
#include "core/wire/frame.h"
#include "core/wire/registry.h"

namespace ottla {

// A broker whose answer is overdue for so long is taken for silent: its process may be stopped, or its machine lost.
// What any broker can answer is then asked of another one, long before the connection is given up.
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

// A client logs in with these.
struct ClientCredentials {
  std::string mechanism;
  std::string user;
  std::string password;  // or the token, with OAUTHBEARER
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
  // Ends the connection when an answer is overdue.
  void tick(Instant now);
  [[nodiscard]] Instant next_deadline() const;

  // Requests may be sent: the broker's versions are known, and the login is done.
  [[nodiscard]] bool ready() const { return ready_ && !broken_; }
  [[nodiscard]] bool broken() const { return broken_; }
  // Why the broker does not let this client in; empty if it does, or has not said so.
  [[nodiscard]] const std::string& refusal() const { return refusal_; }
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
  // For Produce with acks=0.
  template <wire::WireMessage M>
  bool send_without_response(const M& request, wire::Version version, Instant now) {
    return send(wire::message_of<M>(), &request, version, now, Duration(), false);
  }
  bool send(const wire::Message& message, const void* request, wire::Version version, Instant now, Duration timeout,
            bool expects_response);

  // The bytes to send, if any.
  [[nodiscard]] Bytes take_output() { return output_.empty() ? Bytes() : output_.freeze(); }
  bool take_response(ClientResponse& raw_response);
  [[nodiscard]] size_t in_flight_count() const { return in_flight_.size(); }
  // When the broker is taken for silent; never if it owes no answer.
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
    bool is_internal;  // ApiVersions and the login, whose answers are not handed out
  };

  void send_api_versions(wire::Version version, Instant now);
  void on_internal_response(const ClientResponse& raw_response, Instant now);
  void on_api_versions(const ClientResponse& raw_response, Instant now);
  template <class Request>
  void send_internal(const Request& request, Instant now);
  void send_sasl_authenticate(const std::string& message, Instant now);
  void on_sasl_handshake(const ClientResponse& raw_response, Instant now);
  void on_sasl_authenticate(const ClientResponse& raw_response, Instant now);
  void refuse(std::string why);
  void on_frame(Bytes frame, Instant now);
  void fail(ErrorCode first, ErrorCode others);

  Options options_;
  BytesBuffer input_;
  BytesBuffer output_;
  std::deque<InFlight> in_flight_;
  std::deque<ClientResponse> responses_;
  std::map<int16_t, wire::Versions> versions_;  // that the broker knows
  std::map<std::string, int16_t, std::less<>> features_;
  std::unique_ptr<SaslClient> sasl_;
  std::string refusal_;
  int32_t next_correlation_id_ = 0;
  bool ready_ = false;
  bool broken_ = false;
};

}  // namespace ottla
