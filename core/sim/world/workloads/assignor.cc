#include "core/sim/world/workloads/assignor.h"

#include <algorithm>

#include "core/protocol/wire/internal_records.h"
#include "core/protocol/wire/records/consumer_protocol.h"

namespace ottla::sim {

namespace {

using Subscription = wire::ConsumerProtocolSubscription;
using Assignment = wire::ConsumerProtocolAssignment;
constexpr wire::Version kVersion = 2;  // the first version with generations, which tell old claims from new ones

template <wire::WireMessage M>
std::string written(const M& record) {
  BytesBuffer out;
  wire::write_record_prefix(wire::message_of<M>(), kVersion, out);
  const auto encoded = wire::encode(record, kVersion, out);
  OTTLA_ASSERT(encoded.ok());
  return std::string(out.view().text());
}

template <wire::WireMessage M>
M read(std::string_view bytes, wire::Arena& arena) {
  M record;
  const auto opened = wire::parse_record_envelope(wire::message_of<M>(), BytesView::of(bytes));
  OTTLA_ASSERT(opened.ok());
  const auto decoded = wire::decode(opened.value().body, opened.value().version, arena, record);
  OTTLA_ASSERT(decoded.ok());
  return record;
}

template <class Topic>
std::span<Topic> topics_of(const PartitionSet& partitions, wire::Arena& arena) {
  const auto topics = arena.array<Topic>(partitions.size());
  size_t count = 0;
  for (const TopicPartition& partition : partitions) {
    topics[count].topic = std::string_view(partition.topic);
    topics[count++].partitions = arena.single(partition.partition.value());
  }
  return topics;
}

template <class Topics>
PartitionSet partitions_of(const Topics& topics) {
  PartitionSet partitions;
  for (const auto& topic : topics) {
    for (const int32_t index : topic.partitions)
      partitions.insert({std::string(topic.topic.view()), PartitionIndex(index)});
  }
  return partitions;
}

}  // namespace

std::string encode(const MemberSubscription& subscription) {
  wire::Arena arena;
  const auto names = arena.array<wire::String>(subscription.topics.size());
  for (size_t i = 0; i < names.size(); ++i) names[i] = std::string_view(subscription.topics[i]);
  Subscription message;
  message.topics = names;
  message.owned_partitions = topics_of<Subscription::TopicPartitions>(subscription.owned, arena);
  message.generation_id = subscription.generation;
  return written(message);
}

MemberSubscription decode_subscription(std::string_view bytes) {
  wire::Arena arena;
  const auto message = read<Subscription>(bytes, arena);
  MemberSubscription subscription{
      .topics = {}, .owned = partitions_of(message.owned_partitions), .generation = message.generation_id};
  for (const wire::String& topic : message.topics) subscription.topics.emplace_back(topic.view());
  return subscription;
}

std::string encode(const PartitionSet& assignment) {
  wire::Arena arena;
  Assignment message;
  message.assigned_partitions = topics_of<Assignment::TopicPartitions>(assignment, arena);
  return written(message);
}

PartitionSet decode_assignment(std::string_view bytes) {
  if (bytes.empty()) return {};  // the leader did not know this member
  wire::Arena arena;
  return partitions_of(read<Assignment>(bytes, arena).assigned_partitions);
}

std::map<std::string, PartitionSet> assign_partitions(const std::map<std::string, MemberSubscription>& members,
                                                      const std::map<std::string, int32_t>& partition_counts) {
  std::map<TopicPartition, std::pair<int32_t, std::string>> owners;  // by the newest claim
  size_t partition_count = 0;
  for (const auto& [topic, count] : partition_counts) partition_count += static_cast<size_t>(count);
  for (const auto& [id, subscription] : members) {
    for (const TopicPartition& partition : subscription.owned) {
      const auto at = owners.try_emplace(partition, subscription.generation, id).first;
      if (at->second.first < subscription.generation) at->second = {subscription.generation, id};
    }
  }
  const size_t share = (partition_count + members.size() - 1) / members.size();
  std::map<std::string, PartitionSet> assignments;
  for (const auto& [id, subscription] : members) assignments[id];
  for (const auto& [partition, owner] : owners) {
    PartitionSet& kept = assignments[owner.second];
    if (kept.size() < share) kept.insert(partition);
  }
  for (const auto& [topic, count] : partition_counts) {
    for (int32_t index = 0; index < count; ++index) {
      const TopicPartition partition{topic, PartitionIndex(index)};
      if (owners.contains(partition)) continue;
      std::min_element(assignments.begin(), assignments.end(), [](const auto& a, const auto& b) {
        return a.second.size() < b.second.size();
      })->second.insert(partition);
    }
  }
  return assignments;
}

}  // namespace ottla::sim
