// ElectLeaders, versions 0 to 2: forwarded to the controller. Version 0 has no error for the whole request, so every
// partition carries it.
#include "core/protocol/wire/messages/43_elect_leaders.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::elect_leaders {
namespace {

void refuse(RequestContext& context, const wire::ElectLeadersRequest& request, ErrorCode error, std::string_view why) {
  using Response = wire::ElectLeadersResponse;
  wire::Arena& arena = context.arena();
  Response response;
  response.error_code = static_cast<int16_t>(error);
  const auto requested_topics = request.topic_partitions.or_empty();
  const auto topics = arena.array<Response::ReplicaElectionResult>(requested_topics.size());
  for (size_t i = 0; i < topics.size(); ++i) {
    const auto& requested_partitions = requested_topics[i].partitions;
    const auto partitions = arena.array<Response::PartitionResult>(requested_partitions.size());
    for (size_t p = 0; p < partitions.size(); ++p) {
      partitions[p].partition_id = requested_partitions[p];
      partitions[p].error_code = static_cast<int16_t>(error);
      partitions[p].error_message = why;
    }
    topics[i].topic = requested_topics[i].topic;
    topics[i].partition_result = partitions;
  }
  response.replica_election_results = topics;
  context.respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ElectLeadersRequest& request) {
  forward<wire::ElectLeadersRequest, refuse>(services, std::move(context), request, request.timeout_ms);
}

}  // namespace ottla::api::elect_leaders
