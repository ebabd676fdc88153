#include "core/coordinators/group/tests/group_testing.h"

#include <gtest/gtest.h>
#include <algorithm>

#include "core/coordinators/group/tests/request_testing.h"
#include "core/protocol/record/control_records.h"
#include "core/protocol/wire/internal_records.h"
#include "core/protocol/wire/records/consumer_protocol.h"

namespace ottla::group_testing {

GroupFixture::GroupFixture(uint64_t seed) : CoordinatorFixture(Duration::from_ms(100)), entropy(seed) {
  set_image(metadata_testing::cluster_of(2, 4));
  context.entropy = &entropy;
  context.sink = &sink;
  start("offsets-0");
}

void GroupFixture::set_image(ImagePtr image) {
  context.image = std::move(image);
  context.topics_changed = context.topics_changed + 1;
  context.created_after = context.topics_changed;  // nobody lists the new topics
}

std::unique_ptr<CoordinatorShard> GroupFixture::make(Timeline& timeline, CoordinatorWriter& writer) {
  return std::make_unique<GroupCoordinator>(context, timeline, writer);
}

void GroupFixture::expect_replay_matches_at_every_batch() {
  Timeline timeline;
  GroupState state(timeline);
  wire::Arena arena;
  DecompressionScratch scratch;
  const auto replay = [&](const BatchView& batch) {
    RecordIterator records(batch, scratch);
    RecordView record;
    while (records.next(record).value()) {
      ProducerIdAndEpoch of;
      if (batch.attributes().transactional()) of = {batch.producer_id(), batch.producer_epoch()};
      timeline.advance(record.offset());
      if (batch.attributes().control()) {
        const auto type = read_control_key(*record.key());
        if (of.producer != kNoProducer) state.replay_end_transaction_marker(of, *type == ControlRecordType::commit);
        continue;
      }
      EXPECT_TRUE(state.replay({record.offset(), record.timestamp(), *record.key(), record.value(), of}, arena));
    }
    timeline.commit(batch.next_offset());
  };
  compare_every_prefix(replay, [&](const std::string& live) { EXPECT_EQ(state.dump(), live); });
}

ExchangePtr GroupFixture::join(const JoinParams& params) {
  wire::JoinGroupRequest made;
  made.group_id = std::string_view(params.group);
  made.session_timeout_ms = params.session_ms;
  made.rebalance_timeout_ms = params.rebalance_ms;
  made.member_id = std::string_view(params.member);
  made.group_instance_id = nullable(params.instance);
  made.protocol_type = std::string_view(params.type);
  std::vector<wire::JoinGroupRequest::Protocol> protocols;
  for (const auto& [name, metadata] : params.protocols) {
    protocols.push_back({std::string_view(name), BytesView::of(metadata)});
  }
  made.protocols = protocols;
  DecodedRequest<wire::JoinGroupRequest> sent(made, params.version);
  groups().join(*sent.request, {"client", "10.0.0.1"}, sent.reply());
  commit();
  return sent.exchange;
}

ExchangePtr GroupFixture::join_new(JoinParams params) {
  const auto first = join(params);
  EXPECT_EQ(error_of(first), ErrorCode::member_id_required);
  params.member = std::string(first->read<wire::JoinGroupResponse>().member_id.view());
  return join(params);
}

ExchangePtr GroupFixture::sync(const Member& member,
                               const std::vector<std::pair<std::string, std::string>>& assignments) {
  wire::SyncGroupRequest made;
  made.group_id = std::string_view(member.group);
  made.generation_id = member.generation;
  made.member_id = std::string_view(member.id);
  made.group_instance_id = nullable(member.instance);
  std::vector<wire::SyncGroupRequest::Assignment> assigned;
  for (const auto& [id, assignment] : assignments) {
    assigned.push_back({std::string_view(id), BytesView::of(assignment)});
  }
  made.assignments = assigned;
  DecodedRequest<wire::SyncGroupRequest> sent(made, 5);
  groups().sync(*sent.request, sent.reply());
  commit();
  return sent.exchange;
}

ErrorCode GroupFixture::heartbeat(const Member& member) {
  wire::HeartbeatRequest made;
  made.group_id = std::string_view(member.group);
  made.generation_id = member.generation;
  made.member_id = std::string_view(member.id);
  made.group_instance_id = nullable(member.instance);
  DecodedRequest<wire::HeartbeatRequest> sent(made, 4);
  groups().heartbeat(*sent.request, sent.reply());
  commit();
  return error_from_wire(sent.exchange->read<wire::HeartbeatResponse>().error_code);
}

ExchangePtr GroupFixture::consumer_heartbeat(const ConsumerHeartbeat& fields) {
  using Made = wire::ConsumerGroupHeartbeatRequest;
  Made made;
  made.group_id = std::string_view(fields.group);
  made.member_id = std::string_view(fields.member);
  made.member_epoch = fields.epoch;
  made.instance_id = nullable(fields.instance);
  made.rebalance_timeout_ms = fields.topics || fields.pattern ? 60'000 : -1;
  made.server_assignor = nullable(fields.assignor);
  made.subscribed_topic_regex = nullable(fields.pattern);
  std::vector<wire::String> names;
  if (fields.topics) {
    names = std::vector<wire::String>(fields.topics->begin(), fields.topics->end());
    made.subscribed_topic_names = wire::Array<wire::String>(names);
  }
  std::vector<int32_t> indexes;
  std::vector<Made::TopicPartitions> topics;
  if (fields.owned) {
    indexes.reserve(fields.owned->size());
    topics.reserve(fields.owned->size());
    for (const AssignedPartition& partition : *fields.owned) {
      indexes.push_back(partition.partition.value());
      topics.push_back({partition.topic, std::span(&indexes.back(), 1)});
    }
    made.topic_partitions = wire::Array<Made::TopicPartitions>(topics);
  }
  DecodedRequest<Made> sent(made, 1);
  sent.exchange->denied_topic = denied_topic;
  groups().consumer_heartbeat(*sent.request, {"client", "10.0.0.1"}, sent.reply());
  commit();
  return sent.exchange;
}

ExchangePtr GroupFixture::leave(const std::string& group,
                                const std::vector<std::pair<std::string, std::optional<std::string>>>& members) {
  wire::LeaveGroupRequest made;
  made.group_id = std::string_view(group);
  std::vector<wire::LeaveGroupRequest::Member> leaving;
  for (const auto& [id, instance] : members) {
    auto& identity = leaving.emplace_back();
    identity.member_id = std::string_view(id);
    identity.group_instance_id = nullable(instance);
  }
  made.members = leaving;
  DecodedRequest<wire::LeaveGroupRequest> sent(made, 5);
  groups().leave(*sent.request, sent.reply());
  commit();
  return sent.exchange;
}

ErrorCode GroupFixture::delete_group(const std::string& group) {
  const auto exchange = std::make_shared<Exchange>();
  ReplyPtr reply = plain_reply(exchange);
  const ErrorCode error = groups().delete_group(group, reply);
  commit();
  if (error == ErrorCode::none) {
    EXPECT_EQ(exchange->response_count, 1);
  }
  return error;
}

ReplyPtr GroupFixture::plain_reply(const ExchangePtr& exchange) { return std::make_unique<TestReply>(exchange); }

std::string GroupFixture::state_of(const std::string& group) {
  wire::Arena arena;
  wire::DescribeGroupsResponse::Group response;
  groups().describe(group, 5, arena, response);
  return std::string(response.group_state.view());
}

std::vector<Member> GroupFixture::stable_group(size_t count, const JoinParams& params) {
  std::vector<ExchangePtr> joins;
  for (size_t i = 0; i < count; ++i) joins.push_back(join_new(params));
  advance_time(Duration::from_s(10));
  std::vector<Member> members;
  std::vector<std::pair<std::string, std::string>> assignments;
  for (const ExchangePtr& exchange : joins) {
    members.push_back(member_of(params, exchange));
    assignments.emplace_back(members.back().id, "part of " + members.back().id);
  }
  for (const Member& member : members) {
    const bool is_leader = joins[0]->response_count == 1 && groups().classic_group(params.group)->is_leader(member.id);
    sync(member, is_leader ? assignments : std::vector<std::pair<std::string, std::string>>());
  }
  std::stable_partition(members.begin(), members.end(), [&](const Member& member) {
    return groups().classic_group(params.group)->is_leader(member.id);
  });
  EXPECT_EQ(state_of(params.group), "Stable");
  return members;
}

std::string subscription_to(const std::vector<std::string>& topics) {
  return subscription_to(topics, {}, *MetadataImage::empty());
}

std::string subscription_to(const std::vector<std::string>& topics, const Partitions& owned,
                            const MetadataImage& image) {
  std::vector<wire::String> names(topics.begin(), topics.end());
  std::vector<int32_t> indexes;
  std::vector<wire::ConsumerProtocolSubscription::TopicPartitions> claims;
  indexes.reserve(owned.size());
  for (const AssignedPartition& partition : owned) {
    indexes.push_back(partition.partition.value());
    claims.push_back({std::string_view(image.find_topic(partition.topic)->name), std::span(&indexes.back(), 1)});
  }
  wire::ConsumerProtocolSubscription subscription;
  subscription.topics = names;
  subscription.owned_partitions = claims;
  BytesBuffer out;
  wire::write_record_prefix(wire::message_of<wire::ConsumerProtocolSubscription>(), 1, out);
  OTTLA_ASSERT(wire::encode(subscription, 1, out).ok());
  return std::string(out.view().text());
}

ErrorCode error_of(const ExchangePtr& exchange) {
  EXPECT_EQ(exchange->response_count, 1);
  if (exchange->refused) return *exchange->refused;
  // The responses to JoinGroup and SyncGroup both begin with the throttle time and the error.
  return error_from_wire(static_cast<int16_t>(exchange->body.data()[4] << 8 | exchange->body.data()[5]));
}

Member member_of(const JoinParams& params, const ExchangePtr& joined) {
  const auto reply_body = joined->read<wire::JoinGroupResponse>();
  EXPECT_EQ(reply_body.error_code, 0);
  return {params.group, std::string(reply_body.member_id.view()), reply_body.generation_id, params.instance};
}

void GroupFixture::end_transaction(int64_t producer, bool commits) {
  const auto exchange = std::make_shared<Exchange>();
  ReplyPtr reply = plain_reply(exchange);
  const TransactionEnd end{.type = commits ? ControlRecordType::commit : ControlRecordType::abort,
                           .marker = {},
                           .producer_id = ProducerId(producer),
                           .producer_epoch = ProducerEpoch(0),
                           .timestamp = wall};
  ASSERT_EQ(runtime->end_transaction(end, 0, reply), ErrorCode::none);
  commit();
  EXPECT_TRUE(exchange->has_response());
}

}  // namespace ottla::group_testing
