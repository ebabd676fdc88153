// All partitions of a broker: how they follow the image, and the maintenance of their logs.
#include "core/replication/replica/replica_manager.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "core/foundation/io/whole_file.h"
#include "core/metadata/features.h"
#include "core/replication/replica/tests/replica_testing.h"
#include "core/sim/disk_image.h"
#include "core/storage/log/journal/journal_recovery.h"

namespace ottla {
namespace {

using replica_testing::ReplicaWorld;
using replica_testing::Values;

std::vector<std::string> folders(Disk& disk) {
  std::vector<std::string> names;
  const auto entries = disk.list("");
  for (const DirectoryEntry& entry : *entries) {
    if (entry.is_directory) names.push_back(entry.name);
  }
  return names;
}

TEST(ReplicaManager, holds_nothing_in_memory_for_an_unused_partition) {
  ReplicaWorld world(1);
  world.create_topic("t", 100);
  world.restart();
  EXPECT_EQ(world.replicas().table().all().size(), 0U);
  EXPECT_EQ(world.replicas().logs().find(*world.image->find_topic("t"), PartitionIndex(7))->state(), LogState::dormant);
  EXPECT_TRUE(world.ready("t", 7).ready());
  EXPECT_EQ(world.replicas().table().all().size(), 1U);
}

TEST(ReplicaManager, keeps_acknowledged_records_through_stops_and_crashes) {
  ReplicaWorld world(2);
  world.create_topic("t", 3);
  Values expected;
  for (int incarnation = 0; incarnation < 6; ++incarnation) {
    ASSERT_TRUE(world.append("t", 1, {"run " + std::to_string(incarnation)}).ok());
    expected[incarnation] = "run " + std::to_string(incarnation);
    world.settle();
    if (incarnation % 3 == 0) world.restart();
    if (incarnation % 3 == 1) world.crash();
    if (incarnation % 3 == 2) world.kill();
    EXPECT_EQ(world.values("t", 1), expected) << incarnation;
  }
}

TEST(ReplicaManager, deletes_the_directories_of_a_deleted_topic) {
  ReplicaWorld world(3);
  world.create_topic("t", 2);
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  world.settle();
  const TopicPtr topic = world.image->topic("t");
  const LogNumber number = world.find("t", 0)->number();
  world.noticed.clear();
  world.delete_topic("t");
  world.take_change_events();
  EXPECT_EQ(std::count(world.noticed.begin(), world.noticed.end(), number), 1);
  EXPECT_EQ(world.replicas().find(number), nullptr);
  EXPECT_EQ(world.replicas().find(*topic, PartitionIndex(0)), nullptr);
  EXPECT_EQ(world.replicas().logs().find(*topic, PartitionIndex(1)), nullptr);
  world.settle();
  EXPECT_TRUE(folders(world.disk()).empty());
}

TEST(ReplicaManager, begins_empty_when_a_deleted_topic_is_created_again) {
  ReplicaWorld world(4);
  world.create_topic("t", 1);
  ASSERT_TRUE(world.append("t", 0, {"old"}).ok());
  world.settle();
  const TopicPtr old = world.image->topic("t");
  world.delete_topic("t");
  world.create_topic("t", 1);
  EXPECT_EQ(world.replicas().find(*old, PartitionIndex(0)), nullptr);
  EXPECT_EQ(world.replicas().logs().find(*old, PartitionIndex(0)), nullptr);
  ASSERT_TRUE(world.append("t", 0, {"new"}).ok());
  world.settle();
  world.crash();
  EXPECT_EQ(world.values("t"), (Values{{0, "new"}}));
}

TEST(ReplicaManager, sets_aside_partitions_that_the_metadata_does_not_know) {
  ReplicaWorld world(5);
  const ImagePtr nothing = world.image;
  world.create_topic("t", 1);
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  world.settle();
  world.image = nothing;
  world.restart();
  ASSERT_EQ(folders(world.disk()).size(), 1U);
  const std::string stray_path = folders(world.disk())[0];
  EXPECT_TRUE(stray_path.starts_with("t-0.") && stray_path.ends_with("-stray")) << stray_path;
  EXPECT_EQ(world.lines.count_of("set a stray partition aside"), 1U);
  // Its files are unchanged.
  EXPECT_TRUE(world.disk().status(stray_path + "/00000000000000000000.log").ok());
  world.settle();
  world.restart();
  EXPECT_EQ(folders(world.disk()).size(), 1U);
}

TEST(ReplicaManager, sets_aside_a_log_of_another_topic_of_the_same_name) {
  for (const bool journal_lost : {false, true}) {
    ReplicaWorld world(6);
    const ImagePtr nothing = world.image;
    world.create_topic("t", 1);
    ASSERT_TRUE(world.append("t", 0, {"old"}).ok());
    world.restart();
    world.end_process();
    if (journal_lost) {
      for (const JournalFile& file : find_journal_files(world.disk().list("").value()))
        ASSERT_TRUE(world.disk().unlink(file.name()).ok());
    }
    world.image = nothing;
    world.create_topic("t", 1);
    ASSERT_TRUE(world.start());
    EXPECT_EQ(world.values("t"), Values());
    EXPECT_EQ(world.lines.count_of("set a stray partition aside"), 1U);
  }
}

// The disk refused to rename the directory when the topic was deleted.
TEST(ReplicaManager, sets_aside_an_old_log_that_could_not_be_deleted) {
  ReplicaWorld world(26);
  world.create_topic("t", 1);
  ASSERT_TRUE(world.append("t", 0, {"old"}).ok());
  world.settle();
  world.disk().faults().add({.operation = IoOperation::rename, .permanent = true, .path_contains = "t-0"});
  world.delete_topic("t");
  world.create_topic("t", 1);
  EXPECT_EQ(world.find("t", 0), nullptr) << "the new topic would get the old one's records";
  world.disk().faults().clear();
  ASSERT_TRUE(world.append("t", 0, {"new"}).ok());
  world.settle();
  EXPECT_EQ(world.values("t"), (Values{{0, "new"}}));
  EXPECT_EQ(world.lines.count_of("set a stray partition aside"), 1U);
}

// The topic was deleted, created again and written to since the last checkpoint, which still has the old topic's id.
TEST(ReplicaManager, knows_a_topic_that_was_created_again_after_a_crash) {
  ReplicaWorld world(25);
  world.create_topic("t", 1);
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(world.append("t", 0, {"old"}).ok());
  world.settle();
  world.directory().checkpoint();
  world.settle();
  world.delete_topic("t");
  world.create_topic("t", 1);
  ASSERT_TRUE(world.append("t", 0, {"new"}).ok());
  world.settle();
  world.crash();
  EXPECT_EQ(world.lines.count_of("set a stray partition aside"), 0U);
  EXPECT_EQ(world.values("t"), (Values{{0, "new"}}));
  EXPECT_EQ(world.ready("t").state(), ReplicaState::leading) << world.ready("t").failure_reason();
}

TEST(ReplicaManager, leaves_the_metadata_log_alone) {
  ReplicaWorld world(7);
  const auto made = world.directory().create({"__cluster_metadata", PartitionIndex(0)}, Uuid{{1}},
                                             std::make_shared<const LogSettings>());
  ASSERT_TRUE(made.ok());
  world.restart();
  world.pass(Duration::from_s(400));
  world.settle();
  EXPECT_EQ(folders(world.disk()), std::vector<std::string>{"__cluster_metadata-0"});
  EXPECT_EQ(world.directory().find({"__cluster_metadata", PartitionIndex(0)})->state(), LogState::dormant);
}

TEST(ReplicaManager, creates_a_log_again_that_a_crash_took) {
  ReplicaWorld world(8);
  world.create_topic("t", 1);
  world.crash();
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  world.settle();
  world.crash();
  EXPECT_EQ(world.values("t"), (Values{{0, "a"}}));
}

TEST(ReplicaManager, spreads_over_data_directories_by_count_unless_the_image_names_one) {
  ReplicaWorld world(9, {.disk_count = 3});
  world.create_topic("t", 6);
  for (size_t index = 0; index < 3; ++index) EXPECT_EQ(world.directory(index).partition_count(), 2U);
  world.create_topic("u", 4, {}, world.open().directories[1].id);
  EXPECT_EQ(world.directory(1).partition_count(), 6U);
  std::vector<LogNumber> numbers;
  for (int32_t partition = 0; partition < 6; ++partition) {
    numbers.push_back(world.find("t", partition)->number());
    ASSERT_TRUE(world.append("t", partition, {std::to_string(partition)}).ok());
  }
  std::sort(numbers.begin(), numbers.end());
  EXPECT_EQ(std::unique(numbers.begin(), numbers.end()), numbers.end());
  world.settle();
  world.crash();
  for (int32_t partition = 0; partition < 6; ++partition) {
    EXPECT_EQ(world.values("t", partition), (Values{{0, std::to_string(partition)}}));
  }
}

// It is on a disk that is not mounted, or lost. An empty log elsewhere would pass for the whole partition.
TEST(ReplicaManager, makes_no_log_for_a_partition_whose_directory_is_missing) {
  ReplicaWorld world(9, {.disk_count = 2});
  world.create_topic("t", 1, {}, Uuid{{7, 7}});
  EXPECT_EQ(world.directory(0).partition_count() + world.directory(1).partition_count(), 0U);
  EXPECT_EQ(world.find("t"), nullptr);
  EXPECT_EQ(world.lines.count_of("a data directory is missing"), 1U);
}

TEST(ReplicaManager, replicates_a_partition_again_once_it_has_another_directory) {
  ReplicaWorld world(9);
  world.create_topic("t", 1, {}, Uuid{{7, 7}});
  world.assign("t", 0, {1, 2}, {2}, 2, Uuid{{7, 7}});
  const size_t logged = world.lines.lines().size();
  for (int second = 0; second < 10; ++second) {
    world.pass(Duration::from_s(1));
    world.settle();
  }
  EXPECT_EQ(world.lines.lines().size(), logged) << "once is enough";
  EXPECT_EQ(world.replicas().table().all().size(), 0U);
  world.assign("t", 0, {1, 2}, {2}, std::nullopt, world.open().directories[0].id);
  EXPECT_EQ(world.replicas().table().all().size(), 1U);
}

// The node has missed the image without its replica.
TEST(ReplicaManager, moves_a_replica_that_is_added_again_to_the_directory_that_the_image_names) {
  ReplicaWorld world(9, {.disk_count = 2});
  const TopicId topic = world.create_topic("t", 1, {}, world.open().directories[0].id);
  world.assign("t", 0, {2, 1}, {2}, 2, world.open().directories[1].id);
  EXPECT_EQ(directory_of(world.find("t")->number()), 0U) << "an operator may have moved its folder";
  const std::vector<int32_t> adding{1};
  wire::PartitionChangeRecord changed;
  changed.partition_id = 0;
  changed.topic_id = topic;
  changed.adding_replicas = wire::Array<int32_t>(adding);
  RecordList records;
  records.add(changed);
  world.change(records);
  EXPECT_EQ(directory_of(world.find("t")->number()), 1U);
  EXPECT_EQ(world.directory(0).partition_count(), 0U);
}

TEST(ReplicaManager, creates_no_electable_empty_log_for_a_folder_that_was_moved_to_a_failed_disk) {
  ReplicaWorld world(9, {.disk_count = 2});
  const Uuid named = world.open().directories[1].id;
  world.create_topic("t", 1, {}, world.open().directories[0].id);
  world.assign("t", 0, {2, 1}, {2, 1}, 2, named);
  world.settle();
  world.replicas().fail_directory(0);
  world.assign("t", 0, {2, 1}, {2, 1}, std::nullopt, named);
  EXPECT_EQ(world.directory(1).partition_count(), 0U);
  EXPECT_TRUE(std::ranges::contains(world.replicas().take_alter_isr_requests(), ReplicaFailure::damaged,
                                    &AlterIsrRequest::failure));
  world.assign("t", 0, {2, 1}, {2}, std::nullopt, named);
  EXPECT_EQ(world.directory(1).partition_count(), 1U);
}

TEST(ReplicaManager, tells_a_rebuilt_log_from_a_folder_that_was_moved_after_a_crash) {
  for (const bool is_rebuilt : {true, false}) {
    ReplicaWorld world(9, {.disk_count = 2});
    const TopicId topic =
        world.create_topic("t", 1, {{"ottla.durability", "persisted"}}, world.open().directories[0].id);
    const Log& log = world.ready("t").log();
    for (const char* value : {"a", "b"}) {
      ASSERT_TRUE(world.append("t", 0, {value}).ok());
      world.settle();
    }
    ASSERT_FALSE(log.manifest().copies.empty());
    const auto settings = std::make_shared<const LogSettings>(log.settings());
    if (is_rebuilt) {
      ASSERT_TRUE(world.directory(1).create(log.partition(), topic, settings).ok());
    }
    world.settle();
    world.kill();
    std::vector<sim::DiskImage> files{sim::DiskImage::of(*world.disks[0]), sim::DiskImage()};
    for (const std::string& path : files[0].paths("t-0/", "")) {
      files[1].files.emplace(path, files[0].files.at(path));
      ASSERT_TRUE(world.disks[0]->unlink(path).ok());
    }
    ASSERT_TRUE(world.disks[0]->remove_directory("t-0").ok());
    if (!is_rebuilt) files[1].write_to(*world.disks[1]);
    EXPECT_EQ(world.start(), is_rebuilt);
  }
}

TEST(ReplicaManager, counts_a_copy_as_repaired_that_joins_the_isr_while_its_log_is_loading) {
  ReplicaWorld world(9);
  wire::FeatureLevelRecord feature;
  feature.name = kOttlaVersion;
  feature.feature_level = ottla_version::kRepair;
  RecordList records;
  records.add(feature);
  world.change(records);
  world.create_topic("t", 1);
  world.ready("t").log().quarantine("damage");
  world.settle();
  world.assign("t", 0, {2, 1}, {2}, 2);
  for (int second = 0; second < 3; ++second) {
    world.pass(Duration::from_s(1));
    world.settle();
  }
  ASSERT_EQ(world.lines.count_of("set a damaged replica aside"), 1U) << world.lines.text();
  ASSERT_TRUE(world.ready("t").log().loader.restart_at(Offset(5)).ok());
  world.assign("t", 0, {2, 1}, {2, 1});
  ASSERT_FALSE(world.find("t")->ready());
  world.settle();
  EXPECT_EQ(world.lines.count_of("repaired a damaged replica"), 1U) << world.lines.text();
}

TEST(ReplicaManager, applies_changed_settings) {
  ReplicaWorld world(10);
  world.create_topic("t", 1, {{"ottla.durability", "replicated"}});
  world.create_topic("u", 1);
  Replica& replica = *world.find("t");
  EXPECT_FALSE(replica.log().settings().persisted);
  world.set("t", "ottla.durability", "persisted");
  world.set("t", "retention.bytes", "1000");
  EXPECT_TRUE(replica.log().settings().persisted);
  EXPECT_EQ(replica.log().settings().retention_size, 1000);
  world.restart();
  EXPECT_EQ(world.ready("t").log().settings().retention_size, 1000);
  EXPECT_EQ(world.ready("u").log().settings().retention_size, -1);
  // A change of the broker's settings reaches topics that do not set the value themselves.
  ASSERT_TRUE(world.node.set("log.retention.bytes", "500", ConfigSource::dynamic_default_broker).ok());
  RecordList records;
  wire::ConfigRecord config;
  config.resource_type = 4;
  config.resource_name = "";
  config.name = "log.retention.bytes";
  config.value = "500";
  records.add(config);
  world.change(records);
  EXPECT_EQ(world.ready("t").log().settings().retention_size, 1000);
  EXPECT_EQ(world.ready("u").log().settings().retention_size, 500);
}

TEST(ReplicaManager, ignores_unknown_settings) {
  ReplicaWorld world(11);
  world.create_topic("t", 1, {{"of.a.later.release", "1"}, {"retention.bytes", "7"}});
  EXPECT_EQ(world.ready("t").log().settings().retention_size, 7);
  EXPECT_EQ(world.lines.count_of("ignored a topic setting"), 1U);
}

TEST(ReplicaManager, creates_a_log_as_soon_as_a_full_disk_has_room) {
  ReplicaWorld world(12);
  world.settle();
  world.disk().set_capacity(0);
  world.create_topic("t", 1);
  EXPECT_EQ(world.find("t"), nullptr);
  world.disk().set_capacity(int64_t{1} << 40);
  EXPECT_NE(world.find("t"), nullptr);
  EXPECT_TRUE(world.append("t", 0, {"a"}).ok());
}

TEST(ReplicaManager, loads_a_log_again_after_a_passing_error) {
  ReplicaWorld world(13);
  world.create_topic("t", 1);
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  world.settle();
  world.kill();
  world.disk().faults().add({.operation = IoOperation::open, .code = IoError::too_many_files, .path_contains = "t-0"});
  Replica* replica = world.find("t");
  world.settle();
  ASSERT_EQ(world.find("t"), replica);
  EXPECT_EQ(replica->state(), ReplicaState::loading);
  EXPECT_LE(world.replicas().next_deadline(), world.now + Duration::from_s(1));
  world.pass(Duration::from_s(1));
  world.settle();
  EXPECT_EQ(replica->state(), ReplicaState::leading);
  EXPECT_EQ(world.values("t"), (Values{{0, "a"}}));
}

TEST(ReplicaManager, sets_nothing_aside_on_a_disk_that_fails_before_the_first_image) {
  ReplicaWorld world(9, {.disk_count = 2});
  world.create_topic("t", 1, {}, world.open().directories[1].id);
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  world.restart();  // the journal then has no copy of the batch
  world.end_process();
  {
    sim::SeededEntropy entropy(1);
    DataDirectoryOptions options;
    options.disks = {world.disks[0].get(), world.disks[1].get()};
    options.node = BrokerId(1);
    const auto open = open_data_directories(options, world.jobs, world.lines, world.marks, entropy, world.now);
    ASSERT_TRUE(open.ok());
    ReplicaManager replicas({.self = BrokerId(1), .node = &world.node}, open->directories, world.jobs, entropy,
                            world.lines, world.now);
    replicas.tick(world.now, world.wall);
    replicas.fail_directory(1);
    replicas.apply(world.image, *MetadataDelta::between(MetadataImage::empty(), world.image));
    world.jobs.drop_all();
  }
  ASSERT_TRUE(world.start());
  EXPECT_EQ(world.values("t"), (Values{{0, "a"}})) << "the only copy was set aside";
}

// The metadata log lives in the first directory and has to be recovered before there is an image.
TEST(ReplicaManager, runs_the_directories_and_leaves_partitions_alone_before_the_first_image) {
  ReplicaWorld world(14);
  world.create_topic("t", 1, {{"retention.ms", "1000"}});
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  world.restart();
  world.end_process();

  sim::SeededEntropy entropy(1);
  DataDirectoryOptions options;
  options.disks = {&world.disk()};
  options.node = BrokerId(1);
  const auto open = open_data_directories(options, world.jobs, world.lines, world.marks, entropy, world.now);
  ASSERT_TRUE(open.ok());
  LogDirectory& directory = *open->directories[0].logs;
  ReplicaManager replicas({.self = BrokerId(1), .node = &world.node}, open->directories, world.jobs, entropy,
                          world.lines, world.now);
  const auto finish_jobs = [&] {
    while (world.jobs.count() > 0) {
      if (auto done = world.jobs.step()) {
        EXPECT_TRUE(replicas.completed(done->first, std::move(done->second)));
      }
    }
  };
  const auto made =
      directory.create({"__cluster_metadata", PartitionIndex(0)}, Uuid{{1}}, std::make_shared<const LogSettings>());
  ASSERT_TRUE(made.ok());
  replicas.sync();
  finish_jobs();
  for (int i = 1; i <= 100; ++i) {
    replicas.tick(world.now + Duration::from_s(i * 10), world.wall + Duration::from_s(i * 10));
    replicas.sync();
    finish_jobs();
  }
  EXPECT_FALSE(replicas.applier().has_image());
  EXPECT_EQ(directory.find({"t", PartitionIndex(0)})->state(), LogState::dormant);
  replicas.stop();
  finish_jobs();
  EXPECT_TRUE(replicas.stopped());
}

}  // namespace
}  // namespace ottla
