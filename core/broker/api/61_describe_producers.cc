// DescribeProducers, version 0: the producers that partitions remember. A partition that is named
// twice is answered once.

#include <set>
#include <string_view>
#include <utility>

#include "core/broker/api/handlers.h"
#include "core/broker/auth/request_authorizer.h"
#include "core/broker/partition_access.h"
#include "core/broker/ready_wait.h"
#include "core/broker/services.h"
#include "core/wire/messages/61_describe_producers.h"

namespace ottla::api::describe_producers {
namespace {

using Request = wire::DescribeProducersRequest;
using Response = wire::DescribeProducersResponse;

wire::Array<Response::ActiveProducer> describe(const ProducerState& producers, wire::Arena& arena) {
  const std::vector<ProducerView> views = producers.producers();
  const auto described = arena.array<Response::ActiveProducer>(views.size());
  for (size_t i = 0; i < views.size(); ++i) {
    const ProducerView& view = views[i];
    described[i] = {.producer_id = view.producer_id.value(),
                    .producer_epoch = view.epoch.value(),
                    .last_sequence = view.last_sequence.value(),
                    .last_timestamp = view.last_timestamp.ms(),
                    .coordinator_epoch = view.coordinator_epoch,
                    .current_txn_start_offset =
                        view.transaction_first_offset.has_value() ? view.transaction_first_offset->value() : -1};
  }
  return described;
}

void try_handle(Services& services, RequestContextPtr context, const Request& request, bool last_attempt) {
  wire::Arena& arena = context->arena();
  std::vector<LogNumber> waits;
  std::set<std::pair<std::string_view, int32_t>> named;
  Response response;
  const auto topics = arena.array<Response::Topic>(request.topics.size());
  for (size_t i = 0; i < topics.size(); ++i) {
    const Request::Topic& topic = request.topics[i];
    const auto partitions = arena.array<Response::Partition>(topic.partition_indexes.size());
    size_t count = 0;
    const auto [allowed, image] =
        RequestAuthorizer(services, *context).find_topic(AclOperation::read, topic.name.view());
    for (const int32_t index : topic.partition_indexes) {
      if (!named.emplace(topic.name.view(), index).second) continue;
      Response::Partition& result = partitions[count++];
      result.partition_index = index;
      const PartitionAccess access = access_leader(services, image, PartitionIndex(index));
      ErrorCode error = allowed ? access.error : ErrorCode::topic_authorization_failed;
      if (error == ErrorCode::none && !access.replica->ready()) {
        waits.push_back(access.number);
        error = ErrorCode::not_leader_or_follower;
      }
      result.error_code = static_cast<int16_t>(error);
      if (error == ErrorCode::none) result.active_producers = describe(access.replica->log().producers(), arena);
    }
    topics[i].name = topic.name;
    topics[i].partitions = partitions.first(count);
  }
  if (!waits.empty() && !last_attempt)
    return wait_until_ready(services, std::move(context), request, waits, &try_handle);
  response.topics = topics;
  context->respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DescribeProducersRequest& request) {
  try_handle(services, std::move(context), request, false);
}

}  // namespace ottla::api::describe_producers
