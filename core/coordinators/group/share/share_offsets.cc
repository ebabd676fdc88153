#include "core/coordinators/group/share/share_offsets.h"

#include <array>
#include <set>
#include <vector>

#include "core/foundation/base/endian.h"
#include "core/foundation/model/limits/protocol.h"

namespace ottla {

// The records of one operation. They are written atomically, unless they need more than one batch.
class ShareOffsets::Write {
 public:
  explicit Write(CoordinatorWriter& writer) : writer_(writer) {}

  // For one more record. The call may change the hard state.
  CoordinatorRecords& records() {
    // This size is enough for a tombstone, or for a state without ranges.
    constexpr size_t kRecordSizeMax = 512;
    if (records_.size() >= limits::kMaxMessageBytesDefault / kRecordSizeMax) (void)finish();
    return records_;
  }
  // Nothing is written after the first error.
  ErrorCode finish() {
    if (error_ == ErrorCode::none) error_ = writer_.write(records_);
    records_.clear();
    return error_;
  }
  template <class Response>
  void finish(const Response& response, GroupReplyPtr reply) {
    if (finish() != ErrorCode::none) return reply->refuse(client_error_of_write(error_));
    respond_with(response, writer_, std::move(reply));
  }

 private:
  CoordinatorWriter& writer_;
  CoordinatorRecords records_;
  ErrorCode error_ = ErrorCode::none;
};

const StoredShareState* ShareOffsets::find(std::string_view group, const TopicId& topic, int32_t partition) const {
  return hard_state_.partitions.find(SharePartitionKeyView(group, topic, PartitionIndex(partition)));
}

// --- Loads and saves

// The token is random, because a counter would repeat itself after a deletion or a loss of the log's end.
Result<StoredShareState, ErrorCode> ShareOffsets::load(const SharePartitionKey& key, LeaderEpoch leader_epoch) {
  const StoredShareState* stored = hard_state_.partitions.find(key);
  if (stored == nullptr) return Failure(ErrorCode::unknown_topic_or_partition);
  std::array<uint8_t, sizeof(uint64_t)> random;
  context_.entropy->fill(random);
  auto loaded = state_after_load(*stored, leader_epoch, ShareToken(load_be<uint64_t>(random.data()) | 1));
  if (const ErrorCode error = store(key, loaded); error != ErrorCode::none) return Failure(error);
  return loaded;
}

ErrorCode ShareOffsets::save(const SharePartitionKey& key, ShareToken token, int64_t sequence,
                             std::string_view snapshot) {
  const StoredShareState* stored = hard_state_.partitions.find(key);
  if (stored == nullptr) return ErrorCode::fenced_state_epoch;
  return store(key, state_after_save(*stored, token, sequence, snapshot));
}

ErrorCode ShareOffsets::store(const SharePartitionKey& key, const Result<StoredShareState, ErrorCode>& state) {
  if (!state.ok()) return state.error();
  records_.clear();
  add_share_partition(records_, key, *state);
  return writer_.write(records_);
}

// A partition that was added to a known topic starts at 0, or `latest` would skip its first records. Partition 0 is
// written last, so a topic counts as known only when a write of several batches has been completed.
ErrorCode ShareOffsets::initialize(std::string_view group, const TopicImage& topic) {
  const auto count = static_cast<int32_t>(topic.partitions.size());
  const bool is_known = find(group, topic.id, 0) != nullptr;
  if (is_known && find(group, topic.id, count - 1) != nullptr) return ErrorCode::none;
  const StoredShareState initial = state_after_reset({}, is_known ? Offset(0) : ShareSnapshot::kUnsettled);
  Write write(writer_);
  for (int32_t i = 1; i <= count; ++i) {
    if (find(group, topic.id, i % count) != nullptr) continue;
    add_share_partition(write.records(), {group, topic.id, PartitionIndex(i % count)}, initial);
  }
  return write.finish();
}

// --- Resets and deletions

Result<const TopicImage*, ErrorCode> ShareOffsets::find_topic(std::string_view name, const GroupReply& client) const {
  if (!client.is_topic_authorized(GroupReply::TopicUse::offsets, name))
    return Failure(ErrorCode::topic_authorization_failed);
  const TopicImage* topic = context_.image->find_topic(name);
  if (topic == nullptr) return Failure(ErrorCode::unknown_topic_or_partition);
  return topic;
}

void ShareOffsets::alter(const wire::AlterShareGroupOffsetsRequest& request, GroupReplyPtr reply) {
  using Response = wire::AlterShareGroupOffsetsResponse;
  const std::string_view group = request.group_id.view();
  const auto topics = reply->arena().array<Response::Topic>(request.topics.size());
  Write write(writer_);
  for (size_t t = 0; t < topics.size(); ++t) {
    const auto& [name, requested, mirror_source] = request.topics[t];
    const auto topic = find_topic(name.view(), *reply);
    const ErrorCode write_error = topic.ok() ? initialize(group, **topic) : ErrorCode::none;
    if (write_error != ErrorCode::none) return reply->refuse(client_error_of_write(write_error));
    const auto partitions = reply->arena().array<Response::Partition>(requested.size());
    for (size_t p = 0; p < partitions.size(); ++p) {
      const auto& [index, start] = requested[p];
      const ErrorCode error = topic.ok() ? reset(write, group, **topic, index, Offset(start)) : topic.error();
      partitions[p].partition_index = index;
      partitions[p].error_code = static_cast<int16_t>(error);
      if (error == ErrorCode::invalid_request)
        partitions[p].error_message =
            wire::String("StartOffset must be at least 0, or -1 for share.auto.offset.reset.");
    }
    topics[t] = {name, topic.ok() ? (*topic)->id : TopicId(), partitions};
  }
  Response response;
  response.responses = topics;
  write.finish(response, std::move(reply));
}

ErrorCode ShareOffsets::reset(Write& write, std::string_view group, const TopicImage& topic, int32_t partition,
                              Offset next) const {
  const StoredShareState* stored = find(group, topic.id, partition);
  if (stored == nullptr) return ErrorCode::unknown_topic_or_partition;
  if (next < ShareSnapshot::kUnsettled) return ErrorCode::invalid_request;
  const StoredShareState state = state_after_reset(*stored, next);
  add_share_partition(write.records(), {group, topic.id, PartitionIndex(partition)}, state);
  return ErrorCode::none;
}

void ShareOffsets::remove(const wire::DeleteShareGroupOffsetsRequest& request, GroupReplyPtr reply) {
  using Response = wire::DeleteShareGroupOffsetsResponse;
  std::vector<Response::Topic> results;
  std::set<std::string_view> named;
  Write write(writer_);
  for (const auto& [name] : request.topics) {
    if (!named.insert(name.view()).second) continue;
    Response::Topic& result = results.emplace_back();
    result.topic_name = name;
    const auto topic = find_topic(name.view(), *reply);
    if (!topic.ok()) {
      result.error_code = static_cast<int16_t>(topic.error());
      continue;
    }
    result.topic_id = (*topic)->id;
    if (remove_topic(write, request.group_id.view(), result.topic_id) > 0) continue;
    result.error_code = static_cast<int16_t>(ErrorCode::unknown_topic_or_partition);
    result.error_message = wire::String("The group has no offsets in this topic.");
  }
  Response response;
  response.responses = results;
  write.finish(response, std::move(reply));
}

size_t ShareOffsets::remove_topic(Write& write, std::string_view group, const TopicId& topic) const {
  const std::vector<PartitionIndex> partitions = hard_state_.partitions_of(group, topic);
  for (const PartitionIndex index : partitions) add_share_partition_tombstone(write.records(), {group, topic, index});
  return partitions.size();
}

ErrorCode ShareOffsets::remove_group(std::string_view group) {
  Write write(writer_);
  for (const TopicId& topic : hard_state_.topics_of(group)) remove_topic(write, group, topic);
  return write.finish();
}

// --- Deleted topics

void ShareOffsets::schedule_cleanup(Instant start) {
  cleanup_at_ = hard_state_.partitions.empty() ? Instant::never() : start;
  cleanup_from_ = {};
}

// A topic that the image lacks was deleted. It cannot be a new one: this node's image contains its election, so it is
// newer than that of any earlier coordinator.
void ShareOffsets::tick(Instant now) {
  while (now >= cleanup_at_ && writer_.budget().has_left()) {
    const SharePartitionKey* next = hard_state_.first_partition_from(cleanup_from_);
    if (next == nullptr) {
      cleanup_at_ = Instant::never();
      return;
    }
    cleanup_from_ = {next->group, next->topic, PartitionIndex(INT32_MAX)};
    writer_.budget().spend(1);
    if (context_.image->find_topic(cleanup_from_.topic) != nullptr) continue;
    Write write(writer_);
    writer_.budget().spend(static_cast<int64_t>(remove_topic(write, cleanup_from_.group, cleanup_from_.topic)));
    (void)write.finish();  // a rollback schedules another cleanup
  }
}

}  // namespace ottla
