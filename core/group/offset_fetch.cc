// OffsetFetch: what a group has committed and cannot be lost.
#include <algorithm>

#include "core/group/committed_offsets.h"

namespace ottla {
namespace {

using Told = wire::OffsetFetchResponse;

void tell_none(int32_t partition, Told::Partition& told, ErrorCode error = ErrorCode::none) {
  told.partition_index = partition;
  told.committed_offset = -1;
  told.error_code = static_cast<int16_t>(error);
}

}  // namespace

void CommittedOffsets::fetch(const wire::OffsetFetchRequest::Group& asked, bool require_stable, wire::Arena& arena,
                             Told::Group& told) const {
  const std::string_view group = asked.group_id.view();
  if (!asked.topics) return tell_all(group, require_stable, arena, told);
  const auto topics = arena.array<Told::Topic>(asked.topics->size());
  for (size_t t = 0; t < topics.size(); ++t) {
    const auto& topic = (*asked.topics)[t];
    const TopicImage* image = topic.topic_id.is_zero() ? nullptr : context_.image->find_topic(topic.topic_id);
    const auto partitions = arena.array<Told::Partition>(topic.partition_indexes.size());
    for (size_t p = 0; p < partitions.size(); ++p) {
      const int32_t index = topic.partition_indexes[p];
      if (!topic.topic_id.is_zero() && image == nullptr) {
        tell_none(index, partitions[p], ErrorCode::unknown_topic_id);
      } else {
        const std::string_view name = image == nullptr ? topic.name.view() : image->name;
        tell({group, name, PartitionIndex(index)}, require_stable, partitions[p]);
      }
    }
    topics[t].name = topic.name;
    topics[t].topic_id = topic.topic_id;
    topics[t].partitions = partitions;
  }
  told.topics = topics;
}

void CommittedOffsets::tell(const OffsetKeyView& key, bool require_stable, Told::Partition& told) const {
  // An open transaction may be about to replace the offset. Its end may also be written here and not be committed yet.
  if (require_stable && (hard_.unstable.find(key) != nullptr || hard_.unstable.find_committed(key) != nullptr)) {
    return tell_none(key.partition.value(), told, ErrorCode::unstable_offset_commit);
  }
  const CommittedOffset* committed = hard_.offsets.find_committed(key);
  if (committed == nullptr) return tell_none(key.partition.value(), told);
  told.partition_index = key.partition.value();
  told.committed_offset = committed->offset.value();
  told.committed_leader_epoch = committed->leader_epoch.value();
  told.metadata = std::string_view(committed->metadata);
}

void CommittedOffsets::tell_all(std::string_view group, bool require_stable, wire::Arena& arena,
                                Told::Group& told) const {
  std::vector<Told::Topic> topics;
  std::vector<Told::Partition> partitions;
  const auto end_topic = [&] {
    if (partitions.empty()) return;
    const auto kept = arena.array<Told::Partition>(partitions.size());
    std::copy(partitions.begin(), partitions.end(), kept.begin());
    topics.back().partitions = kept;
    partitions.clear();
  };
  const OffsetKeyView first(group, {}, PartitionIndex(INT32_MIN));
  hard_.offsets.for_each_committed_from(first, [&](const OffsetKey& key, const CommittedOffset&) {
    if (key.group != group) return false;
    if (topics.empty() || topics.back().name.view() != key.topic) {
      end_topic();
      topics.emplace_back().name = std::string_view(key.topic);
      const TopicImage* image = context_.image->find_topic(key.topic);
      if (image != nullptr) topics.back().topic_id = image->id;
    }
    tell(key, require_stable, partitions.emplace_back());
    return true;
  });
  end_topic();
  const auto kept = arena.array<Told::Topic>(topics.size());
  std::copy(topics.begin(), topics.end(), kept.begin());
  told.topics = kept;
}

}  // namespace ottla
