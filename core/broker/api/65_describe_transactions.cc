// DescribeTransactions, version 0: the details of transactions that this broker coordinates, each once.
#include "core/protocol/wire/messages/65_describe_transactions.h"

#include <algorithm>

#include "core/broker/api/cluster_view.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/transaction_requests.h"
#include "core/broker/transactions/transaction_module.h"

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

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DescribeTransactionsRequest& request) {
  const RequestAuthorizer auth(services, *context);
  const bool loading = std::ranges::any_of(request.transactional_ids, [&](const wire::String& id) {
    return auth.quiet().find_transaction(AclOperation::describe, id.view()).loading;
  });
  if (loading && context->may_retry())
    return wait_until_loaded(services, services.transactions->coordinators->shards(), std::move(context), request,
                             &handle);
  wire::Arena& arena = context->arena();
  const std::span<wire::String> ids = distinct(arena.copy_array(request.transactional_ids), arena);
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

}  // namespace ottla::api::describe_transactions
