#include "core/coordinators/group/classic/embedded_protocol.h"

#include <algorithm>

#include "core/coordinators/group/state/group_records.h"
#include "core/coordinators/group/state/wire_values.h"
#include "core/foundation/model/limits/groups.h"
#include "core/protocol/wire/codec.h"
#include "core/protocol/wire/records/consumer_protocol.h"

namespace ottla {
namespace {

// Newer versions only add fields at the end, so we read them as the newest version that we know.
template <wire::WireMessage M>
std::optional<int16_t> read(std::string_view text, wire::Arena& arena, M& into) {
  const BytesView bytes = BytesView::of(text);
  if (bytes.size() < 2) return std::nullopt;
  const auto received = static_cast<int16_t>(bytes.data()[0] << 8 | bytes.data()[1]);
  if (received < 0) return std::nullopt;
  const int16_t version = std::min(received, M::kRecord.versions.last);
  if (!wire::decode_prefix(wire::message_of<M>(), bytes.from(2), version, arena, &into, limits::kEmbeddedElementsMax)
           .ok())
    return std::nullopt;
  return version;
}

template <class Topics>
Partitions partitions_of(const Topics& topics, const MetadataImage& image) {
  Partitions partitions;
  for (const auto& named : topics) {
    const TopicImage* topic = image.find_topic(named.topic.view());
    if (topic == nullptr) continue;
    for (const int32_t index : named.partitions) partitions.push_back({topic->id, PartitionIndex(index)});
  }
  return as_set(std::move(partitions));
}

}  // namespace

std::optional<Subscription> read_subscription(std::string_view bytes, const MetadataImage& image) {
  wire::Arena arena;
  wire::ConsumerProtocolSubscription received;
  const auto version = read(bytes, arena, received);
  if (!version || received.topics.size() > limits::kMemberTopicsMax) return std::nullopt;
  Subscription subscription;
  subscription.topics = as_set(read_strings(received.topics));
  subscription.owned = partitions_of(received.owned_partitions, image);
  if (!received.rack_id.or_empty().empty()) subscription.rack = std::string(received.rack_id->view());
  subscription.version = *version;
  return subscription;
}

std::optional<Partitions> read_assignment(std::string_view bytes, const MetadataImage& image) {
  if (bytes.empty()) return Partitions();  // nothing has been assigned yet
  wire::Arena arena;
  wire::ConsumerProtocolAssignment received;
  if (!read(bytes, arena, received)) return std::nullopt;
  return partitions_of(received.assigned_partitions, image);
}

bool has_user_data(std::string_view assignment) {
  wire::Arena arena;
  wire::ConsumerProtocolAssignment received;
  return read(assignment, arena, received) && !received.user_data.or_empty().view().empty();
}

std::string write_assignment(const Partitions& partitions, int16_t version, const MetadataImage& image) {
  using Message = wire::ConsumerProtocolAssignment;
  wire::Arena arena;
  std::vector<Message::TopicPartitions> topics;
  for (size_t start = 0; start < partitions.size();) {
    size_t end = start;
    while (end < partitions.size() && partitions[end].topic == partitions[start].topic) ++end;
    if (const TopicImage* topic = image.find_topic(partitions[start].topic)) {
      const auto indexes = arena.array<int32_t>(end - start);
      for (size_t i = start; i < end; ++i) indexes[i - start] = partitions[i].partition.value();
      auto& entry = topics.emplace_back();
      entry.topic = std::string_view(topic->name);
      entry.partitions = indexes;
    }
    start = end;
  }
  Message message;
  message.assigned_partitions = topics;
  BytesBuffer out;
  append_record_part(message, version, out);
  return std::string(out.view().text());
}

}  // namespace ottla
