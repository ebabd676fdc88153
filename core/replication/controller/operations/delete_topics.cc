// DeleteTopics: deletes topics by name or by id. Brokers delete the files when they see the records.
#include <algorithm>
#include <map>

#include "core/foundation/model/handles/controller.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/wire/records/metadata_topics.h"
#include "core/replication/controller/operations/operations.h"

namespace ottla::operations {

namespace {

using DeletionResult = wire::DeleteTopicsResponse::Topic;

struct TopicRef {
  wire::Nullable<wire::String> name;
  TopicId id;
};

// A topic of the request, in one form for all versions.
std::vector<TopicRef> requested_topics(const Operation& operation, const wire::DeleteTopicsRequest& request) {
  constexpr wire::Version kTopicIdMinVersion = 6;
  std::vector<TopicRef> all;
  if (operation.version >= kTopicIdMinVersion) {
    for (const auto& topic : request.topics) all.push_back({topic.name, topic.topic_id});
  } else {
    for (const wire::String name : request.topic_names) all.push_back({name, TopicId::zero()});
  }
  return all;
}

class TopicDeleter {
 public:
  explicit TopicDeleter(Operation& operation, const std::vector<TopicRef>& all) : operation_(operation) {
    for (const TopicRef& named : all) {
      if (named.name) {
        ++names_[named.name->view()];
      } else {
        ++ids_[named.id];
      }
    }
  }

  ApiError remove(const TopicRef& named, DeletionResult& result) {
    result.name = named.name;
    result.topic_id = named.id;
    const auto invalid = [](std::string message) { return ApiError{ErrorCode::invalid_request, std::move(message)}; };
    if (!named.name && named.id.is_zero()) return invalid("Neither a name nor an id is given.");
    if (named.name && !named.id.is_zero()) return invalid("Specify a topic by name or by id, not both.");
    const TopicImage* topic = nullptr;
    if (named.name) {
      if (names_[named.name->view()] > 1) return invalid("Duplicate topic name. The request names it more than once.");
      if (!may_describe(named.name->view())) return forbidden();
      topic = operation_.image.find_topic(named.name->view());
      if (topic == nullptr)
        return {ErrorCode::unknown_topic_or_partition,
                "This server does not host this topic-partition. No topic has this name."};
      if (!may_delete(topic->name)) return forbidden();
      if (ids_.contains(topic->id)) return invalid("The request also names the topic by its id.");
    } else {
      if (ids_[named.id] > 1) return invalid("The request names the topic id more than once.");
      topic = operation_.image.find_topic(named.id);
      if (topic == nullptr) return {ErrorCode::unknown_topic_id, "No topic has this id."};
      if (!may_describe(topic->name) && !may_delete(topic->name)) return forbidden();
      result.name = operation_.text(topic->name);
      if (!may_delete(topic->name)) return forbidden();
    }
    result.topic_id = topic->id;
    // New schemas would get the ids that old records carry.
    if (topic->name == kSchemasTopic) return invalid("The topic holds the schema registry, and cannot be deleted.");
    if (topic->name == kAuditTopic) return invalid("The topic holds the audit log, and cannot be deleted.");
    operation_.progress.deletions.push_back(topic->id);
    return {};
  }

 private:
  [[nodiscard]] bool may_describe(std::string_view topic) const {
    return operation_.is_authorized(AclOperation::remove, ResourceType::cluster, kClusterResourceName) ||
           operation_.authorize(AclOperation::describe, ResourceType::topic, topic);
  }
  [[nodiscard]] bool may_delete(std::string_view topic) const {
    return operation_.is_authorized(AclOperation::remove, ResourceType::cluster, kClusterResourceName) ||
           operation_.authorize(AclOperation::remove, ResourceType::topic, topic);
  }
  static ApiError forbidden() {
    return {ErrorCode::topic_authorization_failed,
            "Topic authorization failed. This needs permission to DELETE the topic."};
  }

  Operation& operation_;
  std::map<std::string_view, int> names_;
  std::map<TopicId, int> ids_;
};

}  // namespace

wire::DeleteTopicsResponse delete_topics(Operation& operation, const wire::DeleteTopicsRequest& request) {
  const std::vector<TopicRef> all = requested_topics(operation, request);
  const std::span<DeletionResult> results = operation.arena.array<DeletionResult>(all.size());
  const bool enabled = operation.node.get(settings::kDeleteTopicEnable);
  constexpr wire::Version kDeletionDisabledMinVersion = 3;
  TopicDeleter deleter(operation, all);
  for (size_t index = 0; index < all.size(); ++index) {
    DeletionResult& result = results[index];
    if (enabled) {
      deleter.remove(all[index], result).write_to(result, operation);
      continue;
    }
    result.name = all[index].name;
    result.topic_id = all[index].id;
    const ErrorCode code = operation.version < kDeletionDisabledMinVersion ? ErrorCode::invalid_request
                                                                           : ErrorCode::topic_deletion_disabled;
    ApiError{code, "Topics cannot be deleted: delete.topic.enable is false."}.write_to(result, operation);
  }
  std::ranges::reverse(operation.progress.deletions);
  wire::DeleteTopicsResponse response;
  response.responses = results;
  return response;
}

void remove_topics(Operation& operation) {
  constexpr int64_t kLooksPerRemoval = 8;  // every node takes each partition out of its counts, and frees it
  std::vector<TopicId>& left = operation.progress.deletions;
  while (!left.empty() && (operation.records.empty() || operation.has_work_left())) {
    wire::RemoveTopicRecord record;
    record.topic_id = left.back();
    left.pop_back();
    operation.records.add(record);
    operation.look_count +=
        kLooksPerRemoval * static_cast<int64_t>(operation.image.find_topic(record.topic_id)->partitions.size());
  }
  operation.is_unfinished = !left.empty();
}

}  // namespace ottla::operations
