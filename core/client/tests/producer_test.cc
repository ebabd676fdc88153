#include "core/client/producer/producer.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "core/client/client_settings.h"
#include "core/client/tests/fake_broker_testing.h"

namespace ottla {
namespace {

using client_testing::FakeBroker;
using client_testing::FakeCluster;

class Writer {
 public:
  explicit Writer(FakeCluster& cluster, ProducerOptions options = {})
      : cluster_(cluster), producer_(cluster.client().add_producer(options)) {}

  void write(int32_t partition, size_t count = 1) {
    for (size_t i = 0; i < count; ++i) {
      const std::string value = std::to_string(next_);
      ASSERT_EQ(producer_.append({"t", PartitionIndex(partition)},
                                 {.timestamp = Timestamp::from_ms(1), .value = BytesView::of(value)}, next_),
                ErrorCode::none);
      ++next_;
    }
  }
  bool finish() {
    const bool idle = cluster_.run_until([&] {
      std::vector<Delivery> some;
      producer_.take_deliveries(some);
      deliveries_.insert(deliveries_.end(), some.begin(), some.end());
      return producer_.idle() && some.empty();
    });
    return idle;
  }
  [[nodiscard]] size_t count_of(ErrorCode error) const {
    return static_cast<size_t>(std::count_if(deliveries_.begin(), deliveries_.end(),
                                             [&](const Delivery& delivery) { return delivery.error == error; }));
  }
  Producer& producer() { return producer_; }
  std::vector<Delivery>& deliveries() { return deliveries_; }
  [[nodiscard]] uint64_t written() const { return next_; }

 private:
  FakeCluster& cluster_;
  Producer& producer_;
  uint64_t next_ = 0;
  std::vector<Delivery> deliveries_;
};

TEST(Producer, reports_the_offsets_of_written_records) {
  FakeCluster cluster(1);
  cluster.broker().create_topic("t", 2);
  Writer writer(cluster);
  writer.write(1, 3);
  writer.write(0, 1);
  ASSERT_TRUE(writer.finish());
  EXPECT_EQ(cluster.broker().values("t", 1), (std::vector<std::string>{"0", "1", "2"}));
  EXPECT_EQ(writer.count_of(ErrorCode::none), 4U);
  for (const Delivery& delivery : writer.deliveries()) {
    EXPECT_EQ(delivery.offset.value(), delivery.token == 3 ? 0 : static_cast<int64_t>(delivery.token));
  }
}

TEST(Producer, accumulates_larger_batches_while_others_are_in_flight) {
  FakeCluster cluster(1);
  cluster.broker().create_topic("t", 1);
  Writer writer(cluster, {.batch_size = 200, .backlog_batch_size = 4000});
  writer.write(0);
  ASSERT_TRUE(writer.finish());
  writer.write(0, 1000);
  ASSERT_TRUE(writer.finish());
  EXPECT_EQ(cluster.broker().values("t", 0).size(), 1001U);
  std::vector<size_t> sizes;
  for (const Bytes& batch : cluster.broker().partition("t", 0).batches) sizes.push_back(batch.size());
  EXPECT_LE(*std::ranges::max_element(sizes), 4000U);
  EXPECT_GT(*std::ranges::max_element(sizes), 3000U);
  EXPECT_LE(*std::ranges::max_element(sizes.begin(), sizes.begin() + 6), 200U) << "nothing waits yet";
}

TEST(Producer, lets_the_batches_of_a_busy_partition_grow_unless_their_size_is_set) {
  const auto count_batches = [](std::string_view name, std::string_view value) {
    ClientSettings settings;
    EXPECT_TRUE(settings.set(name, value).ok());
    FakeCluster cluster(1);
    cluster.broker().create_topic("t", 1);
    Writer writer(cluster, settings.producer());
    writer.write(0, 5000);
    EXPECT_TRUE(writer.finish());
    EXPECT_EQ(cluster.broker().values("t", 0).size(), 5000U);
    return cluster.broker().partition("t", 0).batches.size();
  };
  EXPECT_EQ(count_batches("linger.ms", "5"), 2U);
  EXPECT_EQ(count_batches("linger.ms", "6"), 4U);
  EXPECT_EQ(count_batches("batch.size", "16384"), 4U);
}

TEST(Producer, lets_no_batch_grow_without_acknowledgements) {
  FakeCluster cluster(1);
  cluster.broker().create_topic("t", 1);
  cluster.broker().batch_size_max = 20'000;
  Writer writer(cluster, {.idempotent = false, .acks = 0, .grows_busy_batches = true});
  writer.write(0, 5000);
  cluster.run(Duration::from_s(1));
  EXPECT_EQ(cluster.broker().values("t", 0).size(), 5000U);
}

TEST(Producer, sends_a_batch_beyond_its_size_without_lingering) {
  FakeCluster cluster(1);
  cluster.broker().create_topic("t", 1);
  Writer writer(cluster, {.batch_size = 200, .linger = Duration::from_s(3600), .backlog_batch_size = 1'000'000});
  writer.write(0, 1000);
  cluster.run(Duration::from_s(1));
  EXPECT_EQ(cluster.broker().values("t", 0).size(), 1000U);
}

TEST(Producer, waits_for_a_topic_that_does_not_exist_yet) {
  FakeCluster cluster(2);
  Writer writer(cluster);
  writer.write(0);
  cluster.run(Duration::from_s(1));
  EXPECT_FALSE(writer.producer().idle());
  cluster.broker().create_topic("t", 1);
  ASSERT_TRUE(writer.finish());
  EXPECT_EQ(writer.count_of(ErrorCode::none), 1U);
}

// The network and the broker do everything that they may do, short of losing acknowledged records.
TEST(Producer, stores_every_record_once_and_in_order_in_300_seeds) {
  uint64_t losses = 0;
  uint64_t injected_errors = 0;
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    FakeCluster cluster(seed);
    Prng prng(seed);
    cluster.broker().create_topic("t", 3);
    cluster.loss_per_mille = static_cast<uint32_t>(prng.below(30));
    const auto chance = static_cast<uint32_t>(prng.below(30));
    cluster.broker().injected_error = [&](bool) {
      if (!prng.chance(chance, 100)) return ErrorCode::none;
      ++injected_errors;
      constexpr ErrorCode kErrors[] = {ErrorCode::not_leader_or_follower, ErrorCode::request_timed_out,
                                       ErrorCode::kafka_storage_error};
      return kErrors[prng.below(3)];
    };
    Writer writer(cluster, {.batch_size = 200});
    for (int round = 0; round < 40; ++round) {
      writer.write(static_cast<int32_t>(prng.below(3)), 1 + prng.below(8));
      cluster.run(Duration::from_ms(static_cast<int64_t>(prng.below(4))));
    }
    ASSERT_TRUE(writer.finish()) << "seed " << seed;
    for (const Delivery& delivery : writer.deliveries())
      ASSERT_EQ(delivery.error, ErrorCode::none) << error_name(delivery.error) << ", seed " << seed;
    ASSERT_EQ(writer.deliveries().size(), writer.written()) << "seed " << seed;
    size_t stored = 0;
    for (size_t partition = 0; partition < 3; ++partition) {
      const std::vector<std::string> values = cluster.broker().values("t", partition);
      stored += values.size();
      ASSERT_TRUE(
          std::is_sorted(values.begin(), values.end(),
                         [](const std::string& a, const std::string& b) { return std::stoi(a) < std::stoi(b); }))
          << "seed " << seed;
    }
    ASSERT_EQ(stored, writer.written()) << "seed " << seed;
    losses += cluster.losses;
  }
  EXPECT_GT(losses, 300U);
  EXPECT_GT(injected_errors, 300U);
}

TEST(Producer, reports_that_the_broker_lost_acknowledged_records_and_goes_on) {
  FakeCluster cluster(3);
  cluster.broker().create_topic("t", 1);
  Writer writer(cluster, {.batch_size = 100});
  writer.write(0, 10);
  ASSERT_TRUE(writer.finish());
  cluster.broker().partition("t", 0).producers.clear();
  writer.write(0, 10);
  ASSERT_TRUE(writer.finish());
  EXPECT_GT(writer.count_of(ErrorCode::out_of_order_sequence_number), 0U);
  EXPECT_GT(writer.count_of(ErrorCode::none), 10U) << "what came behind the batch that failed is stored";
  EXPECT_EQ(cluster.broker().values("t", 0).size(), writer.count_of(ErrorCode::none));
}

TEST(Producer, retries_a_sequence_error_for_a_while_if_the_metadata_may_name_a_former_leader) {
  for (const bool is_lost : {false, true}) {
    FakeCluster cluster(3);
    FakeBroker& broker = cluster.broker();
    broker.nodes = {7, 8};
    broker.hosts = {"broker", "former"};
    broker.create_topic("t", 1);
    Writer writer(cluster);
    writer.write(0);
    ASSERT_TRUE(writer.finish());

    // Stale metadata names node 8 while a batch is on its way to node 7, which then acknowledges it.
    cluster.unresponsive_host = "broker";
    writer.write(0);
    cluster.run(Duration::from_ms(100));
    broker.leader = 8;
    ClientMetadata& metadata = cluster.client().metadata();
    metadata.refresh();
    ASSERT_TRUE(cluster.run_until([&] { return metadata.find({"t", PartitionIndex(0)})->leader == BrokerId(8); }));
    cluster.unresponsive_host.clear();
    ASSERT_TRUE(writer.finish());

    const Instant until = is_lost ? Instant::never() : cluster.now() + Duration::from_s(1);
    broker.injected_error = [&](bool) {
      return cluster.now() < until ? ErrorCode::out_of_order_sequence_number : ErrorCode::none;
    };
    writer.write(0);
    ASSERT_TRUE(writer.finish());
    EXPECT_EQ(writer.count_of(ErrorCode::out_of_order_sequence_number), is_lost ? 1U : 0U) << "records that failed";
    EXPECT_EQ(broker.values("t", 0).size(), is_lost ? 2U : 3U);
  }
}

TEST(Producer, gives_up_after_the_delivery_timeout) {
  FakeCluster cluster(4);
  cluster.accepts = false;
  Writer writer(cluster, {.delivery_timeout = Duration::from_s(2)});
  writer.write(0, 2);
  ASSERT_TRUE(writer.finish());
  EXPECT_EQ(writer.count_of(ErrorCode::timed_out), 2U);
}

// The broker refuses batches before the append, and fails them after it. The producer gives up early in every way.
TEST(Producer, calls_no_stored_record_not_stored_in_300_seeds) {
  using enum ErrorCode;
  constexpr ErrorCode kBefore[] = {not_enough_replicas, not_enough_replicas,        not_leader_or_follower,
                                   message_too_large,   topic_authorization_failed, invalid_record};
  constexpr ErrorCode kAfter[] = {not_enough_replicas_after_append,
                                  request_timed_out,
                                  not_leader_or_follower,
                                  kafka_storage_error,
                                  unknown_server_error,
                                  unknown_topic_or_partition};
  size_t failed_but_stored = 0;
  size_t not_stored = 0;
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    FakeCluster cluster(seed);
    Prng prng(seed);
    cluster.broker().create_topic("t", 2);
    cluster.loss_per_mille = static_cast<uint32_t>(prng.below(30));
    const auto chance = static_cast<uint32_t>(prng.below(80));
    cluster.broker().injected_error = [&](bool appended) {
      return prng.chance(chance, 100) ? (appended ? kAfter : kBefore)[prng.below(6)] : none;
    };
    Writer writer(cluster, {.idempotent = prng.chance(2, 3),
                            .batch_size = 200,
                            .retry_backoff = Duration::from_ms(5),
                            .delivery_timeout = Duration::from_ms(prng.between(20, 300)),
                            .retries_max = prng.chance(2, 3) ? INT32_MAX : static_cast<int32_t>(prng.below(3))});
    for (int round = 0; round < 40; ++round) {
      writer.write(static_cast<int32_t>(prng.below(2)), 1 + prng.below(8));
      cluster.run(Duration::from_ms(static_cast<int64_t>(prng.below(10))));
      if (prng.chance(1, 40)) writer.producer().abort_batches(closed);
    }
    ASSERT_TRUE(writer.finish()) << "seed " << seed;
    cluster.run(Duration::from_ms(100));  // requests of aborted batches may still be on their way
    std::set<std::string> stored;
    for (size_t partition = 0; partition < 2; ++partition) {
      for (const std::string& value : cluster.broker().values("t", partition)) stored.insert(value);
    }
    for (const Delivery& delivery : writer.deliveries()) {
      if (delivery.error == none) continue;
      const bool is_stored = stored.contains(std::to_string(delivery.token));
      ASSERT_TRUE(delivery.may_be_stored || !is_stored) << "a stored record is called not stored, seed " << seed;
      ASSERT_FALSE(delivery.reason->empty()) << "seed " << seed;
      failed_but_stored += is_stored ? 1 : 0;
      not_stored += delivery.may_be_stored ? 0 : 1;
    }
  }
  EXPECT_GT(failed_but_stored, 1000U);
  EXPECT_GT(not_stored, 1000U);
}

TEST(Producer, names_the_last_error_also_for_records_that_were_never_sent_but_not_for_later_ones) {
  FakeCluster cluster(1);
  cluster.broker().create_topic("t", 1);
  cluster.broker().injected_error = [](bool) { return ErrorCode::not_enough_replicas; };
  Writer writer(cluster, {.batch_size = 100, .delivery_timeout = Duration::from_s(1)});
  writer.write(0, 20);
  ASSERT_TRUE(writer.finish());
  ASSERT_EQ(writer.count_of(ErrorCode::timed_out), 20U);
  for (const Delivery& delivery : writer.deliveries()) {
    EXPECT_FALSE(delivery.may_be_stored);
    EXPECT_TRUE(delivery.reason->contains("NOT_ENOUGH_REPLICAS")) << *delivery.reason;
  }
  cluster.run(Duration::from_s(1));
  cluster.unresponsive_host = "broker";
  writer.write(0);
  ASSERT_TRUE(writer.finish());
  EXPECT_FALSE(writer.deliveries().back().reason->contains("NOT_ENOUGH_REPLICAS"));
}

TEST(Producer, limits_its_buffer) {
  FakeCluster cluster(5);
  cluster.accepts = false;
  Producer& producer = cluster.client().add_producer({.buffer_size_max = 1000});
  const std::string value(400, 'x');
  ErrorCode error = ErrorCode::none;
  int taken = 0;
  while (error == ErrorCode::none && taken < 10) {
    error = producer.append({"t", PartitionIndex(0)},
                            {.timestamp = Timestamp::from_ms(1), .value = BytesView::of(value)}, 1);
    ++taken;
  }
  EXPECT_EQ(error, ErrorCode::queue_full);
}

TEST(Producer, needs_no_response_with_acks_0) {
  FakeCluster cluster(6);
  cluster.broker().create_topic("t", 1);
  Writer writer(cluster, {.idempotent = false, .acks = 0});
  writer.write(0, 3);
  ASSERT_TRUE(writer.finish());
  cluster.run(Duration::from_ms(20));
  EXPECT_EQ(writer.count_of(ErrorCode::none), 3U);
  EXPECT_EQ(cluster.broker().values("t", 0).size(), 3U);
}

TEST(Metadata, asks_for_a_missing_topic_only_while_somebody_waits_for_it) {
  FakeCluster cluster(7);
  ClientMetadata& metadata = cluster.client().metadata();
  Writer writer(cluster);
  writer.write(0);
  cluster.run(Duration::from_s(5));
  uint64_t before = metadata.refresh_count();
  cluster.run(Duration::from_s(10));
  EXPECT_GE(metadata.refresh_count() - before, 5U);
  EXPECT_LE(metadata.refresh_count() - before, 11U);

  writer.producer().abort_batches(ErrorCode::closed);
  cluster.run(Duration::from_s(2));
  before = metadata.refresh_count();
  cluster.run(Duration::from_s(10));
  EXPECT_EQ(metadata.refresh_count(), before);

  cluster.broker().create_topic("t", 1);
  writer.write(0);
  ASSERT_TRUE(writer.finish());
  EXPECT_EQ(writer.count_of(ErrorCode::none), 1U);
}

TEST(Metadata, finds_a_subscribed_topic_that_is_created_much_later) {
  FakeCluster cluster(7);
  cluster.client().metadata().add_topic("t");
  cluster.run(Duration::from_s(30));
  EXPECT_LE(cluster.client().metadata().refresh_count(), 55U);
  cluster.broker().create_topic("t", 1);
  cluster.run(Duration::from_s(2));
  EXPECT_NE(cluster.client().metadata().find({"t", PartitionIndex(0)}), nullptr);
}

TEST(Network, reconnects_with_exponential_backoff) {
  FakeCluster cluster(7);
  cluster.accepts = false;
  cluster.client().metadata().add_topic("t");
  cluster.run(Duration::from_s(10));
  EXPECT_GT(cluster.connects, 8U);
  EXPECT_LT(cluster.connects, 20U);
}

Client::Options with_two_addresses() {
  Client::Options options = FakeCluster::default_options();
  options.network.bootstrap = {{"broker", 9092}, {"other", 9092}};
  options.network.connection.request_timeout = Duration::from_s(30);
  return options;
}

TEST(Network, tries_another_bootstrap_broker_when_the_first_is_unresponsive) {
  for (const char* unresponsive : {"broker", "other"}) {
    FakeCluster cluster(7, with_two_addresses());
    cluster.broker().create_topic("t", 1);
    cluster.unresponsive_host = unresponsive;
    cluster.client().metadata().add_topic("t");
    cluster.run(Duration::from_ms(1200));
    EXPECT_NE(cluster.client().metadata().find("t"), nullptr) << unresponsive;
  }
}

TEST(Network, hedges_requests_when_a_broker_becomes_unresponsive) {
  for (const char* unresponsive : {"broker", "other"}) {
    FakeCluster cluster(7, with_two_addresses());
    cluster.broker().nodes = {7, 8};
    cluster.broker().hosts = {"broker", "other"};
    cluster.broker().create_topic("t", 1);
    cluster.client().metadata().add_topic("t");
    ASSERT_TRUE(cluster.run_until([&] { return cluster.client().network().ready(BrokerId(7)); }));
    ASSERT_TRUE(cluster.run_until([&] { return cluster.client().network().ready(BrokerId(8)); }));
    cluster.unresponsive_host = unresponsive;
    size_t responses = 0;
    for (size_t i = 0; i < 4; ++i) {  // each broker gets two of them
      cluster.client().admin().call<wire::MetadataRequest, wire::MetadataResponse>(
          Duration::from_s(30), [](auto&, auto&, auto) {},
          [&](ErrorCode error, const auto& response) {
            responses += error == ErrorCode::none && !response.brokers.empty();
          });
    }
    cluster.client().metadata().add_topic("u");
    cluster.broker().create_topic("u", 1);
    cluster.run(Duration::from_ms(1200));
    EXPECT_EQ(responses, 4U) << unresponsive;
    EXPECT_NE(cluster.client().metadata().find("u"), nullptr) << unresponsive;
    cluster.run(Duration::from_s(40));  // the hedged requests time out, and no callback runs twice
    EXPECT_EQ(responses, 4U) << unresponsive;
    EXPECT_TRUE(cluster.client().admin().idle()) << unresponsive;
  }
}

TEST(Network, stops_waiting_for_an_unresponsive_broker_once_it_is_fenced) {
  FakeCluster cluster(7, with_two_addresses());
  cluster.broker().nodes = {7, 8};
  cluster.broker().hosts = {"broker", "other"};
  cluster.broker().create_topic("t", 1);
  cluster.client().metadata().add_topic("t");
  ASSERT_TRUE(cluster.run_until([&] { return cluster.client().network().ready(BrokerId(7)); }));
  ASSERT_TRUE(cluster.run_until([&] { return cluster.client().network().ready(BrokerId(8)); }));
  cluster.unresponsive_host = "other";
  cluster.broker().is_last_node_fenced = true;
  ErrorCode result = ErrorCode::none;
  cluster.client().admin().call<wire::MetadataRequest, wire::MetadataResponse>(
      Duration::from_s(30), [](auto&, auto&, auto) {}, [&](ErrorCode error, const auto&) { result = error; },
      wire::kVersionLast, BrokerId(8));
  cluster.run(Duration::from_ms(2500));
  EXPECT_EQ(result, ErrorCode::transport);
}

// The unresponsive leader's connection is closed as soon as the cluster has removed it, long before the request
// timeout.
TEST(Producer, fails_over_to_the_new_leader_when_the_old_one_is_unresponsive) {
  FakeCluster cluster(7, with_two_addresses());
  cluster.broker().nodes = {7, 8};
  cluster.broker().hosts = {"broker", "other"};
  cluster.broker().create_topic("t", 1);
  Writer writer(cluster, {.idempotent = true});
  writer.write(0, 3);
  ASSERT_TRUE(writer.finish());
  cluster.unresponsive_host = "broker";
  writer.write(0, 3);
  cluster.run(Duration::from_s(2));
  EXPECT_FALSE(writer.producer().idle());
  cluster.broker().nodes = {8};
  cluster.broker().hosts = {"other"};
  cluster.broker().leader = 8;
  const Instant removed = cluster.now();
  ASSERT_TRUE(writer.finish());
  EXPECT_LT(cluster.now(), removed + Duration::from_ms(1200));
  EXPECT_EQ(writer.count_of(ErrorCode::none), 6U);
  EXPECT_EQ(cluster.broker().values("t", 0), (std::vector<std::string>{"0", "1", "2", "3", "4", "5"}));
}

TEST(Producer, splits_a_batch_that_is_too_large_for_a_segment) {
  FakeCluster cluster(1);
  cluster.broker().create_topic("t", 1);
  cluster.broker().injected_error = [error = ErrorCode::record_list_too_large](bool) mutable {
    return std::exchange(error, ErrorCode::none);
  };
  Writer writer(cluster);
  writer.write(0, 4);
  ASSERT_TRUE(writer.finish());
  EXPECT_EQ(cluster.broker().values("t", 0), (std::vector<std::string>{"0", "1", "2", "3"}));
  EXPECT_EQ(cluster.broker().partition("t", 0).batches.size(), 2U);
}

TEST(Producer, does_not_send_the_halves_of_a_batch_that_may_be_stored) {
  FakeCluster cluster(1);
  cluster.broker().create_topic("t", 1);
  cluster.broker().injected_error = [call = 0](bool) mutable {
    ++call;
    return call == 2 ? ErrorCode::request_timed_out : call == 3 ? ErrorCode::message_too_large : ErrorCode::none;
  };
  Writer writer(cluster);
  writer.write(0, 4);
  ASSERT_TRUE(writer.finish());
  EXPECT_EQ(cluster.broker().values("t", 0), (std::vector<std::string>{"0", "1", "2", "3"}));
  EXPECT_EQ(writer.count_of(ErrorCode::none), 0U);
}

TEST(Producer, splits_a_batch_that_is_too_large_for_the_broker) {
  FakeCluster cluster(1);
  cluster.broker().create_topic("t", 1);
  cluster.broker().batch_size_max = 100;  // enough for a few records
  for (const CompressionType compression : {CompressionType::none, CompressionType::lz4}) {
    Writer writer(cluster, {.compression = compression});
    writer.write(0, 20);
    const std::string large(200, 'x');
    ASSERT_EQ(writer.producer().append({"t", PartitionIndex(0)},
                                       {.timestamp = Timestamp::from_ms(1), .value = BytesView::of(large)}, 20),
              ErrorCode::none);
    ASSERT_TRUE(writer.finish());
    EXPECT_EQ(writer.count_of(ErrorCode::none), compression == CompressionType::none ? 20U : 21U);
  }
  const std::vector<std::string> values = cluster.broker().values("t", 0);
  for (size_t i = 0; i < 20; ++i) EXPECT_EQ(values.at(i), std::to_string(i));
}

}  // namespace
}  // namespace ottla
