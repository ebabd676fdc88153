// CreatePartitions: adds partitions to a topic. They get as many replicas as its first partition has.
#include <map>

#include "core/controller/operations/operations.h"
#include "core/controller/partition_change.h"
#include "core/controller/replica_placer.h"
#include "core/metadata/snapshot.h"

namespace ottla::operations {

namespace {

using Asked = wire::CreatePartitionsRequest::Topic;
using Answer = wire::CreatePartitionsResponse::Topic;

Refusal refuse(ErrorCode code, std::string message) { return {code, std::move(message)}; }

class Widening {
 public:
  explicit Widening(Operation& operation) : operation_(operation), placer_(operation) {}

  Refusal widen(const Asked& asked) {
    if (!operation_.may(AclOperation::alter, ResourceType::topic, asked.name))
      return refuse(ErrorCode::topic_authorization_failed, "This needs the right to ALTER the topic.");
    const TopicImage* topic = operation_.image.find_topic(asked.name.view());
    if (topic == nullptr) return refuse(ErrorCode::unknown_topic_or_partition, "No topic has this name.");
    const size_t there = topic->partitions.size();
    if (asked.count < 0 || static_cast<size_t>(asked.count) < there) {
      return refuse(ErrorCode::invalid_partitions, "The topic has " + std::to_string(there) + " partition(s), and " +
                                                       std::to_string(asked.count) + " is no increase.");
    }
    if (static_cast<size_t>(asked.count) == there) {
      return refuse(ErrorCode::invalid_partitions, "The topic has " + std::to_string(there) + " partition(s) already.");
    }
    const size_t more = static_cast<size_t>(asked.count) - there;
    if (asked.assignments && asked.assignments->size() != more) {
      return refuse(ErrorCode::invalid_replica_assignment,
                    "The topic is to get " + std::to_string(more) + " more partition(s), and " +
                        std::to_string(asked.assignments->size()) + " assignment(s) are given.");
    }
    if (Refusal refusal = placer_.allow(more)) return refusal;
    if (there == 0) return refuse(ErrorCode::invalid_partitions, "The topic has no partitions.");
    const size_t replica_count = topic->partitions.front().replicas().size();
    for (size_t index = 0; index < more; ++index) {
      std::vector<BrokerId> replicas;
      if (asked.assignments) {
        for (const int32_t id : (*asked.assignments)[index].broker_ids) replicas.emplace_back(id);
        if (Refusal refusal = check_assignment(operation_, replicas, replica_count)) return refusal;
      } else if (Refusal refusal = placer_.place(static_cast<int>(replica_count), replicas)) {
        return refusal;
      }
      auto partition = placer_.new_partition(replicas);
      if (!partition) {
        return refuse(ErrorCode::invalid_replica_assignment, "Every broker that partition " +
                                                                 std::to_string(there + index) +
                                                                 " is assigned to is fenced or shutting down.");
      }
      promise_from_birth(*partition, operation_.promise_of(*topic));
      add_partition(topic->id, PartitionIndex(static_cast<int32_t>(there + index)), *partition, operation_.records);
    }
    return {};
  }

 private:
  Operation& operation_;
  ReplicaPlacer placer_;
};

}  // namespace

wire::CreatePartitionsResponse create_partitions(Operation& operation, const wire::CreatePartitionsRequest& request) {
  std::map<std::string_view, int> names;
  for (const Asked& asked : request.topics) ++names[asked.name];
  Widening widening(operation);
  const std::span<Answer> answers = operation.arena.array<Answer>(request.topics.size());
  for (size_t index = 0; index < answers.size(); ++index) {
    const Asked& asked = request.topics[index];
    answers[index].name = asked.name;
    const size_t before = operation.records.size();
    const Refusal refusal = names[asked.name] > 1
                                ? Refusal{ErrorCode::invalid_request, "The request names the topic more than once."}
                                : widening.widen(asked);
    if (refusal) operation.records.cut(before);
    refusal.write_to(answers[index], operation);
  }
  if (request.validate_only) operation.records.cut(0);
  wire::CreatePartitionsResponse response;
  response.results = answers;
  return response;
}

}  // namespace ottla::operations
