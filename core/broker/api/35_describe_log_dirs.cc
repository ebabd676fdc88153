// DescribeLogDirs, versions 0 to 5: this broker's data directories, the space on their volumes, and those of their
// partitions that were asked for.
//
// The metadata log is left out, since clients do not know it as a partition. A directory whose disk fails is
// KAFKA_STORAGE_ERROR. After an unclean stop the size of a log that was not used yet is the one in its checkpoint.
// Replicas do not move between directories yet, so none of them is a future replica or lags.
//
// With tagged fields of Ottla's own, a client starts a scrub, and learns what is wrong with the node.
#include <algorithm>
#include <utility>
#include <vector>

#include "core/broker/api/cluster_view.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/request_steps.h"
#include "core/broker/health/clock_check.h"
#include "core/broker/health/directory_health.h"
#include "core/broker/health/foreign_nodes.h"
#include "core/broker/health/isolation_check.h"
#include "core/broker/health/memory_check.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/wire/messages/35_describe_log_dirs.h"
#include "core/replication/controller/replica_placer.h"
#include "core/replication/replica/follower_lag.h"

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

// Each step looks at one log. A directory gives its logs in order, so those of a topic follow each other.
class DirectoryListing {
 public:
  DirectoryListing(Services& services, RequestContextPtr context, const Request& request)
      : services_(&services),
        scrubs_(request.ottla_scrub),
        includes_health_(request.ottla_include_health),
        directories_(services.replicas->logs().directories()),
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
    if (scrubs_) services_->replicas->scrubber(directory_).request(last_);
    return 1;
  }

  void finish(bool) {
    Response response;
    response.results = results_;
    if (includes_health_) {
      response.ottla_broker_epoch = services_->broker_epoch;
      response.ottla_is_isolated = services_->isolation->is_isolated();
      response.ottla_clock_skew_ms = services_->clock->skew().ms();
      response.ottla_has_clock_jumped = services_->clock->has_jumped();
      response.ottla_shortages = find_shortages();
      std::vector<wire::String> foreign;
      for (const std::string& node : services_->foreign_nodes->list()) foreign.push_back(context_->arena().copy(node));
      response.ottla_foreign_nodes = move_to_arena(foreign);
      response.ottla_awaited_followers = find_awaited_followers();
    }
    context_->respond(response);
  }

 private:
  // A link that may be congested gets more time than ottla.replica.stall.timeout.ms, and commits wait meanwhile. A
  // follower without a stream is named sooner, because clients may have waited behind the same link at the last leader.
  std::span<int32_t> find_awaited_followers() {
    constexpr Duration kRemovalTime = Duration::from_s(1);
    const Duration stall = IsrTimeouts::of(*services_->settings).stall;
    std::vector<int32_t> awaited;
    for (const auto& [id, follower] : services_->replicas->replication_stats().followers) {
      const bool has_extra_time = follower.lag_time > stall + kRemovalTime && follower.catch_up_size == 0;
      if (has_extra_time || follower.streamless_lag_time > stall / 2) awaited.push_back(id.value());
    }
    return move_to_arena(awaited);
  }

  template <class T>
  std::span<T> move_to_arena(std::vector<T>& values) {
    const std::span<T> kept = context_->arena().copy_array(values);
    values.clear();
    return kept;
  }

  void end_topic() {
    if (!partitions_.empty()) topics_.push_back({context_->arena().copy(last_.topic), move_to_arena(partitions_)});
  }

  std::span<Response::Shortage> find_shortages() {
    const auto percent = [](size_t part, size_t whole) {
      return static_cast<int8_t>(std::min(part, whole) * 100 / whole);
    };
    const MemoryCheck check = MemoryCheck::of(*services_, *services_->replicas, services_->groups->memory_size());
    std::vector<Response::Shortage> found;
    if (!check.could_take_failover()) {
      const CoordinatorMemory::Holder holder = services_->groups->memory().largest_holder();
      found.push_back({holder.kind == StateKind::groups ? wire::String("groups") : wire::String("transactions"),
                       context_->arena().copy(holder.user), percent(check.size, check.size_max),
                       percent(check.failover_size, check.size_max)});
    }
    if (!check.has_room_for_producers()) {
      const int8_t used = percent(check.producer_count, check.producers_max);
      found.push_back({"producers", {}, used, used});
    }
    return move_to_arena(found);
  }

  void add_health(size_t directory, Response::LogDir& result) {
    const BrokerImage* self = services_->image->find_broker(services_->self);
    result.ottla_is_full = self != nullptr && std::ranges::binary_search(self->full, directories_[directory].id);
    result.ottla_is_restored =
        self != nullptr && std::ranges::binary_search(self->restored, directories_[directory].id);
    if (services_->directory_health != nullptr) {
      const StallCheck& syncs = services_->directory_health->stalls()[directory];
      result.ottla_is_stalled = syncs.is_stalled();
      result.ottla_slow_sync_ms = syncs.slow_sync_time(services_->now).ms();
    }
    const Instant sync_began = std::min(directories_[directory].logs->oldest_sync_began(), services_->now);
    result.ottla_sync_age_ms = (services_->now - sync_began).ms();
    result.ottla_scrub_left = static_cast<int32_t>(services_->replicas->scrubber(directory).requested_count());
    wire::Arena& arena = context_->arena();
    std::vector<Response::Damage> damage;
    for (const DamageReport& report : services_->replicas->repair().reports(directory))
      damage.push_back({arena.copy(report.partition), text(report.state), arena.copy(report.reason)});
    result.ottla_damage = move_to_arena(damage);
    std::vector<wire::String> strays;
    for (const std::string& folder : directories_[directory].logs->folders().list_with_records())
      strays.push_back(arena.copy(folder));
    result.ottla_strays = move_to_arena(strays);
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
    result.usable_bytes = services_->directory_health->is_set_full() ? 0 : space->available;
    result.topics = topics;
    result.is_cordoned = is_cordoned(*services_->image, services_->self);
    if (includes_health_) add_health(directory, result);
  }

  Services* services_;
  bool scrubs_;
  bool includes_health_;
  std::span<const OpenDirectory> directories_;
  RequestContextPtr context_;
  PartitionFilter wanted_;
  std::span<Response::LogDir> results_;
  size_t directory_ = 0;
  TopicPartition last_{};
  std::vector<Response::Topic> topics_;          // of that directory
  std::vector<Response::Partition> partitions_;  // of that topic
};

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DescribeLogDirsRequest& request) {
  const AclOperation operation = request.ottla_scrub ? AclOperation::alter : AclOperation::describe;
  if (!RequestAuthorizer(services, *context).cluster(operation))
    return context->respond_with_error<Response>(ErrorCode::cluster_authorization_failed);
  DelayedSteps<DirectoryListing>::run(services, {services, std::move(context), request});
}

}  // namespace ottla::api::describe_log_dirs
