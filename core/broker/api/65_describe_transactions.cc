// DescribeTransactions, version 0: the details of transactions that this broker coordinates, each once.
#include "core/protocol/wire/messages/65_describe_transactions.h"

#include <algorithm>

#include "core/broker/api/cluster_view.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/transaction_requests.h"

namespace ottla::api::describe_transactions {
namespace {

using Request = wire::DescribeTransactionsRequest;
using Response = wire::DescribeTransactionsResponse;

void filter_unauthorized_topics(const RequestAuthorizer& auth, wire::Arena& arena, Response::TransactionState& result) {
  const auto kept = arena.array<std::remove_cvref_t<decltype(result.topics[0])>>(result.topics.size());
  size_t count = 0;
  for (const auto& topic : result.topics) {
    if (auth.is_describe_authorized(ResourceType::topic, topic.topic.view())) kept[count++] = topic;
  }
  result.topics = kept.first(count);
}

void try_handle(Services& services, RequestContextPtr context, const Request& request, bool last_attempt) {
  const RequestAuthorizer auth(services, *context);
  const bool loading = std::ranges::any_of(request.transactional_ids, [&](const wire::String& id) {
    return auth.quiet().find_transaction(AclOperation::describe, id.view()).loading;
  });
  if (loading && !last_attempt)
    return wait_for_transactions<Request>(services, std::move(context), request, &try_handle);
  wire::Arena& arena = context->arena();
  auto ids = arena.array<std::string_view>(request.transactional_ids.size());
  std::transform(request.transactional_ids.begin(), request.transactional_ids.end(), ids.begin(),
                 [](const wire::String& id) { return id.view(); });
  ids = distinct(ids, arena);
  const auto result = arena.array<Response::TransactionState>(ids.size());
  for (size_t i = 0; i < result.size(); ++i) {
    const TransactionCoordinators::Access access = auth.find_transaction(AclOperation::describe, ids[i]);
    if (access.error == ErrorCode::none) {
      access.coordinator->describe(ids[i], arena, result[i]);
      filter_unauthorized_topics(auth, arena, result[i]);
    } else {
      result[i].transactional_id = ids[i];
      result[i].error_code = static_cast<int16_t>(access.error);
    }
  }
  Response response;
  response.transaction_states = result;
  context->respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DescribeTransactionsRequest& request) {
  try_handle(services, std::move(context), request, false);
}

}  // namespace ottla::api::describe_transactions
