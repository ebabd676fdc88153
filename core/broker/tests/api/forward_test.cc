// Requests that change the cluster go to the controller unchanged, and so do its responses to the client. Without a
// response every item of the request is refused in the API's own form.
#include <gtest/gtest.h>

#include "core/broker/tests/api/handler_testing.h"
#include "core/protocol/wire/messages/19_create_topics.h"
#include "core/protocol/wire/messages/20_delete_topics.h"
#include "core/protocol/wire/messages/43_elect_leaders.h"
#include "core/protocol/wire/messages/44_incremental_alter_configs.h"
#include "core/protocol/wire/messages/45_alter_partition_reassignments.h"
#include "core/protocol/wire/messages/57_update_features.h"

namespace ottla::forward_test {
namespace {

struct Creation {
  Creation() {
    topics[0].name = "a";
    topics[1].name = "b";
    request.topics = topics;
    request.timeout_ms = 20'000;
  }
  wire::CreateTopicsRequest::Topic topics[2];
  wire::CreateTopicsRequest request;
};

TEST(Forward, passes_the_request_on_unchanged) {
  Handlers broker;
  const Creation creation;
  broker.send(creation.request, 6);
  ASSERT_FALSE(broker.has_response());
  ASSERT_EQ(broker.controller.requests.size(), 1U);
  const ForwardedRequest& forwarded = broker.forwarded();
  EXPECT_EQ(forwarded.api_key, 19);
  EXPECT_EQ(forwarded.api_version, 6);
  EXPECT_EQ(forwarded.client_id, "tester");
  EXPECT_EQ(forwarded.principal, Principal::anonymous());
  EXPECT_EQ(forwarded.timeout_ms, 20'000);
  BytesBuffer body;
  ASSERT_TRUE(wire::encode(creation.request, 6, body).ok());
  EXPECT_EQ(BytesView(forwarded.body), body.view());

  BytesBuffer longer;
  longer.append(body.view());
  longer.append(BytesView::of("and what is no part of it"));
  broker.send(19, 6, longer.view());
  EXPECT_EQ(BytesView(std::get<ForwardedRequest>(broker.controller.requests.back().what).body), body.view());
}

TEST(Forward, returns_the_response_unchanged_when_the_image_has_caught_up) {
  Handlers broker;
  broker.send(Creation().request, 7);
  wire::CreateTopicsResponse::Topic made;
  made.name = "a";
  made.num_partitions = 17;
  wire::CreateTopicsResponse response;
  response.topics = std::span(&made, 1);
  BytesBuffer body;
  ASSERT_TRUE(wire::encode(response, 7, body).ok());
  ControllerResponse reply;
  reply.body = body.freeze();
  reply.applied_end = broker.services.image->end() + 1;
  broker.controller_responds(std::move(reply));
  EXPECT_FALSE(broker.has_response());
  broker.add_topic("a", 17);
  broker.services.purgatory->image_reached(broker.services.image->end());
  ASSERT_TRUE(broker.has_response());
  EXPECT_EQ(broker.response<wire::CreateTopicsResponse>().topics[0].num_partitions, 17);
}

TEST(Forward, waits_for_an_unresponsive_controller_until_the_requests_timeout) {
  Handlers broker;
  broker.send(Creation().request, 7);
  broker.pass(Duration::from_ms(19'999));
  EXPECT_FALSE(broker.has_response());
  broker.pass(Duration::from_ms(1));
  const auto response = broker.response<wire::CreateTopicsResponse>();
  ASSERT_EQ(response.topics.size(), 2U);
  EXPECT_EQ(response.topics[1].name.view(), "b");
  EXPECT_EQ(response.topics[1].error_code, static_cast<int16_t>(ErrorCode::request_timed_out));
}

TEST(Forward, waits_a_second_for_a_client_that_wants_no_wait) {
  Handlers broker;
  for (const int32_t timeout : {0, -1, INT32_MIN}) {
    Creation creation;
    creation.request.timeout_ms = timeout;
    broker.send(creation.request, 7);
    broker.pass(Duration::from_ms(999));
    EXPECT_FALSE(broker.has_response());
    broker.pass(Duration::from_ms(1));
    EXPECT_TRUE(broker.has_response());
  }
}

// The responses when the controller refuses.
TEST(Forward, refuses_every_item_of_the_request_by_name) {
  Handlers broker;
  const auto refuse = [&] {
    ControllerResponse refusal;
    refusal.error = ErrorCode::not_controller;
    refusal.message = "elsewhere";
    broker.controller_responds(refusal);
  };
  constexpr auto kNotController = static_cast<int16_t>(ErrorCode::not_controller);

  broker.send(Creation().request, 1);
  refuse();
  EXPECT_EQ(broker.response<wire::CreateTopicsResponse>().topics[0].error_message->view(), "elsewhere");

  const Uuid id = Uuid::random(broker.entropy);
  const wire::DeleteTopicsRequest::Topic to_delete[] = {{wire::String("a"), Uuid::zero()}, {wire::null, id}};
  wire::DeleteTopicsRequest deletion;
  deletion.topics = to_delete;
  broker.send(deletion, 6);
  refuse();
  const auto deleted = broker.response<wire::DeleteTopicsResponse>();
  ASSERT_EQ(deleted.responses.size(), 2U);
  EXPECT_EQ(deleted.responses[0].name->view(), "a");
  EXPECT_EQ(deleted.responses[1].topic_id, id);
  EXPECT_EQ(deleted.responses[1].error_code, kNotController);
  const wire::String names[] = {"x", "y"};
  wire::DeleteTopicsRequest old_deletion;
  old_deletion.topic_names = names;
  broker.send(old_deletion, 3);
  refuse();
  EXPECT_EQ(broker.response<wire::DeleteTopicsResponse>().responses[1].name->view(), "y");

  wire::IncrementalAlterConfigsRequest::Resource resource;
  resource.resource_type = 2;
  resource.resource_name = "t";
  wire::IncrementalAlterConfigsRequest change;
  change.resources = std::span(&resource, 1);
  broker.send(change, 1);
  refuse();
  const auto changed = broker.response<wire::IncrementalAlterConfigsResponse>();
  EXPECT_EQ(changed.responses[0].resource_name.view(), "t");
  EXPECT_EQ(changed.responses[0].error_code, kNotController);

  const int32_t partitions[] = {0, 1};
  const wire::ElectLeadersRequest::TopicPartitions topic{"t", partitions};
  wire::ElectLeadersRequest election;
  election.topic_partitions = std::span(&topic, 1);
  broker.send(election, 0);
  refuse();
  const auto elected = broker.response<wire::ElectLeadersResponse>();
  EXPECT_EQ(elected.replica_election_results[0].partition_result[1].error_code, kNotController);

  broker.send(wire::AlterPartitionReassignmentsRequest(), 1);
  refuse();
  EXPECT_EQ(broker.response<wire::AlterPartitionReassignmentsResponse>().error_code, kNotController);
  broker.send(wire::UpdateFeaturesRequest(), 2);
  refuse();
  EXPECT_EQ(broker.response<wire::UpdateFeaturesResponse>().error_code, kNotController);
}

TEST(Forward, responds_to_waiting_clients_when_the_broker_stops) {
  Handlers broker;
  broker.send(Creation().request, 7);
  broker.services.purgatory->stop();
  EXPECT_EQ(broker.response<wire::CreateTopicsResponse>().topics[0].error_code,
            static_cast<int16_t>(ErrorCode::request_timed_out))
      << "the controller may still create it";
}

TEST(Forward, keeps_malformed_requests_from_the_controller) {
  Handlers broker;
  broker.send(19, 7, BytesView::of("\xff\xff\xff"));
  EXPECT_TRUE(broker.closed());
  EXPECT_TRUE(broker.controller.requests.empty());
}

}  // namespace
}  // namespace ottla::forward_test
