// The operations of tiered storage: a broker changes a remote log, and an operator attaches or takes over a topic. No
// operation looks at the bucket. The leaders do, and core/storage/remote/rules.h decides what they may commit.
#include "core/metadata/remote_logs.h"

#include <set>

#include "core/foundation/model/handles/tiering.h"
#include "core/metadata/features.h"
#include "core/metadata/snapshot.h"
#include "core/replication/controller/config_changes.h"
#include "core/replication/controller/operations/operations.h"
#include "core/storage/remote/rules.h"

namespace ottla::operations {
namespace {

ErrorCode change_tombstone(Operation& operation, const RemoteLogChange& change) {
  const RemoteLogPtr current = operation.image.tombstone(change.log.topic, change.log.folder);
  const auto changed = remote::apply_change(current.get(), kNoLeaderEpoch, change);
  if (!changed.ok()) return changed.error();
  if (change.kind == RemoteLogChange::Kind::remove) {
    add_tombstone_removal(*changed, operation.records);
  } else if (*changed != *current) {
    add_remote_log(*changed, operation.records);
  }
  return ErrorCode::none;
}

ErrorCode change_live_log(Operation& operation, const RemoteLogChange& change) {
  const TopicImage* topic = operation.image.find_topic(change.log.topic);
  const PartitionImage* partition = topic == nullptr ? nullptr : topic->find(change.log.index);
  if (partition == nullptr) return ErrorCode::unknown_topic_or_partition;
  if (!operation.image.is_tiered(*topic)) return ErrorCode::invalid_update_version;
  const RemoteLogPtr current = operation.image.remote_log(topic->id, change.log.index);
  const auto changed = remote::apply_change(current.get(), partition->leader_epoch, change);
  if (!changed.ok()) return changed.error();
  if (current != nullptr && *changed == *current) return ErrorCode::none;
  add_remote_log(*changed, operation.records);
  if (current == nullptr || !remote::needs_new_epoch(*current, *changed)) return ErrorCode::none;
  // Consumers take a record with a higher epoch than the leader's for a sign of stale metadata.
  PartitionImage next = *partition;
  next.leader_epoch = std::max(next.leader_epoch, changed->root.all.last_epoch) + 1;
  ++next.partition_epoch;
  add_partition(topic->id, change.log.index, next, operation.records);
  if (changed->foreign == current->foreign || partition->replicas().size() == 1) return ErrorCode::none;
  // The replicas may have to drop acknowledged records, as after an unclean election. Each joins the ISR again when it has.
  const int32_t leader[] = {partition->leader.value()};
  wire::PartitionChangeRecord unclean;
  unclean.topic_id = topic->id;
  unclean.partition_id = change.log.index.value();
  unclean.leader = leader[0];
  unclean.isr = leader;
  unclean.eligible_leader_replicas = wire::empty;
  unclean.leader_recovery_state = 1;
  unclean.ottla_on_disk = 0;
  operation.records.add(unclean);
  return ErrorCode::none;
}

ApiError attach(Operation& operation, const wire::AttachRemoteTopicRequest& request, TopicId& topic_id) {
  if (request.source_topic_id.is_zero() || request.folder_ids.empty())
    return {ErrorCode::invalid_request, "The request must name the source topic's id and its folders."};
  std::vector<wire::CreateTopicsRequest::Config> configs;
  const auto add_config = [&](wire::String name, wire::String value) {
    configs.emplace_back().name = name;
    configs.back().value = value;
  };
  for (const wire::RemoteTopicSetting& setting : request.settings) add_config(setting.name, setting.value);
  add_config(settings::kRemoteStorageEnable.name, "true");
  wire::CreateTopicsRequest::Topic topic;
  topic.name = request.name;
  topic.num_partitions = static_cast<int32_t>(request.folder_ids.size());
  topic.replication_factor = request.replication_factor;
  topic.configs = configs;
  wire::CreateTopicsRequest creation;
  creation.topics = std::span(&topic, 1);
  const auto created = create_topics(operation, creation).topics[0];
  if (created.error_code != 0)
    return {error_from_wire(created.error_code), std::string(created.error_message.or_empty().view())};
  topic_id = created.topic_id;
  for (size_t at = 0; at < request.folder_ids.size(); ++at) {
    const PartitionIndex index(static_cast<int32_t>(at));
    const Uuid id = request.folder_ids[at].is_zero() ? Uuid::random(operation.entropy) : request.folder_ids[at];
    add_remote_log({.topic = topic_id,
                    .index = index,
                    .folder = {request.source_topic_id, index, id},
                    .state = RemoteLogState::attached},
                   operation.records);
  }
  return {};
}

ApiError take_over(Operation& operation, std::string_view name, int32_t& count) {
  const MetadataImage& image = operation.image;
  const TopicImage* topic = image.find_topic(name);
  if (topic == nullptr)
    return {ErrorCode::unknown_topic_or_partition, "The topic '" + std::string(name) + "' does not exist."};
  if (!image.is_tiered(*topic))
    return {ErrorCode::invalid_request, "The topic does not have remote.storage.enable=true."};
  std::set<RemoteFolder> folders;
  for (size_t at = 0; at < topic->partitions.size(); ++at) {
    const RemoteLogPtr current = image.remote_log(topic->id, PartitionIndex(static_cast<int32_t>(at)));
    if (current == nullptr || (current->state == RemoteLogState::owned && !current->is_halted())) continue;
    folders.insert(current->folder);
    RemoteLog log = *current;
    log.state = log.is_read_only() ? RemoteLogState::claiming : RemoteLogState::resuming;
    if (log != *current) add_remote_log(log, operation.records);
  }
  count = static_cast<int32_t>(folders.size());
  ApiError error;
  image.for_each_remote_log([&](const RemoteLogPtr& other) {
    if (other->topic == topic->id || other->state == RemoteLogState::attached || !folders.contains(other->folder))
      return true;
    if (other->state == RemoteLogState::deleted) {
      add_tombstone_removal(*other, operation.records);
    } else if (other->state == RemoteLogState::emptying) {
      error = {ErrorCode::invalid_request, "It is too late: the deleted topic's objects are being deleted."};
    } else {
      error = {ErrorCode::invalid_request,
               "The topic '" + image.find_topic(other->topic)->name + "' of this cluster owns the same folders."};
    }
    return !error;
  });
  return error;
}

}  // namespace

void change_remote_log(Operation& operation, BytesView request, ControllerResponse& response) {
  const std::optional<RemoteLogChange> change = decode_remote_log_change(request);
  const bool is_valid = change.has_value() && change->log.is_tombstone() == change->is_for_tombstone() &&
                        operation.image.feature(kOttlaVersion) >= ottla_version::kTieredStorage;
  response.error = !is_valid                    ? ErrorCode::invalid_request
                   : change->is_for_tombstone() ? change_tombstone(operation, *change)
                                                : change_live_log(operation, *change);
}

wire::AttachRemoteTopicResponse attach_remote_topic(Operation& operation,
                                                    const wire::AttachRemoteTopicRequest& request) {
  wire::AttachRemoteTopicResponse response;
  attach(operation, request, response.topic_id).write_to(response, operation);
  return response;
}

wire::TakeOverRemoteTopicResponse take_over_remote_topic(Operation& operation,
                                                         const wire::TakeOverRemoteTopicRequest& request) {
  wire::TakeOverRemoteTopicResponse response;
  const ApiError error = take_over(operation, request.name, response.partition_count);
  if (error) operation.records.truncate(0);
  error.write_to(response, operation);
  return response;
}

}  // namespace ottla::operations
