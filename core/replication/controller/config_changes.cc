#include "core/replication/controller/config_changes.h"

#include <algorithm>

#include "core/access/dead_letter_owner.h"
#include "core/foundation/base/parse_integer.h"
#include "core/foundation/model/handles/shares.h"
#include "core/foundation/model/handles/tiering.h"
#include "core/foundation/model/handles/topics.h"
#include "core/foundation/model/limits/audit.h"
#include "core/foundation/model/limits/mirrors.h"
#include "core/foundation/model/quoted.h"
#include "core/foundation/model/topic_name.h"
#include "core/metadata/features.h"
#include "core/metadata/mirror_topics.h"
#include "core/metadata/remote_logs.h"
#include "core/protocol/wire/records/metadata_settings.h"
#include "core/replication/controller/partition_change.h"

namespace ottla {

namespace {

// The origin of values that are set for the resource.
ConfigSource config_source_of(const ConfigResource& resource) {
  switch (resource.type) {
    case ConfigResource::Type::topic: return ConfigSource::dynamic_topic;
    case ConfigResource::Type::broker:
      return resource.name.empty() ? ConfigSource::dynamic_default_broker : ConfigSource::dynamic_broker;
    case ConfigResource::Type::client_metrics: return ConfigSource::dynamic_client_metrics;
    case ConfigResource::Type::group: return ConfigSource::dynamic_group;
  }
  OTTLA_UNREACHABLE("a resource type of another kind");
}

// A member must have time for a heartbeat before its session ends.
ApiError check_group(const SettingValues& values, const ConfigChanges& changes) {
  struct Protocol {
    settings::IntegerSetting session;
    settings::IntegerSetting heartbeat;
  };
  constexpr Protocol kProtocols[] = {
      {{SettingScope::group, "consumer.session.timeout.ms"}, {SettingScope::group, "consumer.heartbeat.interval.ms"}},
      {{SettingScope::group, "share.session.timeout.ms"}, {SettingScope::group, "share.heartbeat.interval.ms"}},
      {{SettingScope::group, "streams.session.timeout.ms"}, {SettingScope::group, "streams.heartbeat.interval.ms"}}};
  for (const auto& [session, heartbeat] : kProtocols) {
    // Values that an earlier version accepted do not prevent changes of other settings.
    if (!changes.contains(session.name) && !changes.contains(heartbeat.name)) continue;
    if (values.get(session) > values.get(heartbeat)) continue;
    return {ErrorCode::invalid_config, std::string(session.name) + " (" + std::to_string(values.get(session)) +
                                           ") must be more than " + std::string(heartbeat.name) + " (" +
                                           std::to_string(values.get(heartbeat)) + ")."};
  }
  return {};
}

// Kafka's error code for a setting that it does not take. For client metrics, an unknown name and a number out of range
// are invalid requests.
ErrorCode refusal_code(const ConfigResource& resource, std::string_view name, std::string_view value) {
  if (resource.type == ConfigResource::Type::broker) return ErrorCode::invalid_request;
  if (resource.type != ConfigResource::Type::client_metrics) return ErrorCode::invalid_config;
  const Setting* row = find_setting(SettingScope::client_metrics, name);
  const bool is_out_of_range = row != nullptr && row->type == SettingType::int32 && read_integer(value);
  return row == nullptr || is_out_of_range ? ErrorCode::invalid_request : ErrorCode::invalid_config;
}

// The text of a SettingError, with Kafka's phrase in place of its beginning. Tests of applications look for it.
std::string refusal_message(SettingScope scope, std::string_view name, std::string_view value,
                            const std::string& text) {
  const auto without_quotes = [](const std::string& shown) { return shown.substr(1, shown.size() - 2); };
  const Setting* row = find_setting(scope, name);
  if (row == nullptr && (scope == SettingScope::topic || scope == SettingScope::group)) {
    const std::string shown = quoted(name);
    const size_t at = text.find(shown);
    const std::string advice = at == std::string::npos ? "" : text.substr(at + shown.size());
    return "Unknown " + std::string(scope_name(scope)) + " config name: " + without_quotes(shown) +
           (advice.starts_with(" is ") ? "; it" : "") + advice;
  }
  constexpr std::string_view kInvalid = " is not valid; ";
  const size_t at = text.rfind(kInvalid);
  if (row == nullptr || row->is_sensitive() || at == std::string::npos) return text;
  return "Invalid value " + without_quotes(quoted(value)) + " for configuration " + std::string(name) + ": " +
         text.substr(at + kInvalid.size());
}

// Finds settings that contradict each other.
ApiError check_consistency(const ConfigResource& resource, const SettingValues& values, const ConfigChanges& changes) {
  if (resource.type == ConfigResource::Type::group) return check_group(values, changes);
  if (resource.type != ConfigResource::Type::topic) return {};
  const int64_t least = values.get(settings::kMinCompactionLagMs);
  const int64_t best = values.get(settings::kMaxCompactionLagMs);
  if (least <= best) return {};
  return {ErrorCode::invalid_config, "min.compaction.lag.ms (" + std::to_string(least) +
                                         ") is more than max.compaction.lag.ms (" + std::to_string(best) + ")."};
}

// Whether deleting the setting gives the default that depends on the number of replicas.
bool can_be_unset(const Operation& operation, std::string_view name) {
  if (name != settings::kMinInsyncReplicas.name) return false;
  SettingValues node = operation.node;
  node.unset(name, ConfigSource::dynamic_default_broker);
  return min_isr_of(node) == kUnsetMinIsr;
}

ApiError check_cluster_wide(const Operation& operation, const ConfigResource& resource, const ConfigChanges& changes) {
  if (resource.type != ConfigResource::Type::broker) return {};
  for (const auto& [name, value] : changes) {
    if (!is_cluster_wide_setting(name)) continue;
    if (value && !resource.name.empty()) {
      return {ErrorCode::invalid_config,
              name + " has one value for the whole cluster. Set it for all brokers, or for a topic."};
    }
    if (!value && is_required_config(operation, resource, name) && !can_be_unset(operation, name)) {
      if (name == settings::kMinInsyncReplicas.name && operation.node.profile() == SettingProfile::node) {
        return {ErrorCode::invalid_config, name +
                                               " is set in the controller's startup settings. To use the default, "
                                               "remove it there, restart the nodes, and then unset it."};
      }
      const auto usual = find_setting(SettingScope::node, name)->default_for(operation.node.profile()).text();
      return {ErrorCode::invalid_config, name + " must have a value for the whole cluster. Set it to " +
                                             std::string(usual.value_or("")) + " to use the default."};
    }
  }
  return {};
}

// A topic that producers have used may have open transactions, which no marker could end any more.
ApiError check_mirror(const Operation& operation, const ConfigResource& resource, const ConfigChanges& changes) {
  const auto source = changes.find(settings::kMirrorSource.name);
  if (resource.type != ConfigResource::Type::topic || source == changes.end() || source->second.value_or("").empty())
    return {};
  if (is_internal_topic(resource.name)) return {ErrorCode::invalid_config, "An internal topic cannot be a mirror."};
  if (source->second->size() > limits::kMirrorSourceSizeMax) {
    return {ErrorCode::invalid_config,
            "ottla.mirror.source may have at most " + std::to_string(limits::kMirrorSourceSizeMax) + " bytes."};
  }
  if (operation.image.find_topic(resource.name) == nullptr || !mirror_source_of(operation.image, resource.name).empty())
    return {};
  return {ErrorCode::invalid_config, "Only a new topic can become a mirror. `ottla mirror` creates its topics itself."};
}

// Not even a super user may erase recent entries, or make the topic refuse new ones. A move may still be throttled.
ApiError check_audit_topic(const Operation& operation, const ConfigResource& resource, const ConfigChanges& changes,
                           const SettingValues& values) {
  if (resource.type != ConfigResource::Type::topic || resource.name != kAuditTopic) return {};
  if (operation.image.find_topic(kAuditTopic) == nullptr) return {};  // a broker creates it
  for (const auto& [name, value] : changes) {
    const auto keeps = [&, &name = name](const settings::IntegerSetting& setting, int64_t least) {
      return name == setting.name && (values.get(setting) == -1 || values.get(setting) >= least);
    };
    if (name.ends_with(".replication.throttled.replicas")) continue;
    if (value && (keeps(settings::kRetentionMs, limits::kAuditRetentionMsMin) ||
                  keeps(settings::kRetentionBytes, limits::kAuditRetentionSizeMin)))
      continue;
    return {ErrorCode::invalid_config,
            "The audit log accepts only a retention.ms of at least " + std::to_string(limits::kAuditRetentionMsMin) +
                ", and retention.bytes of at least " + std::to_string(limits::kAuditRetentionSizeMin) + "."};
  }
  return {};
}

// Checks the three limits of a tiered topic that have the same unit. The messages are Kafka's, whose tests compare them.
ApiError check_tier_limits(const SettingValues& values, const ConfigChanges& changes,
                           const settings::IntegerSetting& total, const settings::IntegerSetting& local,
                           const settings::IntegerSetting& lag) {
  constexpr int64_t kLikeTotal = -2;
  // A changed default of the cluster does not prevent changes of other settings.
  const std::string_view names[] = {total.name, local.name, lag.name, settings::kRemoteStorageEnable.name,
                                    settings::kRemoteCopyDisable.name};
  if (std::ranges::none_of(names, [&](std::string_view name) { return changes.contains(name); })) return {};
  const auto refuse = [&](const settings::IntegerSetting& setting, const std::string& rule) {
    return ApiError{ErrorCode::invalid_config, "Invalid value " + std::to_string(values.get(setting)) +
                                                   " for configuration " + std::string(setting.name) +
                                                   ": Value must not " + rule};
  };
  const std::string total_name(total.name);
  const std::string local_name(local.name);
  const int64_t all = values.get(total);
  const int64_t own = values.get(local) == kLikeTotal ? all : values.get(local);
  if (all >= 0 && own == -1)
    return refuse(local, "be -1 as " + total_name + " value is set as " + std::to_string(all) + ".");
  if (all >= 0 && own > all)
    return refuse(local, "be more than " + total_name + " property value: " + std::to_string(all));
  if (own >= 0 && values.get(lag) > own)
    return refuse(lag, "exceed " + local_name + " (effective value: " + std::to_string(own) + ")");
  if (own == all || !values.get(settings::kRemoteCopyDisable)) return {};
  return {ErrorCode::invalid_config,
          "When `remote.log.copy.disable` is set to true, the `" + local_name + "` and `" + total_name +
              "` must be set to the identical value because there will be no more logs copied to the remote storage."};
}

// The messages begin as Kafka's do, because tests of applications look for them.
ApiError check_tiering(const Operation& operation, const ConfigResource& resource, const ConfigChanges& changes,
                       const SettingValues& values) {
  if (resource.type != ConfigResource::Type::topic) return {};
  const auto refuse = [](std::string message) { return ApiError{ErrorCode::invalid_config, std::move(message)}; };
  const TopicImage* topic = operation.image.find_topic(resource.name);
  const bool was_tiered = topic != nullptr && operation.image.is_tiered(*topic);
  if (!values.get(settings::kRemoteStorageEnable)) {
    if (was_tiered && is_attached(operation.image, *topic))
      return refuse("An attached topic has no records outside the bucket. Delete the topic instead.");
    if (!was_tiered || values.get(settings::kRemoteDeleteOnDisable)) return {};
    return refuse(
        "It is invalid to disable remote storage without deleting remote data. If you want to keep the remote data "
        "and turn to read only, please set `remote.storage.enable=true,remote.log.copy.disable=true`. If you want to "
        "disable remote storage and delete all remote data, please set "
        "`remote.storage.enable=false,remote.log.delete.on.disable=true`.");
  }
  if (!was_tiered && operation.node.get(settings::kRemoteUrl).empty()) {
    return refuse(
        "Tiered Storage functionality is disabled in the broker. Start all nodes, also controllers, with "
        "ottla.remote.url set to a bucket.");
  }
  if (operation.image.feature(kOttlaVersion) < ottla_version::kTieredStorage)
    return refuse("Topics can have remote.storage.enable=true after `ottla upgrade finalize`.");
  if (is_internal_topic(resource.name)) return refuse("An internal topic cannot have remote.storage.enable=true.");
  SettingList policy = values.get(settings::kCleanupPolicy);
  while (const auto word = policy.next()) {
    if (*word != "compact" || (was_tiered && !changes.contains(settings::kCleanupPolicy.name))) continue;
    return refuse(
        "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list.");
  }
  if (ApiError error = check_tier_limits(values, changes, settings::kRetentionBytes, settings::kLocalRetentionBytes,
                                         settings::kRemoteCopyLagBytes))
    return error;
  return check_tier_limits(values, changes, settings::kRetentionMs, settings::kLocalRetentionMs,
                           settings::kRemoteCopyLagMs);
}

// Updates the partitions whose durability policy changes.
void change_policies(Operation& operation, const ConfigResource& resource, const ConfigChanges& changes,
                     bool is_first) {
  if (resource.type == ConfigResource::Type::topic) {
    const TopicImage* topic = operation.image.find_topic(resource.name);
    if (topic == nullptr) return;
    const ConfigMap* existing = operation.image.configs(resource);
    ConfigMap configs = existing == nullptr ? ConfigMap() : *existing;
    for (const auto& [name, value] : changes) {
      configs.erase(name);
      if (value) configs.emplace(name, *value);
    }
    const DurabilityPolicy before = operation.policy_of(*topic);
    const DurabilityPolicy now = operation.policies.of(&configs);
    if (now != before) change_policy(operation, *topic, before, now);
    return;
  }
  if (resource.type != ConfigResource::Type::broker || !resource.name.empty()) return;
  const DurabilityPolicies before = operation.policies;
  for (const auto& [name, value] : changes) {
    if (value && is_cluster_wide_setting(name)) operation.policies.set(name, *value);
    if (!value && can_be_unset(operation, name)) operation.policies.unset(name);
  }
  if (before.of(nullptr) == operation.policies.of(nullptr)) return;
  operation.image.for_each_topic([&](const TopicImage& topic) {
    const ConfigMap* configs = operation.image.configs(ConfigResource::Type::topic, topic.name);
    DurabilityPolicy now = operation.policies.of(configs);
    if (!is_first) {  // an earlier change of the same request may have taken the topic's own values away
      const DurabilityPolicy usual = operation.policies.of(nullptr);
      if (now.min_isr != usual.min_isr) now.min_isr = std::max<int64_t>(std::min(now.min_isr, usual.min_isr), 1);
      now.persisted &= usual.persisted;
    }
    if (!is_first || now != before.of(configs)) change_policy(operation, topic, before.of(configs), now);
    return true;
  });
}

}  // namespace

bool is_required_config(const Operation& operation, const ConfigResource& resource, std::string_view name) {
  if (name == settings::kMirrorSource.name || name == settings::kMirrorBootstrapServers.name) return true;
  if (name == settings::kMinInsyncReplicas.name && leaves_min_isr_unset(operation.image)) return false;
  return resource.type == ConfigResource::Type::broker && resource.name.empty() && is_cluster_wide_setting(name) &&
         operation.image.brokers().size() > 1;
}

void write_cluster_wide_settings(Operation& operation) {
  for (const ConfigResource& resource : operation.image.config_resources(ConfigResource::Type::broker)) {
    if (resource.name.empty()) continue;
    ConfigChanges removed;
    for (const auto& [name, value] : *operation.image.configs(resource)) {
      if (is_cluster_wide_setting(name)) removed.emplace(name, std::nullopt);
    }
    add_changes(operation, resource, removed);
  }
  const ConfigResource all{ConfigResource::Type::broker, {}};
  const ConfigMap* existing = operation.image.configs(all);
  ConfigChanges missing;
  for (const std::string_view name : cluster_wide_settings()) {
    if (existing != nullptr && existing->contains(name)) continue;
    const bool is_unset = leaves_min_isr_unset(operation.image) || min_isr_of(operation.node) == kUnsetMinIsr;
    if (name == settings::kMinInsyncReplicas.name && is_unset) continue;
    missing.emplace(name, operation.node.describe(*find_setting(SettingScope::node, name)).value);
  }
  add_changes(operation, all, missing);
}

SettingScope scope_of(ConfigResource::Type type) {
  switch (type) {
    case ConfigResource::Type::topic: return SettingScope::topic;
    case ConfigResource::Type::broker: return SettingScope::node;
    case ConfigResource::Type::client_metrics: return SettingScope::client_metrics;
    case ConfigResource::Type::group: return SettingScope::group;
  }
  OTTLA_UNREACHABLE("a resource type of another kind");
}

ApiError authorize_alter_configs(Operation& operation, int8_t type, std::string_view name) {
  constexpr AclOperation kChange = AclOperation::alter_configs;
  const std::string why = " authorization failed. This needs permission to ALTER_CONFIGS.";
  switch (static_cast<ConfigResource::Type>(type)) {
    case ConfigResource::Type::topic:
      if (operation.authorize(kChange, ResourceType::topic, name)) return {};
      return {ErrorCode::topic_authorization_failed, "Topic" + why};
    case ConfigResource::Type::group:
      if (operation.authorize(kChange, ResourceType::group, name)) return {};
      return {ErrorCode::group_authorization_failed, "Group" + why};
    default:
      if (operation.authorize(kChange, ResourceType::cluster, kClusterResourceName)) return {};
      return {ErrorCode::cluster_authorization_failed, "Cluster" + why};
  }
}

ApiError check_resource(const MetadataImage& image, int8_t type, std::string_view name) {
  const auto invalid = [](std::string message) { return ApiError{ErrorCode::invalid_request, std::move(message)}; };
  switch (static_cast<ConfigResource::Type>(type)) {
    case ConfigResource::Type::topic:
      if (name.empty()) return invalid("The topic has no name. Defaults for all topics are broker settings.");
      if (const auto fault = validate_topic_name(name)) {
        return {ErrorCode::invalid_topic_exception,
                "Topic name is invalid: it " + std::string(topic_name_error_message(*fault)) + "."};
      }
      if (image.find_topic(name) == nullptr) {
        return {ErrorCode::unknown_topic_or_partition, "The topic '" + std::string(name) + "' does not exist."};
      }
      return {};
    case ConfigResource::Type::broker: {
      if (name.empty()) return {};
      const auto number = parse_integer<int32_t>(name);
      if (!number) return invalid("A broker's name must be its id.");
      if (*number < 0) return invalid("A broker id cannot be negative.");
      if (image.find_broker(BrokerId(*number)) == nullptr) {
        return {ErrorCode::broker_id_not_registered, "No broker has the id " + std::string(name) + "."};
      }
      return {};
    }
    case ConfigResource::Type::client_metrics:
      return name.empty() ? invalid("A subscription to client metrics needs a name.") : ApiError{};
    case ConfigResource::Type::group: return name.empty() ? invalid("A group needs a name.") : ApiError{};
  }
  constexpr int8_t kBrokerLogger = 8;
  if (type == kBrokerLogger) return invalid("To change a log level, send IncrementalAlterConfigs to that broker.");
  return invalid("Unknown resource type " + std::to_string(type) + ".");
}

ApiError check_changes(const Operation& operation, const ConfigResource& resource, const ConfigChanges& changes) {
  if (resource.type == ConfigResource::Type::topic && resource.name == kSchemasTopic) {
    const auto policy = changes.find("cleanup.policy");
    if (policy != changes.end() && policy->second != "compact")
      return {ErrorCode::invalid_config,
              "cleanup.policy must stay compact: retention would delete the schemas of the schema registry."};
  }
  const SettingScope scope = scope_of(resource.type);
  SettingValues values(scope, operation.node.profile(),
                       resource.type == ConfigResource::Type::broker ? nullptr : &operation.node);
  if (ApiError error = check_cluster_wide(operation, resource, changes)) return error;
  if (ApiError error = check_mirror(operation, resource, changes)) return error;
  const ConfigSource source = config_source_of(resource);
  if (const ConfigMap* existing = operation.image.configs(resource)) {
    for (const auto& [name, value] : *existing) {
      if (changes.contains(name)) continue;
      // A value that an earlier version accepted may be refused today. It does not prevent other changes.
      [[maybe_unused]] const bool taken = values.set(name, value, source).ok();
    }
  }
  for (const auto& [name, value] : changes) {
    if (!value) continue;
    const auto set = values.set(name, *value, source);
    if (!set.ok())
      return {refusal_code(resource, name, *value), refusal_message(scope, name, *value, set.error().text)};
  }
  if (ApiError error = check_audit_topic(operation, resource, changes, values)) return error;
  if (ApiError error = check_tiering(operation, resource, changes, values)) return error;
  return check_consistency(resource, values, changes);
}

ApiError authorize_dead_letters(Operation& operation, const ConfigResource& resource, ConfigChanges& changes) {
  if (resource.type != ConfigResource::Type::group) return {};
  const std::string principal(dead_letter_owner::kPrincipal);
  const std::string host(dead_letter_owner::kHost);
  const std::string groups(dead_letter_owner::kGroups);
  for (const std::string& name : {principal, host, groups}) changes.erase(name);
  const auto dead_letters_with = [&](const ConfigChanges& changed) {
    SettingValues values(SettingScope::group, operation.node.profile(), &operation.node);
    if (const ConfigMap* existing = operation.image.configs(resource)) {
      for (const auto& [name, value] : *existing) {
        if (!changed.contains(name)) (void)values.set(name, value, ConfigSource::dynamic_group).ok();
      }
    }
    for (const auto& [name, value] : changed) {
      if (value) (void)values.set(name, *value, ConfigSource::dynamic_group).ok();
    }
    return std::pair(std::string(values.find(settings::kDeadLetterTopicName).value_or("")),
                     values.get(settings::kDeadLetterCopyRecord));
  };
  const auto [old_topic, copied] = dead_letters_with({});
  const auto [topic, copies] = dead_letters_with(changes);
  if (topic == old_topic && (copied || !copies)) return {};
  changes[principal] = changes[host] = changes[groups] = std::nullopt;
  if (topic.empty() || operation.authorizer == nullptr) return {};
  if (!operation.authorize(AclOperation::read, ResourceType::group, resource.name))
    return {ErrorCode::group_authorization_failed,
            "Group authorization failed. Dead letters need permission to READ the group."};
  if (!operation.authorize(AclOperation::write, ResourceType::topic, topic))
    return {ErrorCode::topic_authorization_failed,
            "Topic authorization failed. Dead letters need permission to WRITE to " + topic + "."};
  changes[principal] = operation.client->principal.text();
  changes[host] = operation.client->client_host;
  if (!operation.client->principal.groups.empty()) changes[groups] = operation.client->principal.groups;
  return {};
}

void add_changes(Operation& operation, const ConfigResource& resource, const ConfigChanges& changes) {
  const bool is_first = operation.records.empty();
  const ConfigMap* existing = operation.image.configs(resource);
  for (const auto& [name, value] : changes) {
    const auto at = existing == nullptr ? ConfigMap::const_iterator() : existing->find(name);
    const bool was_set = existing != nullptr && at != existing->end();
    // Brokers' settings are written even when they are unchanged: Kafka's brokers read their key files again then.
    const bool same = value ? was_set && at->second == *value : !was_set;
    if (same && resource.type != ConfigResource::Type::broker) continue;
    wire::ConfigRecord record;
    record.resource_type = static_cast<int8_t>(resource.type);
    record.resource_name = std::string_view(resource.name);
    record.name = std::string_view(name);
    record.value = wire::null;
    if (value) record.value = std::string_view(*value);
    operation.records.add(record);
  }
  change_policies(operation, resource, changes, is_first);
}

std::string list_value(const Operation& operation, const ConfigResource& resource, std::string_view name) {
  if (const ConfigMap* existing = operation.image.configs(resource)) {
    if (const auto at = existing->find(name); at != existing->end()) return at->second;
  }
  const auto row = parse_setting_name(scope_of(resource.type), name);
  if (!row.ok()) return {};
  if (resource.type == ConfigResource::Type::broker) {
    return operation.node.describe(*row->setting).value.value_or("");
  }
  const SettingValues values(scope_of(resource.type), operation.node.profile(), &operation.node);
  return values.describe(*row->setting).value.value_or("");
}

bool is_list(const ConfigResource& resource, std::string_view name) {
  const auto row = parse_setting_name(scope_of(resource.type), name);
  return row.ok() && row->setting->type == SettingType::list;
}

}  // namespace ottla
