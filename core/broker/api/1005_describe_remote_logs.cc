// DescribeRemoteLogs, version 0. The request needs DESCRIBE on each topic.
#include "core/protocol/wire/messages/1005_describe_remote_logs.h"

#include <set>

#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/tiering/tiering_module.h"

namespace ottla::api::describe_remote_logs {
namespace {

using Response = wire::DescribeRemoteLogsResponse;

Response::Partition describe(const Services& services, const TopicImage& topic, PartitionIndex index,
                             wire::Arena& arena) {
  Response::Partition result;
  result.index = index.value();
  result.leader = topic.find(index)->leader.value();
  if (const RemoteLogPtr log = services.image->remote_log(topic.id, index)) {
    result.state = static_cast<int8_t>(log->state);
    result.folder = arena.copy(log->folder.path());
    result.version = log->version();
    result.log_start = log->start.value();
    result.remote_end = log->upload_offset().value();
    result.remote_size = log->has_records() ? log->root.all.size : 0;
    (log->is_read_only() ? result.problem : result.halt_reason) = arena.copy(log->halt_reason);
  }
  const Replica* replica = services.partitions->replicas.table().peek({topic.id, index});
  const RemoteLogTask* task = replica == nullptr ? nullptr : services.tiering->find_task(replica->number());
  if (task == nullptr || !replica->ready()) return result;
  const RemoteLogTask::Status status = task->status();
  result.local_start = replica->local_start().value();
  result.log_end = replica->high_watermark().value();
  result.local_size = replica->log().size();
  result.waiting_size = status.waiting_size;
  const std::string& problem = status.missing.empty() ? status.failure : status.missing;
  if (!problem.empty()) result.problem = arena.copy(problem);
  result.is_source_empty = status.is_source_empty;
  return result;
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DescribeRemoteLogsRequest& request) {
  const RequestAuthorizer auth(services, *context);
  wire::Arena& arena = context->arena();
  std::vector<Response::Topic> topics;
  const auto add = [&](const TopicImage& topic) {
    const auto partitions =
        arena.array<Response::Partition>(services.image->is_tiered(topic) ? topic.partitions.size() : 0);
    for (size_t at = 0; at < partitions.size(); ++at)
      partitions[at] = describe(services, topic, PartitionIndex(static_cast<int32_t>(at)), arena);
    services.budget.spend(std::ssize(partitions));
    topics.push_back({.name = std::string_view(topic.name), .partitions = partitions});
  };
  if (request.topics.is_null() && services.tiering->is_in_use()) {
    auth.for_each_topic(AclOperation::describe, [&](const TopicImage& topic) {
      if (services.image->is_tiered(topic)) add(topic);
      return true;
    });
  }
  // A topic that is named many times must not multiply the response.
  std::set<std::string_view> named;
  for (const wire::String name : request.topics.or_empty()) {
    if (!named.insert(name).second) continue;
    const auto [is_allowed, topic] = auth.find_topic(AclOperation::describe, name.view());
    if (topic != nullptr) {
      add(*topic);
      continue;
    }
    const ErrorCode error = is_allowed ? ErrorCode::unknown_topic_or_partition : ErrorCode::topic_authorization_failed;
    topics.push_back({.name = name, .error_code = static_cast<int16_t>(error), .partitions = {}});
  }
  context->respond(Response{.has_bucket = services.options.bucket != nullptr, .topics = topics});
}

}  // namespace ottla::api::describe_remote_logs
