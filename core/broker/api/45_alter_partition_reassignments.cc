// AlterPartitionReassignments, versions 0 to 1: forwarded to the controller.
#include "core/protocol/wire/messages/45_alter_partition_reassignments.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::alter_partition_reassignments {
namespace {

void refuse(RequestContext& context, const wire::AlterPartitionReassignmentsRequest& request, ErrorCode error,
            std::string_view why) {
  using Response = wire::AlterPartitionReassignmentsResponse;
  const auto topics = context.arena().array<Response::Topic>(request.topics.size());
  for (size_t i = 0; i < topics.size(); ++i) {
    const auto partitions = context.arena().array<Response::Partition>(request.topics[i].partitions.size());
    for (size_t k = 0; k < partitions.size(); ++k) {
      partitions[k].partition_index = request.topics[i].partitions[k].partition_index;
      partitions[k].error_code = static_cast<int16_t>(error);
    }
    topics[i].name = request.topics[i].name;
    topics[i].partitions = partitions;
  }
  Response response;
  response.responses = topics;
  response.error_code = static_cast<int16_t>(error);
  response.error_message = why;
  response.allow_replication_factor_change = request.allow_replication_factor_change;
  context.respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::AlterPartitionReassignmentsRequest& request) {
  forward<wire::AlterPartitionReassignmentsRequest, refuse>(services, std::move(context), request, request.timeout_ms);
}

}  // namespace ottla::api::alter_partition_reassignments
