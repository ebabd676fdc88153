// The context of one request in flight. The context owns the request's frame and an arena, so the decoded message and
// the response that a handler builds live exactly as long as the context. Contexts are pooled.
//
// A handler responds exactly once, with one of the respond functions or by closing the connection. It may park the
// request (purgatory.h) and respond later. A connection's responses are sent in the order of its requests, whatever the
// order in which they were completed. If the connection has closed in the meantime, open() is false and responding does
// no harm.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "core/broker/runtime/listener.h"
#include "core/broker/runtime/output.h"
#include "core/foundation/base/bytes.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/errors.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/principal.h"
#include "core/protocol/wire/arena.h"
#include "core/protocol/wire/codec.h"
#include "core/protocol/wire/header.h"
#include "core/protocol/wire/registry.h"

namespace ottla {

class ClientThrottle;
class SaslAuthenticator;
class RequestContext;
class RequestPool;
struct SaslStep;

// A response has either a message or a body. With neither, nothing is sent.
struct OutgoingResponse {
  // `message` describes the type of `response`.
  const wire::Message* message = nullptr;
  const void* response = nullptr;
  // These slices hold the records that are sent straight from files.
  std::span<const FileSlice> slices = {};
  // The body is a response that is already encoded, in one or more pieces.
  std::span<const Bytes> body = {};
  // The encoder writes the throttle time into the message or the body.
  int32_t throttle_time_ms = 0;
  bool body_may_have_errors = false;
};

// The owner of a request receives its response. It is a connection, or a stand-in for one in tests.
class RequestOwner {
 public:
  virtual ~RequestOwner() = default;
  [[nodiscard]] virtual ConnectionId id() const = 0;
  [[nodiscard]] virtual ListenerId listener() const = 0;
  [[nodiscard]] virtual const Principal& principal() const = 0;
  // Returns the client's address, such as "127.0.0.1".
  [[nodiscard]] virtual std::string_view host() const { return {}; }
  [[nodiscard]] virtual bool open() const = 0;
  virtual void respond(RequestContext& context, const OutgoingResponse& response) = 0;
  virtual void close(std::string_view reason) = 0;
  // Like close(), but also logs the request that caused the connection to close.
  virtual void close_for(const wire::RequestHeader&, std::string_view reason) { close(reason); }
  virtual void mute(RequestContext& context) = 0;
  virtual void unmute(RequestContext& context) = 0;
  // Returns null if the client has authenticated or does not need to.
  virtual SaslAuthenticator* authenticator() { return nullptr; }
  // Called when the client's authentication has succeeded or failed. A failure closes the connection.
  virtual void end_authentication(const SaslStep&) {}
  // Returns the account that the owner's requests are charged to. The account lives as long as the owner.
  virtual MemoryAccount* memory() { return nullptr; }
  // Returns the throttle of the request's client, or null if no quota applies to that client.
  virtual ClientThrottle* throttle(const RequestContext&) { return nullptr; }

  // The client's ApiVersions request tells whether it is librdkafka.
  bool is_librdkafka = false;
  // A client that has half-closed its connection sends nothing more, and may be gone.
  bool is_half_closed = false;
};

class RequestObserver {
 public:
  virtual ~RequestObserver() = default;
  // Called once, before the response is sent, also if the connection has closed. The response is empty if the request
  // ends without one.
  virtual void on_end(RequestContext& context, const OutgoingResponse& response) = 0;
};

class RequestContext {
 public:
  [[nodiscard]] const wire::RequestHeader& header() const { return start_.header; }
  [[nodiscard]] wire::Version version() const { return start_.header.api_version; }
  [[nodiscard]] std::string_view client_id() const { return start_.header.client_id.or_empty(); }
  [[nodiscard]] std::string_view client_host() const { return start_.owner->host(); }
  [[nodiscard]] const wire::ApiInfo& api() const { return *start_.api; }
  // Returns the request's header and body. Handlers may keep slices of the frame.
  [[nodiscard]] const Bytes& frame() const { return start_.frame; }
  [[nodiscard]] BytesView body() const { return start_.body; }
  // Cuts off the bytes that follow the decoded message.
  void shorten_body(size_t size) { start_.body = start_.body.first(size); }
  [[nodiscard]] Instant received() const { return start_.received; }
  [[nodiscard]] wire::Arena& arena() { return arena_; }
  // Returns the request's memory account, which is already charged for the frame and the arena. A handler that waits
  // charges it for anything else that it holds, and need not release that charge.
  [[nodiscard]] MemoryAccount& memory() { return memory_; }
  [[nodiscard]] MemoryAccount* owner_memory() const { return start_.owner->memory(); }
  [[nodiscard]] const Principal& principal() const { return start_.owner->principal(); }
  [[nodiscard]] std::string account_name() const { return principal().account_name(client_host()); }
  [[nodiscard]] SaslAuthenticator* authenticator() { return start_.owner->authenticator(); }
  // Call this after responding, because a failed authentication closes the connection.
  void end_authentication(const SaslStep& step) { start_.owner->end_authentication(step); }
  // Returns null if no quota applies to the client.
  [[nodiscard]] ClientThrottle* throttle() const { return start_.owner->throttle(*this); }
  [[nodiscard]] ListenerId listener() const { return start_.owner->listener(); }
  [[nodiscard]] ConnectionId connection() const { return start_.owner->id(); }
  // Returns whether the request's connection is still open.
  [[nodiscard]] bool open() const { return start_.owner->open(); }
  [[nodiscard]] bool is_half_closed() const { return start_.owner->is_half_closed; }
  [[nodiscard]] bool is_from_librdkafka() const { return start_.owner->is_librdkafka; }
  void set_from_librdkafka(bool is) { start_.owner->is_librdkafka = is; }

  // Returns the version in which the response is encoded. That is the request's version unless the handler chooses
  // another, as ApiVersions does for clients that are newer than the broker.
  [[nodiscard]] wire::Version response_version() const { return response_version_; }
  void set_response_version(wire::Version version) { response_version_ = version; }

  // Encodes the response into the connection's output. Each wire::Records::external() in the response is filled from
  // the next element of `slices`.
  template <wire::WireMessage M>
  void respond(const M& response, std::span<const FileSlice> slices = {}) {
    respond(wire::message_of<M>(), &response, slices);
  }
  void respond(const wire::Message& message, const void* response, std::span<const FileSlice> slices);
  // Sends a response that has nothing but its top-level error code.
  template <wire::WireMessage M>
  void respond_with_error(ErrorCode error) {
    M response;
    response.error_code = static_cast<int16_t>(error);
    respond(response);
  }
  // Sends a body that is already encoded in this request's version. An interceptor may decode the body to find its
  // errors.
  void respond_with_body(const Bytes& body, bool may_have_errors = true) {
    respond_with_body(std::span(&body, 1), may_have_errors);
  }
  void respond_with_body(std::span<const Bytes> pieces, bool may_have_errors = true);
  // Completes the request without sending a response. Only Produce with acks=0 may do that.
  void finish_without_response();
  // Closes the connection, as Kafka does where a request cannot be answered. The reason is logged.
  void close_connection(std::string_view reason);
  // The connection closes after the response, which makes the client try another broker.
  void close_after_response() { closes_ = true; }
  [[nodiscard]] bool responded() const { return responded_; }
  void set_observer(std::unique_ptr<RequestObserver> observer) { observer_ = std::move(observer); }

  // While a connection is muted, none of its later requests begins. This keeps a producer's batches in order when the
  // first one has to wait before it is appended. Responding also unmutes the connection.
  void mute_connection();
  void unmute_connection();

  // Returns whether the handler may park the request and be called again later, for example while a log is loading. In
  // the last attempt this is false, and the handler has to respond (api/ready_wait.h).
  [[nodiscard]] bool may_retry() const { return may_retry_; }
  void set_may_retry(bool may_retry) { may_retry_ = may_retry; }

 private:
  friend class RequestPool;
  friend class Connection;
  friend struct RequestDeleter;

  // RequestPool::take() builds a request from these parts.
  struct Start {
    std::shared_ptr<RequestOwner> owner;
    wire::RequestHeader header;
    const wire::ApiInfo* api = nullptr;
    Bytes frame;
    BytesView body;
    Instant received;
    // Each connection numbers its requests in the order of their arrival.
    uint64_t sequence = 0;
  };

  void notify_observer(const OutgoingResponse& response);

  Start start_;
  wire::Version response_version_ = 0;
  bool responded_ = false;
  bool mutes_ = false;
  bool closes_ = false;
  bool may_retry_ = true;
  MemoryAccount memory_;
  wire::Arena arena_{memory_};
  RequestPool* pool_ = nullptr;
  std::unique_ptr<RequestObserver> observer_;
};

// Returns a request to its pool. Dropping a request without a response while its connection is open is a bug.
struct RequestDeleter {
  void operator()(RequestContext* context) const;
};
using RequestContextPtr = std::unique_ptr<RequestContext, RequestDeleter>;

// The pool must outlive its requests.
class RequestPool {
 public:
  using Start = RequestContext::Start;

  RequestPool() = default;
  RequestPool(const RequestPool&) = delete;
  RequestPool& operator=(const RequestPool&) = delete;
  ~RequestPool();

  // `start.header` and `start.body` are views into `start.frame`.
  RequestContextPtr take(Start start);
  // Builds a request from the frame alone, for tests of handlers. Returns null if the header is malformed or names an
  // unknown API.
  RequestContextPtr take(std::shared_ptr<RequestOwner> owner, Bytes frame, Instant received);
  [[nodiscard]] size_t out() const { return out_; }

 private:
  friend struct RequestDeleter;
  void release_to_pool(RequestContext* context);

  std::vector<RequestContext*> free_;
  // This is the total capacity of the arenas of the pooled requests.
  size_t free_size_ = 0;
  size_t out_ = 0;
};

// A gap marks where bytes from a file or a shared buffer must be inserted into an encoded response.
struct ResponseGap {
  // The gap's bytes belong at this position in the response's buffer.
  size_t position;
  Bytes bytes;
  FileSlice slice;
  [[nodiscard]] size_t size() const { return slice.file ? static_cast<size_t>(slice.size) : bytes.size(); }
  // Returns the memory that the inserted bytes occupy until they are sent. Responses that share cached bytes also share
  // their cost.
  [[nodiscard]] size_t memory_size() const {
    if (slice.file) return 4 * sizeof(Output) + (slice.file->descriptor() < 0 ? size() : 0);
    return 4 * sizeof(Output) + size() / (std::max<size_t>(bytes.reference_count(), 2) - 1);
  }
};

class ResponseEncoder {
 public:
  explicit ResponseEncoder(size_t size_max = limits::kMessageSizeMax) : size_max_(size_max) {}

  // Appends the frame of a response to `out`, and its gaps to `gaps`. Returns false and appends nothing if the response
  // is too large, or if one of its strings is too long for the request's version.
  bool encode(const RequestContext& context, const OutgoingResponse& response, BytesBuffer& out,
              std::vector<ResponseGap>& gaps);
  // Returns the error codes in the last response. The list is empty if that response had an already encoded body.
  [[nodiscard]] std::span<const int16_t> error_codes() const { return error_codes_; }
  [[nodiscard]] size_t size_max() const { return size_max_; }

 private:
  bool encode_throttled(const RequestContext& context, OutgoingResponse response, BytesBuffer& out,
                        std::vector<ResponseGap>& gaps);

  size_t size_max_;
  std::vector<int16_t> error_codes_;
  // The last two members are used only during one call of encode(), and are kept so that their memory is reused.
  std::vector<wire::Gap> left_out_;
  wire::Arena scratch_;
};

}  // namespace ottla
