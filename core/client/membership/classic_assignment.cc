#include "core/client/membership/classic_assignment.h"

#include <algorithm>

#include "core/client/partitions_by_topic.h"
#include "core/foundation/base/endian.h"
#include "core/protocol/assignor/assignor.h"
#include "core/protocol/wire/codec.h"
#include "core/protocol/wire/internal_records.h"
#include "core/protocol/wire/records/consumer_protocol.h"

namespace ottla {
namespace {

constexpr wire::Version kGenerationMinVersion = 2;

template <class M>
std::string written(const M& record, wire::Version version) {
  BytesBuffer out;
  wire::write_record_prefix(wire::message_of<M>(), version, out);
  const auto encoded = wire::encode(record, version, out);
  OTTLA_ASSERT(encoded.ok());
  return std::string(out.view().text());
}

// Newer versions only add fields at the end, so they are read as the newest one that is known here.
template <class M>
std::optional<wire::Version> read_front(std::string_view text, wire::Arena& arena, M& into) {
  const BytesView bytes = BytesView::of(text);
  if (bytes.size() < sizeof(int16_t)) return std::nullopt;
  const auto prefix = load_be<int16_t>(bytes.data());
  if (prefix < 0) return std::nullopt;
  const wire::Version version = std::min<wire::Version>(prefix, M::kRecord.versions.last);
  const auto decoded = wire::decode_prefix(wire::message_of<M>(), bytes.from(sizeof(int16_t)), version, arena, &into);
  return decoded.ok() ? std::optional(version) : std::nullopt;
}

template <class Topic>
std::span<Topic> topics_of(const MemberPartitions& partitions, wire::Arena& arena) {
  const auto topics = arena.array<Topic>(partitions.size());
  size_t count = 0;
  for_each_topic(partitions, [&](const std::string& name, auto first, auto end) {
    topics[count].topic = std::string_view(name);
    topics[count++].partitions = partition_numbers(first, end, arena);
  });
  return topics.first(count);
}

template <class Topics>
MemberPartitions partitions_of(const Topics& topics) {
  MemberPartitions partitions;
  for (const auto& topic : topics) {
    for (const int32_t index : topic.partitions)
      partitions.insert({std::string(topic.topic.view()), PartitionIndex(index)});
  }
  return partitions;
}

assignor::Assignment assign(ClassicAssignor assignor, const assignor::Group& group) {
  switch (assignor) {
    case ClassicAssignor::range: return assignor::range(group);
    case ClassicAssignor::round_robin: return assignor::round_robin(group);
    case ClassicAssignor::cooperative_sticky: return assignor::cooperative_sticky(group);
  }
  OTTLA_UNREACHABLE("an assignor without a function");
}

}  // namespace

std::string_view name_of(ClassicAssignor assignor) {
  switch (assignor) {
    case ClassicAssignor::range: return "range";
    case ClassicAssignor::round_robin: return "roundrobin";
    case ClassicAssignor::cooperative_sticky: return "cooperative-sticky";
  }
  OTTLA_UNREACHABLE("an assignor without a name");
}

std::optional<ClassicAssignor> find_classic_assignor(std::string_view name) {
  for (const auto assignor :
       {ClassicAssignor::range, ClassicAssignor::round_robin, ClassicAssignor::cooperative_sticky}) {
    if (name_of(assignor) == name) return assignor;
  }
  return std::nullopt;
}

std::string write_subscription(const MemberSubscription& subscription) {
  wire::Arena arena;
  const auto names = arena.array<wire::String>(subscription.topics.size());
  for (size_t i = 0; i < names.size(); ++i) names[i] = std::string_view(subscription.topics[i]);
  wire::ConsumerProtocolSubscription message;
  message.topics = names;
  message.owned_partitions = topics_of<wire::ConsumerProtocolSubscription::TopicPartitions>(subscription.owned, arena);
  message.generation_id = subscription.generation;
  if (subscription.rack) message.rack_id = std::string_view(*subscription.rack);
  return written(message, wire::ConsumerProtocolSubscription::kRecord.versions.last);
}

std::optional<MemberSubscription> read_subscription(std::string_view bytes) {
  wire::Arena arena;
  wire::ConsumerProtocolSubscription message;
  const auto version = read_front(bytes, arena, message);
  if (!version) return std::nullopt;
  MemberSubscription subscription;
  for (const wire::String& topic : message.topics) subscription.topics.emplace_back(topic.view());
  std::ranges::sort(subscription.topics);
  subscription.topics.erase(std::unique(subscription.topics.begin(), subscription.topics.end()),
                            subscription.topics.end());
  subscription.owned = partitions_of(message.owned_partitions);
  subscription.generation = message.generation_id;
  // Older cooperative-sticky members have the generation in the assignor's user data.
  const BytesView own = message.user_data.or_empty().view();
  if (*version < kGenerationMinVersion && own.size() == sizeof(int32_t))
    subscription.generation = load_be<int32_t>(own.data());
  if (!message.rack_id.or_empty().empty()) subscription.rack = std::string(message.rack_id->view());
  return subscription;
}

std::string write_assignment(const MemberPartitions& partitions) {
  wire::Arena arena;
  wire::ConsumerProtocolAssignment message;
  message.assigned_partitions = topics_of<wire::ConsumerProtocolAssignment::TopicPartitions>(partitions, arena);
  return written(message, 0);  // later versions have the same fields, and old members may refuse them
}

std::optional<MemberPartitions> read_assignment(std::string_view bytes) {
  if (bytes.empty()) return MemberPartitions();  // the leader assigned nothing to this member
  wire::Arena arena;
  wire::ConsumerProtocolAssignment message;
  if (!read_front(bytes, arena, message)) return std::nullopt;
  return partitions_of(message.assigned_partitions);
}

std::vector<MemberPartitions> assign_partitions(ClassicAssignor assignor,
                                                const std::vector<MemberSubscription>& members,
                                                const std::map<std::string, int32_t>& partition_counts) {
  std::vector<assignor::Topic> topics;
  std::vector<std::string> names;
  for (const auto& [name, count] : partition_counts) {
    topics.push_back({.partition_count = count, .racks = {}});
    names.push_back(name);
  }
  const auto index_of = [&](const std::string& name) -> std::optional<assignor::TopicIndex> {
    const auto at = std::ranges::lower_bound(names, name);
    if (at == names.end() || *at != name) return std::nullopt;
    return assignor::TopicIndex(static_cast<uint32_t>(at - names.begin()));
  };
  // The assignors get views of these, which must not move.
  std::vector<std::vector<assignor::TopicIndex>> wanted(members.size());
  std::vector<std::vector<assignor::Partition>> owned(members.size());
  std::vector<assignor::Member> specs;
  for (size_t i = 0; i < members.size(); ++i) {
    for (const std::string& topic : members[i].topics) {
      if (const auto index = index_of(topic)) wanted[i].push_back(*index);
    }
    for (const TopicPartition& partition : members[i].owned) {
      if (const auto index = index_of(partition.topic)) owned[i].push_back({*index, partition.partition});
    }
    specs.push_back({.id = members[i].id,
                     .instance_id = members[i].instance,
                     .topics = wanted[i],
                     .owned = owned[i],
                     .generation = members[i].generation});
  }
  const assignor::Assignment assigned = assign(assignor, {.topics = topics, .members = specs});
  std::vector<MemberPartitions> assignments(members.size());
  for (size_t i = 0; i < members.size(); ++i) {
    for (const assignor::Partition& granted : assigned[i])
      assignments[i].insert({names[granted.topic.value()], granted.partition});
  }
  return assignments;
}

}  // namespace ottla
