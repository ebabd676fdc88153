// Client quotas in a whole broker, on simulated time.
#include <gtest/gtest.h>

#include <cmath>

#include "core/broker/connection/quota_manager.h"
#include "core/broker/tests/broker_testing.h"
#include "core/broker/tests/share/share_testing.h"
#include "core/foundation/model/limits/quotas.h"
#include "core/metadata/delta.h"
#include "core/metadata/snapshot.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/18_api_versions.h"
#include "core/protocol/wire/messages/19_create_topics.h"
#include "core/protocol/wire/messages/20_delete_topics.h"
#include "core/protocol/wire/messages/37_create_partitions.h"
#include "core/protocol/wire/messages/47_offset_delete.h"
#include "core/protocol/wire/messages/48_describe_client_quotas.h"
#include "core/protocol/wire/messages/49_alter_client_quotas.h"

namespace ottla::quotas_test {
namespace {

using Alter = wire::AlterClientQuotasRequest;
using Describe = wire::DescribeClientQuotasRequest;
using Entity = std::vector<Alter::EntityPart>;

constexpr Alter::EntityPart kAnn{"user", "ann"};
constexpr Alter::EntityPart kAnyUser{"user", wire::null};
constexpr Alter::EntityPart kApp{"client-id", "app"};
constexpr Alter::EntityPart kAnyClient{"client-id", wire::null};
constexpr const char* kProduceRate = "producer_byte_rate";
constexpr const char* kFetchRate = "consumer_byte_rate";
constexpr const char* kConnectionRate = "connection_creation_rate";

class Quotas : public testing::Test {
 protected:
  explicit Quotas(BrokerHost::Settings settings = {}) : host(std::move(settings)) {
    host.create_topic("t", 1);
    host.client_id = "app";
  }

  ConnectionId connect(const char* user) { return host.connect(ListenerId(0), {"User", user}); }
  void pass_ms(int64_t ms) { host.pass(Duration::from_ms(ms)); }

  ErrorCode alter(const Entity& entity, const std::vector<Alter::Op>& changes, bool validate_only = false) {
    const Alter::Entry entries[] = {{entity, changes}};
    const auto& response = host.call<wire::AlterClientQuotasResponse>(host.connect(), Alter{entries, validate_only}, 1);
    return error_from_wire(response.entries[0].error_code);
  }
  void set(const Entity& entity, const char* key, double value) {
    ASSERT_EQ(alter(entity, {{key, value, false}}), ErrorCode::none);
  }
  void unset(const Entity& entity, const char* key) { ASSERT_EQ(alter(entity, {{key, 0, true}}), ErrorCode::none); }
  const wire::DescribeClientQuotasResponse& describe(const std::vector<Describe::Component>& filter,
                                                     bool strict = false) {
    return host.call<wire::DescribeClientQuotasResponse>(host.connect(), Describe{filter, strict}, 1);
  }

  void send_produce(ConnectionId client, size_t size, int16_t acks = -1) {
    host.send(client, SinglePartitionProduce("t", 0, make_batch({.value = std::string(size, 'x')}), acks).request, 9);
  }
  // Returns the throttle time.
  int32_t produce(ConnectionId client, size_t size) {
    send_produce(client, size);
    host.settle();
    const auto& response = host.receive<wire::ProduceResponse>(client);
    EXPECT_EQ(only(response).error_code, 0);
    return response.throttle_time_ms;
  }
  const wire::FetchResponse& fetch(ConnectionId client) {
    return host.call<wire::FetchResponse>(client, SinglePartitionFetch("t", 0, 0).request, 12);
  }
  int64_t end_offset() { return only(fetch(host.connect())).high_watermark; }
  const wire::CreateTopicsResponse& create(ConnectionId client, const char* name, int32_t partitions,
                                           wire::Version version = 7, bool validate_only = false) {
    const wire::CreateTopicsRequest::Topic topics[] = {{name, partitions, 1, {}, {}}};
    return host.call<wire::CreateTopicsResponse>(client, wire::CreateTopicsRequest{topics, 1000, validate_only},
                                                 version);
  }

  BrokerHost host;
  ConnectionId ann = connect("ann");
};

// --- Setting and describing

TEST_F(Quotas, that_are_invalid_are_refused_and_change_nothing) {
  const Alter::Op good{kFetchRate, 5, false};
  const std::string long_name(limits::kQuotaNameSizeMax + 1, 'n');
  for (const Entity& entity : {Entity{}, Entity{{"group", "g"}}, Entity{{"user", ""}}, Entity{kAnn, kAnyUser},
                               Entity{kAnn, {"ip", "::1"}}, Entity{{"ip", "::1"}}, Entity{{"user", long_name}}}) {
    EXPECT_EQ(alter(entity, {good}), ErrorCode::invalid_request);
  }
  const Alter::Op bad_changes[] = {good,
                                   {"rate", 1, false},
                                   {"rate", 0, true},
                                   {"SCRAM-SHA-256", 1, false},
                                   {kConnectionRate, 1, false},
                                   {kProduceRate, 0, false},
                                   {kProduceRate, -1, false},
                                   {kProduceRate, 1.5, false},
                                   {kProduceRate, 1e19, false},
                                   {"request_percentage", NAN, false},
                                   {"request_percentage", INFINITY, false}};
  for (const Alter::Op& bad : bad_changes)
    EXPECT_EQ(alter({kAnn}, {good, bad}), ErrorCode::invalid_request) << bad.key.view() << bad.value;
  EXPECT_EQ(alter({{"ip", "localhost"}}, {{kConnectionRate, 1, false}}), ErrorCode::invalid_request);
  EXPECT_EQ(alter({kAnn}, {good}, true), ErrorCode::none);
  EXPECT_EQ(describe({}).entries->size(), 0U);

  const Alter::Entry twice{std::span(&kAnn, 1), std::span(&good, 1)};
  const Alter::Entry entries[] = {twice, {std::span(&kApp, 1), twice.ops}, twice};
  const auto& response = host.call<wire::AlterClientQuotasResponse>(ann, Alter{entries, false}, 0);
  EXPECT_EQ(response.entries[0].error_code, code(ErrorCode::invalid_request));
  EXPECT_EQ(response.entries[1].error_code, 0);
  EXPECT_EQ(describe({}).entries->size(), 1U);
}

TEST_F(Quotas, are_found_by_filters) {
  for (const Entity& entity : {Entity{kAnn}, Entity{kApp, kAnn}, Entity{kAnyUser}, Entity{kApp}})
    set(entity, kProduceRate, 7);
  set({kAnn}, kFetchRate, 8);
  set({{"ip", "0:0::1"}}, kConnectionRate, 9);
  EXPECT_EQ(describe({}).entries->size(), 5U);
  EXPECT_EQ(describe({}, true).entries->size(), 0U);
  EXPECT_EQ(describe({{"user", 0, "ann"}}).entries->size(), 2U);
  EXPECT_EQ(describe({{"user", 0, ""}}).entries->size(), 0U);
  EXPECT_EQ(describe({{"user", 2, wire::null}}).entries->size(), 3U);
  EXPECT_EQ(describe({{"user", 2, wire::null}}, true).entries->size(), 2U);
  EXPECT_TRUE((*describe({{"user", 1, wire::null}}).entries)[0].entity[0].entity_name.is_null());
  EXPECT_EQ((*describe({{"user", 0, "ann"}}, true).entries)[0].values.size(), 2U);
  EXPECT_EQ((*describe({{"ip", 0, "::0001"}}).entries)[0].values[0].value, 9);
}

TEST_F(Quotas, are_not_described_for_an_invalid_filter) {
  const auto error_of = [&](const std::vector<Describe::Component>& filter) {
    EXPECT_TRUE(describe(filter).entries.is_null());
    return error_from_wire(describe(filter).error_code);
  };
  EXPECT_EQ(error_of({{"", 0, "u"}}), ErrorCode::invalid_request);
  EXPECT_EQ(error_of({{"group", 0, "u"}}), ErrorCode::unsupported_version);
  EXPECT_EQ(error_of({{"user", 0, "u"}, {"user", 1, wire::null}}), ErrorCode::invalid_request);
  EXPECT_EQ(error_of({{"user", 0, wire::null}}), ErrorCode::invalid_request);
  EXPECT_EQ(error_of({{"user", 1, "u"}}), ErrorCode::invalid_request);
  EXPECT_EQ(error_of({{"user", 3, wire::null}}), ErrorCode::invalid_request);
  EXPECT_EQ(error_of({{"ip", 0, "i"}, {"user", 0, "u"}}), ErrorCode::invalid_request);
}

TEST_F(Quotas, survive_a_power_loss_and_a_snapshot) {
  set({kAnn}, kProduceRate, 1000);
  host.cut_power();
  host.start();
  EXPECT_GT(produce(connect("ann"), 20'000), 0);
  MetadataDelta loaded(MetadataImage::empty());
  DecompressionScratch scratch;
  ASSERT_TRUE(loaded.apply_snapshot(snapshot_batches(*host.broker().image(), host.wall()), scratch).ok());
  EXPECT_EQ(loaded.finish().value()->client_quota_count(), 1U);
}

TEST_F(Quotas, apply_in_kafkas_order_of_precedence) {
  const Entity order[] = {{kAnn, kApp},           {kAnn, kAnyClient}, {kAnn}, {kAnyUser, kApp},
                          {kAnyUser, kAnyClient}, {kAnyUser},         {kApp}, {kAnyClient}};
  double rank = 0;
  for (const Entity& entity : order) set(entity, kProduceRate, ++rank);
  set(order[0], kFetchRate, 99);  // each key has its own match
  const auto match = [&] { return match_client_quota(*host.broker().image(), QuotaType::produce, {"ann", "app"}); };
  rank = 0;
  for (const Entity& entity : order) {
    EXPECT_EQ(match().value().value, ++rank);
    unset(entity, kProduceRate);
  }
  EXPECT_FALSE(match());
  EXPECT_EQ(host.broker().image()->client_quota_count(), 1U);
}

// --- Buckets

TEST_F(Quotas, are_shared_by_the_clients_that_agree_in_the_named_parts) {
  set({kAnyUser}, kProduceRate, 10'000);
  EXPECT_EQ(produce(ann, 90'000), 0) << "a bucket holds ten windows";
  host.disconnect(ann);
  EXPECT_EQ(produce(connect("bob"), 90'000), 0);
  host.client_id = "other";
  EXPECT_NEAR(produce(connect("ann"), 30'000), 2000, 50) << "a new connection has shed the debt";
}

TEST_F(Quotas, follow_the_client_id_of_each_request) {
  set({kApp}, kProduceRate, 1000);
  host.client_id = "other";
  EXPECT_EQ(produce(ann, 50'000), 0);
  host.client_id = "app";
  EXPECT_GT(produce(ann, 50'000), 0);
}

TEST_F(Quotas, have_a_limited_number_of_buckets_and_forget_the_full_ones) {
  set({kAnyClient}, kProduceRate, 1);
  QuotaManager manager({.burst = Duration::from_s(10), .buckets_max = 20}, host.log());
  manager.apply(*MetadataDelta::between(MetadataImage::empty(), host.broker().image()));
  const auto bucket = [&](int id) { return manager.find_bucket(QuotaType::produce, {"ann", std::to_string(id)}); };
  for (int id = 0; id < 100; ++id) bucket(id)->take(1, manager.now());
  EXPECT_EQ(manager.bucket_count(), 21U);
  EXPECT_EQ(bucket(0)->tokens.debt(manager.now()).s(), 0);
  EXPECT_EQ(bucket(100)->tokens.debt(manager.now()).s(), 70);
  manager.tick(manager.now() + Duration::from_s(80));
  for (int id = 200; id < 210; ++id) bucket(id);
  EXPECT_EQ(manager.bucket_count(), 1U);
}

// --- Throttling

TEST_F(Quotas, hold_back_buffered_requests_also_without_acknowledgements) {
  produce(ann, 1);
  for (const int16_t acks : {int16_t{-1}, int16_t{0}}) {
    set({kAnn}, kProduceRate, 100);
    const int64_t start = end_offset();
    const ConnectionId client = connect("ann");
    send_produce(client, 2000, acks);
    send_produce(client, 1, acks);
    pass_ms(10'000);
    EXPECT_EQ(host.has_response(client), acks != 0);
    EXPECT_EQ(end_offset(), start + 1) << "a throttled connection has begun a request";
    EXPECT_TRUE(host.broker().receive_buffer(client).empty()) << "the end of its stream would drop the request";
    pass_ms(2000);
    EXPECT_EQ(end_offset(), start + 2);
    unset({kAnn}, kProduceRate);
  }
}

TEST_F(Quotas, keep_a_producer_to_its_rate_and_leave_others_alone) {
  set({kAnn}, kProduceRate, 20'000);
  const ConnectionId bob = connect("bob");
  const Instant start = host.now();
  for (int i = 0; i < 70; ++i) {
    const int32_t throttle_ms = produce(ann, 20'000);
    EXPECT_EQ(produce(bob, 100), 0);
    pass_ms(throttle_ms);
  }
  EXPECT_EQ((host.now() - start).s(), 60);
  std::string page;
  host.broker().write_metrics(page);
  EXPECT_NE(page.find(R"(ottla_quota_throttled_seconds_total{quota="producer_byte_rate"} 60.)"), page.npos);
  EXPECT_EQ(host.log().count_of("throttled a client quota=producer_byte_rate user=ann client_id=app"), 1U);
}

TEST_F(Quotas, limit_a_fetch_to_the_bucket_and_make_a_new_connection_wait_once) {
  for (int i = 0; i < 10; ++i) produce(ann, 30'000);
  set({kAnn}, kFetchRate, 10'000);
  EXPECT_EQ(fetch(ann).throttle_time_ms, 0);
  const wire::FetchResponse& response = fetch(ann);
  EXPECT_EQ(records_of(only(response)).size(), 3U);
  EXPECT_NEAR(response.throttle_time_ms, 8000, 100);
  const ConnectionId second = connect("ann");
  const wire::FetchResponse& empty = fetch(second);
  EXPECT_TRUE(empty.responses.empty());
  pass_ms(empty.throttle_time_ms);
  for (const ConnectionId client : {ann, second}) EXPECT_EQ(records_of(only(fetch(client))).size(), 3U);
}

TEST_F(Quotas, cannot_be_evaded_by_a_connection_for_each_request) {
  set({kAnn}, kProduceRate, 100);
  for (int i = 0; i < 20; ++i) {
    const ConnectionId client = connect("ann");
    send_produce(client, 9000);
    host.settle();
    EXPECT_EQ(host.closed(client), i >= 4);
  }
  EXPECT_EQ(end_offset(), 4);
}

TEST_F(Quotas, are_not_idleness_and_end_early_when_they_are_raised_or_removed) {
  set({kAnn}, kProduceRate, 1);
  EXPECT_GT(produce(ann, 10'000), 10'000'000);
  send_produce(ann, 1000);
  host.jump_clock(Duration::from_s(1000));
  ASSERT_FALSE(host.closed(ann)) << "a throttled connection was closed as idle";
  set({kAnn}, kProduceRate, 1000);
  pass_ms(9000);
  EXPECT_FALSE(host.has_response(ann));
  pass_ms(200);
  EXPECT_GT(host.receive<wire::ProduceResponse>(ann).throttle_time_ms, 1000);
  unset({kAnn}, kProduceRate);
  EXPECT_EQ(produce(ann, 50'000), 0);
}

TEST_F(Quotas, of_request_time_delay_every_kind_of_response_for_one_window_at_most) {
  host.create_topic("cached", 200);
  set({kAnn}, "request_percentage", 1e-6);
  wire::MetadataRequest all_topics;
  all_topics.topics = wire::null;
  EXPECT_EQ(host.call<wire::MetadataResponse>(connect("ann"), all_topics, 12).throttle_time_ms, 1000);
  EXPECT_EQ(host.call<wire::MetadataResponse>(connect("bob"), all_topics, 12).throttle_time_ms, 0);
  EXPECT_EQ(host.call<wire::MetadataResponse>(connect("ann"), all_topics, 1).topics.size(), 2U)
      << "it has no such field";
  EXPECT_EQ(host.call<wire::ApiVersionsResponse>(connect("ann"), wire::ApiVersionsRequest(), 2).throttle_time_ms, 1000);
  EXPECT_EQ(host.call<wire::OffsetDeleteResponse>(connect("ann"), wire::OffsetDeleteRequest(), 0).throttle_time_ms,
            1000);
  EXPECT_EQ(create(ann, "forwarded", 1).throttle_time_ms, 1000);
}

TEST_F(Quotas, of_mutations_refuse_a_client_in_debt) {
  set({kAnn}, "controller_mutation_rate", 1);
  EXPECT_EQ(create(ann, "t", 100).topics[0].error_code, code(ErrorCode::topic_already_exists));
  EXPECT_EQ(create(ann, "?", 100).topics[0].error_code, code(ErrorCode::invalid_topic_exception));
  EXPECT_EQ(create(ann, "a", 100, 7, true).topics[0].error_code, 0);
  EXPECT_EQ(create(ann, "a", 15).topics[0].error_code, 0) << "the three before it were free";
  const auto expect_debt = [&](int32_t ms) {
    const auto& refusal = create(ann, "b", 1, 6);
    EXPECT_EQ(refusal.topics[0].error_code, code(ErrorCode::throttling_quota_exceeded));
    EXPECT_NEAR(refusal.throttle_time_ms, ms, 20);
    pass_ms(refusal.throttle_time_ms);
  };
  expect_debt(5000);
  const wire::CreatePartitionsRequest::Topic grown[] = {{"a", 18, wire::null}};
  host.call<wire::CreatePartitionsResponse>(ann, wire::CreatePartitionsRequest{grown, 1000, false}, 3);
  expect_debt(3000);
  const wire::DeleteTopicsRequest::Topic deleted[] = {{wire::null, host.topic_id("a")}};
  host.call<wire::DeleteTopicsResponse>(ann, wire::DeleteTopicsRequest{deleted, {}, 1000}, 6);
  expect_debt(18'000);
  EXPECT_EQ(host.broker().image()->find_topic("b"), nullptr);
}

TEST_F(Quotas, of_mutations_are_charged_before_the_controller_responds) {
  set({kAnn}, "controller_mutation_rate", 0.01);
  host.jobs_run = false;
  const wire::CreateTopicsRequest::Topic topics[] = {{"a", 15, 1, {}, {}}};
  host.send(ann, wire::CreateTopicsRequest{topics, 1000, false}, 7);
  EXPECT_EQ(create(connect("ann"), "b", 1).topics[0].error_code, code(ErrorCode::throttling_quota_exceeded));
  pass_ms(1100);
  EXPECT_EQ(host.receive<wire::CreateTopicsResponse>(ann).topics[0].error_code, code(ErrorCode::request_timed_out));
  EXPECT_EQ(create(ann, "b", 1, 5).topics[0].error_code, code(ErrorCode::throttling_quota_exceeded));
}

TEST_F(Quotas, of_mutations_only_delay_older_versions_and_automatic_creation) {
  set({kAnn}, "controller_mutation_rate", 1);
  EXPECT_NEAR(create(ann, "a", 12, 5).throttle_time_ms, 2000, 20);
  EXPECT_EQ(create(connect("ann"), "b", 1, 5).topics[0].error_code, 0);
  const wire::MetadataRequest::Topic topics[] = {{Uuid::zero(), "automatic"}};
  wire::MetadataRequest request;
  request.topics = topics;
  EXPECT_NEAR(host.call<wire::MetadataResponse>(connect("ann"), request, 12).throttle_time_ms, 4000, 20);
}

TEST_F(Quotas, of_an_address_delay_its_connections_and_then_close_them) {
  set({{"ip", "::ffff:10.0.0.7"}}, kConnectionRate, 1);
  host.client_address = "10.0.0.7";
  std::vector<ConnectionId> clients;
  for (int i = 0; i < 30; ++i) host.send(clients.emplace_back(host.connect()), wire::ApiVersionsRequest(), 0);
  const auto served_count = [&] {
    return std::ranges::count_if(clients, [&](auto id) { return host.has_response(id); });
  };
  pass_ms(900);
  EXPECT_EQ(served_count(), 10);
  EXPECT_FALSE(host.closed(clients[11]));
  pass_ms(1200);
  EXPECT_EQ(served_count(), 11);
  EXPECT_TRUE(host.closed(clients[11]));
  EXPECT_EQ(produce(host.connect(), 1), 0) << "refused connections are not charged";
}

TEST(ShareQuotas, deliver_the_acquired_records_and_delay_the_next_fetch) {
  share_test::ShareHost host;
  for (int i = 0; i < 10; ++i) host.append({.value = std::string(60'000, 'x')});
  const Alter::Op rate[] = {{kFetchRate, 10'000, false}};
  const Alter::Entry entries[] = {{std::span(&kAnn, 1), rate}};
  host.call<wire::AlterClientQuotasResponse>(host.connect(), Alter{entries, false}, 1);
  share_test::ShareMember ann(host, "ann", {"User", "ann"});
  EXPECT_EQ(ann.fetch(10), "0-0x1");
  EXPECT_EQ(ann.fetch(10), "1-1x1");
  EXPECT_EQ(share_test::ShareMember(host, "new", {"User", "ann"}).fetch(10).find('x'), std::string::npos);
  ann.start_fetch(10);
  host.pass(Duration::from_s(1));
  EXPECT_EQ(ann.fetched(), "waits");
  host.pass(Duration::from_s(2));
  EXPECT_EQ(ann.fetched(), "2-2x1");
}

class SecureQuotas : public Quotas {
 protected:
  SecureQuotas()
      : Quotas({{"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
                {"super.users", "User:ANONYMOUS"}}) {}
};

TEST_F(SecureQuotas, cannot_be_removed_by_their_user) {
  set({kAnn}, kProduceRate, 1);
  const Alter::Op removal[] = {{kProduceRate, 0, true}};
  const Alter::Entry entries[] = {{std::span(&kAnn, 1), removal}};
  EXPECT_EQ(host.call<wire::AlterClientQuotasResponse>(ann, Alter{entries, false}, 1).entries[0].error_code,
            code(ErrorCode::cluster_authorization_failed));
  EXPECT_EQ(describe({}).entries->size(), 1U) << "a user has removed its own quota";
}

}  // namespace
}  // namespace ottla::quotas_test
