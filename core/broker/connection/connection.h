// One client connection, without its socket: bytes in, requests out, responses in, bytes out.
//
//   received bytes -> frame -> header -> request -> (handler) -> response, in the order of requests -> output
//
// Memory. Until it has sent a valid header, a connection may hold at most limits::kReceivedBeforeHeaderMax. After that
// its buffer doubles as bytes arrive. The buffer never grows just because a frame claims to be large, but a connection
// that has sent large frames before gets a large buffer at once. Between two requests a connection holds no buffer.
// Small frames are copied out of the buffer, so that a waiting request does not keep the buffer alive. Large frames are
// slices of the buffer. While memory is scarce, a connection reads only a little beyond the current frame, so it holds
// little memory if the next frame has to wait.
//
// Overload. The broker stops reading a connection, and begins no more of its requests, while kRequestsInFlightMax of
// them are in flight (more if they are small Produce requests), or while more than limits::kOutputUnsentMax bytes of
// responses are not sent. The same holds while the connection waits for its share of a turn's budget or for memory
// (connection_memory.h), and while a quota throttles it.
//
// Half-close. As in Kafka, a client that shuts down its sending side still gets the responses to its complete requests.
// The broker cannot tell such a client from one that is gone. So it ends the client's long polls at once, and closes
// the connection after Connections::kHalfClosedMax at the latest.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/broker/connection/client_throttle.h"
#include "core/broker/connection/connection_memory.h"
#include "core/broker/connection/receive_buffer.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/connection/sasl_authenticator.h"
#include "core/broker/connection/supported_api.h"
#include "core/broker/runtime/output.h"
#include "core/foundation/base/bytes.h"
#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/principal.h"

namespace ottla {

class Connections;

class Connection final : public RequestOwner, public std::enable_shared_from_this<Connection> {
 public:
  Connection(Connections& all, ConnectionId id, ListenerId listener, std::string host, Principal principal,
             bool requires_sasl, bool is_encrypted);
  ~Connection() override;

  // --- RequestOwner
  [[nodiscard]] ConnectionId id() const override { return id_; }
  [[nodiscard]] ListenerId listener() const override { return listener_; }
  [[nodiscard]] const Principal& principal() const override { return principal_; }
  [[nodiscard]] std::string_view host() const override { return host_; }
  [[nodiscard]] bool open() const override { return state_ == State::open; }
  void respond(RequestContext& context, const OutgoingResponse& response) override;
  void close(std::string_view reason) override { close(LogLevel::info, reason); }
  void close_for(const wire::RequestHeader& request, std::string_view reason) override {
    close(LogLevel::info, reason, &request);
  }
  void mute(RequestContext&) override { ++mute_count_; }
  void unmute(RequestContext&) override;
  SaslAuthenticator* authenticator() override { return authenticator_.get(); }
  void end_authentication(const SaslStep& step) override;
  MemoryAccount* memory() override { return &memory_; }
  ClientThrottle* throttle(const RequestContext& context) override;

  [[nodiscard]] size_t in_flight() const { return slots_.size() - first_slot_; }

 private:
  friend class Connections;

  // A response's list of file slices and shared buffers is reused only if its capacity is at most this large.
  static constexpr size_t kGapsRetainedMax = 128;

  enum class State : uint8_t {
    open,
    // The broker has closed the connection. This turn's effects send the last output and close the socket.
    closing,
    // The client has closed the connection, or the broker is being destroyed.
    closed,
  };
  enum class Authentication : uint8_t {
    // The listener does not use SASL.
    not_required,
    // Only ApiVersions and the SASL requests are served.
    pending,
    // No further request begins, and the error response is held back until the connection closes.
    failed,
    // The connection stays in this state while it re-authenticates.
    authenticated,
    // The user's password has changed. The connection closes after the response to the request in flight.
    revoked,
  };
  // This says whether the host reads the socket. The host learns of a change from the effects at the end of the turn.
  enum class Reading : uint8_t { active, pausing, paused, resuming };
  // This says whether the header of the incoming frame has been checked. The receive buffer stays small until the
  // connection's first header has proved valid.
  enum class Header : uint8_t { first_unchecked, unchecked, valid };

  // Keeps the response of a request until all earlier requests are answered.
  struct Slot {
    BytesBuffer out;
    std::vector<ResponseGap> gaps;
    // The response's size includes the file slices and shared buffers in `gaps`.
    size_t size = 0;
    size_t memory_size = 0;
    size_t request_size = 0;
    bool responded = false;
  };
  // Tracks the memory of the outputs that the host has not sent yet. The outputs are counted in an older and a newer
  // group, and the older group's memory is released when its last byte has been sent.
  struct UnsentMemory {
    size_t older = 0;
    // This many bytes of the older group of outputs are still unsent.
    size_t older_left = 0;
    size_t newer = 0;

    void sent(size_t size, size_t unsent);
    [[nodiscard]] size_t size() const { return older + newer; }
  };

  std::span<uint8_t> free_space();
  // Returns whether a frame of `size` bytes, including its length prefix, may be received. If not, the connection is
  // now waiting for memory or has been closed.
  bool admit_frame(size_t size);
  void received(size_t size);
  void sent(size_t size);
  // Leaves State::open for `next`, and drops the requests in flight.
  void forget(State next);

  void process();
  bool begin_next();
  void take_raw_token(size_t size);
  void revoke_session();
  // Begins a re-authentication if the request asks for one. Returns false if the request has to wait, or if the session
  // has expired and the connection was closed.
  bool check_session(int16_t key, wire::Version version);
  [[nodiscard]] size_t frame_size_max() const;
  [[nodiscard]] bool may_begin(const SupportedApi& api) const;
  bool check_header_so_far(BytesView frame);
  bool encode(RequestContext& context, const OutgoingResponse& response, BytesBuffer& out,
              std::vector<ResponseGap>& gaps);
  // Returns false if the client is so far above its quota that the connection was closed.
  bool charge_request(const RequestContext& context);
  OutgoingResponse charge_response(const RequestContext& context, const OutgoingResponse& response);
  // Mutes the connection until `end`, replacing any earlier throttle. If `end` is not in the future, the throttle is
  // lifted.
  void throttle_until(Instant end);
  void release_completed();
  // Hands the pending responses to the host, as pieces of the output buffer with file slices between them.
  void flush(ConnectionEffects& effects);
  void push(ConnectionEffects& effects, Output output);
  // Pass LogLevel::debug if the client has ended the connection, or if another log line already gives the reason.
  void close(LogLevel level, std::string_view reason, const wire::RequestHeader* request = nullptr,
             std::initializer_list<LogField> details = {});
  // Closes the connection, and counts a rejected frame.
  void fail(std::string_view reason, const wire::RequestHeader* request = nullptr,
            std::initializer_list<LogField> details = {});
  // Like fail(), but takes the raw frame, of which at least the API key and the version must have arrived.
  void reject(BytesView frame, std::string_view reason, std::initializer_list<LogField> details = {});
  void reject_size();
  // Returns the frame's API. If the broker does not serve that API or version, closes the connection and returns null.
  const SupportedApi* find_served(BytesView frame);
  // Returns the number of response bytes that have not been sent to the client yet.
  [[nodiscard]] size_t output_size() const { return unsent_ + out_.size() + gap_bytes_ + waiting_size_; }
  [[nodiscard]] bool owes_responses() const { return in_flight() > 0 || blocked_ || output_size() > 0; }
  [[nodiscard]] bool is_paused() const { return reading_ == Reading::pausing || reading_ == Reading::paused; }
  void update_reading();
  // Tells the host to stop or resume reading the socket, if that has changed in this turn.
  void report_reading(ConnectionEffects& effects);
  // Returns the SASL user name, even if the client has only claimed it and not yet authenticated. Returns nullopt if
  // the listener does not use SASL.
  [[nodiscard]] std::optional<std::string_view> sasl_user() const;
  void touch();
  void count_memory();
  // Updates both the total and the idle memory of the connection. Call this when the connection starts or stops waiting
  // for memory, and when it opens or closes.
  void count_idle_memory();
  // Returns whether the connection holds much memory because its client has not finished sending a request or is not
  // reading its responses.
  [[nodiscard]] bool waits_for_client() const;
  void close_for_memory();
  void stop_waiting_for_memory();

  Connections& all_;
  const ConnectionId id_;
  const ListenerId listener_;
  const std::string host_;
  Principal principal_;
  // The authenticator exists only while the client is authenticating.
  std::shared_ptr<SaslAuthenticator> authenticator_;
  // After this time the client must re-authenticate before it sends another request.
  Instant session_end_ = Instant::never();
  // A re-authentication cannot begin before this time.
  Instant next_reauthentication_;
  ConnectionMemory::User* user_;
  // This account is charged for the connection's requests and for buffers_size_.
  MemoryAccount memory_;
  // This account tracks the part of memory_ that is not freed when requests end (see connection_memory.h).
  MemoryAccount idle_memory_;
  size_t buffers_size_ = 0;
  // This is the memory that the broker and the host need for the connection even while it is idle.
  size_t fixed_size_;
  const bool is_encrypted_;
  State state_ = State::open;
  Authentication authentication_ = Authentication::not_required;
  Reading reading_ = Reading::active;
  Header header_ = Header::first_unchecked;
  // While an exclusive request is in flight, no other request may begin.
  ApiOrder order_in_flight_ = ApiOrder::pipelined;
  int16_t last_api_key_ = -1;
  // The flag is set while a received request has to wait before it can begin.
  bool blocked_ = false;
  // The flag is set while the connection is listed in Connections::waiting_.
  bool waits_for_budget_ = false;
  // The flag guards process() against re-entry.
  bool processing_ = false;
  // The flag is set while the connection is listed in Connections::touched_.
  bool touched_ = false;

  ReceiveBuffer receive_;
  // This much memory has been granted for the large frame that is being received.
  size_t admitted_size_ = 0;
  // The connection is waiting for this much memory to receive a large frame. The size is 0 if it is not waiting.
  size_t awaited_size_ = 0;
  size_t last_frame_size_ = 0;
  // This connection has added this many bytes to Connections::received_capacity_.
  size_t counted_capacity_ = 0;
  uint32_t mute_count_ = 0;
  // This is the sequence number of the oldest request in flight.
  uint64_t first_sequence_ = 0;
  std::vector<Slot*> slots_;
  size_t first_slot_ = 0;

  // The quota throttle is null until a request arrives while the cluster has quotas.
  std::unique_ptr<ClientThrottle> throttle_;
  // While this time is set, the connection is listed in Connections::throttled_ and adds 1 to mute_count_.
  std::optional<Instant> throttled_until_;
  // A half-closed connection is closed at this time, which is also its key in Connections::half_closed_.
  Instant close_at_;
  // A connection that exceeds connection_creation_rate is refused. It is closed when its throttle ends.
  bool is_refused_ = false;

  BytesBuffer out_;
  std::vector<ResponseGap> gaps_;
  size_t gap_bytes_ = 0;
  size_t out_expected_ = 0;
  // This is the total frame size of the requests in flight.
  size_t in_flight_size_ = 0;
  // This many bytes of finished responses wait until earlier requests are answered.
  size_t waiting_size_ = 0;
  // This many bytes were handed to the host and have not been sent yet.
  size_t unsent_ = 0;
  size_t waiting_memory_ = 0;
  UnsentMemory unsent_memory_;

  // Open connections form a linked list, ordered by the time of their last activity.
  Instant active_;
  Connection* older_ = nullptr;
  Connection* newer_ = nullptr;
};

}  // namespace ottla
