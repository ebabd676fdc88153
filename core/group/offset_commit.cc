// OffsetCommit and TxnOffsetCommit: a group says how far it has read.
#include "core/group/committed_offsets.h"
#include "core/group/group_records.h"
#include "core/group/offsets_answer.h"

namespace ottla {
namespace {

template <class Topic>
const TopicImage* find_topic(const MetadataImage& image, const Topic& request) {
  return request.topic_id.is_zero() ? image.find_topic(request.name.view()) : image.find_topic(request.topic_id);
}

}  // namespace

void CommittedOffsets::commit(const wire::OffsetCommitRequest& request, ErrorCode refused, Timestamp wall,
                              GroupReplyPtr reply) {
  std::optional<Timestamp> expires_at;
  if (request.retention_time_ms != -1) expires_at = wall + Duration::from_ms(request.retention_time_ms);
  commit<wire::OffsetCommitRequest, wire::OffsetCommitResponse>(request, refused, {}, expires_at, wall,
                                                                std::move(reply));
}

void CommittedOffsets::commit(const wire::TxnOffsetCommitRequest& request, ErrorCode refused, Timestamp wall,
                              GroupReplyPtr reply) {
  const ProducerIdAndEpoch transaction{ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch)};
  commit<wire::TxnOffsetCommitRequest, wire::TxnOffsetCommitResponse>(request, refused, transaction, std::nullopt, wall,
                                                                      std::move(reply));
}

template <class Request, class Response>
void CommittedOffsets::commit(const Request& request, ErrorCode refused, const ProducerIdAndEpoch& transaction,
                              std::optional<Timestamp> expires_at, Timestamp wall, GroupReplyPtr reply) {
  constexpr int64_t kNow = -1;
  CoordinatorRecords records;
  std::vector<ErrorCode> errors;  // one for each partition, in the order of the request
  for (const auto& topic : request.topics) {
    const TopicImage* image = find_topic(*context_.image, topic);
    const std::string_view name = image == nullptr ? topic.name.view() : std::string_view(image->name);
    const bool may_read = name.empty() || reply->is_topic_authorized(GroupReply::TopicUse::offsets, name);
    for (const auto& partition : topic.partitions) {
      const PartitionIndex index(partition.partition_index);
      const std::string_view metadata = partition.committed_metadata.or_empty().view();
      ErrorCode& error = errors.emplace_back(refused);
      if (error != ErrorCode::none) continue;
      if (!may_read) {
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
      add_offset(records, {request.group_id.view(), image->name, index}, offset);
    }
  }
  const ErrorCode written =
      client_error_of_write(journal_.write(records, transaction), ErrorCode::invalid_commit_offset_size);
  const auto response = make_offset_commit_response<Response>(
      reply->arena(), request, [&](size_t at) { return errors[at] == ErrorCode::none ? written : errors[at]; });
  respond_with(response, journal_, std::move(reply));
}

}  // namespace ottla
