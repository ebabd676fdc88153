// The controller of ReplicationWorld: the real decisions, and a metadata log that is only a list.
#include <gtest/gtest.h>

#include <algorithm>

#include "core/controller/partition_change.h"
#include "core/metadata/delta.h"
#include "core/replica/tests/replication_testing.h"
#include "core/wire/codec.h"
#include "core/wire/messages/44_incremental_alter_configs.h"
#include "core/wire/records/metadata_topics.h"

namespace ottla::replica_testing {

OperationContext ReplicationWorld::context() { return {*latest_, node_, sessions_, entropy_, latest_->end()}; }

ControllerResponse ReplicationWorld::call_controller(const ControllerRequest& request) {
  Outcome outcome = perform(context(), request);
  EXPECT_EQ(outcome.response.error, ErrorCode::none) << outcome.response.message;
  commit(std::move(outcome.records));
  return std::move(outcome.response);
}

void ReplicationWorld::commit(RecordList records) {
  if (records.empty()) return;
  const ImagePtr before = latest_;
  MetadataDelta delta(latest_);
  for (size_t i = 0; i < records.size(); ++i) {
    const auto applied = delta.apply(latest_->end() + static_cast<int64_t>(i), LeaderEpoch(1), records[i]);
    OTTLA_ASSERT(applied.ok(), applied.ok() ? std::string() : applied.error().text);
  }
  latest_ = *delta.finish();
  log_.push_back(std::move(records));
  if (before->find_topic(kTopic) == nullptr) return;
  for (int32_t index = 0; index < kPartitions; ++index) {
    const PartitionImage& old = partition(*before, index);
    const PartitionImage& now = partition(*latest_, index);
    elections += old.leader_epoch == now.leader_epoch ? 0 : 1;
    isr_changes += std::ranges::equal(old.isr(), now.isr()) ? 0 : 1;
    for (const BrokerId member : now.isr()) {
      if (!contains(old.isr(), member)) check_replica(place(member), index, "is in sync in");
    }
  }
  forget_recovered_brokers();
}

// A broker counts as lost until it is in sync everywhere, in a new incarnation.
void ReplicationWorld::forget_recovered_brokers() {
  std::erase_if(lost_, [&](const auto& lost) {
    if (latest_->find_broker(id(lost.first))->epoch == lost.second.epoch) return false;
    for (int32_t index = 0; index < kPartitions; ++index) {
      const auto in_sync = partition(*latest_, index).isr();
      if (std::ranges::find(in_sync, id(lost.first)) == in_sync.end()) return false;
    }
    return true;
  });
}

AlterIsrResult ReplicationWorld::decide(BrokerId leader, const AlterIsrRequest& request) {
  std::vector<AlterPartition::Replica> members;
  for (const AlterIsrRequest::Member& one : request.members) members.push_back({one.id, one.broker_epoch});
  AlterPartition asked{.id = leader, .epoch = latest_->find_broker(leader)->epoch, .partitions = {}};
  asked.partitions.push_back({.topic = request.topic,
                              .index = request.index,
                              .leader_epoch = request.leader_epoch,
                              .partition_epoch = request.partition_epoch,
                              .isr = std::move(members),
                              .on_disk = request.on_disk});
  const ControllerResponse response = call_controller({.what = std::move(asked)});
  const ErrorCode error = std::get<AlterPartitionResult>(response.what).errors.front();
  const bool is_refused = error == ErrorCode::ineligible_replica || error == ErrorCode::eligible_leaders_not_available;
  return is_refused ? AlterIsrResult::refused : AlterIsrResult::outdated;
}

// Requests and responses get lost, too. Then the leader learns that the outcome is unknown.
void ReplicationWorld::deliver_alter_isr() {
  for (size_t left = alter_isr_calls_.size(); left > 0; --left) {
    AlterIsrCall question = std::move(alter_isr_calls_.front());
    alter_isr_calls_.pop_front();
    if (question.arrives > now_) {
      alter_isr_calls_.push_back(std::move(question));
      continue;
    }
    const bool is_lost = !faults_off_ && prng.chance(1, 10);
    if (!question.answer.has_value()) {
      question.answer = is_lost ? AlterIsrResult::none : decide(id(question.broker), question.request);
      question.arrives = now_ + delay();
      alter_isr_calls_.push_back(std::move(question));
      continue;
    }
    Broker& broker = brokers_[question.broker];
    if (!broker.is_up || broker.incarnation != question.incarnation) continue;
    broker.world->replicas().answered(question.request, is_lost ? AlterIsrResult::none : *question.answer);
  }
}

// Assigns the broker's replicas to its new disk.
void ReplicationWorld::take_new_disk(size_t broker) {
  RecordList records;
  for (int32_t index = 0; index < kPartitions; ++index) {
    const PartitionImage& now = partition(*latest_, index);
    std::vector<Uuid> directories(now.directories().begin(), now.directories().end());
    const auto place = std::ranges::find(now.replicas(), id(broker)) - now.replicas().begin();
    directories[static_cast<size_t>(place)] = brokers_[broker].directory;
    wire::PartitionChangeRecord change;
    change.topic_id = latest_->find_topic(kTopic)->id;
    change.partition_id = index;
    change.directories = directories;
    records.add(change);
  }
  commit(std::move(records));
}

// A replicated topic has a weaker guarantee, for older records, too.
bool ReplicationWorld::change_durability() {
  if (persisted_ && lost_.size() >= kMinIsr) return false;
  persisted_ = !persisted_;
  using Request = wire::IncrementalAlterConfigsRequest;
  Request::Config config;
  config.name = "ottla.durability";
  config.value = wire::String(persisted_ ? std::string_view("persisted") : std::string_view("replicated"));
  Request::Resource topic;
  topic.resource_type = 2;
  topic.resource_name = std::string_view(kTopic);
  topic.configs = std::span(&config, 1);
  Request request;
  request.resources = std::span(&topic, 1);
  BytesBuffer body;
  OTTLA_ASSERT(wire::encode(request, 1, body).ok());
  call_controller({ForwardedRequest{.api_key = 44,
                                    .api_version = 1,
                                    .body = body.freeze(),
                                    .principal = {},
                                    .client_id = {},
                                    .client_host = {},
                                    .timeout_ms = 1'000}});
  return true;
}

}  // namespace ottla::replica_testing
