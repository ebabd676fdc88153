#include "core/group/tests/group_testing.h"

#include <gtest/gtest.h>
#include <algorithm>

#include "core/group/tests/asked_testing.h"
#include "core/record/control_records.h"
#include "core/wire/internal_records.h"
#include "core/wire/records/consumer_protocol.h"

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
}

std::unique_ptr<CoordinatorShard> GroupFixture::make(Timeline& timeline, Journal& journal) {
  return std::make_unique<GroupCoordinator>(context, timeline, journal);
}

void GroupFixture::expect_every_prefix_equals_live() {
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
        if (of.producer != kNoProducer) state.transaction_ended(of, *type == ControlRecordType::commit);
        continue;
      }
      EXPECT_TRUE(state.replay({record.offset(), record.timestamp(), *record.key(), record.value(), of}, arena));
    }
    timeline.commit(batch.next_offset());
  };
  compare_every_prefix(replay, [&](const std::string& live) { EXPECT_EQ(state.dump(), live); });
}

QuestionPtr GroupFixture::join(const JoinAs& as) {
  wire::JoinGroupRequest made;
  made.group_id = std::string_view(as.group);
  made.session_timeout_ms = as.session_ms;
  made.rebalance_timeout_ms = as.rebalance_ms;
  made.member_id = std::string_view(as.member);
  made.group_instance_id = nullable(as.instance);
  made.protocol_type = std::string_view(as.type);
  std::vector<wire::JoinGroupRequest::Protocol> protocols;
  for (const auto& [name, metadata] : as.protocols) {
    protocols.push_back({std::string_view(name), BytesView::of(metadata)});
  }
  made.protocols = protocols;
  Asked<wire::JoinGroupRequest> asked(made, as.version);
  groups().join(*asked.request, {"client", "10.0.0.1"}, asked.reply());
  commit();
  return asked.question;
}

QuestionPtr GroupFixture::join_new(JoinAs as) {
  const auto first = join(as);
  EXPECT_EQ(error_of(first), ErrorCode::member_id_required);
  as.member = std::string(first->read<wire::JoinGroupResponse>().member_id.view());
  return join(as);
}

QuestionPtr GroupFixture::sync(const Member& member,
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
  Asked<wire::SyncGroupRequest> asked(made, 5);
  groups().sync(*asked.request, asked.reply());
  commit();
  return asked.question;
}

ErrorCode GroupFixture::heartbeat(const Member& member) {
  wire::HeartbeatRequest made;
  made.group_id = std::string_view(member.group);
  made.generation_id = member.generation;
  made.member_id = std::string_view(member.id);
  made.group_instance_id = nullable(member.instance);
  Asked<wire::HeartbeatRequest> asked(made, 4);
  groups().heartbeat(*asked.request, asked.reply());
  commit();
  return error_from_wire(asked.question->read<wire::HeartbeatResponse>().error_code);
}

QuestionPtr GroupFixture::consumer_heartbeat(const ConsumerBeat& beat) {
  using Made = wire::ConsumerGroupHeartbeatRequest;
  Made made;
  made.group_id = std::string_view(beat.group);
  made.member_id = std::string_view(beat.member);
  made.member_epoch = beat.epoch;
  made.instance_id = nullable(beat.instance);
  made.rebalance_timeout_ms = beat.topics || beat.pattern ? 60'000 : -1;
  made.server_assignor = nullable(beat.assignor);
  made.subscribed_topic_regex = nullable(beat.pattern);
  std::vector<wire::String> names;
  if (beat.topics) {
    names = std::vector<wire::String>(beat.topics->begin(), beat.topics->end());
    made.subscribed_topic_names = wire::Array<wire::String>(names);
  }
  std::vector<int32_t> indexes;
  std::vector<Made::TopicPartitions> topics;
  if (beat.owned) {
    indexes.reserve(beat.owned->size());
    topics.reserve(beat.owned->size());
    for (const AssignedPartition& one : *beat.owned) {
      indexes.push_back(one.partition.value());
      topics.push_back({one.topic, std::span(&indexes.back(), 1)});
    }
    made.topic_partitions = wire::Array<Made::TopicPartitions>(topics);
  }
  Asked<Made> asked(made, 1);
  groups().consumer_heartbeat(*asked.request, {"client", "10.0.0.1"}, asked.reply());
  commit();
  return asked.question;
}

QuestionPtr GroupFixture::leave(const std::string& group,
                                const std::vector<std::pair<std::string, std::optional<std::string>>>& members) {
  wire::LeaveGroupRequest made;
  made.group_id = std::string_view(group);
  std::vector<wire::LeaveGroupRequest::Member> leaving;
  for (const auto& [id, instance] : members) {
    auto& one = leaving.emplace_back();
    one.member_id = std::string_view(id);
    one.group_instance_id = nullable(instance);
  }
  made.members = leaving;
  Asked<wire::LeaveGroupRequest> asked(made, 5);
  groups().leave(*asked.request, asked.reply());
  commit();
  return asked.question;
}

ErrorCode GroupFixture::delete_group(const std::string& group) {
  const auto question = std::make_shared<Question>();
  ReplyPtr reply = plain_reply(question);
  const ErrorCode error = groups().delete_group(group, reply);
  commit();
  if (error == ErrorCode::none) {
    EXPECT_EQ(question->answers, 1);
  }
  return error;
}

ReplyPtr GroupFixture::plain_reply(const QuestionPtr& question) { return std::make_unique<TestReply>(question); }

std::string GroupFixture::state_of(const std::string& group) {
  wire::Arena arena;
  wire::DescribeGroupsResponse::Group told;
  groups().describe(group, 5, arena, told);
  return std::string(told.group_state.view());
}

std::vector<Member> GroupFixture::stable_group(size_t count, const JoinAs& as) {
  std::vector<QuestionPtr> joins;
  for (size_t i = 0; i < count; ++i) joins.push_back(join_new(as));
  pass(Duration::from_s(10));
  std::vector<Member> members;
  std::vector<std::pair<std::string, std::string>> assignments;
  for (const QuestionPtr& question : joins) {
    members.push_back(member_of(as, question));
    assignments.emplace_back(members.back().id, "part of " + members.back().id);
  }
  for (const Member& member : members) {
    const bool leads = joins[0]->answers == 1 && groups().classic_group(as.group)->is_leader(member.id);
    sync(member, leads ? assignments : std::vector<std::pair<std::string, std::string>>());
  }
  std::stable_partition(members.begin(), members.end(),
                        [&](const Member& member) { return groups().classic_group(as.group)->is_leader(member.id); });
  EXPECT_EQ(state_of(as.group), "Stable");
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
  for (const AssignedPartition& one : owned) {
    indexes.push_back(one.partition.value());
    claims.push_back({std::string_view(image.find_topic(one.topic)->name), std::span(&indexes.back(), 1)});
  }
  wire::ConsumerProtocolSubscription subscription;
  subscription.topics = names;
  subscription.owned_partitions = claims;
  BytesBuffer out;
  wire::write_record_prefix(wire::message_of<wire::ConsumerProtocolSubscription>(), 1, out);
  OTTLA_ASSERT(wire::encode(subscription, 1, out).ok());
  return std::string(out.view().text());
}

ErrorCode error_of(const QuestionPtr& question) {
  EXPECT_EQ(question->answers, 1);
  if (question->refused) return *question->refused;
  // The answers to JoinGroup and SyncGroup both begin with the throttle time and the error.
  return error_from_wire(static_cast<int16_t>(question->body.data()[4] << 8 | question->body.data()[5]));
}

Member member_of(const JoinAs& as, const QuestionPtr& joined) {
  const auto answer = joined->read<wire::JoinGroupResponse>();
  EXPECT_EQ(answer.error_code, 0);
  return {as.group, std::string(answer.member_id.view()), answer.generation_id, as.instance};
}

}  // namespace ottla::group_testing
