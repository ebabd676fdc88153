#include "cluster/server/faults/requests/interceptor.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "cluster/server/faults/requests/exchange.h"
#include "cluster/server/faults/requests/messages.h"
#include "core/broker/api/services.h"
#include "core/broker/connection/request_interceptor.h"
#include "core/foundation/model/limits/connections.h"
#include "core/foundation/model/limits/local_clusters.h"

namespace ottla::intercept {
namespace {

// The exchanges of one connection, from the first that a fault has hit. Their handlers begin in this order. Each delay
// counts from its request's arrival, so the delays of pipelined requests overlap.
class ExchangeQueue {
 public:
  void push(std::shared_ptr<Exchange> exchange) {
    if (exchanges_.size() >= limits::kRequestsInFlightMax / 2) exchange->pause_unacknowledged_producer();
    exchanges_.push_back(std::move(exchange));
  }
  [[nodiscard]] bool empty() const { return exchanges_.empty(); }
  [[nodiscard]] bool is_open() const { return exchanges_.front()->open(); }
  [[nodiscard]] bool will_close() const { return std::ranges::any_of(exchanges_, &Exchange::ends_connection); }

  [[nodiscard]] Instant next_deadline() const {
    Instant next = Instant::never();
    for_each_unblocked([&](const Exchange& exchange) { next = std::min(next, exchange.due()); });
    return next;
  }

  // A broker that stops does not wait for a fault: it sends the held responses, and loses the held requests.
  bool advance(Instant now, bool is_running) {
    bool has_moved = false;
    for_each_unblocked([&](Exchange& exchange) {
      if (exchange.due() == Instant::never() || (is_running && exchange.due() > now)) return;
      is_running || !exchange.holds_request() ? exchange.step() : exchange.close("the broker is stopping");
      has_moved = true;
    });
    const auto has_closed = [](const auto& exchange) { return exchange->ends_connection() && exchange->is_done(); };
    exchanges_.erase(std::ranges::find_if(exchanges_, has_closed), exchanges_.end());
    std::erase_if(exchanges_, [](const auto& exchange) { return exchange->is_done(); });
    return has_moved;
  }

 private:
  template <class Visit>
  void for_each_unblocked(const Visit& visit) const {
    bool is_blocked = false;
    for (const auto& exchange : exchanges_) {
      if (!is_blocked || !exchange->holds_request()) visit(*exchange);
      is_blocked |= exchange->blocks_connection();
    }
  }

  std::vector<std::shared_ptr<Exchange>> exchanges_;
};

class Interceptor final : public RequestInterceptor {
 public:
  Interceptor(std::shared_ptr<Interception> shared, Services& services, RequestPool& pool)
      : shared_(std::move(shared)), services_(services), pool_(pool) {}

  void begin(const SupportedApi& api, RequestContextPtr context) override {
    if (queues_.empty() && shared_->rules.empty() && !shared_->log.is_enabled())
      return api.handle(services_, std::move(context));
    intercept(api, std::move(context));
  }

  void on_errors(RequestContext& context, std::span<const int16_t> codes, std::span<const Bytes> body) override {
    if (shared_->errors.is_enabled()) note_errors(context, codes, body);
  }

  bool turn(bool is_running) override { return !queues_.empty() && advance_queues(is_running); }

  [[nodiscard]] Instant next_deadline() const override { return queues_.empty() ? Instant::never() : first_due(); }

 private:
  // These four are out of line, so that the calls above cost a few instructions while there is nothing to do.
  [[gnu::noinline]] void intercept(const SupportedApi& api, RequestContextPtr context);
  [[gnu::noinline]] void note_errors(RequestContext& context, std::span<const int16_t> codes,
                                     std::span<const Bytes> body);
  [[gnu::noinline]] bool advance_queues(bool is_running);
  [[gnu::noinline, nodiscard]] Instant first_due() const;

  const std::shared_ptr<Interception> shared_;
  Services& services_;
  RequestPool& pool_;
  std::map<ConnectionId, ExchangeQueue> queues_;
};

void Interceptor::intercept(const SupportedApi& api, RequestContextPtr context) {
  // ApiVersions may have a version that cannot be decoded. Its client then asks again with an older one.
  if (shared_->is_exempt(context->client_id()) || !context->api().versions().contains(context->version()))
    return api.handle(services_, std::move(context));
  void* message = const_cast<void*>(decode_body(*context, services_));
  if (message == nullptr) return;
  ExchangeQueue& queue = queues_[context->connection()];
  Request request{.context = std::move(context), .message = message, .image = services_.image, .targets = {}};
  request.targets = find_targets(request, services_);
  auto faults = queue.will_close() ? std::vector<RulePtr>() : shared_->rules.apply(request, services_.self);
  const bool is_unaffected = faults.empty() && queue.empty();
  auto exchange = std::make_shared<Exchange>(services_, pool_, shared_->log, std::move(request), std::move(faults));
  if (is_unaffected) return exchange->step();
  queue.push(std::move(exchange));
  queue.advance(services_.now, true);
}

void Interceptor::note_errors(RequestContext& context, std::span<const int16_t> codes, std::span<const Bytes> body) {
  if (shared_->is_exempt(context.client_id())) return;
  std::vector<ErrorCode> found = errors_in(context, copy_response(context, {.body = body}));
  for (const int16_t code : std::set(codes.begin(), codes.end())) found.push_back(static_cast<ErrorCode>(code));
  for (const ErrorCode error : found)
    shared_->errors.add({services_.wall, services_.self, std::string(context.client_id()), context.api().key, error});
}

bool Interceptor::advance_queues(bool is_running) {
  bool has_moved = false;
  size_t closed_count = 0;
  for (auto at = queues_.begin(); at != queues_.end();) {
    ExchangeQueue& queue = at->second;
    has_moved |= queue.advance(services_.now, is_running);
    const bool stays = !queue.empty() && (queue.is_open() || ++closed_count <= limits::kDelayedClosedConnectionsMax);
    at = stays ? std::next(at) : queues_.erase(at);
  }
  return has_moved;
}

Instant Interceptor::first_due() const {
  Instant next = Instant::never();
  for (const auto& entry : queues_) next = std::min(next, entry.second.next_deadline());
  return next;
}

}  // namespace

decltype(BrokerOptions::make_interceptor) interceptor_factory(std::shared_ptr<Interception> shared) {
  return [state = std::move(shared)](Services& services, RequestPool& pool) {
    return std::make_shared<Interceptor>(state, services, pool);
  };
}

}  // namespace ottla::intercept
