// ListPartitionReassignments, version 0: the partitions that are being reassigned, from this broker's image.
//
// Kafka forwards this request to its controller. Here the broker answers it, because its metadata image has the same
// information, at most a moment older.
#include <vector>

#include "core/broker/api/cluster_view.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"
#include "core/protocol/wire/messages/46_list_partition_reassignments.h"

namespace ottla::api::list_partition_reassignments {
namespace {

using Response = wire::ListPartitionReassignmentsResponse;

void add(const TopicImage& topic, const std::vector<Response::Partition>& partitions, wire::Arena& arena,
         std::vector<Response::Topic>& into) {
  if (!partitions.empty()) into.push_back({std::string_view(topic.name), arena.copy_array(partitions)});
}

void add_if_reassigning(const TopicImage& topic, size_t index, wire::Arena& arena,
                        std::vector<Response::Partition>& into) {
  const PartitionImage& partition = topic.partitions[index];
  if (!partition.is_reassigning()) return;
  into.push_back({static_cast<int32_t>(index), to_broker_ids(partition.replicas(), arena),
                  to_broker_ids(partition.adding(), arena), to_broker_ids(partition.removing(), arena)});
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ListPartitionReassignmentsRequest& request) {
  constexpr Permission kPermission = Permission::on_cluster(AclOperation::describe);
  const RequestAuthorizer auth(services, *context);
  if (!auth.cluster(kPermission.operation))
    return respond_with_top_level_error<Response>(*context, request, ErrorCode::cluster_authorization_failed, {});
  wire::Arena& arena = context->arena();
  std::vector<Response::Topic> topics;
  if (request.topics.is_null()) {
    const bool has_any = services.image->counts().partitions().reassigning > 0;
    auth.for_each_topic(kPermission, [&](const TopicImage& topic) {
      if (topic.counts.reassigning == 0) return has_any;
      std::vector<Response::Partition> reassigning;
      for (size_t i = 0; i < topic.partitions.size(); ++i) add_if_reassigning(topic, i, arena, reassigning);
      add(topic, reassigning, arena, topics);
      return true;
    });
  } else {
    for (const auto& wanted : *request.topics) {
      const TopicImage* topic = auth.find_topic(kPermission, wanted.name.view()).image;
      if (topic == nullptr) continue;
      std::vector<Response::Partition> reassigning;
      for (const int32_t index : distinct(arena.copy_array(wanted.partition_indexes), arena)) {
        if (topic->find(PartitionIndex(index)) != nullptr) {
          add_if_reassigning(*topic, static_cast<size_t>(index), arena, reassigning);
        }
      }
      add(*topic, reassigning, arena, topics);
    }
  }
  Response response;
  response.error_message = wire::null;
  response.topics = topics;
  context->respond(response);
}

}  // namespace ottla::api::list_partition_reassignments
