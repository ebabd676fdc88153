#include "core/broker/tests/peers/other_node_testing.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <stdexcept>

#include "core/protocol/wire/messages/19_create_topics.h"

namespace ottla {
namespace {

BrokerHost::Settings with_long_session(BrokerHost::Settings settings) {
  settings.try_emplace("broker.session.timeout.ms", "1000000");  // the test sends no heartbeats
  return settings;
}

}  // namespace

TwoNodeHost::TwoNodeHost(Settings settings)
    : TransactionHost(with_long_session(std::move(settings)), std::vector{BrokerId(1)}) {
  broker().peer_opened(kOther, incarnation_);
  const ControllerResponse registered = send_to_controller({RegisterBroker{.id = kOther,
                                                                           .incarnation = incarnation_,
                                                                           .rack = "there",
                                                                           .listeners = {{"PLAINTEXT", "there", 9092}},
                                                                           .directories = {Uuid{{2}}},
                                                                           .features = registered_features()}});
  epoch_ = std::get<BrokerRegistered>(registered.what).epoch;
  heartbeat();
}

void TwoNodeHost::send_to_broker(PeerMessage message) {
  broker().peer_message(kOther, std::move(message));
  settle();
}

std::vector<PeerMessage> TwoNodeHost::take_messages() {
  settle();
  std::vector<PeerMessage> taken;
  for (PeerEnvelope& envelope : std::exchange(messages, {})) {
    if (!std::holds_alternative<QuorumMessage>(envelope.message.what)) taken.push_back(std::move(envelope.message));
  }
  return taken;
}

PeerMessage TwoNodeHost::take_message() {
  std::vector<PeerMessage> taken = take_messages();
  if (taken.size() != 1) throw std::runtime_error("received " + std::to_string(taken.size()) + " messages");
  return std::move(taken.front());
}

void TwoNodeHost::renew_link() {
  broker().peer_closed(kOther, PeerCloseReason::link);
  broker().peer_opened(kOther, incarnation_);
  settle();
}

ControllerResponse TwoNodeHost::send_to_controller(ControllerRequest request) {
  send_to_broker(
      {.correlation_id = ++last_correlation_id_, .timeout = Duration::from_s(1), .what = std::move(request)});
  const auto reply = std::ranges::find(messages, last_correlation_id_,
                                       [](const PeerEnvelope& envelope) { return envelope.message.correlation_id; });
  if (reply == messages.end()) throw std::runtime_error("the controller does not answer");
  ControllerResponse response = std::get<ControllerResponse>(reply->message.what);
  if (response.error != ErrorCode::none) throw std::runtime_error(response.message);
  messages.erase(reply);
  return response;
}

// The controller unfences only a node that follows the metadata log.
void TwoNodeHost::heartbeat(bool wants_fence) {
  const Voter self{.id = kOther, .directory = Uuid{{2}}};
  send_to_broker({.what = QuorumMessage(
                      StreamRequest{.epoch = broker().quorum().epoch, .node = self, .may_vote = false, .log = {}})});
  send_to_controller({BrokerHeartbeat{
      .id = kOther, .epoch = epoch_, .metadata_end = broker().image()->end(), .wants_fence = wants_fence}});
}

void TwoNodeHost::renew_leadership() {
  heartbeat(true);
  heartbeat();
}

void TwoNodeHost::create_on_peer(std::string_view name, int32_t partition_count) {
  create_on(name, {kOther.value()}, partition_count);
}

void TwoNodeHost::set_isr(std::string_view name, const std::vector<int32_t>& nodes) {
  AlterPartition::Partition wanted{.topic = topic_id(name),
                                   .index = PartitionIndex(0),
                                   .leader_epoch = partition(name).leader_epoch,
                                   .partition_epoch = partition(name).partition_epoch,
                                   .isr = {}};
  for (const int32_t id : nodes) wanted.isr.push_back({.id = BrokerId(id)});
  const ControllerResponse response =
      send_to_controller({AlterPartition{.id = kOther, .epoch = epoch_, .partitions = {wanted}}});
  EXPECT_EQ(std::get<AlterPartitionResult>(response.what).errors, std::vector{ErrorCode::none});
}

void TwoNodeHost::create_on(std::string_view name, const std::vector<int32_t>& nodes, int32_t partition_count) {
  send_creation(name, nodes, partition_count);
  heartbeat();
  EXPECT_EQ(receive<wire::CreateTopicsResponse>(client).topics[0].error_code, 0);
}

void TwoNodeHost::send_creation(std::string_view name, const std::vector<int32_t>& nodes, int32_t partition_count) {
  std::vector<wire::CreateTopicsRequest::Assignment> assignments(static_cast<size_t>(partition_count));
  for (int32_t index = 0; index < partition_count; ++index) {
    assignments[static_cast<size_t>(index)] = {.partition_index = index, .broker_ids = nodes};
  }
  wire::CreateTopicsRequest::Topic topic;
  topic.name = name;
  topic.num_partitions = topic.replication_factor = -1;
  topic.assignments = assignments;
  wire::CreateTopicsRequest request;
  request.topics = std::span(&topic, 1);
  send(client, request, 7);
  settle();
}

const PartitionImage& TwoNodeHost::partition(std::string_view topic, int32_t index) {
  return *broker().image()->find_topic(topic)->find(PartitionIndex(index));
}

}  // namespace ottla
