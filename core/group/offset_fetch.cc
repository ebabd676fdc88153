// OffsetFetch: what a group has committed and cannot be lost.
#include <algorithm>

#include "core/group/committed_offsets.h"

namespace ottla {
namespace {

void fill_no_offset(int32_t partition, wire::OffsetFetchResponse::Partition& out, ErrorCode error = ErrorCode::none) {
  out.partition_index = partition;
  out.committed_offset = -1;
  out.error_code = static_cast<int16_t>(error);
}

}  // namespace

void CommittedOffsets::fetch(const wire::OffsetFetchRequest::Group& request, bool require_stable, wire::Arena& arena,
                             wire::OffsetFetchResponse::Group& out) const {
  const std::string_view group = request.group_id.view();
  if (!request.topics) return fetch_all(group, require_stable, arena, out);
  const auto topics = arena.array<wire::OffsetFetchResponse::Topic>(request.topics->size());
  for (size_t t = 0; t < topics.size(); ++t) {
    const auto& topic = (*request.topics)[t];
    const TopicImage* image = topic.topic_id.is_zero() ? nullptr : context_.image->find_topic(topic.topic_id);
    const auto partitions = arena.array<wire::OffsetFetchResponse::Partition>(topic.partition_indexes.size());
    for (size_t p = 0; p < partitions.size(); ++p) {
      const int32_t index = topic.partition_indexes[p];
      if (!topic.topic_id.is_zero() && image == nullptr) {
        fill_no_offset(index, partitions[p], ErrorCode::unknown_topic_id);
      } else {
        const std::string_view name = image == nullptr ? topic.name.view() : image->name;
        fetch_partition({group, name, PartitionIndex(index)}, require_stable, partitions[p]);
      }
    }
    topics[t].name = topic.name;
    topics[t].topic_id = topic.topic_id;
    topics[t].partitions = partitions;
  }
  out.topics = topics;
}

void CommittedOffsets::fetch_partition(const OffsetKeyView& key, bool require_stable,
                                       wire::OffsetFetchResponse::Partition& out) const {
  // An open transaction may be about to replace the offset. Its end may also be written here and not be committed yet.
  if (require_stable && (hard_.unstable.find(key) != nullptr || hard_.unstable.find_committed(key) != nullptr)) {
    return fill_no_offset(key.partition.value(), out, ErrorCode::unstable_offset_commit);
  }
  const CommittedOffset* committed = hard_.offsets.find_committed(key);
  if (committed == nullptr) return fill_no_offset(key.partition.value(), out);
  out.partition_index = key.partition.value();
  out.committed_offset = committed->offset.value();
  out.committed_leader_epoch = committed->leader_epoch.value();
  out.metadata = std::string_view(committed->metadata);
}

void CommittedOffsets::fetch_all(std::string_view group, bool require_stable, wire::Arena& arena,
                                 wire::OffsetFetchResponse::Group& out) const {
  std::vector<wire::OffsetFetchResponse::Topic> topics;
  std::vector<wire::OffsetFetchResponse::Partition> partitions;
  const auto end_topic = [&] {
    if (partitions.empty()) return;
    const auto kept = arena.array<wire::OffsetFetchResponse::Partition>(partitions.size());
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
    fetch_partition(key, require_stable, partitions.emplace_back());
    return true;
  });
  end_topic();
  const auto kept = arena.array<wire::OffsetFetchResponse::Topic>(topics.size());
  std::copy(topics.begin(), topics.end(), kept.begin());
  out.topics = kept;
}

}  // namespace ottla
