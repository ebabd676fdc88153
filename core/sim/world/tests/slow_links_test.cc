// Producers write faster than the links between the nodes can carry.
#include "core/sim/world/tests/repair_testing.h"

namespace ottla::sim {
namespace {

class SlowLinks : public Repair {
 protected:
  static constexpr size_t kValueSize = 10'000;

  void begin_with(int32_t partition_count, const std::map<std::string, std::string>& settings = {}) {
    ASSERT_NO_FATAL_FAILURE(begin(1, {.partition_count = partition_count,
                                      .settings = settings,
                                      .has_producer = false,
                                      .link_bytes_per_second = 100'000}));
    client_ = &world_->add_client();
    // The producer does not wait for the followers, so it is not slowed down.
    writer_ = &client_->client().add_producer({.idempotent = false, .acks = 1});
  }
  void write(const TopicPartition& name, size_t size) {
    const std::string value(kValueSize, 'v');
    RecordToAppend record;
    record.value = BytesView::of(value);
    for (size_t at = 0; at < size; at += kValueSize) ASSERT_EQ(writer_->append(name, record, 0), ErrorCode::none);
    client_->wakeup();
  }
  bool is_committed() {
    return writer_->idle() && std::ranges::all_of(partitions_, [&](const TopicPartition& name) {
             const TopicImage& topic = *image().find_topic("t");
             const auto node = static_cast<size_t>(topic.find(name.partition)->leader.value() - 1);
             const Replica& replica = *machine(node).broker().replica(topic, name.partition);
             return replica.high_watermark() == replica.log().log_end();
           });
  }

  SimClient* client_ = nullptr;
  Producer* writer_ = nullptr;
};

// Each link needs 15 seconds for it, and some partitions wait for most of that time.
TEST_F(SlowLinks, a_burst_shrinks_no_isr_and_fences_no_broker) {
  ASSERT_NO_FATAL_FAILURE(begin_with(60));
  for (const TopicPartition& name : partitions_) write(name, 75'000);
  ASSERT_TRUE(until([&] { return is_committed() && is_in_sync(); }, 60));
  EXPECT_EQ(logged("a follower left the ISR"), 0U) << "isr_shrunk";
  for (const PartitionImage& each : image().find_topic("t")->partitions)
    EXPECT_EQ(each.partition_epoch, 0) << "isr_shrunk";
}

// With min.insync.replicas=2 the high watermark waits for the follower that is left, which is as slow as the other.
TEST_F(SlowLinks, a_follower_that_cannot_keep_up_leaves_the_isr_once) {
  ASSERT_NO_FATAL_FAILURE(begin_with(1, {{"replica.lag.time.max.ms", "3000"}}));
  for (int second = 0; second < 20; ++second) {
    write(partitions_[0], 200'000);
    until([] { return false; }, 1);
  }
  EXPECT_LT(partition().isr().size(), 3U);
  ASSERT_TRUE(until([&] { return is_committed() && is_in_sync(); }, 60));
  EXPECT_LE(partition().partition_epoch, 4) << "the ISR of t-0 flaps";
}

}  // namespace
}  // namespace ottla::sim
