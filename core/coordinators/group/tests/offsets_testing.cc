// The fixture's requests about offsets.
#include "core/coordinators/group/tests/request_testing.h"

namespace ottla::group_testing {

ExchangePtr GroupFixture::commit_offset(const Member& member, const std::string& topic, int32_t partition,
                                        int64_t offset, wire::Version version, const std::string& metadata) {
  wire::OffsetCommitRequest::Partition requested;
  requested.partition_index = partition;
  requested.committed_offset = offset;
  requested.committed_metadata = wire::String(std::string_view(metadata));
  wire::OffsetCommitRequest::Topic of;
  of.name = std::string_view(topic);
  of.partitions = std::span(&requested, 1);
  wire::OffsetCommitRequest made;
  made.group_id = std::string_view(member.group);
  made.member_id = std::string_view(member.id);
  made.generation_id_or_member_epoch = member.generation;
  made.group_instance_id = nullable(member.instance);
  made.topics = std::span(&of, 1);
  DecodedRequest<wire::OffsetCommitRequest> sent(made, version);
  groups().commit_offsets(*sent.request, sent.reply());
  return sent.exchange;
}

ExchangePtr GroupFixture::commit_in_transaction(int64_t producer, const Member& member, const std::string& topic,
                                                int32_t partition, int64_t offset) {
  wire::TxnOffsetCommitRequest::Partition requested;
  requested.partition_index = partition;
  requested.committed_offset = offset;
  wire::TxnOffsetCommitRequest::Topic of;
  of.name = std::string_view(topic);
  of.partitions = std::span(&requested, 1);
  wire::TxnOffsetCommitRequest made;
  made.transactional_id = "t";
  made.group_id = std::string_view(member.group);
  made.producer_id = producer;
  made.member_id = std::string_view(member.id);
  made.generation_id_or_member_epoch = member.generation;
  made.topics = std::span(&of, 1);
  DecodedRequest<wire::TxnOffsetCommitRequest> sent(made, 3);
  groups().commit_offsets(*sent.request, sent.reply());
  return sent.exchange;
}

bool GroupFixture::accepts_commits(const Member& member, const std::string& topic, int32_t partition) {
  const ExchangePtr plain = commit_offset(member, topic, partition, 1);
  const ExchangePtr staged = commit_in_transaction(1, member, topic, partition, 1);
  commit();
  const auto error = [](const auto& response) { return error_from_wire(response.topics[0].partitions[0].error_code); };
  const std::pair errors(error(plain->read<wire::OffsetCommitResponse>()),
                         error(staged->read<wire::TxnOffsetCommitResponse>()));
  if (errors == std::pair(ErrorCode::none, ErrorCode::none)) return true;
  EXPECT_EQ(errors, std::pair(ErrorCode::stale_member_epoch, ErrorCode::illegal_generation));
  return false;
}

std::optional<int64_t> GroupFixture::fetch_offset(const std::string& group, const std::string& topic, int32_t partition,
                                                  bool require_stable) {
  wire::OffsetFetchRequest::Topic of;
  of.name = std::string_view(topic);
  of.partition_indexes = std::span(&partition, 1);
  wire::OffsetFetchRequest::Group sent;
  sent.group_id = std::string_view(group);
  sent.topics = wire::Array<wire::OffsetFetchRequest::Topic>(std::span(&of, 1));
  wire::Arena arena;
  wire::OffsetFetchResponse::Group response;
  groups().fetch_offsets(sent, require_stable, arena, response);
  const auto& result = response.topics[0].partitions[0];
  if (error_from_wire(result.error_code) == ErrorCode::unstable_offset_commit) return kUnstable;
  EXPECT_EQ(result.error_code, 0);
  if (result.committed_offset == -1) return std::nullopt;
  return result.committed_offset;
}

ExchangePtr GroupFixture::delete_offset(const std::string& group, const std::string& topic, int32_t partition) {
  wire::OffsetDeleteRequest::Partition requested;
  requested.partition_index = partition;
  wire::OffsetDeleteRequest::Topic of;
  of.name = std::string_view(topic);
  of.partitions = std::span(&requested, 1);
  wire::OffsetDeleteRequest made;
  made.group_id = std::string_view(group);
  made.topics = std::span(&of, 1);
  DecodedRequest<wire::OffsetDeleteRequest> sent(made, 0);
  groups().delete_offsets(*sent.request, sent.reply());
  commit();
  return sent.exchange;
}

}  // namespace ottla::group_testing
