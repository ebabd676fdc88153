// Tests of one broker in a world, step by step.
#include "core/sim/world/world.h"

#include <gtest/gtest.h>

#include "core/sim/world/workloads/record_clients.h"

namespace ottla::sim {
namespace {

// A broker, a client, and helpers to use them.
class OneBroker : public testing::Test {
 protected:
  void begin(uint64_t seed, WorldOptions options = {}) {
    world_ = std::make_unique<World>(seed, std::move(options));
    invariants_ = std::make_unique<Invariants>(seed);
    ASSERT_TRUE(machine().start()) << machine().start_error();
    client_ = &world_->add_client();
  }
  SimMachine& machine() { return world_->machine(); }
  Client& client() { return client_->client(); }
  bool until(const std::function<bool()>& done, Duration at_most = Duration::from_s(30)) {
    client_->wakeup();
    return world_->run_until(done, at_most);
  }
  ErrorCode create(const std::string& topic, bool persisted = true, int32_t partitions = 1) {
    invariants_->add_topic(topic, {.persisted = persisted});
    std::optional<ErrorCode> result;
    NewTopic wanted{.name = topic, .partition_count = partitions, .settings = {}};
    wanted.settings["ottla.durability"] = persisted ? "persisted" : "replicated";
    client().admin().create_topic(wanted, Duration::from_s(30),
                                  [&](const TopicOutcome& outcome) { result = outcome.error; });
    EXPECT_TRUE(until([&] { return result.has_value(); }));
    return result.value_or(ErrorCode::timed_out);
  }
  void write(Producer& producer, const TopicPartition& partition, int count = 1) {
    for (int i = 0; i < count; ++i) {
      RecordToAppend record;
      const RecordNumber number = invariants_->write(0, partition, record);
      ASSERT_EQ(producer.append(partition, record, number), ErrorCode::none);
    }
  }
  // The errors of all records whose delivery was reported.
  std::vector<ErrorCode> delivery_errors(Producer& producer) {
    std::vector<Delivery> deliveries;
    producer.take_deliveries(deliveries);
    std::vector<ErrorCode> errors;
    for (const Delivery& delivery : deliveries) {
      invariants_->delivered(delivery);
      errors.push_back(delivery.error);
    }
    return errors;
  }
  void check(const TopicPartition& partition) {
    SimClient& reader = world_->add_client("reader");
    const PartitionContents whole = read_all(*world_, reader, *invariants_, partition, Duration::from_s(30));
    ASSERT_EQ(whole.error, "") << machine().log().text();
    invariants_->check_final_state(partition, whole.start, whole.end, whole.content);
    EXPECT_EQ(invariants_->violation(), "");
  }

  std::unique_ptr<World> world_;
  std::unique_ptr<Invariants> invariants_;
  SimClient* client_ = nullptr;
};

TEST_F(OneBroker, a_record_is_written_and_read) {
  begin(1);
  ASSERT_EQ(create("t"), ErrorCode::none);
  Producer& producer = client().add_producer({});
  write(producer, {"t", PartitionIndex(0)}, 3);
  ASSERT_TRUE(until([&] { return producer.idle(); }));
  EXPECT_EQ(delivery_errors(producer), (std::vector<ErrorCode>(3, ErrorCode::none)));
  check({"t", PartitionIndex(0)});
}

TEST_F(OneBroker, persisted_records_survive_a_power_cut) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    begin(seed);
    ASSERT_EQ(create("t"), ErrorCode::none);
    Producer& producer = client().add_producer({});
    write(producer, {"t", PartitionIndex(0)}, 30);
    ASSERT_TRUE(until([&] { return producer.idle(); }));
    for (const ErrorCode error : delivery_errors(producer)) ASSERT_EQ(error, ErrorCode::none);
    machine().cut_power();
    invariants_->power_was_cut();
    ASSERT_TRUE(machine().start()) << machine().start_error();
    check({"t", PartitionIndex(0)});
  }
}

// Right after the response to CreateTopics a client can use the topic, without a single error that it would have to
// retry: several batches of an idempotent producer in flight, metadata, offsets, a fetch.
TEST_F(OneBroker, a_new_topic_is_usable_at_once_in_300_seeds) {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    begin(seed);
    // The producer has its id and its connections already, so only the topic is new.
    ASSERT_EQ(create("first"), ErrorCode::none);
    Producer& producer = client().add_producer({.batch_size = 1, .first_batch_alone = false});
    Fetcher& fetcher = client().add_fetcher({});
    write(producer, {"first", PartitionIndex(0)});
    ASSERT_TRUE(until([&] { return producer.idle(); }));
    invariants_->add_topic("new", {});
    bool created = false;
    const auto partitions = static_cast<int32_t>(1 + seed % 4);
    client().admin().create_topic({.name = "new", .partition_count = partitions, .settings = {}}, Duration::from_s(30),
                                  [&](const TopicOutcome& outcome) {
                                    ASSERT_EQ(outcome.error, ErrorCode::none) << outcome.message;
                                    created = true;
                                    for (int32_t index = 0; index < partitions; ++index) {
                                      const TopicPartition partition{"new", PartitionIndex(index)};
                                      write(producer, partition, 6);
                                      fetcher.assign(partition, Offset(0));
                                    }
                                  });
    ASSERT_TRUE(until([&] { return created && producer.idle(); })) << "seed " << seed;
    for (const ErrorCode error : delivery_errors(producer)) ASSERT_EQ(error, ErrorCode::none) << error_name(error);
    EXPECT_EQ(producer.failure_count(), 0U) << "seed " << seed;
    EXPECT_EQ(client().metadata().failure_count(), 0U) << "seed " << seed;
    for (int32_t index = 0; index < partitions; ++index) {
      const TopicPartition partition{"new", PartitionIndex(index)};
      ASSERT_TRUE(until([&] { return fetcher.position(partition) == Offset(6); })) << "seed " << seed;
      check(partition);
    }
    EXPECT_EQ(fetcher.failure_count(), 0U) << "seed " << seed;
    ASSERT_FALSE(HasFailure()) << "seed " << seed;
  }
}

TEST_F(OneBroker, a_full_disk_loses_nothing_and_works_again_when_it_has_space) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    const bool has_reserve = seed % 4 < 2;
    WorldOptions options;
    if (!has_reserve) options.machine.settings["ottla.disk.reserve.bytes"] = "0";
    begin(seed, options);
    const bool persisted = seed % 2 == 0;
    ASSERT_EQ(create("t", persisted), ErrorCode::none);
    const TopicPartition partition{"t", PartitionIndex(0)};
    Producer& producer = client().add_producer({});
    write(producer, partition, 20);
    ASSERT_TRUE(until([&] { return producer.idle(); }));
    delivery_errors(producer);
    const DiskSpace space = machine().disk().space().value();
    // Another program takes what the node frees of its reserve, too.
    machine().disk().set_capacity(has_reserve ? 1'000 : space.capacity - space.available);
    // A write that comes now is refused with an error that allows a retry.
    Producer& no_retries = client().add_producer({.idempotent = false, .retries_max = 0});
    write(no_retries, partition, 1);
    ASSERT_TRUE(until([&] { return no_retries.idle(); })) << "seed " << seed;
    for (const ErrorCode error : delivery_errors(no_retries)) {
      EXPECT_TRUE(is_retriable(error)) << error_name(error) << ", seed " << seed;
      EXPECT_EQ(error, ErrorCode::kafka_storage_error) << error_name(error) << ", seed " << seed;
    }
    // A producer that retries waits, and consumers are served.
    write(producer, partition, 20);
    world_->run(Duration::from_s(2));
    check(partition);
    EXPECT_FALSE(producer.idle());
    machine().disk().set_capacity(SimDiskOptions().capacity);
    ASSERT_TRUE(until([&] { return producer.idle(); })) << "seed " << seed << "\n" << machine().log().text();
    for (const ErrorCode error : delivery_errors(producer)) EXPECT_EQ(error, ErrorCode::none) << error_name(error);
    check(partition);
    machine().cut_power();
    invariants_->power_was_cut();
    ASSERT_TRUE(machine().start()) << machine().start_error();
    check(partition);
    ASSERT_FALSE(HasFailure()) << "seed " << seed;
  }
}

// The first of three batches in flight is refused for good, so the producer gives up the other two. No response comes
// for them, and its owner must get their delivery reports all the same.
TEST_F(OneBroker, a_producer_reports_batches_that_it_gave_up) {
  begin(4);
  ASSERT_EQ(create("t"), ErrorCode::none);
  const TopicPartition partition{"t", PartitionIndex(0)};
  Producer& producer = client().add_producer({.batch_size = 1});
  write(producer, partition);
  ASSERT_TRUE(until([&] { return producer.idle(); }));
  delivery_errors(producer);
  std::vector<ErrorCode> result;
  client_->on_turn = [&] {
    for (const ErrorCode error : delivery_errors(producer)) result.push_back(error);
  };
  write(producer, partition, 3);
  client_->wakeup();
  world_->run(Duration::from_us(60));  // they are in flight
  machine().cut_power();
  client_->pause(Duration::from_s(20));
  ASSERT_TRUE(machine().start()) << machine().start_error();
  // Meanwhile another client deletes the topic and creates it again, for smaller batches.
  ClientAdmin& admin = world_->add_client("other").client().admin();
  bool made = false;
  admin.delete_topic("t", Duration::from_s(5), [&](const TopicOutcome& gone) {
    ASSERT_EQ(gone.error, ErrorCode::none);
    admin.create_topic({.name = "t", .partition_count = 1, .settings = {{"max.message.bytes", "10"}}},
                       Duration::from_s(5),
                       [&](const TopicOutcome& outcome) { made = outcome.error == ErrorCode::none; });
  });
  world_->clients().back().wakeup();
  ASSERT_TRUE(world_->run_until([&] { return made; }, Duration::from_s(15)));
  world_->run_until([&] { return result.size() == 3; }, Duration::from_s(100));
  EXPECT_EQ(result, (std::vector{ErrorCode::message_too_large, ErrorCode::transport, ErrorCode::transport}));
  client_->on_turn = nullptr;
}

TEST_F(OneBroker, a_stopped_broker_loses_nothing) {
  begin(3);
  ASSERT_EQ(create("t", false), ErrorCode::none);
  Producer& producer = client().add_producer({});
  write(producer, {"t", PartitionIndex(0)}, 50);
  ASSERT_TRUE(until([&] { return producer.idle(); }));
  delivery_errors(producer);
  machine().stop(Duration::from_s(1));
  ASSERT_TRUE(until([&] { return !machine().running(); }));
  ASSERT_TRUE(machine().start());
  check({"t", PartitionIndex(0)});
}

}  // namespace
}  // namespace ottla::sim
