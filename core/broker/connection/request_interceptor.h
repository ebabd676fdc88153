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
  // All connections are closed by then.
  virtual ~RequestInterceptor() = default;
  // Takes the place of `api.handle`, and has a handler's duties.
  virtual void begin(const SupportedApi& api, RequestContextPtr context) = 0;
  // As RequestSink::on_errors().
  virtual void on_errors(RequestContext& context, std::span<const int16_t> codes, std::span<const Bytes> body) = 0;
  // Continues the requests that it holds, and returns whether it did anything. It calls no handler unless `is_running`.
  virtual bool turn(bool is_running) = 0;
  [[nodiscard]] virtual Instant next_deadline() const = 0;
};

}  // namespace ottla
