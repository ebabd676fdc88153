// Tests that the lab's producers and consumers do what Kafka's settings and the application's words say.
#include <map>
#include <set>

#include "core/sim/lab/tests/lab_testing.h"

namespace ottla::sim {
namespace {

using Texts = std::vector<std::string>;
using Integers = std::vector<int64_t>;

class LabClients : public LabTest {
 protected:
  void play(const Texts& lines, std::map<std::string, std::string> settings = {}) {
    open({.seed = 7, .node_count = 3, .settings = std::move(settings)});
    execute_all(lines);
  }
  size_t distinct_partitions() {
    const Integers partitions = integers("deliveries producer-1", "partition");
    return std::set<int64_t>(partitions.begin(), partitions.end()).size();
  }
};

TEST_F(LabClients, refuse_a_setting_that_is_invalid_or_has_no_effect) {
  play({"topic orders"});
  const std::pair<const char*, const char*> cases[] = {
      {"producer orders acks=2", "acks"},
      {"producer orders acks=1 enable.idempotence=true", "enable.idempotence=true needs acks=all"},
      {"producer orders group.id=billing", "group.id is a setting of consumers"},
      {"producer orders min.insync.replicas=2", "min.insync.replicas is a setting of topics"},
      {"producer orders security.protocol=SSL", "security.protocol has no effect on a simulated producer"},
      {"producer orders queue.buffering.max.ms=5", "Kafka's name for queue.buffering.max.ms is linger.ms"},
      {"producer orders bootstrap.servers=localhost:9092", "no node has the address localhost:9092"},
      {"producer orders keys=27", "keys expects a number from 0 to 26"},
      {"producer orders keys=a,,b", "keys expects a number from 0 to 26"},
      {"producer orders value_bytes=1000000 records=5", "records expects a whole number from 1 to 4"},
      {"consumer orders acks=1", "acks is a setting of producers"},
      {"consumer orders group.protocol=consumer session.timeout.ms=9000", "is for the classic protocol"},
      {"consumer orders enable.auto.commit=false auto.commit.interval.ms=5", "has no effect with enable.auto.commit"},
      {"worker orders orders enable.auto.commit=true", "has no effect on a simulated worker"},
      {"worker orders orders acks=1", "commit=transaction needs acks=all"},
      {"worker orders orders commit=last transaction.timeout.ms=5", "has no effect with commit=last"},
  };
  for (const auto& [line, expected] : cases) {
    const std::string error = error_of(line);
    EXPECT_TRUE(error.contains(expected)) << line << ": " << error;
  }
  EXPECT_EQ(table("clients").size(), 0U);
  EXPECT_EQ(execute("producer orders acks=-1"), "producer-1");
}

TEST_F(LabClients, keep_a_key_in_its_partition_and_stick_to_one_without_keys) {
  play({"topic orders partitions=3", "producer orders count=12 keys=3 bootstrap.servers=node-2:9092", "run 100"});
  const Texts keys = texts("deliveries producer-1", "key");
  const Integers partitions = integers("deliveries producer-1", "partition");
  ASSERT_EQ(keys.size(), 12U);
  for (size_t i = 0; i < keys.size(); ++i) {
    EXPECT_EQ(keys[i], std::string(1, "abc"[i % 3]));
    EXPECT_EQ(partitions[i], partition_of_key(BytesView::of(keys[i]), 3).value());
  }
  EXPECT_EQ(counted(table("deliveries producer-1"), "offset"), 12U);

  play({"topic orders partitions=3", "producer orders count=12", "run 100"});
  EXPECT_EQ(distinct_partitions(), 1U);
  play({"topic orders partitions=3", "producer orders count=12 keys=1 partitioner.class=roundrobin", "run 100"});
  EXPECT_EQ(distinct_partitions(), 3U);
}

TEST_F(LabClients, batch_by_linger_and_size_unless_the_application_waits) {
  const auto requests = [this](const std::string& words) {
    play({"topic orders", "producer orders count=0 " + words, "run 20", "send producer-1 12", "run 500"});
    EXPECT_EQ(texts("log orders", "record").back(), "order 12");
    return execute("requests producer-1");
  };
  EXPECT_EQ(requests("linger.ms=20"), "1");
  EXPECT_EQ(requests("linger.ms=20 value_bytes=1000 batch.size=3500"), "4");
  EXPECT_EQ(requests("linger.ms=20 wait=true"), "12");
  EXPECT_GT(decimals("deliveries producer-1", "sent_ms").back(), 20 + 11 * 20);
}

TEST_F(LabClients, report_a_last_record_with_acks_0_at_once) {
  play({"topic orders", "producer orders count=0 acks=0 linger.ms=0", "run 20", "send producer-1", "run 1"});
  EXPECT_EQ(counted(table("deliveries producer-1"), "acknowledged_ms"), 1U);
}

TEST_F(LabClients, block_while_the_buffer_is_full_and_refuse_a_record_that_is_too_large) {
  play({"topic orders", "producer orders count=0 value_bytes=1000 buffer.memory=2000 max.block.ms=100",
        "producer orders count=1 value_bytes=1000 max.request.size=900", "run 20", "pause leader", "send producer-1 4",
        "run 150"});
  EXPECT_EQ(texts("deliveries producer-1", "error"), (Texts{"", "", "QUEUE_FULL", ""}));
  EXPECT_NEAR(decimals("deliveries producer-1", "sent_ms").back(), 120, 1);
  execute_all({"resume all", "run 100"});
  EXPECT_EQ(texts("log orders", "record"), (Texts{"order 1", "order 2", "order 4"}));
  EXPECT_EQ(texts("deliveries producer-2", "error"), Texts{"MESSAGE_TOO_LARGE"});
}

TEST_F(LabClients, reorder_in_a_retry_only_with_several_requests_in_flight_and_no_idempotence) {
  const auto stored = [this](const std::string& settings) {
    play({"topic orders", "producer orders count=1 linger.ms=0 batch.size=1 " + settings, "run 20", "refuse leader",
          "send producer-1 2", "run 500"});
    return texts("log orders", "record");
  };
  const Texts in_order{"order 1", "order 2", "order 3"};
  EXPECT_EQ(stored("enable.idempotence=false max.in.flight.requests.per.connection=5"),
            (Texts{"order 1", "order 3", "order 2"}));
  EXPECT_EQ(stored("enable.idempotence=false max.in.flight.requests.per.connection=1"), in_order);
  EXPECT_EQ(stored("max.in.flight.requests.per.connection=5"), in_order);
}

TEST_F(LabClients, fetch_from_the_replica_in_their_rack) {
  play({"topic orders replicas=1,2,3", "consumer orders group.id=near client.rack=rack-3", "consumer orders",
        "run 1000", "producer orders count=2", "run 1000"},
       {{"replica.selector.class", kRackAwareSelector}});
  EXPECT_EQ(integers("handled near-1", "node"), (Integers{3, 3}));
  EXPECT_EQ(integers("handled consumers-1", "node"), (Integers{1, 1}));
}

TEST_F(LabClients, keep_the_partitions_of_a_dead_member_for_45_seconds_unless_it_closes) {
  const Texts start{"topic orders", "producer orders count=20", "consumer orders record_ms=100", "run 550",
                    "consumer orders"};
  play(start);
  execute_all({"kill owner", "run 44000"});
  EXPECT_EQ(table("handled consumers-2").size(), 0U);
  execute("run 7000");
  EXPECT_EQ(execute("member owner"), "consumers-2");
  EXPECT_EQ(table("handled consumers-2").size(), 20U);

  play(start);
  execute_all({"stop owner", "run 8000"});
  const size_t before = table("handled consumers-1").size();
  EXPECT_GT(before, 0U);
  EXPECT_EQ(table("handled consumers-2").size(), 20 - before);
}

TEST_F(LabClients, leave_the_group_if_the_records_of_one_poll_take_too_long) {
  const auto keeps_partition = [this](const std::string& records) {
    play({"topic orders", "producer orders count=20 records=20", "run 50",
          "consumer orders record_ms=100 max.poll.interval.ms=450 max.poll.records=" + records, "run 800"});
    return lab_->execute("member owner").ok();
  };
  EXPECT_TRUE(keeps_partition("4"));
  EXPECT_FALSE(keeps_partition("20"));
}

TEST_F(LabClients, start_where_auto_offset_reset_says_after_retention_has_deleted_records) {
  play({"topic orders retention.ms=3000", "producer orders count=3", "run 2500"},
       {{"log.retention.check.interval.ms", "100"}, {"log.initial.task.delay.ms", "0"}});
  EXPECT_EQ(table("log orders").size(), 3U);
  execute_all({"run 1000", "send producer-1 2", "run 100"});
  EXPECT_EQ(integers("log orders", "offset"), (Integers{3, 4}));
  for (const std::string reset : {"earliest", "latest", "none"})
    execute("consumer orders group.id=" + reset + " auto.offset.reset=" + reset);
  execute_all({"run 1000", "send producer-1", "run 100"});
  EXPECT_EQ(integers("handled earliest-1", "offset"), (Integers{3, 4, 5}));
  EXPECT_EQ(integers("handled latest-1", "offset"), Integers{5});
  EXPECT_EQ(table("handled none-1").size(), 0U);
  EXPECT_EQ(execute("error none-1"), "OFFSET_OUT_OF_RANGE");
  execute("kill 2");
  EXPECT_EQ(integers("log orders node=2", "offset"), (Integers{3, 4, 5}));
}

TEST_F(LabClients, leave_only_the_last_record_of_each_key_in_the_compacted_part_of_a_log) {
  play({"topic orders cleanup.policy=compact segment.ms=100 min.cleanable.dirty.ratio=0.01 ottla.durability=persisted",
        "producer orders count=9 keys=3 every_ms=40", "run 1000", "send producer-1", "run 2000", "consumer orders",
        "run 1000"},
       {{"log.cleaner.backoff.ms", "100"}, {"log.initial.task.delay.ms", "0"}});
  EXPECT_EQ(integers("log orders", "offset"), (Integers{6, 7, 8, 9}));
  EXPECT_EQ(texts("log orders", "key"), (Texts{"a", "b", "c", "a"}));
  EXPECT_EQ(texts("handled consumers-1", "record"), texts("log orders", "record"));
}

}  // namespace
}  // namespace ottla::sim
