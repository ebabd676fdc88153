// ListTransactions, versions 0 to 2: the transactions that this broker coordinates. In version 2 a pattern may
// select ids; it has to match a whole id, and never matches one with characters beyond ASCII (core/base/pattern.h).
#include "core/wire/messages/66_list_transactions.h"

#include <algorithm>

#include "core/base/pattern.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/transaction_requests.h"
#include "core/model/limits.h"

namespace ottla::api::list_transactions {
namespace {

using Request = wire::ListTransactionsRequest;
using Response = wire::ListTransactionsResponse;

template <class List, class Value>
bool passes(const List& filter, const Value& value) {
  return filter.empty() || std::find(filter.begin(), filter.end(), value) != filter.end();
}

// The filter for durations passes transactions that have been open for longer.
bool passes(const Request& request, const Transaction& transaction, Timestamp now) {
  if (!passes(request.state_filters, wire::String(name_of(transaction.status)))) return false;
  if (!passes(request.producer_id_filters, transaction.producer.value())) return false;
  if (request.duration_filter < 0) return true;
  return transaction.open() && now - transaction.started_at > Duration::from_ms(request.duration_filter);
}

constexpr Pattern::Bounds kBounds{.text_size_max = limits::kPatternSizeMax,
                                  .program_size_max = limits::kPatternProgramMax,
                                  .depth_max = limits::kPatternDepthMax};

void try_handle(Services& services, RequestContextPtr context, const Request& request, bool last_attempt) {
  const std::vector<TransactionCoordinators::Access> coordinators = services.transactions->all();
  const bool loading =
      std::any_of(coordinators.begin(), coordinators.end(), [](const auto& shard) { return shard.loading; });
  if (loading && !last_attempt)
    return wait_for_transactions<Request>(services, std::move(context), request, &try_handle);
  wire::Arena& arena = context->arena();
  Response response;
  std::optional<Pattern> wanted;  // none: all ids
  if (const std::string_view text = request.transactional_id_pattern.or_empty().view(); !text.empty()) {
    auto compiled = Pattern::compile(text, kBounds);
    if (!compiled.ok()) {
      response.error_code = static_cast<int16_t>(ErrorCode::invalid_regular_expression);
      return context->respond(response);
    }
    wanted = std::move(compiled).value();
  }
  std::vector<wire::String> unknown;
  std::copy_if(request.state_filters.begin(), request.state_filters.end(), std::back_inserter(unknown),
               [](const wire::String& name) { return !transaction_status(name.view()); });
  response.unknown_state_filters = unknown;
  std::vector<Response::TransactionState> result;
  const RequestAuthorizer auth(services, *context);
  for (const TransactionCoordinators::Access& access : coordinators) {
    if (access.error != ErrorCode::none) {
      response.error_code = static_cast<int16_t>(access.error);
      continue;
    }
    access.coordinator->list([&](const std::string& id, const Transaction& transaction) {
      if (!auth.is_describe_authorized(ResourceType::transactional_id, id)) return;
      if (!passes(request, transaction, services.wall) || (wanted && !wanted->matches(id))) return;
      result.push_back({arena.copy(id), transaction.producer.value(), name_of(transaction.status)});
    });
  }
  response.transaction_states = result;
  context->respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ListTransactionsRequest& request) {
  try_handle(services, std::move(context), request, false);
}

}  // namespace ottla::api::list_transactions
