// AlterPartitionReassignments, versions 0 to 1: answered by the controller.
#include "core/wire/messages/45_alter_partition_reassignments.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla {
namespace {

void refuse(Request& request, const wire::AlterPartitionReassignmentsRequest& asked, ErrorCode error,
            std::string_view why) {
  using Response = wire::AlterPartitionReassignmentsResponse;
  const auto topics = request.arena().array<Response::Topic>(asked.topics.size());
  for (size_t i = 0; i < topics.size(); ++i) {
    const auto partitions = request.arena().array<Response::Partition>(asked.topics[i].partitions.size());
    for (size_t k = 0; k < partitions.size(); ++k) {
      partitions[k].partition_index = asked.topics[i].partitions[k].partition_index;
      partitions[k].error_code = static_cast<int16_t>(error);
    }
    topics[i].name = asked.topics[i].name;
    topics[i].partitions = partitions;
  }
  Response response;
  response.responses = topics;
  response.error_code = static_cast<int16_t>(error);
  response.error_message = why;
  response.allow_replication_factor_change = asked.allow_replication_factor_change;
  request.answer(response);
}

}  // namespace

void handle_alter_partition_reassignments(Services& services, RequestPtr request,
                                          const wire::AlterPartitionReassignmentsRequest& asked) {
  forward<wire::AlterPartitionReassignmentsRequest, refuse>(services, std::move(request), asked, asked.timeout_ms);
}

}  // namespace ottla
