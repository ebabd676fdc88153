#include "core/client/consumer/fetcher.h"

#include <gtest/gtest.h>

#include "core/client/client_settings.h"
#include "core/client/tests/fake_broker_testing.h"
#include "core/protocol/record/control_records.h"
#include "core/protocol/wire/messages/11_join_group.h"
#include "core/protocol/wire/messages/22_init_producer_id.h"

namespace ottla {
namespace {

using client_testing::FakeCluster;

// Takes all values of the topic "t", by partition.
class Reader {
 public:
  explicit Reader(FakeCluster& cluster, FetcherOptions options = {})
      : cluster_(cluster), fetcher_(cluster.client().add_fetcher(options)) {}

  void take() {
    CompletedFetch fetched;
    while (fetcher_.take(fetched)) {
      if (fetched.error != ErrorCode::none) errors.push_back(fetched.error);
      auto& into = values[fetched.partition.partition.value()];
      const auto done = for_each_record(fetched, scratch_, [&](const BatchView&, const RecordView& record) {
        into.emplace_back(record.value()->text());
      });
      ASSERT_TRUE(done.ok());
    }
  }
  bool read_until(size_t count) {
    return cluster_.run_until([&] {
      take();
      size_t sum = 0;
      for (const auto& [partition, some] : values) sum += some.size();
      return sum >= count;
    });
  }
  Fetcher& fetcher() { return fetcher_; }

  std::map<int32_t, std::vector<std::string>> values;
  std::vector<ErrorCode> errors;

 private:
  FakeCluster& cluster_;
  Fetcher& fetcher_;
  DecompressionScratch scratch_;
};

void write(FakeCluster& cluster, Producer& producer, int32_t partition, int count) {
  for (int i = 0; i < count; ++i) {
    const std::string value = std::to_string(i);
    ASSERT_EQ(producer.append({"t", PartitionIndex(partition)},
                              {.timestamp = Timestamp::from_ms(1), .value = BytesView::of(value)}, 0),
              ErrorCode::none);
    if (i % 3 == 0) cluster.run(Duration::from_ms(1));
  }
  ASSERT_TRUE(cluster.run_until([&] { return producer.idle(); }));
}

std::vector<std::string> numbers(int from, int to) {
  std::vector<std::string> all;
  for (int i = from; i < to; ++i) all.push_back(std::to_string(i));
  return all;
}

TEST(Fetcher, reads_everything_in_order_though_connections_are_lost) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    FakeCluster cluster(seed);
    cluster.broker().create_topic("t", 2);
    Producer& producer = cluster.client().add_producer({});
    Reader reader(cluster);
    reader.fetcher().assign({"t", PartitionIndex(0)}, Offset(0));
    reader.fetcher().assign({"t", PartitionIndex(1)}, std::nullopt);
    write(cluster, producer, 0, 50);
    cluster.loss_per_mille = 20;
    write(cluster, producer, 1, 50);
    ASSERT_TRUE(reader.read_until(100)) << "seed " << seed;
    EXPECT_EQ(reader.values[0], numbers(0, 50)) << "seed " << seed;
    EXPECT_EQ(reader.values[1], numbers(0, 50)) << "seed " << seed;
    EXPECT_TRUE(reader.errors.empty());
    EXPECT_GT(cluster.broker().fetches_incremental, 0U);
  }
}

// The old leader may still respond while the same offset is fetched from the new one.
TEST(Fetcher, returns_each_record_once_though_two_brokers_serve_it) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    FakeCluster cluster(seed);
    cluster.broker().nodes = {7, 8};
    cluster.broker().create_topic("t", 1);
    Reader reader(cluster, {.sessions = false});
    reader.fetcher().assign({"t", PartitionIndex(0)}, Offset(0));
    Producer& producer = cluster.client().add_producer({});
    for (int i = 0; i < 20; ++i) {
      cluster.broker().leader = 7 + i % 2;
      cluster.client().metadata().refresh();
      cluster.run(Duration::from_ms(60));
      write(cluster, producer, 0, 5);
    }
    ASSERT_TRUE(reader.read_until(100));
    cluster.run(Duration::from_ms(100));
    reader.take();
    EXPECT_EQ(reader.values[0].size(), 100U) << "seed " << seed;
  }
}

TEST(Fetcher, sends_only_changes_once_it_has_a_session) {
  FakeCluster cluster(1);
  cluster.broker().create_topic("t", 2);
  Reader reader(cluster);
  reader.fetcher().assign({"t", PartitionIndex(0)}, Offset(0));
  reader.fetcher().assign({"t", PartitionIndex(1)}, Offset(0));
  cluster.run(Duration::from_s(1));
  EXPECT_LE(cluster.broker().fetches_full, 2U);
  EXPECT_GT(cluster.broker().fetches_incremental, 50U);
}

TEST(Fetcher, starts_at_any_offset_and_moves_when_assigned_again) {
  FakeCluster cluster(2);
  cluster.broker().create_topic("t", 1);
  Producer& producer = cluster.client().add_producer({});
  write(cluster, producer, 0, 20);
  Reader reader(cluster);
  reader.fetcher().assign({"t", PartitionIndex(0)}, Offset(13));
  ASSERT_TRUE(reader.read_until(7));
  EXPECT_EQ(reader.values[0], numbers(13, 20));
  reader.values.clear();
  reader.fetcher().assign({"t", PartitionIndex(0)}, Offset(18));
  ASSERT_TRUE(reader.read_until(2));
  EXPECT_EQ(reader.values[0], numbers(18, 20));
  EXPECT_EQ(reader.fetcher().position({"t", PartitionIndex(0)}), Offset(20));
}

TEST(Fetcher, takes_an_empty_response_for_the_end_only_if_the_leader_has_the_position_on_its_disk) {
  FakeCluster cluster(1);
  cluster.broker().create_topic("t", 1);
  write(cluster, cluster.client().add_producer({}), 0, 10);
  client_testing::FakePartition& stored = cluster.broker().partition("t", 0);
  stored.local_start = Offset(10);
  stored.is_bucket_slow = true;
  stored.end = Offset(15);  // Compaction has removed the last batches.
  const TopicPartition partition{"t", PartitionIndex(0)};
  Reader reader(cluster, {.sessions = false});
  reader.fetcher().assign(partition, Offset(0), stored.end);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.broker().fetches_full >= 3 || reader.fetcher().has_buffered(); }));
  ASSERT_EQ(reader.fetcher().position(partition), Offset(0)) << "the records in the bucket were skipped";
  stored.is_bucket_slow = false;
  ASSERT_TRUE(reader.read_until(10));
  EXPECT_TRUE(cluster.run_until([&] { return reader.fetcher().position(partition) == stored.end; }));
}

TEST(Fetcher, resets_a_position_that_is_out_of_range) {
  FakeCluster cluster(3);
  cluster.broker().create_topic("t", 1);
  Producer& producer = cluster.client().add_producer({});
  write(cluster, producer, 0, 20);
  Reader reader(cluster);
  reader.fetcher().assign({"t", PartitionIndex(0)}, Offset(1000));
  ASSERT_TRUE(reader.read_until(20));
  EXPECT_EQ(reader.values[0], numbers(0, 20));
  EXPECT_EQ(reader.errors, (std::vector<ErrorCode>{ErrorCode::offset_out_of_range}));
}

TEST(Fetcher, stops_with_an_error_when_its_offset_was_deleted_and_reset_is_not_set) {
  FakeCluster cluster(4);
  cluster.broker().create_topic("t", 1);
  Reader reader(cluster, {.reset = std::nullopt});
  reader.fetcher().assign({"t", PartitionIndex(0)}, Offset(1000));
  EXPECT_TRUE(cluster.run_until([&] {
    reader.take();
    return !reader.errors.empty();
  }));
  cluster.run(Duration::from_s(1));
  reader.take();
  EXPECT_EQ(reader.errors, (std::vector<ErrorCode>{ErrorCode::offset_out_of_range}));
}

TEST(Fetcher, reads_a_topic_that_was_deleted_and_created_again) {
  FakeCluster cluster(5);
  cluster.broker().create_topic("t", 1);
  Producer& producer = cluster.client().add_producer({});
  write(cluster, producer, 0, 5);
  Reader reader(cluster);
  reader.fetcher().assign({"t", PartitionIndex(0)}, Offset(0));
  ASSERT_TRUE(reader.read_until(5));
  cluster.broker().create_topic("t", 1);
  Producer& other = cluster.client().add_producer({});
  write(cluster, other, 0, 3);
  ASSERT_TRUE(reader.read_until(8));
}

TEST(Fetcher, leaves_out_aborted_records) {
  BatchBuilder builder;
  BytesBuffer log;
  int64_t end = 0;
  const auto write = [&](int64_t producer, const char* value, bool transactional = true) {
    builder.start({.base_offset = Offset(end++),
                   .producer_id = ProducerId(producer),
                   .producer_epoch = ProducerEpoch(0),
                   .base_sequence = Sequence(0),
                   .transactional = transactional},
                  log);
    builder.append({.timestamp = Timestamp::from_ms(1), .value = BytesView::of(std::string_view(value))});
    builder.finish();
  };
  const auto mark = [&](int64_t producer, ControlRecordType type) {
    append_transaction_end({.type = type,
                            .marker = {},
                            .producer_id = ProducerId(producer),
                            .producer_epoch = ProducerEpoch(0),
                            .timestamp = Timestamp::from_ms(1),
                            .offset = Offset(end++)},
                           builder, log);
  };
  write(1, "committed before");
  mark(1, ControlRecordType::commit);
  write(1, "aborted");
  write(2, "committed beside");
  write(1, "aborted too");
  mark(2, ControlRecordType::commit);
  mark(1, ControlRecordType::abort);
  write(1, "committed after");
  write(3, "of no transaction", false);
  CompletedFetch fetched;
  fetched.aborted = {{ProducerId(1), Offset(2)}};
  fetched.records = log.freeze();
  const auto values = [&] {
    std::vector<std::string> found;
    DecompressionScratch scratch;
    EXPECT_TRUE(for_each_record(fetched, scratch, [&](const BatchView&, const RecordView& record) {
                  found.emplace_back(record.value()->text());
                }).ok());
    return found;
  };
  EXPECT_EQ(values(),
            (std::vector<std::string>{"committed before", "committed beside", "committed after", "of no transaction"}));
  fetched.position = Offset(4);  // within the batch
  EXPECT_EQ(values(), (std::vector<std::string>{"committed after", "of no transaction"}));
}

TEST(Admin, creates_topics_and_reports_the_outcome) {
  FakeCluster cluster(6);
  std::vector<ErrorCode> results;
  const auto done = [&](const TopicOutcome& outcome) { results.push_back(outcome.error); };
  cluster.client().admin().create_topic({.name = "t", .partition_count = 3}, Duration::from_s(10), done);
  ASSERT_TRUE(cluster.run_until([&] { return results.size() == 1; }));
  cluster.client().admin().create_topic({.name = "t"}, Duration::from_s(10), done);
  ASSERT_TRUE(cluster.run_until([&] { return results.size() == 2; }));
  EXPECT_EQ(results, (std::vector<ErrorCode>{ErrorCode::none, ErrorCode::topic_already_exists}));
  EXPECT_TRUE(cluster.client().admin().idle());
}

TEST(Admin, looks_up_offsets_at_the_leader) {
  FakeCluster cluster(7);
  cluster.broker().create_topic("t", 1);
  Producer& producer = cluster.client().add_producer({});
  write(cluster, producer, 0, 4);
  std::optional<OffsetOutcome> results;
  cluster.client().admin().list_offset({"t", PartitionIndex(0)}, kOffsetLatest, Duration::from_s(10),
                                       [&](const OffsetOutcome& outcome) { results = outcome; });
  ASSERT_TRUE(cluster.run_until([&] { return results.has_value(); }));
  EXPECT_EQ(results->error, ErrorCode::none);
  EXPECT_EQ(results->offset, Offset(4));
}

TEST(Admin, reports_a_timeout) {
  FakeCluster cluster(8);
  cluster.accepts = false;
  std::optional<ErrorCode> results;
  cluster.client().admin().create_topic({.name = "t"}, Duration::from_s(3),
                                        [&](const TopicOutcome& outcome) { results = outcome.error; });
  cluster.run(Duration::from_s(4));
  EXPECT_EQ(results, ErrorCode::timed_out);
}

// The outcome of an InitProducerId sent by call().
struct Identity {
  ErrorCode error;
  int64_t producer;
  friend bool operator==(const Identity&, const Identity&) = default;
};

void request_producer_id(FakeCluster& cluster, std::vector<Identity>& results) {
  cluster.client().admin().call<wire::InitProducerIdRequest, wire::InitProducerIdResponse>(
      Duration::from_s(3),
      [](wire::InitProducerIdRequest& request, wire::Arena&, wire::Version version) {
        EXPECT_EQ(version, 4);
        request.transaction_timeout_ms = 1;
      },
      [&](ErrorCode error, const wire::InitProducerIdResponse& response) {
        results.push_back({error, response.producer_id});
      },
      4);
}

TEST(Admin, sends_any_request_and_reports_its_response_or_an_error) {
  FakeCluster cluster(9);
  std::vector<Identity> results;
  request_producer_id(cluster, results);
  request_producer_id(cluster, results);
  ASSERT_TRUE(cluster.run_until([&] { return results.size() == 2; }));
  EXPECT_EQ(results, (std::vector<Identity>{{ErrorCode::none, 100}, {ErrorCode::none, 101}}));
  const int64_t none = wire::InitProducerIdResponse().producer_id;
  cluster.loss_per_mille = 1000;  // the request is sent, but its response never comes
  request_producer_id(cluster, results);
  ASSERT_TRUE(cluster.run_until([&] { return results.size() == 3; }));
  EXPECT_EQ(results.back(), (Identity{ErrorCode::transport, none}));
  cluster.accepts = false;
  request_producer_id(cluster, results);
  ASSERT_TRUE(cluster.run_until([&] { return results.size() == 4; }));
  EXPECT_EQ(results.back(), (Identity{ErrorCode::timed_out, none}));
  EXPECT_TRUE(cluster.client().admin().idle());
}

TEST(Admin, reports_a_request_that_the_broker_does_not_support) {
  FakeCluster cluster(10);
  std::optional<ErrorCode> results;
  cluster.client().admin().call<wire::JoinGroupRequest, wire::JoinGroupResponse>(
      Duration::from_s(3), [](wire::JoinGroupRequest&, wire::Arena&, wire::Version) { ADD_FAILURE(); },
      [&](ErrorCode error, const wire::JoinGroupResponse&) { results = error; });
  ASSERT_TRUE(cluster.run_until([&] { return results.has_value(); }));
  EXPECT_EQ(results, ErrorCode::unsupported_version);
}

TEST(Fetcher, compares_checksums_unless_check_crcs_is_false) {
  for (const bool checks : {true, false}) {
    FakeCluster cluster(1);
    cluster.broker().create_topic("t", 1);
    write(cluster, cluster.client().add_producer({}), 0, 1);
    Bytes& batch = cluster.broker().partition("t", 0).batches.at(0);
    std::string damaged(batch.view().text());
    damaged[batch_format::kCrc] ^= 1;
    batch = Bytes::copy_of(BytesView::of(damaged));

    ClientSettings settings;
    ASSERT_TRUE(checks || settings.set("check.crcs", "false").ok());
    Fetcher& fetcher = cluster.client().add_fetcher(settings.fetcher());
    fetcher.assign({"t", PartitionIndex(0)}, Offset(0));
    CompletedFetch fetched;
    ASSERT_TRUE(cluster.run_until([&] { return fetcher.has_buffered(); }) && fetcher.take(fetched));
    DecompressionScratch scratch;
    int count = 0;
    EXPECT_EQ(for_each_record(fetched, scratch, [&](const BatchView&, const RecordView&) { ++count; }).ok(), !checks);
    EXPECT_EQ(count, checks ? 0 : 1);
  }
}

}  // namespace
}  // namespace ottla
