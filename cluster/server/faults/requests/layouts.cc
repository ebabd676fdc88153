#include "cluster/server/faults/requests/layouts.h"

#include <algorithm>

#include "cluster/server/faults/requests/messages.h"

namespace ottla::intercept {
namespace {

constexpr Level kTopics{Entity::topic, "topics", "topics"};
constexpr Level kTopicResponses{Entity::topic, "topics", "responses"};
constexpr Level kPartitions{Entity::partition, "partitions", "partitions"};
constexpr Level kPartitionIndexes{Entity::partition, "partitionIndexes", "partitions"};

// The rows of one API are next to each other.
constexpr Layout kLayouts[] = {
    {"Produce",
     {{Entity::topic, "topicData", "responses"}, {Entity::partition, "partitionData", "partitionResponses"}}},
    {"Fetch", {kTopicResponses, kPartitions}},
    {"ListOffsets", {kTopics, kPartitions}},
    {"Metadata", {kTopics}},
    {"OffsetCommit", {kTopics, kPartitions}},
    {"OffsetFetch", {kTopics, kPartitionIndexes}},
    {"OffsetFetch", {{Entity::group, "groups", "groups"}, kTopics, kPartitionIndexes}},
    {"FindCoordinator", {{Entity::group, "coordinatorKeys", "coordinators"}}},
    {"DescribeGroups", {{Entity::group, "groups", "groups"}}},
    {"CreateTopics", {kTopics}},
    {"DeleteTopics", {{Entity::topic, "topicNames", "responses"}}},
    {"DeleteTopics", {kTopicResponses}},
    {"DeleteRecords", {kTopics, kPartitions}},
    {"OffsetForLeaderEpoch", {kTopics, kPartitions}},
    {"AddPartitionsToTxn",
     {{Entity::topic, "v3AndBelowTopics", "resultsByTopicV3AndBelow"},
      {Entity::partition, "partitions", "resultsByPartition"}}},
    {"AddPartitionsToTxn",
     {{Entity::other, "transactions", "resultsByTransaction"},
      {Entity::topic, "topics", "topicResults"},
      {Entity::partition, "partitions", "resultsByPartition"}}},
    {"WriteTxnMarkers", {{Entity::other, "markers", "markers"}, kTopics, kPartitionIndexes}},
    {"TxnOffsetCommit", {kTopics, kPartitions}},
    {"CreateAcls", {{Entity::other, "creations", "results"}}},
    {"DeleteAcls", {{Entity::other, "filters", "filterResults"}}},
    {"DescribeConfigs", {{Entity::resource, "resources", "results"}}},
    {"AlterConfigs", {{Entity::resource, "resources", "responses"}}},
    {"AlterReplicaLogDirs", {{Entity::other, "dirs", ""}, {Entity::topic, "topics", "results"}, kPartitions}},
    {"DescribeLogDirs", {{Entity::topic, "topics", ""}, {Entity::partition, "partitions", ""}}},
    {"CreatePartitions", {{Entity::topic, "topics", "results"}}},
    {"DeleteGroups", {{Entity::group, "groupsNames", "results"}}},
    {"ElectLeaders",
     {{Entity::topic, "topicPartitions", "replicaElectionResults"},
      {Entity::partition, "partitions", "partitionResult"}}},
    {"IncrementalAlterConfigs", {{Entity::resource, "resources", "responses"}}},
    {"AlterPartitionReassignments", {kTopicResponses, kPartitions}},
    {"ListPartitionReassignments", {kTopics, kPartitionIndexes}},
    {"OffsetDelete", {kTopics, kPartitions}},
    {"AlterClientQuotas", {{Entity::other, "entries", "entries"}}},
    {"AlterUserScramCredentials", {{Entity::other, "deletions", "results"}}},
    {"AlterUserScramCredentials", {{Entity::other, "upsertions", "results"}}},
    {"DescribeProducers", {kTopics, kPartitionIndexes}},
    {"DescribeTransactions", {{Entity::other, "transactionalIds", "transactionStates"}}},
    {"ConsumerGroupDescribe", {{Entity::group, "groupIds", "groups"}}},
    {"DescribeTopicPartitions", {kTopics}},
    {"ShareGroupDescribe", {{Entity::group, "groupIds", "groups"}}},
    {"ShareFetch", {kTopicResponses, kPartitions}},
    {"ShareAcknowledge", {kTopicResponses, kPartitions}},
    {"StreamsGroupDescribe", {{Entity::group, "groupIds", "groups"}}},
    {"DescribeShareGroupOffsets", {{Entity::group, "groups", "groups"}, kTopics, kPartitions}},
    {"AlterShareGroupOffsets", {kTopicResponses, kPartitions}},
    {"DeleteShareGroupOffsets", {kTopicResponses}},
};

struct KeyFields {
  KeyFields(const wire::Schema& schema, wire::Version version)
      : name(find_field(schema, version,
                        {"name", "topic", "topicName", "groupId", "key", "resourceName", "transactionalId", "user"})),
        topic_id(find_field(schema, version, {"topicId"})),
        partition(find_field(schema, version, {"index", "partition", "partitionIndex", "partitionId"})),
        resource_type(schema.find("resourceType")),
        producer_id(name == nullptr ? schema.find("producerId") : nullptr),
        quota_entity(schema.find("entity")) {}

  const wire::Field* name;
  const wire::Field* topic_id;
  const wire::Field* partition;
  const wire::Field* resource_type;
  const wire::Field* producer_id;
  const wire::Field* quota_entity;  // the request and the response share the type of its elements
};

}  // namespace

std::span<const Layout> layouts_of(const wire::ApiInfo& api) {
  const auto is_its = [&](const Layout& layout) { return layout.api == api.name; };
  const Layout* first = std::ranges::find_if(kLayouts, is_its);
  return {first, std::find_if_not(first, std::end(kLayouts), is_its)};
}

bool can_name(const wire::ApiInfo& api, Entity entity) {
  for (const Layout& layout : layouts_of(api)) {
    for (const Level& level : layout.levels) {
      if (level.entity == entity || (level.entity == Entity::resource && entity != Entity::partition)) return true;
    }
  }
  return entity == Entity::group && api.request().schema->find("groupId") != nullptr;
}

Key read_key(const wire::Field& array, const void* element, wire::Version version, const MetadataImage& image) {
  if (array.kind == wire::Kind::string) return {.name = text_at(element)};
  if (array.kind == wire::Kind::int32) return {.number = wire::value_at<int32_t>(element)};
  const KeyFields fields(*array.nested, version);
  Key key;
  if (fields.name != nullptr) key.name = text_at(fields.name->in(element));
  if (fields.topic_id != nullptr) key.topic_id = wire::value_at<Uuid>(fields.topic_id->in(element));
  if (fields.partition != nullptr) key.number = wire::value_at<int32_t>(fields.partition->in(element));
  if (fields.resource_type != nullptr) key.number = wire::value_at<uint8_t>(fields.resource_type->in(element));
  if (fields.producer_id != nullptr) key.number = wire::value_at<int64_t>(fields.producer_id->in(element));
  if (fields.quota_entity != nullptr) key.quota_entity = wire::view_at(fields.quota_entity->in(element));
  if (const TopicImage* topic = key.name.empty() ? image.find_topic(key.topic_id) : nullptr) key.name = topic->name;
  return key;
}

void write_key(const wire::Schema& schema, void* entry, wire::Version version, const Key& key) {
  const KeyFields fields(schema, version);
  const auto write = [&](const wire::Field* field, auto value) {
    if (field != nullptr) wire::set_value(field->in(entry), value);
  };
  write(fields.name, wire::String(key.name));
  write(fields.topic_id, key.topic_id);
  write(fields.partition, static_cast<int32_t>(key.number));
  write(fields.resource_type, static_cast<uint8_t>(key.number));
  write(fields.producer_id, key.number);
  write(fields.quota_entity, key.quota_entity);
}

bool has_key(const wire::Schema& schema, wire::Version version) {
  const KeyFields fields(schema, version);
  return fields.name != nullptr || fields.topic_id != nullptr || fields.partition != nullptr ||
         fields.producer_id != nullptr;
}

}  // namespace ottla::intercept
