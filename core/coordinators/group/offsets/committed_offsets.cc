#include "core/coordinators/group/offsets/committed_offsets.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "core/coordinators/group/offsets/offset_commit_response.h"
#include "core/coordinators/group/state/group_records.h"

namespace ottla {

void CommittedOffsets::commit(const wire::OffsetCommitRequest& request, ErrorCode validation_error, Timestamp wall,
                              GroupReplyPtr reply) {
  std::optional<Timestamp> expires_at;
  if (request.retention_time_ms != -1) expires_at = wall + Duration::from_ms(request.retention_time_ms);
  commit<wire::OffsetCommitRequest, wire::OffsetCommitResponse>(request, validation_error, {}, expires_at, wall,
                                                                std::move(reply));
}

void CommittedOffsets::commit(const wire::TxnOffsetCommitRequest& request, ErrorCode validation_error, Timestamp wall,
                              GroupReplyPtr reply) {
  const ProducerIdAndEpoch transaction{ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch)};
  commit<wire::TxnOffsetCommitRequest, wire::TxnOffsetCommitResponse>(request, validation_error, transaction,
                                                                      std::nullopt, wall, std::move(reply));
}

template <class Request, class Response>
void CommittedOffsets::commit(const Request& request, ErrorCode validation_error, const ProducerIdAndEpoch& transaction,
                              std::optional<Timestamp> expires_at, Timestamp wall, GroupReplyPtr reply) {
  constexpr int64_t kNow = -1;
  CoordinatorRecords records;
  std::vector<ErrorCode> errors;  // one for each partition, in the order of the request
  for (const auto& topic : request.topics) {
    const TopicImage* image = find_committed_topic(*context_.image, topic);
    const std::string_view name = image == nullptr ? topic.name.view() : std::string_view(image->name);
    const bool is_authorized = name.empty() || reply->is_topic_authorized(GroupReply::TopicUse::offsets, name);
    for (const auto& partition : topic.partitions) {
      const PartitionIndex index(partition.partition_index);
      const std::string_view metadata = partition.committed_metadata.or_empty().view();
      ErrorCode& error = errors.emplace_back(validation_error);
      if (error != ErrorCode::none) continue;
      if (!is_authorized) {
        error = ErrorCode::topic_authorization_failed;
        continue;
      }
      if (image == nullptr || image->find(index) == nullptr) {
        const bool by_id = image == nullptr && !topic.topic_id.is_zero();
        error = by_id ? ErrorCode::unknown_topic_id : ErrorCode::unknown_topic_or_partition;
        continue;
      }
      if (metadata.size() > context_.settings.offset_metadata_size_max) {
        error = ErrorCode::offset_metadata_too_large;
        continue;
      }
      CommittedOffset offset{.offset = Offset(partition.committed_offset),
                             .leader_epoch = LeaderEpoch(partition.committed_leader_epoch),
                             .metadata = std::string(metadata),
                             .committed_at = wall,
                             .expires_at = expires_at,
                             .written_at = Offset()};
      if constexpr (requires { partition.commit_timestamp; }) {
        if (partition.commit_timestamp != kNow) offset.committed_at = Timestamp::from_ms(partition.commit_timestamp);
      }
      const OffsetKeyView key(request.group_id.view(), image->name, index);
      const bool is_deletion = offset.leader_epoch.value() == wire::kCopiedOffsetEpoch && offset.offset == Offset(-1);
      is_deletion ? add_offset_tombstone(records, key) : add_offset(records, key, offset);
    }
  }
  const bool exists = request.generation_id_or_member_epoch >= 0 || has(request.group_id.view());
  records.admission = {exists ? StateGrowth::progress : StateGrowth::creation, reply.get(),
                       ErrorCode::invalid_commit_offset_size};
  context_.spend(records.size());
  const ErrorCode written =
      client_error_of_write(writer_.write(records, transaction), ErrorCode::invalid_commit_offset_size);
  const auto response = make_offset_commit_response<Response>(
      reply->arena(), request, [&](size_t at) { return errors[at] == ErrorCode::none ? written : errors[at]; });
  respond_with(response, writer_, std::move(reply));
}

// --- OffsetFetch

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
  if (!request.topics) return fetch_all(group, require_stable, request.ottla_marks_copies, arena, out);
  // A lookup compares the group's id many times. So a request gets no more of them than the group has offsets.
  size_t count = 0;
  for (const auto& topic : *request.topics) count += topic.partition_indexes.size();
  const KnownPartitions known = known_partitions(group, count);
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
        if (known && !std::ranges::binary_search(*known, std::pair(name, index))) {
          fill_no_offset(index, partitions[p]);
        } else {
          fetch_partition({group, name, PartitionIndex(index)}, require_stable, request.ottla_marks_copies,
                          partitions[p]);
        }
      }
    }
    topics[t].name = topic.name;
    topics[t].topic_id = topic.topic_id;
    topics[t].partitions = partitions;
  }
  out.topics = topics;
}

CommittedOffsets::KnownPartitions CommittedOffsets::known_partitions(std::string_view group, size_t count_max) const {
  KnownPartitions known(std::in_place);
  const auto add = [&](const OffsetKey& key, const auto&) {
    if (key.group != group) return false;
    known->emplace_back(key.topic, key.partition.value());
    return known->size() < count_max;
  };
  const OffsetKeyView first(group, {}, PartitionIndex(INT32_MIN));
  hard_state_.offsets.for_each_committed_from(first, add);
  hard_state_.unstable.for_each_committed_from(first, add);
  hard_state_.unstable.for_each_from(first, add);
  if (known->size() >= count_max) return std::nullopt;
  std::ranges::sort(*known);
  return known;
}

void CommittedOffsets::fetch_partition(const OffsetKeyView& key, bool require_stable, bool marks_copies,
                                       wire::OffsetFetchResponse::Partition& out) const {
  // An open transaction may be about to replace the offset. Its marker may also be written here and not be committed
  // yet.
  if (require_stable &&
      (hard_state_.unstable.find(key) != nullptr || hard_state_.unstable.find_committed(key) != nullptr)) {
    return fill_no_offset(key.partition.value(), out, ErrorCode::unstable_offset_commit);
  }
  const CommittedOffset* committed = hard_state_.offsets.find_committed(key);
  if (committed == nullptr) return fill_no_offset(key.partition.value(), out);
  out.partition_index = key.partition.value();
  out.committed_offset = committed->offset.value();
  if (marks_copies || committed->leader_epoch.value() != wire::kCopiedOffsetEpoch)
    out.committed_leader_epoch = committed->leader_epoch.value();
  out.metadata = std::string_view(committed->metadata);
}

void CommittedOffsets::fetch_all(std::string_view group, bool require_stable, bool marks_copies, wire::Arena& arena,
                                 wire::OffsetFetchResponse::Group& out) const {
  std::vector<wire::OffsetFetchResponse::Topic> topics;
  std::vector<wire::OffsetFetchResponse::Partition> partitions;
  const auto end_topic = [&] {
    if (partitions.empty()) return;
    topics.back().partitions = arena.copy_array(partitions);
    partitions.clear();
  };
  std::set<OffsetKeyView, OffsetKeyLess> keys;
  const auto add = [&](const OffsetKey& key, const auto&) {
    if (key.group == group) keys.emplace_hint(keys.end(), key);
    return key.group == group;
  };
  const OffsetKeyView first(group, {}, PartitionIndex(INT32_MIN));
  hard_state_.offsets.for_each_committed_from(first, add);
  // A transaction may bring a partition's first offset.
  if (require_stable) hard_state_.unstable.for_each_committed_from(first, add);
  for (const OffsetKeyView& key : keys) {
    if (topics.empty() || topics.back().name.view() != key.topic) {
      end_topic();
      topics.emplace_back().name = key.topic;
      const TopicImage* image = context_.image->find_topic(key.topic);
      if (image != nullptr) topics.back().topic_id = image->id;
    }
    fetch_partition(key, require_stable, marks_copies, partitions.emplace_back());
  }
  end_topic();
  out.topics = arena.copy_array(topics);
}

// --- Deletion: by OffsetDelete, by expiration, with the topic or with the group

void CommittedOffsets::remove(const wire::OffsetDeleteRequest& request, ErrorCode validation_error,
                              const OffsetUsage& use, GroupReplyPtr reply) {
  using Response = wire::OffsetDeleteResponse;
  Response response;
  response.error_code = static_cast<int16_t>(validation_error);
  if (validation_error != ErrorCode::none) return respond_with(response, writer_, std::move(reply));
  wire::Arena& arena = reply->arena();
  CoordinatorRecords records;
  // What the request repeats is looked up once.
  std::map<TopicId, bool> subscribed;
  std::set<AssignedPartition> named;
  const auto topics = arena.array<Response::Topic>(request.topics.size());
  for (size_t t = 0; t < topics.size(); ++t) {
    const auto& topic = request.topics[t];
    const TopicImage* image = context_.image->find_topic(topic.name.view());
    if (image != nullptr && !subscribed.contains(image->id)) subscribed[image->id] = use.is_subscribed_to(image->name);
    const bool is_authorized = reply->is_topic_authorized(GroupReply::TopicUse::offsets, topic.name.view());
    const auto partitions = arena.array<Response::Partition>(topic.partitions.size());
    for (size_t p = 0; p < partitions.size(); ++p) {
      const PartitionIndex index(topic.partitions[p].partition_index);
      ErrorCode error = ErrorCode::none;
      if (!is_authorized) {
        error = ErrorCode::topic_authorization_failed;
      } else if (image == nullptr || image->find(index) == nullptr) {
        error = ErrorCode::unknown_topic_or_partition;
      } else if (subscribed[image->id]) {
        error = ErrorCode::group_subscribed_to_topic;
      } else if (const OffsetKeyView key(request.group_id.view(), topic.name.view(), index);
                 named.insert({image->id, index}).second &&
                 (hard_state_.offsets.find(key) != nullptr || hard_state_.unstable.find(key) != nullptr)) {
        add_offset_tombstone(records, key);
      }
      partitions[p].partition_index = index.value();
      partitions[p].error_code = static_cast<int16_t>(error);
    }
    topics[t].name = topic.name;
    topics[t].partitions = partitions;
  }
  response.topics = topics;
  if (const ErrorCode error = writer_.write(records); error != ErrorCode::none) {
    response = Response();
    response.error_code = static_cast<int16_t>(client_error_of_write(error));
  }
  respond_with(response, writer_, std::move(reply));
}

// Kafka's rule. An offset in a subscribed topic does not expire. The age of any other counts from the moment when the
// group became empty, or from the commit where the group never had members or still has some.
bool CommittedOffsets::expire(OffsetKey& from, const OffsetUsage& use, Timestamp wall) {
  constexpr size_t kOffsetsPerStep = 500;
  const OffsetKey first = std::exchange(from, first_key_after(from.group));
  const std::string& group = first.group;
  if (!use.may_expire) return true;
  std::vector<OffsetKey> keys_to_delete;
  size_t count = 0;
  hard_state_.offsets.for_each_from(first, [&](const OffsetKey& key, const CommittedOffset& committed) {
    if (key.group != group) return false;
    if (count == kOffsetsPerStep) {
      from = key;
      return false;
    }
    ++count;
    const Timestamp since = use.empty_since != Timestamp::none() ? use.empty_since : committed.committed_at;
    const auto age = [&](Timestamp stamped) { return writer_.age_of(stamped, wall); };
    const bool is_expired = committed.expires_at
                                ? age(committed.committed_at) >= *committed.expires_at - committed.committed_at
                                : age(since) >= context_.settings.offset_retention;
    if (is_expired && !use.is_subscribed_to(key.topic) && hard_state_.unstable.find(key) == nullptr)
      keys_to_delete.push_back(key);
    return true;
  });
  writer_.budget().spend(static_cast<int64_t>(count / 4 + 2 * keys_to_delete.size()));
  if (keys_to_delete.empty()) return true;
  context_.sink->debug("removing expired offsets", {{"group", group}, {"count", keys_to_delete.size()}});
  return remove_all(keys_to_delete);
}

bool CommittedOffsets::remove_all(const std::vector<OffsetKey>& keys_to_delete) {
  constexpr size_t kTombstonesPerBatch = 500;  // tombstones that are written together
  context_.spend(2 * keys_to_delete.size());
  CoordinatorRecords records;
  for (size_t i = 0; i < keys_to_delete.size(); ++i) {
    add_offset_tombstone(records, keys_to_delete[i]);
    if (records.size() < kTombstonesPerBatch && !records.is_large() && i + 1 < keys_to_delete.size()) continue;
    if (writer_.write(records) != ErrorCode::none) return false;
    records.clear();
  }
  return true;
}

}  // namespace ottla
