#include "core/client/network/coordinators.h"

#include "core/protocol/wire/messages/10_find_coordinator.h"

namespace ottla {

namespace {

constexpr wire::Version kSingleKeyMaxVersion = 3;  // the last version with a single key

}  // namespace

BrokerId ClientCoordinators::find(const CoordinatorKey& key) {
  if (std::exchange(last_failed_count_, network_.failed_count()) != network_.failed_count()) forget();
  if (const auto found = known_.find(key); found != known_.end()) return found->second;
  if (response_deadline_ <= network_.now() && not_before_ <= network_.now()) send_find_coordinator(key);
  return kNoBroker;
}

Instant ClientCoordinators::next_deadline() const {
  const Instant next = std::max(not_before_, response_deadline_);
  return next > network_.now() ? next : Instant::never();
}

void ClientCoordinators::send_find_coordinator(const CoordinatorKey& key) {
  const BrokerId broker = network_.any_ready_broker();
  const auto version = network_.version_for<wire::FindCoordinatorRequest>(broker, kSingleKeyMaxVersion);
  if (!version) return;
  wire::FindCoordinatorRequest request;
  request.key = std::string_view(key.name);
  request.key_type = key.type;
  const bool sent = network_.send(broker, request, *version, [this, key](const ClientResponse& raw_response) {
    response_deadline_ = Instant();
    wire::Arena arena;
    wire::FindCoordinatorResponse response;
    const bool is_read = raw_response.read(arena, response);
    if (!is_read || response.error_code != 0) {
      not_before_ = network_.now() + network_.options().retry_backoff;
      const ErrorCode error = error_from_wire(response.error_code);
      if (is_read && !is_retriable(error)) lookup_errors_[key] = error;
      return;
    }
    const BrokerId found(response.node_id);
    network_.add_broker(found, {std::string(response.host.view()), static_cast<uint16_t>(response.port)});
    known_.try_emplace(key, found);  // a late response of an unresponsive broker may be stale
  });
  response_deadline_ = sent ? network_.now() + kUnresponsiveAfter : Instant();
}

}  // namespace ottla
