// Damaged replicas, full and failed disks, and the controller's automatic moves, while a producer writes.
#include "core/sim/world/tests/repair_testing.h"

#include "core/protocol/wire/messages/10_find_coordinator.h"
#include "core/sim/world/workloads/partition_clients.h"

namespace ottla::sim {
namespace {

// In every second run a node loses power in the middle of it.
TEST_F(Repair, heals_two_damaged_replicas_without_a_reader) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    SCOPED_TRACE(seed);
    ASSERT_NO_FATAL_FAILURE(
        begin(seed, {.settings = {{"ottla.default.durability", seed % 4 == 1 ? "replicated" : "persisted"}}}));
    write_some_pages();
    for (size_t node = 0; node < 3; ++node) ASSERT_TRUE(machine(node).disk().sync_all().ok());
    Prng prng(seed);
    for (const size_t node : {seed % 3, (seed + 1) % 3}) damage(node, prng.between(0, 4 * kPageSize), seed % 8);
    ASSERT_TRUE(until([&] { return logged("quarantined a partition") > 0; })) << "no scrub finds the damage";
    if (seed % 2 == 0) {
      world_->run(Duration::from_ms(prng.between(0, 30)));
      machine(seed % 3).cut_power();
      ASSERT_TRUE(machine(seed % 3).start());
    }
    EXPECT_TRUE(keeps_writing());
    world_->run(Duration::from_s(2));
    EXPECT_TRUE(until([&] { return is_in_sync(); })) << "a damaged replica does not come back";
    expect_all_records();
    EXPECT_TRUE(until([&] { return replicas_are_equal(); }));
    for (size_t node = 0; node < 3; ++node) EXPECT_TRUE(until([&] { return count_files(node, "-stray") == 0; }));
  }
}

TEST_F(Repair, stores_a_missed_deletion_before_it_joins_the_isr) {
  ASSERT_NO_FATAL_FAILURE(begin(1, {.settings = {{"ottla.default.durability", "persisted"}}}));
  const size_t leader_at = leader();
  SimMachine& late = machine((leader_at + 1) % 3);
  stop_writing();
  world_->run(Duration::from_s(2));
  late.pause(Duration::from_s(600));
  ASSERT_TRUE(
      until([&] { return machine(leader_at).broker().image()->find_topic("t")->partitions[0].isr().size() == 2; }));
  ASSERT_EQ(delete_records(Offset(10)), ErrorCode::none);
  late.disk().faults().add({.operation = IoOperation::write,
                            .code = IoError::too_many_files,
                            .permanent = true,
                            .path_contains = "ottla.journal"});
  late.resume();
  world_->run(Duration::from_s(3));
  EXPECT_FALSE(is_in_sync()) << "deleted records are back after a crash";
  late.disk().faults().clear();
  ASSERT_TRUE(until([&] { return is_in_sync(); }));
  const std::optional<LogManifest> stored = read_stored_manifest(late.disk(), partitions_[0]);
  ASSERT_TRUE(stored.has_value());
  EXPECT_EQ(stored->status.log_start, Offset(10)) << "deleted records are back";
}

TEST_F(Repair, lets_no_replica_lead_that_a_recovery_has_truncated_at_damage) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    ASSERT_NO_FATAL_FAILURE(begin(seed, {.settings = {{"ottla.default.durability", "persisted"}}}));
    write_some_pages();
    const size_t damaged = leader();
    for (size_t node = 0; node < 3; ++node) {
      if (node == damaged || seed > 2) seed % 2 == 0 ? machine(node).kill() : machine(node).cut_power();
    }
    damage_unlisted_records(damaged);
    for (size_t step = 0; step < 3; ++step) {
      SimMachine& next = machine((damaged + step) % 3);
      ASSERT_TRUE(next.running() || next.start());
      world_->run(Duration::from_s(1));
    }
    EXPECT_EQ(machine(damaged).log().count_of("recovery truncated a log"), 1U);
    EXPECT_TRUE(keeps_writing());
    EXPECT_TRUE(until([&] { return is_in_sync(); }));
    expect_all_records();
  }
}

// With min.insync.replicas=1, the election of the truncated replica empties the ELR.
TEST_F(Repair, lets_a_truncated_leader_hand_over_to_the_longest_log) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    ASSERT_NO_FATAL_FAILURE(
        begin(seed, {.settings = {{"ottla.default.durability", "persisted"}, {"min.insync.replicas", "1"}}}));
    write_some_pages();
    const size_t first = leader();
    for (size_t node = 0; node < 3; ++node) seed % 2 == 0 ? machine(node).kill() : machine(node).cut_power();
    damage_unlisted_records(first, static_cast<int64_t>(seed % 3) * 2);
    damage_unlisted_records((first + 1) % 3, 1);
    for (size_t step = 0; step < 3; ++step) {
      ASSERT_TRUE(machine((first + step) % 3).start());
      world_->run(Duration::from_s(5));
    }
    // A power cut may also tear the last write of the third replica.
    for (const size_t damaged : {first, (first + 1) % 3})
      EXPECT_EQ(machine(damaged).log().count_of("recovery truncated a log"), 1U);
    EXPECT_TRUE(keeps_writing());
    EXPECT_TRUE(until([&] { return is_in_sync(); }));
    expect_all_records();
  }
}

TEST_F(Repair, keeps_a_damaged_folder_that_has_records_which_the_truncated_leader_lacks) {
  ASSERT_NO_FATAL_FAILURE(begin(1, {.factor = 2,
                                    .settings = {{"ottla.default.durability", "persisted"},
                                                 {"log.flush.offset.checkpoint.interval.ms", "100"}}}));
  write_some_pages();
  stop_writing();
  world_->run(Duration::from_ms(500));  // until then the journal has copies, which would repair the damage
  const size_t quarantined = leader();
  const size_t truncated = static_cast<size_t>(partition().replicas()[1].value()) - 1;
  machine(truncated).kill();
  // It is imported as after a clean stop. Otherwise the controller would know that it lacks records.
  ASSERT_TRUE(machine(truncated).disk().create(kCleanShutdownFile).ok());
  for (const JournalFile& file : find_journal_files(machine(truncated).disk().list("").value()))
    ASSERT_TRUE(machine(truncated).disk().unlink(file.name()).ok());
  damage_records(truncated);
  ASSERT_TRUE(machine(truncated).disk().unlink("t-0/ottla.sums").ok());  // it would say that the records were durable
  damage_records(quarantined, 0);
  ASSERT_TRUE(until([&] { return logged("quarantined a partition") > 0; }));
  ASSERT_TRUE(machine(truncated).start());
  ASSERT_TRUE(until([&] { return logged("repaired a damaged replica") > 0 && is_in_sync(); }));
  world_->run(Duration::from_s(5));
  EXPECT_EQ(count_files(quarantined, "-stray"), 1U) << "the only copy is deleted";
}

TEST_F(Repair, lets_a_truncated_replica_wait_for_the_elr_unless_unclean_elections_are_enabled) {
  for (const bool is_unclean : {false, true}) {
    SCOPED_TRACE(is_unclean);
    ASSERT_NO_FATAL_FAILURE(
        begin(1, {.factor = 2,
                  .settings = {{"ottla.default.durability", "persisted"},
                               {"unclean.leader.election.enable", is_unclean ? "true" : "false"}}}));
    write_some_pages();
    stop_writing();
    const size_t damaged = leader();
    const size_t other = static_cast<size_t>(partition().replicas()[1].value()) - 1;
    for (const size_t node : {other, damaged}) machine(node).kill();
    damage_unlisted_records(damaged);
    ASSERT_TRUE(machine(damaged).start());
    const auto leads = [&] {
      if (!machine(damaged).ready()) return false;
      const Replica* replica = machine(damaged).broker().replica(*image().find_topic("t"), PartitionIndex(0));
      return replica != nullptr && replica->state() == ReplicaState::leading;
    };
    EXPECT_FALSE(until(leads, 20)) << "it does not wait";
    EXPECT_EQ(until(leads, 20), is_unclean);
    ASSERT_TRUE(machine(other).start());
    EXPECT_TRUE(until([&] { return is_in_sync(); }));
    if (!is_unclean) expect_all_records();
  }
}

TEST_F(Repair, loses_nothing_if_all_replicas_are_damaged_in_different_places) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    SCOPED_TRACE(seed);
    ASSERT_NO_FATAL_FAILURE(begin(seed, {.settings = {{"log.flush.offset.checkpoint.interval.ms", "100"}}}));
    write_some_pages();
    world_->run(Duration::from_ms(500));  // until then the journal has copies, which would repair the damage
    Prng prng(seed);
    // Half of the runs hit the first batch's offset, length or epoch, which its checksum leaves out.
    for (size_t node = 0; node < 3; ++node)
      damage(node, 2 * kPageSize * static_cast<int64_t>((node + seed) % 3) +
                       (seed % 2 == 0 ? 2 * static_cast<int64_t>(seed) - 1 : prng.between(0, 1000)));
    // Then the load finds the damage.
    for (size_t node = 0; node < 3 && seed > 6; ++node) machine(node).cut_power();
    for (size_t node = 0; node < 3 && seed > 6; ++node) ASSERT_TRUE(machine(node).start());
    ASSERT_TRUE(until([&] { return logged("repaired a damaged replica") == 3; })) << "the last replica is not mended";
    EXPECT_TRUE(keeps_writing());
    expect_all_records();
    EXPECT_EQ(logged("records are lost"), 0U);
    EXPECT_TRUE(until([&] { return is_in_sync() && replicas_are_equal(); }));
  }
}

TEST_F(Repair, elects_and_mends_a_damaged_replica_if_a_power_cut_has_left_no_other) {
  ASSERT_NO_FATAL_FAILURE(begin(1, {.settings = {{"ottla.default.durability", "replicated"}}}));
  write_some_pages();
  stop_writing();
  for (size_t node = 0; node < 3; ++node) {
    machine(node).stop(Duration::from_s(1));
    ASSERT_TRUE(until([&] { return !machine(node).running(); }));
    ASSERT_TRUE(machine(node).start());
    ASSERT_TRUE(until([&] { return machine(node).ready() && is_in_sync(); }));
  }
  for (size_t node = 0; node < 3; ++node) machine(node).cut_power();
  for (size_t node = 0; node < 3; ++node) damage_records(node, 2 * static_cast<int64_t>(node));
  for (size_t node = 0; node < 3; ++node) ASSERT_TRUE(machine(node).start());
  ASSERT_TRUE(until([&] { return logged("repaired a damaged replica") == 3 && is_in_sync(); }));
  EXPECT_GT(logged("elected the replica with the most records"), 0U);
  EXPECT_EQ(logged("records are lost"), 0U);
  expect_all_records();
}

TEST_F(Repair, reports_the_loss_and_serves_the_rest_if_all_replicas_are_damaged_in_the_same_batch) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    SCOPED_TRACE(seed);
    ASSERT_NO_FATAL_FAILURE(begin(seed, {.settings = {{"log.flush.offset.checkpoint.interval.ms", "100"}}}));
    write_some_pages();
    stop_writing();
    world_->run(Duration::from_ms(500));  // until then the journal has copies, which would repair the damage
    const PartitionContents before = read(partitions_[0]);
    const StoredReplica batches = read_stored_replica(machine(0), partitions_[0]);
    // The last batch, whose offsets must not be used again, or an earlier one.
    const int64_t position = seed % 2 == 0 ? machine(0).disk().status(kSegment)->size - 1 : kPageSize;
    for (size_t node = 0; node < 3; ++node) damage(node, position);
    ASSERT_TRUE(until([&] { return logged("repaired a damaged replica") == 3 && is_in_sync(); }));
    EXPECT_EQ(logged("records are lost"), 1U);
    EXPECT_EQ(count_files(0, kLossReportPrefix) + count_files(1, kLossReportPrefix) + count_files(2, kLossReportPrefix),
              1U);
    const StoredReplica now = read_stored_replica(machine(0), partitions_[0]);
    EXPECT_EQ(std::ranges::count_if(batches, [&](const auto& entry) { return now.at(entry.first) != entry.second; }),
              1);
    const PartitionContents after = read(partitions_[0]);
    EXPECT_EQ(after.end, before.end);
    EXPECT_LT(after.content.size(), before.content.size());
    EXPECT_GT(after.content.size(), before.content.size() / 2);
  }
}

// Two replicas wait in the ELR. One of them has lost its records in the last sync before it stopped.
TEST_F(Repair, trusts_no_replica_whose_sync_has_failed_in_a_shutdown) {
  for (const bool reboots : {true, false}) {
    SCOPED_TRACE(reboots ? "after a reboot" : "in the same boot");
    ASSERT_NO_FATAL_FAILURE(
        begin(1, {.controller_count = 1, .factor = 2, .settings = {{"ottla.default.durability", "replicated"}}}));
    stop_writing();
    SimMachine& intact = machine(World::index_of(partition().replicas()[1]));
    SimMachine& failing = machine(leader());
    intact.stop(Duration());
    ASSERT_TRUE(until([&] { return !intact.running(); }, 60));
    failing.disk().faults().add({.operation = IoOperation::sync, .permanent = true, .path_contains = kSegment});
    failing.stop(Duration());
    ASSERT_TRUE(until([&] { return !failing.running(); }, 60));
    ASSERT_EQ(logged("took a partition offline"), 1U);
    failing.disk().faults().clear();
    EXPECT_FALSE(failing.disk().status(kCleanShutdownFile).ok()) << "the shutdown counts as clean";
    ASSERT_TRUE(failing.disk().open(kSegment, Access::read_write).value()->truncate(0).ok());
    if (reboots) failing.cut_power();
    ASSERT_TRUE(failing.start());
    world_->run(Duration::from_s(3));
    const Replica* replica = failing.broker().replica(*image().find_topic("t"), PartitionIndex(0));
    EXPECT_FALSE(replica->is_leader() && replica->ready()) << "it leads without its records";
    ASSERT_TRUE(intact.start());
    ASSERT_TRUE(until([&] { return is_in_sync(); }));
    expect_all_records();
  }
}

// The state of producers is rebuilt from them.
TEST_F(Repair, restores_batches_below_the_log_start) {
  ASSERT_NO_FATAL_FAILURE(begin(1, {.settings = {{"log.flush.offset.checkpoint.interval.ms", "100"}}}));
  write_some_pages();
  stop_writing();
  const StoredReplica before = read_stored_replica(machine(0), partitions_[0]);
  ASSERT_EQ(delete_records(before.rbegin()->first), ErrorCode::none);
  world_->run(Duration::from_ms(500));  // until then the journal has copies, which would repair the damage
  for (size_t node = 0; node < 3; ++node) damage_records(node, static_cast<int64_t>(node) + 1);
  ASSERT_TRUE(until([&] { return logged("repaired a damaged replica") == 3 && is_in_sync(); }));
  const auto is_whole = [&](size_t node) { return read_stored_replica(machine(node), partitions_[0]) == before; };
  EXPECT_TRUE(is_whole(0) || is_whole(1) || is_whole(2)) << "a deleted batch was left out";
}

// Otherwise it would give up each leadership, even for a replica whose disk has just been lost.
TEST_F(Repair, tells_a_follower_of_an_empty_partition_that_it_lacks_nothing) {
  ASSERT_NO_FATAL_FAILURE(begin(1, {.has_producer = false}));
  world_->run(Duration::from_s(1));
  SimMachine& follower = machine((leader() + 1) % 3);
  follower.kill();
  for (const JournalFile& file : find_journal_files(follower.disk().list("").value()))
    ASSERT_TRUE(follower.disk().unlink(file.name()).ok());
  ASSERT_TRUE(follower.start());
  world_->run(Duration::from_s(5));
  ASSERT_TRUE(is_in_sync());
  const Replica* replica = follower.broker().replica(*image().find_topic("t"), PartitionIndex(0));
  EXPECT_FALSE(replica->log().may_lack_records()) << "it still distrusts its log";
}

TEST_F(Repair, waits_for_a_node_that_may_have_the_damaged_records) {
  ASSERT_NO_FATAL_FAILURE(begin(1, {.settings = {{"log.flush.offset.checkpoint.interval.ms", "100"}}}));
  write_some_pages();
  machine(2).kill();
  ASSERT_TRUE(keeps_writing());
  world_->run(Duration::from_ms(500));  // until then the journal has copies, which would repair the damage
  for (size_t node = 0; node < 2; ++node) damage(node, kPageSize);
  ASSERT_TRUE(until([&] { return logged("node 3 does not answer") > 0; }, 60)) << "it does not wait";
  ASSERT_TRUE(machine(2).start());
  EXPECT_TRUE(keeps_writing(60));
  expect_all_records();
}

TEST_F(Repair, mends_the_only_replica_from_one_that_is_being_added_and_gives_up_nothing) {
  for (const bool is_copied : {true, false}) {
    SCOPED_TRACE(is_copied);
    ASSERT_NO_FATAL_FAILURE(begin(1, {.node_count = 4,
                                      .controller_count = 1,
                                      .factor = 1,
                                      .settings = {{"log.flush.offset.checkpoint.interval.ms", "100"}}}));
    write_some_pages();
    stop_writing();
    const size_t only = leader();
    SimMachine& second = machine((only + 1) % 3);
    SimMachine& third = machine((only + 2) % 3);
    third.kill();  // so that the reassignment does not end
    if (!is_copied) second.kill();
    ReassignmentClient reassigner(*world_, *invariants_, partitions_, 3);
    ASSERT_TRUE(until([&] { return partition().adding().size() == 2 && reassigner.idle(); }));
    reassigner.quiesce();
    world_->run(Duration::from_s(1));
    ASSERT_EQ(partition().isr().size(), is_copied ? 2U : 1U);
    if (is_copied) second.kill();
    ASSERT_TRUE(until([&] { return partition().isr().size() == 1 && leader() == only; }));
    damage_records(only);
    ASSERT_TRUE(until([&] { return logged("quarantined a partition") == 1; }));
    ASSERT_TRUE(second.start() && third.start());
    ASSERT_EQ(until([&] { return is_in_sync(); }), is_copied) << "whether it is mended";
    EXPECT_EQ(logged("records are lost"), 0U);
    if (is_copied) expect_all_records();
  }
}

// No later batch makes the followers report again.
TEST_F(Repair, commits_what_followers_confirm_while_the_leader_rewrites_its_log) {
  ASSERT_NO_FATAL_FAILURE(begin(1, {}));
  stop_writing();
  SimMachine& leading = machine(leader());
  leading.disk().faults().add({.operation = IoOperation::sync, .path_contains = kSegment});
  leading.slow_down_syncs(Duration::from_ms(50), Duration::from_s(1));
  for (const size_t follower : {(leader() + 1) % 3, (leader() + 2) % 3})
    world_->links().delay(machine(follower).options().node, leading.options().node, Duration::from_ms(300));
  SimClient& client = world_->add_client();
  Producer& producer = client.client().add_producer({.idempotent = false});
  const std::string large(500'000, 'x');  // the journal takes no copy, so the log syncs its own file
  ASSERT_EQ(producer.append(partitions_[0], {.timestamp = Timestamp::from_ms(1), .value = BytesView::of(large)}, 0),
            ErrorCode::none);
  client.wakeup();
  ASSERT_TRUE(until([&] { return logged("its batches are written again") == 1; }));
  const Replica& replica = *leading.broker().replica(*image().find_topic("t"), PartitionIndex(0));
  EXPECT_TRUE(until([&] { return replica.high_watermark() == replica.log_end(); }, 2)) << "it is not committed";
}

using SeparateController = Repair;

TEST_F(SeparateController, does_not_cap_the_replicas_of_internal_topics) {
  ASSERT_NO_FATAL_FAILURE(
      begin(1, {.node_count = 4, .controller_count = 1, .settings = {{"offsets.topic.num.partitions", "1"}}}));
  SimClient& client = world_->add_client();
  client.call<wire::FindCoordinatorRequest, wire::FindCoordinatorResponse>(
      Duration::from_s(10), [](auto& request, wire::Arena&) { request.key = "g"; }, [](ErrorCode, const auto&) {}, 3);
  ASSERT_TRUE(until([&] { return image().find_topic(kOffsetsTopic) != nullptr; }));
  EXPECT_EQ(image().find_topic(kOffsetsTopic)->partitions[0].isr().size(), 3U) << "it begins with too few replicas";
}

TEST_F(Repair, moves_the_leadership_off_a_full_disk_and_back) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    SCOPED_TRACE(seed);
    ASSERT_NO_FATAL_FAILURE(begin(seed, {}));
    const size_t full = leader();
    // Another program takes what the node frees, too.
    const auto stay_full_until = [&](const auto& condition) {
      const auto step = [&] {
        fill_disk(full);
        return condition();
      };
      return until(step, 3);
    };
    ASSERT_TRUE(stay_full_until([&] { return leader() != full; })) << "the full node still leads";
    EXPECT_TRUE(stay_full_until([&] { return !is_in_sync(); }));
    EXPECT_TRUE(keeps_writing(3));
    machine(full).disk().set_capacity(SimDiskOptions().capacity);
    EXPECT_TRUE(until([&] { return leader() == full && is_in_sync(); }));
    expect_all_records();
  }
}

TEST_F(Repair, rebuilds_the_replicas_of_a_failed_disk_on_the_other_one) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    SCOPED_TRACE(seed);
    ASSERT_NO_FATAL_FAILURE(begin(seed, {.disk_count = 2, .partition_count = 6}));
    const size_t node = seed % 3;
    const BrokerId id = machine(node).options().node;
    fail_disk(node, 1);
    ASSERT_TRUE(until([&] { return image().find_broker(id)->directories.size() == 1; })) << "the disk is still in use";
    EXPECT_TRUE(keeps_writing(3));
    ASSERT_TRUE(until([&] { return is_in_sync() && count_files(node, "t-") >= 6; }));
    EXPECT_FALSE(machine(node).broker().failed().has_value());
    // The disk is back, with its stale logs.
    machine(node).cut_power();
    machine(node).disk(1).faults().clear();
    ASSERT_TRUE(machine(node).start());
    EXPECT_TRUE(until([&] { return machine(node).ready() && is_in_sync(); }));
    EXPECT_EQ(logged("in two data directories"), 3U);
    expect_all_records();
  }
}

TEST_F(Repair, stops_a_node_whose_disk_with_the_metadata_log_fails) {
  ASSERT_NO_FATAL_FAILURE(begin(1, {.disk_count = 2, .partition_count = 6}));
  fail_disk(1, 0);
  ASSERT_TRUE(until([&] { return machine(1).broker().failed().has_value(); }));
  EXPECT_NE(machine(1).broker().failed()->text.find("metadata log"), std::string::npos);
}

const std::map<std::string, std::string> kShortDelays{{"ottla.balance.dead.node.ms", "3000"},
                                                      {"ottla.balance.delay.ms", "2000"}};

TEST_F(Repair, rebuilds_a_dead_nodes_replicas_and_gives_it_its_share_when_it_is_back) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    SCOPED_TRACE(seed);
    ASSERT_NO_FATAL_FAILURE(begin(seed, {.node_count = 5, .partition_count = 10, .settings = kShortDelays}));
    machine(4).kill();
    EXPECT_FALSE(until([&] { return image().counts().partitions().reassigning > 0; }, 2)) << "it does not wait";
    ASSERT_TRUE(until([&] { return replica_count(5) == 0 && is_in_sync(); })) << "nothing is rebuilt";
    ASSERT_TRUE(machine(4).start());
    ASSERT_TRUE(until([&] { return image().counts().partitions().reassigning > 0; }));
    const auto controller = static_cast<size_t>(machine(0).broker().quorum().leader.value()) - 1;
    machine(controller).kill();
    ASSERT_TRUE(machine(controller).start());
    ASSERT_TRUE(until([&] { return replica_count(5) == 6 && is_in_sync(); }));
    stop_writing();
    world_->run(Duration::from_s(12));
    const Offset end = image().end();
    world_->run(Duration::from_s(6));
    EXPECT_EQ(image().end(), end) << "the moves do not end";
    expect_all_records();
  }
}

TEST_F(Repair, rebuilds_the_replicas_of_a_node_that_dies_while_a_move_needs_it) {
  ASSERT_NO_FATAL_FAILURE(begin(1, {.node_count = 5, .partition_count = 10, .factor = 2, .settings = kShortDelays}));
  stop_writing();
  machine(4).kill();
  ASSERT_TRUE(until([&] { return replica_count(5) == 0 && is_in_sync(); }));
  ASSERT_TRUE(machine(4).start());
  std::optional<int32_t> kept;
  ASSERT_TRUE(until([&] {
    for (const PartitionImage& partition : image().find_topic("t")->partitions) {
      if (!partition.adding().empty())
        kept = partition.replicas()[partition.replicas()[0] == partition.adding()[0] ? 1 : 0].value();
    }
    return kept.has_value();
  }));
  machine(static_cast<size_t>(*kept) - 1).kill();
  ASSERT_TRUE(until([&] { return replica_count(*kept) == 0 && is_in_sync(); }))
      << "a stuck move holds back the rebuild";
  EXPECT_GT(logged("changing moves that are waiting for a dead"), 0U);
  expect_all_records();
}

TEST_F(Repair, rebuilds_nothing_while_a_third_of_the_nodes_is_down) {
  ASSERT_NO_FATAL_FAILURE(begin(1, {.node_count = 5, .partition_count = 10, .settings = kShortDelays}));
  stop_writing();
  machine(3).kill();
  machine(4).kill();
  EXPECT_FALSE(until([&] { return image().counts().partitions().reassigning > 0; }, 10)) << "it rebuilds in an outage";
}

}  // namespace
}  // namespace ottla::sim
