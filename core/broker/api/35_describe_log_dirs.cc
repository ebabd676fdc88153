// DescribeLogDirs, versions 0 to 5: this broker's data directories, the space on their volumes, and those of their
// partitions that were asked for.
//
// The metadata log is left out, since clients do not know it as a partition. A directory whose disk fails is
// KAFKA_STORAGE_ERROR. After an unclean stop the size of a log that was not used yet is the one in its checkpoint.
// Replicas do not move between directories yet, so none of them is a future replica or lags.
#include <algorithm>
#include <vector>

#include "core/broker/api/cluster_view.h"
#include "core/broker/api/handlers.h"
#include "core/model/topic_name.h"
#include "core/replica/replica_manager.h"
#include "core/wire/messages/35_describe_log_dirs.h"

namespace ottla::api::describe_log_dirs {
namespace {

using Request = wire::DescribeLogDirsRequest;
using Response = wire::DescribeLogDirsResponse;

// The partitions that were asked for, sorted, so that one is found quickly among many.
class PartitionFilter {
 public:
  PartitionFilter(const Request& request, wire::Arena& arena) : all_(request.topics.is_null()) {
    if (all_) return;
    topics_ = arena.array<Topic>(request.topics->size());
    for (size_t i = 0; i < topics_.size(); ++i) {
      const Request::Topic& topic = (*request.topics)[i];
      topics_[i].name = topic.topic;
      topics_[i].partitions = arena.array<int32_t>(topic.partitions.size());
      std::copy(topic.partitions.begin(), topic.partitions.end(), topics_[i].partitions.begin());
      std::sort(topics_[i].partitions.begin(), topics_[i].partitions.end());
    }
    std::stable_sort(topics_.begin(), topics_.end(), [](const Topic& a, const Topic& b) { return a.name < b.name; });
  }

  [[nodiscard]] bool has(const TopicPartition& partition) const {
    if (all_) return true;
    auto topic = std::lower_bound(topics_.begin(), topics_.end(), wire::String(partition.topic),
                                  [](const Topic& a, wire::String name) { return a.name < name; });
    for (; topic != topics_.end() && topic->name.view() == partition.topic; ++topic) {
      const auto& indexes = topic->partitions;
      if (std::binary_search(indexes.begin(), indexes.end(), partition.partition.value())) return true;
    }
    return false;
  }

 private:
  struct Topic {
    wire::String name;
    std::span<int32_t> partitions;
  };
  bool all_;
  std::span<Topic> topics_;
};

wire::Array<Response::Topic> topics_in(LogDirectory& directory, const PartitionFilter& wanted, wire::Arena& arena) {
  const std::vector<TopicPartition> all = directory.partitions();  // sorted, so those of a topic follow each other
  std::vector<Response::Topic> topics;
  std::vector<Response::Partition> partitions;
  for (size_t i = 0; i < all.size();) {
    const std::string& name = all[i].topic;
    partitions.clear();
    for (; i < all.size() && all[i].topic == name; ++i) {
      if (name == kMetadataTopic || !wanted.has(all[i])) continue;
      partitions.push_back({all[i].partition.value(), directory.find(all[i])->size(), 0, false});
    }
    if (partitions.empty()) continue;
    const auto kept = arena.array<Response::Partition>(partitions.size());
    std::copy(partitions.begin(), partitions.end(), kept.begin());
    topics.push_back({arena.copy(name), kept});
  }
  const auto kept = arena.array<Response::Topic>(topics.size());
  std::copy(topics.begin(), topics.end(), kept.begin());
  return kept;
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DescribeLogDirsRequest& request) {
  if (!RequestAuthorizer(services, *context).cluster(AclOperation::describe)) {
    Response refusal;
    refusal.error_code = static_cast<int16_t>(ErrorCode::cluster_authorization_failed);
    return context->respond(refusal);
  }
  wire::Arena& arena = context->arena();
  const PartitionFilter wanted(request, arena);
  const auto directories = services.replicas->directories();
  const auto results = arena.array<Response::LogDir>(directories.size());
  for (size_t i = 0; i < results.size(); ++i) {
    LogDirectory& directory = *directories[i].logs;
    results[i].log_dir = directory.disk.name();
    const IoResult<DiskSpace> space = directory.disk.space();
    if (!space.ok()) {
      results[i].error_code = static_cast<int16_t>(ErrorCode::kafka_storage_error);
      continue;
    }
    results[i].total_bytes = space->capacity;
    results[i].usable_bytes = space->available;
    results[i].topics = topics_in(directory, wanted, arena);
  }
  Response response;
  response.results = results;
  context->respond(response);
}

}  // namespace ottla::api::describe_log_dirs
