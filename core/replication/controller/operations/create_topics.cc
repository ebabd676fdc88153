// CreateTopics: each topic succeeds or fails on its own. All that succeed appear at the same time.
#include <algorithm>
#include <map>
#include <set>

#include "core/foundation/base/ascii.h"
#include "core/foundation/model/handles/controller.h"
#include "core/foundation/model/limits/quorum.h"
#include "core/foundation/model/topic_name.h"
#include "core/metadata/snapshot.h"
#include "core/protocol/wire/records/metadata_topics.h"
#include "core/replication/controller/config_changes.h"
#include "core/replication/controller/operations/operations.h"
#include "core/replication/controller/partition_change.h"
#include "core/replication/controller/replica_placer.h"

namespace ottla::operations {

namespace {

using NewTopic = wire::CreateTopicsRequest::Topic;
using NewTopicResult = wire::CreateTopicsResponse::Topic;
using NewTopicConfig = wire::CreateTopicsResponse::Config;

// Two names collide if they differ only in characters that a function of this kind maps to each other.
using OtherSpelling = char (*)(char);
char other_separator(char c) { return c == '.' ? '_' : c == '_' ? '.' : c; }
char other_case(char c) { return c == to_lower(c) ? to_upper(c) : to_lower(c); }

std::string normalized_name(std::string_view name, OtherSpelling other) {
  std::string result(name);
  for (char& c : result) c = std::max(c, other(c));
  return result;
}

// The first topic whose name begins with `prefix`; null when there is none.
const TopicImage* first_topic_with_prefix(const MetadataImage& image, std::string_view prefix) {
  const TopicImage* found = nullptr;
  image.for_each_topic(
      [&](const TopicImage& topic) {
        if (topic.name.starts_with(prefix)) found = &topic;
        return false;
      },
      prefix);
  return found;
}

// Finds a topic whose name collides with `name`. Where a character has another spelling, it follows only the
// characters that some topic has there, so it looks up a few prefixes instead of all topics.
const TopicImage* colliding_topic(const MetadataImage& image, std::string_view name, OtherSpelling other,
                                  std::string& prefix) {
  const size_t start = prefix.size();
  size_t at = start;
  while (at < name.size() && other(name[at]) == name[at]) ++at;
  prefix.append(name.substr(start, at - start));
  const TopicImage* found = nullptr;
  if (at == name.size()) {
    found = prefix == name ? nullptr : image.find_topic(prefix);
  } else {
    for (const char c : {name[at], other(name[at])}) {
      prefix.push_back(c);
      if (first_topic_with_prefix(image, prefix) != nullptr) found = colliding_topic(image, name, other, prefix);
      prefix.pop_back();
      if (found != nullptr) break;
    }
  }
  prefix.resize(start);
  return found;
}

struct CollisionRule {
  OtherSpelling other;
  std::string_view reason;
  std::map<std::string, std::string_view> names{};  // those that the image may lack, by their normalized form

  void add(std::string_view name) { names.emplace(normalized_name(name, other), name); }
};

class TopicCreator {
 public:
  TopicCreator(Operation& operation, const wire::CreateTopicsRequest& request)
      : operation_(operation), request_(request), placer_(operation) {
    std::set<std::string_view> names;
    for (const NewTopic& requested : request.topics) {
      if (!names.insert(requested.name).second) duplicate_names_.insert(requested.name);
    }
    if (operation.disk_ignores_case) {
      collision_rules_.push_back(
          {other_case, "Their folders would have the same name, because the file system ignores case."});
    }
    // An internal topic is created at its first use, so no topic may stand in its way before.
    for (CollisionRule& rule : collision_rules_) {
      rule.add(kMetadataTopic);
      for (const std::string_view name : kInternalTopics) rule.add(name);
    }
  }

  wire::CreateTopicsResponse run() {
    const std::span<NewTopicResult> results = operation_.arena.array<NewTopicResult>(request_.topics.size());
    for (size_t index = 0; index < results.size(); ++index) {
      const NewTopic& requested = request_.topics[index];
      NewTopicResult& result = results[index];
      result.name = requested.name;
      result.error_message = wire::null;
      const size_t before = operation_.records.size();
      const ApiError error = create(requested, result);
      if (!error) continue;
      operation_.records.truncate(before);
      result = NewTopicResult();
      result.name = requested.name;
      error.write_to(result, operation_);
    }
    if (request_.validate_only) operation_.records.truncate(0);
    wire::CreateTopicsResponse response;
    response.topics = results;
    return response;
  }

 private:
  ApiError create(const NewTopic& requested, NewTopicResult& result) {
    if (ApiError error = check_name(requested.name)) return error;
    ConfigChanges changes;
    if (ApiError error = read_configs(requested, changes)) return error;

    TopicImage topic;
    topic.name = requested.name.view();
    if (ApiError error = place(requested, topic)) return error;
    topic.id = Uuid::random(operation_.entropy);
    ConfigMap configs;
    for (const auto& [name, value] : changes) configs.emplace(name, *value);
    const DurabilityPolicy policy = operation_.policies.of(&configs);
    for (size_t index = 0; index < topic.partitions.size(); ++index) {
      apply_policy_to_new_partition(topic.partitions.edit(index), policy);
    }
    record(topic, changes);
    if (operation_.records.byte_size() > limits::kMetadataBatchSizeMax) {
      return {ErrorCode::policy_violation, "The request is too large for one batch of the metadata log."};
    }
    for (CollisionRule& rule : collision_rules_) rule.add(requested.name);
    if (operation_.is_authorized(AclOperation::describe_configs, ResourceType::topic, topic.name)) {
      fill_result(topic, changes, result);
    } else {
      result.topic_id = topic.id;
      result.topic_config_error_code = static_cast<int16_t>(ErrorCode::topic_authorization_failed);
    }
    return {};
  }

  [[nodiscard]] ApiError check_name(std::string_view name) const {
    if (duplicate_names_.contains(name))
      return {ErrorCode::invalid_request, "Duplicate topic name. The request names it more than once."};
    if (!operation_.is_authorized(AclOperation::create, ResourceType::cluster, kClusterResourceName) &&
        !operation_.authorize(AclOperation::create, ResourceType::topic, name)) {
      return {ErrorCode::topic_authorization_failed,
              "Authorization failed. This needs permission to CREATE the topic."};
    }
    if (name == kMetadataTopic || (is_protected_topic(name) && !operation_.client->is_internal)) {
      return {ErrorCode::invalid_request, "The topic " + std::string(name) + " is internal to the cluster."};
    }
    if (const auto fault = validate_topic_name(name)) {
      return {ErrorCode::invalid_topic_exception,
              "Topic name is invalid: it " + std::string(topic_name_error_message(*fault)) + "."};
    }
    if (operation_.image.find_topic(name) != nullptr) {
      return {ErrorCode::topic_already_exists, "Topic '" + std::string(name) + "' already exists."};
    }
    for (const CollisionRule& rule : collision_rules_) {
      std::string prefix;
      const TopicImage* topic = colliding_topic(operation_.image, name, rule.other, prefix);
      const auto taken = rule.names.find(normalized_name(name, rule.other));
      const std::string_view other = topic != nullptr            ? std::string_view(topic->name)
                                     : taken != rule.names.end() ? taken->second
                                                                 : name;
      if (other == name) continue;
      return {ErrorCode::invalid_topic_exception, "Topic '" + std::string(name) + "' collides with existing topic: " +
                                                      std::string(other) + ". " + std::string(rule.reason)};
    }
    return {};
  }

  [[nodiscard]] ApiError read_configs(const NewTopic& requested, ConfigChanges& changes) const {
    std::string nulls;
    for (const auto& config : requested.configs) {
      if (!config.value) {
        nulls += (nulls.empty() ? "" : ", ") + std::string(config.name.view());
      } else {
        changes.insert_or_assign(std::string(config.name.view()), std::string(config.value->view()));
      }
    }
    if (!nulls.empty())
      return {ErrorCode::invalid_config, "Null value not supported for topic configs: " + nulls + "."};
    if (changes.empty()) return {};
    return check_changes(operation_, {ConfigResource::Type::topic, std::string(requested.name.view())}, changes);
  }

  ApiError place(const NewTopic& requested, TopicImage& topic) {
    return requested.assignments.empty() ? place_by_count(requested, topic) : place_as_assigned(requested, topic);
  }

  ApiError place_as_assigned(const NewTopic& requested, TopicImage& topic) {
    if (requested.replication_factor != -1) {
      return {ErrorCode::invalid_request, "With a replica assignment, the replication factor must be -1."};
    }
    if (requested.num_partitions != -1) {
      return {ErrorCode::invalid_request, "With a replica assignment, the number of partitions must be -1."};
    }
    const auto refuse = [](std::string message) {
      return ApiError{ErrorCode::invalid_replica_assignment, std::move(message)};
    };
    if (ApiError error = placer_.check_partition_limit(requested.assignments.size())) return error;
    std::map<int32_t, PartitionImage> placed;
    size_t replica_count = 0;
    for (const auto& assignment : requested.assignments) {
      const std::string number = std::to_string(assignment.partition_index);
      if (placed.contains(assignment.partition_index)) return refuse("Partition " + number + " is assigned twice.");
      std::vector<BrokerId> replicas;
      for (const int32_t id : assignment.broker_ids) replicas.emplace_back(id);
      if (ApiError error = check_assignment(operation_, replicas, replica_count)) return error;
      replica_count = replicas.size();
      if (ApiError error = placer_.check_replica_limit(replicas)) return error;
      auto partition = placer_.new_partition(replicas);
      if (!partition) {
        return refuse("Every broker that partition " + number + " is assigned to is fenced or shutting down.");
      }
      partition->is_pinned = true;
      placed.emplace(assignment.partition_index, std::move(*partition));
    }
    for (auto& [index, partition] : placed) {
      if (static_cast<size_t>(index) != topic.partitions.size()) {
        return refuse("Assigned partitions must be numbered from 0 without gaps.");
      }
      topic.partitions.push_back(std::move(partition));
    }
    return {};
  }

  ApiError place_by_count(const NewTopic& requested, TopicImage& topic) {
    if (requested.replication_factor < -1 || requested.replication_factor == 0) {
      return {ErrorCode::invalid_replication_factor,
              "Replication factor must be larger than 0, or -1 to use the default value."};
    }
    if (requested.num_partitions < -1 || requested.num_partitions == 0) {
      return {ErrorCode::invalid_partitions,
              "Number of partitions was set to an invalid non-positive value. Use at least 1, or -1 for the default."};
    }
    const int64_t count =
        requested.num_partitions == -1 ? operation_.node.get(settings::kNumPartitions) : requested.num_partitions;
    const int factor = requested.replication_factor == -1 ? placer_.effective_default_factor(operation_.node)
                                                          : requested.replication_factor;
    topic.default_replication_factor = requested.replication_factor == -1;
    if (ApiError error = placer_.check_partition_limit(static_cast<size_t>(count))) return error;
    std::vector<BrokerId> replicas;
    for (int64_t index = 0; index < count; ++index) {
      if (ApiError error = placer_.place(factor, replicas)) return error;
      if (ApiError error = placer_.check_replica_limit(replicas)) return error;
      auto partition = placer_.new_partition(replicas);
      OTTLA_ASSERT(partition.has_value());  // the first replica of a placement is unfenced
      topic.partitions.push_back(std::move(*partition));
    }
    return {};
  }

  // Settings come before partitions, so that a broker never sees a partition without its settings.
  void record(const TopicImage& topic, const ConfigChanges& changes) {
    wire::TopicRecord record;
    record.name = std::string_view(topic.name);
    record.topic_id = topic.id;
    record.ottla_default_replication_factor = topic.default_replication_factor;
    operation_.records.add(record);
    add_changes(operation_, {ConfigResource::Type::topic, topic.name}, changes);
    for (size_t index = 0; index < topic.partitions.size(); ++index) {
      add_partition(topic.id, PartitionIndex(static_cast<int32_t>(index)), topic.partitions[index], operation_.records);
    }
  }

  void fill_result(const TopicImage& topic, const ConfigChanges& changes, NewTopicResult& result) {
    result.topic_id = topic.id;
    constexpr wire::Version kTopicDetailsMinVersion = 5;
    if (operation_.version < kTopicDetailsMinVersion) return;
    result.num_partitions = static_cast<int32_t>(topic.partitions.size());
    result.replication_factor = static_cast<int16_t>(topic.partitions.front().replicas().size());
    if (changes.empty()) {
      // All topics without settings of their own, and with as many replicas, share this list.
      auto [shared, is_new] = defaults_.try_emplace(result.replication_factor);
      if (is_new) shared->second = describe(topic, changes);
      result.configs = shared->second;
    } else {
      result.configs = describe(topic, changes);
    }
  }

  [[nodiscard]] wire::Array<NewTopicConfig> describe(const TopicImage& topic, const ConfigChanges& changes) const {
    SettingValues values(SettingScope::topic, operation_.node.profile(), &operation_.node);
    for (const auto& [name, value] : changes) {
      const auto set = values.set(name, *value, ConfigSource::dynamic_topic);
      OTTLA_ASSERT(set.ok());  // checked above
    }
    std::vector<const Setting*> rows;
    for (const Setting& setting : all_settings()) {
      const bool is_hidden = setting.is_internal && !changes.contains(setting.name);
      if (setting.in(SettingScope::topic) && !is_hidden) rows.push_back(&setting);
    }
    std::sort(rows.begin(), rows.end(), [](const Setting* a, const Setting* b) { return a->name < b->name; });
    const std::span<NewTopicConfig> configs = operation_.arena.array<NewTopicConfig>(rows.size());
    for (size_t index = 0; index < rows.size(); ++index) {
      const SettingDescription description = describe_topic_setting(values, *rows[index], topic);
      NewTopicConfig& config = configs[index];
      config.name = rows[index]->name;
      config.value = wire::null;
      config.is_sensitive = rows[index]->is_sensitive();
      if (description.value && !config.is_sensitive) config.value = operation_.text(*description.value);
      config.read_only = description.read_only;
      config.config_source = static_cast<int8_t>(description.source);
    }
    return configs;
  }

  Operation& operation_;
  const wire::CreateTopicsRequest& request_;
  ReplicaPlacer placer_;
  std::set<std::string_view> duplicate_names_;
  std::vector<CollisionRule> collision_rules_{{other_separator, "Their metrics would have the same name."}};
  std::map<int16_t, wire::Array<NewTopicConfig>> defaults_;
};

}  // namespace

wire::CreateTopicsResponse create_topics(Operation& operation, const wire::CreateTopicsRequest& request) {
  return TopicCreator(operation, request).run();
}

}  // namespace ottla::operations
