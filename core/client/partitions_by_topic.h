// Requests name partitions topic by topic. These functions walk through a sorted set or map of partitions like that.
#pragma once

#include <algorithm>
#include <iterator>
#include <map>
#include <span>
#include <string>

#include "core/client/offset_and_epoch.h"
#include "core/foundation/model/ids.h"
#include "core/protocol/wire/arena.h"

namespace ottla {

// NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): it gets the elements of a container
inline const TopicPartition& partition_of(const TopicPartition& partition) { return partition; }
template <class Value>
const TopicPartition& partition_of(const std::pair<const TopicPartition, Value>& entry) {
  return entry.first;
}

// Calls add(topic, first, end) for each topic.
template <class Partitions, class Add>
void for_each_topic(const Partitions& partitions, Add&& add) {
  for (auto first = partitions.begin(); first != partitions.end();) {
    const std::string& topic = partition_of(*first).topic;
    const auto end =
        std::find_if(first, partitions.end(), [&](const auto& entry) { return partition_of(entry).topic != topic; });
    add(topic, first, end);
    first = end;
  }
}

template <class Iterator>
std::span<int32_t> partition_numbers(Iterator first, Iterator end, wire::Arena& arena) {
  const auto numbers = arena.array<int32_t>(static_cast<size_t>(std::distance(first, end)));
  std::transform(first, end, numbers.begin(), [](const auto& entry) { return partition_of(entry).partition.value(); });
  return numbers;
}

// Gives a request one topic with one partition. The caller fills in that partition, including its index.
template <class Request>
typename Request::Partition& only_partition(Request& request, wire::Arena& arena, const TopicPartition& partition) {
  const auto topics = arena.array<typename Request::Topic>(1);
  const auto partitions = arena.array<typename Request::Partition>(1);
  if constexpr (requires { topics[0].name; }) {
    topics[0].name = arena.copy(partition.topic);
  } else {
    topics[0].topic = arena.copy(partition.topic);
  }
  topics[0].partitions = partitions;
  request.topics = topics;
  return partitions[0];
}

// The topics of a request that commits offsets. They live as long as the arena.
template <class Topic, class Partition>
std::span<Topic> topics_to_commit(const std::map<TopicPartition, OffsetAndEpoch>& offsets, wire::Arena& arena) {
  const auto topics = arena.array<Topic>(offsets.size());
  size_t count = 0;
  for_each_topic(offsets, [&](const std::string& name, auto first, auto end) {
    const auto partitions = arena.array<Partition>(static_cast<size_t>(std::distance(first, end)));
    for (Partition& partition : partitions) {
      partition.partition_index = first->first.partition.value();
      partition.committed_offset = first->second.offset.value();
      partition.committed_leader_epoch = first->second.epoch.value();
      ++first;
    }
    topics[count].name = arena.copy(name);
    topics[count++].partitions = partitions;
  });
  return topics.first(count);
}

}  // namespace ottla
