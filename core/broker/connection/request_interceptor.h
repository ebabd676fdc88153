// A host may put an interceptor between a broker's connections and its handlers, to inject faults and to log requests.
// A production node has none.
#pragma once

#include <cstdint>
#include <span>

#include "core/broker/connection/supported_api.h"
#include "core/foundation/base/time.h"

namespace ottla {

class RequestInterceptor {
 public:
  // All connections are closed before the interceptor is destroyed.
  virtual ~RequestInterceptor() = default;
  // Called instead of `api.handle`. Like a handler, the interceptor must make sure that the request is answered.
  virtual void begin(const SupportedApi& api, RequestContextPtr context) = 0;
  // Reports the error codes of a response, like RequestSink::on_errors().
  virtual void on_errors(RequestContext& context, std::span<const int16_t> codes, std::span<const Bytes> body) = 0;
  // Continues the requests that the interceptor holds, and returns whether it did anything. No handler may be called
  // unless `is_running` is true.
  virtual bool turn(bool is_running) = 0;
  [[nodiscard]] virtual Instant next_deadline() const = 0;
};

}  // namespace ottla
