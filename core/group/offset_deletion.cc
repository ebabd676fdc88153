// Offsets that go: on request, with age, with their topic, with their group.
#include <algorithm>

#include "core/group/committed_offsets.h"
#include "core/group/group_records.h"

namespace ottla {

void CommittedOffsets::remove(const wire::OffsetDeleteRequest& request, ErrorCode refused, const OffsetUse& use,
                              GroupReplyPtr reply) {
  using Response = wire::OffsetDeleteResponse;
  Response response;
  response.error_code = static_cast<int16_t>(refused);
  if (refused != ErrorCode::none) return respond_with(response, journal_, std::move(reply));
  wire::Arena& arena = reply->arena();
  CoordinatorRecords records;
  const auto topics = arena.array<Response::Topic>(request.topics.size());
  for (size_t t = 0; t < topics.size(); ++t) {
    const auto& topic = request.topics[t];
    const TopicImage* image = context_.image->find_topic(topic.name.view());
    const bool is_read = use.reads(topic.name.view());
    const bool may_read = reply->is_topic_authorized(GroupReply::TopicUse::offsets, topic.name.view());
    const auto partitions = arena.array<Response::Partition>(topic.partitions.size());
    for (size_t p = 0; p < partitions.size(); ++p) {
      const PartitionIndex index(topic.partitions[p].partition_index);
      ErrorCode error = ErrorCode::none;
      if (!may_read) {
        error = ErrorCode::topic_authorization_failed;
      } else if (image == nullptr || image->find(index) == nullptr) {
        error = ErrorCode::unknown_topic_or_partition;
      } else if (is_read) {
        error = ErrorCode::group_subscribed_to_topic;
      } else if (const OffsetKeyView key(request.group_id.view(), topic.name.view(), index);
                 hard_.offsets.find(key) != nullptr || hard_.unstable.find(key) != nullptr) {
        add_offset_tombstone(records, key);
      }
      partitions[p].partition_index = index.value();
      partitions[p].error_code = static_cast<int16_t>(error);
    }
    topics[t].name = topic.name;
    topics[t].partitions = partitions;
  }
  response.topics = topics;
  if (const ErrorCode error = journal_.write(records); error != ErrorCode::none) {
    response = Response();
    response.error_code = static_cast<int16_t>(client_error_of_write(error));
  }
  respond_with(response, journal_, std::move(reply));
}

bool CommittedOffsets::remove_topics(const std::set<std::string, std::less<>>& topics) {
  std::vector<OffsetKey> gone = hard_.offset_keys(std::nullopt);
  std::erase_if(gone, [&](const OffsetKey& key) { return !topics.contains(key.topic); });
  return remove_all(gone);
}

// Kafka's rule. An offset in a topic that a member reads does not expire. The age of any other counts from the moment
// when the group lost its last member, or from the commit where the group never had members or still has some.
bool CommittedOffsets::expire(std::string_view group, const OffsetUse& use, Timestamp wall) {
  if (!use.may_expire) return true;
  std::vector<OffsetKey> gone;
  const OffsetKeyView first(group, {}, PartitionIndex(INT32_MIN));
  hard_.offsets.for_each_from(first, [&](const OffsetKey& key, const CommittedOffset& committed) {
    if (key.group != group) return false;
    const Timestamp from = use.empty_since != Timestamp::none() ? use.empty_since : committed.committed_at;
    const bool is_old =
        committed.expires_at ? wall >= *committed.expires_at : wall - from >= context_.settings.offset_retention;
    if (is_old && !use.reads(key.topic) && hard_.unstable.find(key) == nullptr) gone.push_back(key);
    return true;
  });
  if (gone.empty()) return true;
  context_.sink->debug("removes expired offsets", {{"group", group}, {"count", gone.size()}});
  return remove_all(gone);
}

bool CommittedOffsets::remove_all(const std::vector<OffsetKey>& gone) {
  constexpr size_t kPartSize = 500;  // tombstones that are written together
  CoordinatorRecords records;
  for (size_t i = 0; i < gone.size(); ++i) {
    add_offset_tombstone(records, gone[i]);
    if (records.size() < kPartSize && i + 1 < gone.size()) continue;
    if (journal_.write(records) != ErrorCode::none) return false;
    records.clear();
  }
  return true;
}

}  // namespace ottla
