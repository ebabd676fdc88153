// Tests of the forced recovery of the metadata quorum, after two of three voters were lost.
#include "core/broker/control/quorum_recovery.h"

#include <gtest/gtest.h>

#include "core/sim/world/workloads/record_clients.h"
#include "core/sim/world/world.h"

namespace ottla::sim {
namespace {

class ForcedRecovery : public testing::Test {
 protected:
  // A producer keeps writing to a partition with three replicas. The seed chooses the survivor.
  void begin(uint64_t seed, const std::string& durability = "persisted") {
    producer_.reset();
    survivor_ = seed % 3;
    invariants_ = std::make_unique<Invariants>(seed);
    world_ = std::make_unique<World>(seed, WorldOptions{.machine_count = 3});
    for (size_t node = 0; node < 3; ++node) ASSERT_TRUE(machine(node).start()) << machine(node).start_error();
    ASSERT_TRUE(until([&] { return machine(0).ready() && machine(1).ready() && machine(2).ready(); }));
    invariants_->add_topic("t", {.persisted = false});
    std::optional<ErrorCode> result;
    SimClient& client = world_->add_client();
    client.client().admin().create_topic({.name = "t",
                                          .partition_count = 1,
                                          .replication_factor = 3,
                                          // The survivor is to take writes alone.
                                          .settings = {{"ottla.durability", durability}, {"min.insync.replicas", "1"}}},
                                         Duration::from_s(10),
                                         [&](const TopicOutcome& outcome) { result = outcome.error; });
    client.wakeup();
    ASSERT_TRUE(until([&] { return result.has_value(); }));
    ASSERT_EQ(result, ErrorCode::none);
    producer_.emplace(*world_, *invariants_, 1, std::vector{kPartition}, ProducerOptions(), Duration::from_ms(20));
    ASSERT_TRUE(keeps_writing());
  }
  // Machine 0 is the survivor.
  [[nodiscard]] size_t index_of(size_t node) const { return (survivor_ + node) % 3; }
  SimMachine& machine(size_t node) { return world_->machine(index_of(node)); }
  bool until(const std::function<bool()>& done) { return world_->run_until(done, Duration::from_s(60)); }
  bool keeps_writing() {
    const uint64_t end = invariants_->acknowledged_count() + 50;
    return until([&] { return invariants_->acknowledged_count() >= end; });
  }
  const PartitionImage& partition(size_t node = 0) {
    return *machine(node).broker().image()->find_topic("t")->find(PartitionIndex(0));
  }
  void lose_majority() {
    machine(1).cut_power();
    machine(2).cut_power();
    if (machine(0).running()) machine(0).kill();
  }
  // Returns the id of the recovery, or 0 if it has failed.
  Offset recover() {
    const auto plan = plan_quorum_recovery(machine(0).disk());
    const bool is_done = plan.ok() && recover_quorum(machine(0).disk(), *plan, Timestamp::from_ms(1)).ok();
    return is_done ? plan->id : Offset(0);
  }
  bool survivor_leads() {
    return machine(0).start() &&
           until([&] { return machine(0).ready() && partition().leader == machine(0).options().node; });
  }
  bool is_whole_again() {
    return until([&] { return partition().isr().size() == 3 && machine(0).broker().voters().size() == 3; });
  }
  void check() {
    ASSERT_TRUE(keeps_writing());
    producer_->quiesce();
    ASSERT_TRUE(until([&] { return producer_->idle(); }));
    SimClient& client = world_->add_client();
    const PartitionContents whole = read_all(*world_, client, *invariants_, kPartition, Duration::from_s(30));
    EXPECT_EQ(whole.error, "");
    invariants_->check_final_state(kPartition, whole.start, whole.end, whole.content);
    EXPECT_EQ(invariants_->violation(), "");
  }

  inline static const TopicPartition kPartition{"t", PartitionIndex(0)};
  size_t survivor_ = 0;
  std::unique_ptr<Invariants> invariants_;
  std::unique_ptr<World> world_;
  std::optional<VerifiableProducer> producer_;
};

TEST_F(ForcedRecovery, keeps_the_records_shuts_the_old_voters_out_and_takes_empty_nodes) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    SCOPED_TRACE(seed);
    begin(seed);
    EXPECT_FALSE(plan_quorum_recovery(machine(0).disk()).ok()) << "its node runs";
    lose_majority();
    const Offset id = recover();
    ASSERT_GT(id, Offset(0));
    ASSERT_TRUE(survivor_leads());
    EXPECT_EQ(machine(0).log().count_of("starting as the only voter after a forced recovery"), 1U);
    ASSERT_TRUE(keeps_writing());

    const LeaderEpoch epoch = machine(0).broker().quorum().epoch;
    ASSERT_TRUE(machine(1).start() && machine(2).start());
    ASSERT_TRUE(until([&] {
      for (size_t node = 1; node < 3; ++node) {
        if (machine(node).running() && machine(node).broker().failed().has_value()) machine(node).kill();
      }
      return !machine(1).running() && !machine(2).running();
    }));
    EXPECT_EQ(machine(0).broker().quorum().epoch, epoch);
    for (size_t node = 1; node < 3; ++node) {
      const auto old = plan_quorum_recovery(machine(node).disk());
      EXPECT_TRUE(old.ok() && old->log_end < id && old->other_voters.size() == 2) << "it has lost its own metadata";
      machine(node).cut_power();
      world_->replace_disks(index_of(node), id);
      ASSERT_TRUE(machine(node).start());
    }
    EXPECT_TRUE(is_whole_again());
    check();
  }
}

TEST_F(ForcedRecovery, gives_out_no_epoch_or_producer_id_of_the_lost_voters_again) {
  begin(4);
  for (size_t node = 0; node < 3; ++node) machine(node).kill();
  ASSERT_TRUE(machine(1).start() && machine(2).start());
  ASSERT_TRUE(until([&] { return machine(1).ready() && partition(1).leader != kNoBroker; }));
  ASSERT_TRUE(keeps_writing());
  const ImagePtr lost = machine(1).broker().image();
  const LeaderEpoch leader_epoch = partition(1).leader_epoch;
  lose_majority();
  ASSERT_GT(recover(), Offset(0));
  ASSERT_TRUE(survivor_leads());
  const Broker& broker = machine(0).broker();
  EXPECT_GT(partition().leader_epoch, leader_epoch) << "a leader epoch is used twice";
  EXPECT_GT(broker.quorum().epoch, lost->epoch());
  EXPECT_GT(broker.image()->next_producer_id(), lost->next_producer_id());
  EXPECT_GT(broker.image()->find_broker(machine(0).options().node)->epoch, lost->end().value());
}

// The power loss takes the survivor out of the ELR, so an unclean recovery has to elect it.
TEST_F(ForcedRecovery, waits_for_no_lost_replica_after_a_power_loss) {
  begin(5, "replicated");
  producer_->quiesce();
  world_->run(Duration::from_s(1));
  machine(0).cut_power();
  lose_majority();
  ASSERT_GT(recover(), Offset(0));
  EXPECT_TRUE(survivor_leads()) << "the partition waits for a lost replica";
}

// Together they are a majority of the old voters.
TEST_F(ForcedRecovery, takes_back_the_nodes_that_follow_it) {
  for (uint64_t seed = 6; seed <= 8; ++seed) {
    SCOPED_TRACE(seed);
    begin(seed);
    lose_majority();
    const Offset id = recover();
    for (size_t node = 1; node < 3; ++node) {
      ASSERT_TRUE(follow_quorum_recovery(machine(node).disk(), id).ok());
      ASSERT_TRUE(machine(node).start());
    }
    world_->run(Duration::from_s(3));
    ASSERT_EQ(machine(1).broker().quorum().leader, kNoBroker) << "the old voters have elected a leader";
    ASSERT_TRUE(survivor_leads());
    EXPECT_TRUE(is_whole_again());
    check();
  }
}

TEST_F(ForcedRecovery, can_be_repeated_after_a_power_loss_at_any_point) {
  begin(9);
  lose_majority();
  bool is_done = false;
  for (uint64_t change_count = 0; !is_done; ++change_count) {
    ASSERT_LT(change_count, 100U);
    machine(0).disk().cut_power_after(change_count);
    is_done = recover() > Offset(0);
    machine(0).cut_power();
  }
  const auto again = plan_quorum_recovery(machine(0).disk());
  EXPECT_TRUE(again.ok() && !again->is_needed);
  ASSERT_TRUE(survivor_leads());
  check();
}

}  // namespace
}  // namespace ottla::sim
