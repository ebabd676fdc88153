#include "core/broker/runtime/internal_topics.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "core/foundation/model/handles/groups.h"
#include "core/foundation/model/handles/transactions.h"
#include "core/foundation/model/limits/audit.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/wire/messages/19_create_topics.h"

namespace ottla {
namespace {

using Creation = wire::CreateTopicsRequest;

struct Plan {
  int64_t partition_count;
  int64_t replica_count;
  std::vector<std::pair<std::string_view, std::string>> configs;
};

bool takes_replicas(const BrokerImage& broker) { return !broker.directories.empty(); }

Plan internal_topic_spec(const BrokerState& state, std::string_view topic) {
  const SettingValues& node = *state.settings;
  const auto capped = [&](const settings::IntegerSetting& setting) {
    return std::min(node.get(setting), internal_topic_replicas_max(state));
  };
  if (topic == kOffsetsTopic) {
    return {node.get(settings::kOffsetsTopicNumPartitions),
            capped(settings::kOffsetsTopicReplicationFactor),
            {{"cleanup.policy", "compact"},
             {"compression.type", "producer"},
             {"segment.bytes", std::to_string(node.get(settings::kOffsetsTopicSegmentBytes))}}};
  }
  if (topic == kSchemasTopic) {
    // If an acknowledged schema were lost, another one would get its id.
    return {1,
            capped(settings::kOffsetsTopicReplicationFactor),
            {{"cleanup.policy", "compact"},
             {"ottla.durability", "persisted"},
             {"segment.bytes", std::to_string(node.get(settings::kOffsetsTopicSegmentBytes))},
             {"unclean.leader.election.enable", "false"}}};
  }
  if (topic == kAuditTopic) {
    // The audit topic overrides every broker default that could reject or delete its entries.
    return {2,
            capped(settings::kOffsetsTopicReplicationFactor),
            {{"cleanup.policy", "delete"},
             {"compression.type", "producer"},
             {"max.message.bytes", std::to_string(limits::kAuditQueueSizeMax)},
             {"message.timestamp.after.max.ms", std::to_string(INT64_MAX)},
             {"message.timestamp.before.max.ms", std::to_string(INT64_MAX)},
             {"ottla.durability", "persisted"},
             {"retention.bytes", std::to_string(limits::kAuditRetentionSize)},
             {"retention.ms", std::to_string(limits::kAuditRetentionMs)},
             {"segment.bytes", std::to_string(limits::kAuditRetentionSizeMin / 4)},
             {"unclean.leader.election.enable", "false"}}};
  }
  OTTLA_ASSERT(topic == kTransactionStateTopic);
  const int64_t replication_factor = capped(settings::kTransactionStateLogReplicationFactor);
  return {node.get(settings::kTransactionStateLogNumPartitions),
          replication_factor,
          {{"cleanup.policy", "compact"},
           {"compression.type", "uncompressed"},
           {"min.insync.replicas", std::to_string(node.get(settings::kTransactionStateLogMinIsr))},
           {"segment.bytes", std::to_string(node.get(settings::kTransactionStateLogSegmentBytes))},
           {"unclean.leader.election.enable", "false"}}};
}

}  // namespace

const TopicImage* find_internal_topic(const BrokerState& state, std::string_view topic) {
  return is_internal_topic(topic) ? state.image->find_topic(topic) : nullptr;
}

int64_t usable_machine_count(const MetadataImage& image, const std::function<bool(BrokerId)>& is_excluded) {
  std::set<std::string_view> machines;
  int64_t count = 0;
  for (const auto& [id, broker] : image.brokers()) {
    if (!takes_replicas(*broker) || (is_excluded && is_excluded(id))) continue;
    if (broker->machine.empty() || machines.insert(broker->machine).second) ++count;
  }
  return count;
}

// The number of voters indicates the size of a cluster whose brokers are still starting. But a cluster with dedicated
// controllers may have more brokers than voters.
int64_t internal_topic_replicas_max(const BrokerState& state) {
  return std::max({int64_t{1}, state.voter_count, usable_machine_count(*state.image)});
}

bool can_create_internal_topic(const BrokerState& state, std::string_view name) {
  const auto& brokers = state.image->brokers();
  const auto count = std::ranges::count_if(brokers, [](const auto& each) { return takes_replicas(*each.second); });
  return count >= internal_topic_spec(state, name).replica_count;
}

ForwardedRequest make_internal_topic_request(const BrokerState& state, std::string_view client_id,
                                             std::string_view name, bool validate_only) {
  const Plan plan = internal_topic_spec(state, name);
  std::vector<Creation::Config> configs;
  for (const auto& [key, value] : plan.configs) {
    Creation::Config& config = configs.emplace_back();
    config.name = key;
    config.value = wire::String(std::string_view(value));
  }
  Creation::Topic topic;
  topic.name = name;
  topic.num_partitions = static_cast<int32_t>(plan.partition_count);
  topic.replication_factor = static_cast<int16_t>(plan.replica_count);
  topic.configs = configs;
  Creation request;
  request.topics = std::span(&topic, 1);
  request.validate_only = validate_only;
  request.timeout_ms = static_cast<int32_t>(kInternalTopicWait.ms());
  constexpr wire::Version kVersion = Creation::kApi.versions.last;
  BytesBuffer body;
  const auto encoded = wire::encode(request, kVersion, body);
  OTTLA_ASSERT(encoded.ok());
  ForwardedRequest forwarded;
  forwarded.api_key = Creation::kApi.key;
  forwarded.api_version = kVersion;
  forwarded.body = body.freeze();
  // An internal topic belongs to the cluster, and not to the client that happens to need it first.
  forwarded.is_internal = true;
  forwarded.client_id = client_id;
  forwarded.timeout_ms = kInternalTopicWait.ms();
  return forwarded;
}

}  // namespace ottla
