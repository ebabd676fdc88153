// DescribeLogDirs, versions 0 to 5: this broker's data directories, the space on their volumes, and those of their
// partitions that were asked for.
//
// The metadata log is left out, since clients do not know it as a partition. A directory on a failed disk gets
// KAFKA_STORAGE_ERROR. After an unclean shutdown, a log that has not been used yet reports the size from its
// checkpoint. Replicas do not move between directories yet, so none is reported as a future replica or as lagging.
#include <algorithm>
#include <utility>
#include <vector>

#include "core/broker/api/cluster_view.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/request_steps.h"
#include "core/broker/health/health_module.h"
#include "core/broker/partitions/partition_module.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/wire/messages/35_describe_log_dirs.h"
#include "core/replication/controller/replica_placer.h"

namespace ottla::api::describe_log_dirs {
namespace {

using Request = wire::DescribeLogDirsRequest;
using Response = wire::DescribeLogDirsResponse;

// Holds the requested partitions in sorted order, so that lookups are fast even if there are many.
class PartitionFilter {
 public:
  PartitionFilter(const Request& request, wire::Arena& arena) : all_(request.topics.is_null()) {
    if (all_) return;
    topics_ = arena.array<Topic>(request.topics->size());
    for (size_t i = 0; i < topics_.size(); ++i) {
      const Request::Topic& topic = (*request.topics)[i];
      topics_[i].name = topic.topic;
      topics_[i].partitions = arena.copy_array(topic.partitions);
      std::ranges::sort(topics_[i].partitions);
    }
    std::stable_sort(topics_.begin(), topics_.end(), [](const Topic& a, const Topic& b) { return a.name < b.name; });
  }

  [[nodiscard]] bool is_empty() const { return !all_ && topics_.empty(); }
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

// Each step looks at one log. A directory returns its logs in sorted order, so the logs of one topic are adjacent.
class DirectoryListing {
 public:
  DirectoryListing(Services& services, RequestContextPtr context, const Request& request)
      : services_(&services),
        directories_(services.partitions->replicas.logs().directories()),
        context_(std::move(context)),
        wanted_(request, context_->arena()),
        results_(context_->arena().array<Response::LogDir>(directories_.size())) {}

  [[nodiscard]] bool done() const { return directory_ == directories_.size(); }

  int64_t step() {
    const Log* log = wanted_.is_empty() ? nullptr : directories_[directory_].logs->next_after(last_);
    if (log == nullptr || log->partition().topic != last_.topic) end_topic();
    if (log == nullptr) {
      end_directory();
      return 1;
    }
    last_ = log->partition();
    if (last_.topic == kMetadataTopic || !wanted_.has(last_)) return 1;
    partitions_.push_back({last_.partition.value(), log->size(), 0, false});
    return 1;
  }

  void finish(bool) {
    Response response;
    response.results = results_;
    context_->respond(response);
  }

 private:
  template <class T>
  std::span<T> move_to_arena(std::vector<T>& values) {
    const std::span<T> kept = context_->arena().copy_array(values);
    values.clear();
    return kept;
  }

  void end_topic() {
    if (!partitions_.empty()) topics_.push_back({context_->arena().copy(last_.topic), move_to_arena(partitions_)});
  }

  void end_directory() {
    const size_t directory = directory_++;
    Disk& disk = directories_[directory].logs->disk;
    Response::LogDir& result = results_[directory];
    const std::span<Response::Topic> topics = move_to_arena(topics_);
    last_ = {};
    result.log_dir = disk.name();
    const IoResult<DiskSpace> space = disk.space();
    if (!space.ok() || directories_[directory].logs->has_failed()) {
      result.error_code = static_cast<int16_t>(ErrorCode::kafka_storage_error);
      return;
    }
    result.total_bytes = space->capacity;
    result.usable_bytes = services_->health->directories.is_set_full() ? 0 : space->available;
    result.topics = topics;
    result.is_cordoned = is_cordoned(*services_->image, services_->self);
  }

  Services* services_;
  std::span<const OpenDirectory> directories_;
  RequestContextPtr context_;
  PartitionFilter wanted_;
  std::span<Response::LogDir> results_;
  size_t directory_ = 0;
  TopicPartition last_{};
  // These two lists collect the results of the current directory and of the current topic.
  std::vector<Response::Topic> topics_;
  std::vector<Response::Partition> partitions_;
};

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DescribeLogDirsRequest& request) {
  if (!RequestAuthorizer(services, *context).cluster(AclOperation::describe))
    return context->respond_with_error<Response>(ErrorCode::cluster_authorization_failed);
  DelayedSteps<DirectoryListing>::run(services, {services, std::move(context), request});
}

}  // namespace ottla::api::describe_log_dirs
