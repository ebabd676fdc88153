// The rules of mirrors and archives, each in the situation that needs it.
#include <gmock/gmock.h>

#include "cluster/clients/admin/access.h"
#include "cluster/clients/admin/groups.h"
#include "cluster/clients/admin/topics.h"
#include "cluster/clients/mirror/archive/archive_writer.h"
#include "cluster/clients/mirror/backup.h"
#include "cluster/clients/mirror/compare.h"
#include "cluster/clients/mirror/restore.h"
#include "cluster/clients/mirror/schemas.h"
#include "cluster/clients/mirror/tests/two_clusters_testing.h"
#include "core/foundation/io/whole_file.h"
#include "core/replication/replica/data_directories.h"

namespace ottla::mirror {
namespace {

using testing::HasSubstr;

class CopyRules : public testing::Test {
 protected:
  void SetUp() override { create(&SimProcess::source); }

  void create(Cluster SimProcess::* cluster, Settings settings = {{"retention.ms", "-1"}},
              const std::string& name = "t") {
    clusters.must([&](SimProcess& process) {
      process.await(admin::create_topic((process.*cluster).admin(), {name, 1, 1, settings}, false));
    });
  }
  void remove(Cluster SimProcess::* cluster) {
    clusters.must(
        [&](SimProcess& process) { process.await(admin::delete_topic((process.*cluster).admin(), "t", false)); });
  }
  void make_compacted() {
    remove(&SimProcess::source);
    create(&SimProcess::source, {{"cleanup.policy", "compact"},
                                 {"segment.ms", "100"},
                                 {"min.cleanable.dirty.ratio", "0.01"},
                                 {"delete.retention.ms", "10000"}});
  }
  void write(const std::vector<std::string>& values) { clusters.write(clusters.source, t, values); }
  void delete_below(int64_t offset, Cluster SimProcess::* cluster = &SimProcess::source) {
    clusters.must([&](SimProcess& process) {
      process.await(admin::delete_records((process.*cluster).admin(), "t", {{0, Offset(offset)}}));
    });
  }
  void commit(Cluster SimProcess::* cluster, int64_t offset) {
    clusters.must([&](SimProcess& process) {
      process.await(admin::commit_offsets((process.*cluster).admin(), "g", {{t, Offset(offset)}}, {}));
    });
  }
  Offset committed() {
    Offset offset;
    clusters.must([&](SimProcess& process) {
      offset = process.await(admin::fetch_committed_offsets(process.target.admin(), "g", false)).offsets[t];
    });
    return offset;
  }
  std::string copied() {
    std::string text;
    for (const auto& [offset, record] : clusters.read(clusters.target, t, false))
      text += std::to_string(offset.value()) + record.substr(record.find('='));
    return text;
  }
  SimProcess& mirror_for_a_while() {
    SimProcess& copier =
        clusters.start([](SimProcess& process) { run_mirror(process, process.source, process.target, {}); });
    clusters.run(Duration::from_s(6));
    copier.kill();
    return copier;
  }
  Comparison verify() {
    Comparison found;
    clusters.must([&](SimProcess& process) { found = compare(process, process.source, process.target, {}); });
    return found;
  }
  SimProcess& promote_all(void (*prepare)(SimProcess&) = nullptr) {
    return clusters.run([prepare](SimProcess& process) {
      if (prepare != nullptr) prepare(process);
      promote(process, process.source, process.target,
              process.await(admin::fetch_mirror_topics(process.target.admin())), {}, Duration::from_ms(500),
              Duration::from_s(5));
    });
  }
  Manifest backup(BackupOptions options = {}) {
    Manifest manifest;
    clusters.must([&](SimProcess& process) {
      manifest = back_up(process, process.source, process.archive, options), warnings = process.warnings;
    });
    return manifest;
  }
  SimProcess& restore_all(std::optional<Timestamp> until = std::nullopt) {
    return clusters.run(
        [until](SimProcess& process) { restore(process, process.archive, process.target, {{}, until}); });
  }
  Restoration salvage() {
    Restoration done;
    clusters.must(
        [&](SimProcess& process) { done = restore(process, process.archive, process.target, {{}, {}, true}); });
    return done;
  }
  Restoration check() {
    Restoration found;
    clusters.must([&](SimProcess& process) { found = check_archive(process, process.archive, {}); });
    return found;
  }
  Settings settings_of(Cluster SimProcess::* cluster) {
    Settings found;
    clusters.must([&](SimProcess& process) {
      found = process.await(fetch_catalog(process.*cluster, [](const std::string&) { return true; }))
                  .topics.at("t")
                  .settings;
    });
    return found;
  }
  Producer& transactional_producer() {
    Producer& producer =
        transactional_client.client().add_producer({.transactions = TransactionManager::Options{"id"}});
    transactional_client.wakeup();
    EXPECT_TRUE(clusters.run_until([&] { return producer.is_ready(); }, Duration::from_s(10)));
    return producer;
  }
  void begin_transaction(Producer& producer, const char* value) {
    ASSERT_EQ(producer.begin_transaction(), ErrorCode::none);
    ASSERT_EQ(producer.append(t, {clusters.wall(), std::nullopt, BytesView::of(value)}, 0), ErrorCode::none);
    transactional_client.wakeup();
    clusters.run(Duration::from_s(1));
  }
  void end_transaction(Producer& producer, bool commits) {
    producer.end_transaction(commits, {}, Instant::never(), [](ErrorCode) {});
    transactional_client.wakeup();
    clusters.run(Duration::from_s(1));
  }
  std::vector<std::string> keys_in(const std::string& folder) {
    std::vector<std::string> keys;
    for (const auto& [key, bytes] : clusters.bucket->files) {
      if (key.starts_with(folder)) keys.push_back(key);
    }
    return keys;
  }
  // The source's node comes back with the files that it had.
  std::vector<sim::DiskImage> copy_source() {
    clusters.source.machine().stop(Duration());
    clusters.run_until([&] { return !clusters.source.machine().running(); }, Duration::from_s(10));
    std::vector<sim::DiskImage> disks = clusters.source.machine().copy_disks();
    EXPECT_TRUE(clusters.source.machine().start());
    return disks;
  }
  void roll_source_back(const std::vector<sim::DiskImage>& disks) {
    clusters.source.machine().cut_power();
    clusters.source.machine().restore_disks(disks);
    EXPECT_TRUE(clusters.source.machine().start());
  }
  // New disks always get the same cluster id. With a founding id of zero the node is like one of Apache Kafka, or of an
  // earlier release.
  void restart_source(const Uuid& founding, bool loses_disks) {
    sim::SimMachine& machine = clusters.source.machine();
    machine.stop(Duration());
    ASSERT_TRUE(clusters.run_until([&] { return !machine.running(); }, Duration::from_s(10)));
    if (loses_disks) {
      clusters.source.replace_disks(0);
      // Without a journal, the node would draw its own founding id.
      ASSERT_TRUE(machine.start());
      machine.stop(Duration());
      ASSERT_TRUE(clusters.run_until([&] { return !machine.running(); }, Duration::from_s(10)));
    }
    const std::vector<Disk*> disks{&machine.disk()};
    const auto found = find_meta_properties(disks);
    MetaProperties properties = found.value().value_or(MetaProperties());
    properties.founding = founding;
    BytesBuffer bytes;
    encode_meta_properties(properties, bytes);
    ASSERT_TRUE(replace_file(machine.disk(), kMetaPropertiesFile, bytes.view()).ok());
    ASSERT_TRUE(machine.start());
  }
  void found_source(const Uuid& founding) {
    restart_source(founding, true);
    create(&SimProcess::source);
  }
  std::string backup_error(const BackupOptions& options = {}) {
    return clusters.run([&](SimProcess& process) { back_up(process, process.source, process.archive, options); }).error;
  }
  void commit_while_a_member_visits_the_target(bool member_commits) {
    write({"a", "b"});
    clusters.start([](SimProcess& process) { run_mirror(process, process.source, process.target, {}); });
    sim::SimClient& client = clusters.target.add_client();
    clusters.run(Duration::from_s(3));
    GroupConsumerOptions options{.member = {}, .auto_commit = false};
    options.member.group = "g";
    options.member.id = "member";
    options.member.topics = {"t"};
    GroupConsumer& member = client.client().add_consumer(options);
    GroupConsumer::PollResult polled;
    const auto poll = [&] {
      client.wakeup();
      return member.poll(polled);
    };
    ASSERT_TRUE(clusters.run_until(poll, Duration::from_s(20)));
    if (member_commits) {
      ASSERT_TRUE(member.deliver(std::vector<int64_t>{0, 1}));
      member.store_offset(t, Offset(1));
      member.commit(Duration::from_s(5), [](ErrorCode) {});
      client.wakeup();
    }
    commit(&SimProcess::source, 2);
    clusters.run(Duration::from_s(3));
    ASSERT_NE(committed(), Offset(2));
    client.pause(sim::kUntilResumed);
    clusters.run(Duration::from_s(60));
  }
  void pass_days(int count) { clusters.wall_jump = clusters.wall_jump + Duration::from_s(int64_t{count} * 24 * 3600); }

  TwoClusters clusters{1, 1};
  const TopicPartition t{"t", PartitionIndex(0)};
  sim::SimClient& transactional_client = clusters.source.add_client();
  std::string warnings;
};

TEST_F(CopyRules, a_topic_of_the_target_is_refused_and_untouched) {
  write({"a"});
  create(&SimProcess::target);
  clusters.write(clusters.target, t, {"own"});
  EXPECT_THAT(mirror_for_a_while().error, HasSubstr("already has t, but not as a mirror"));
  backup();
  EXPECT_THAT(restore_all().error, HasSubstr("never overwrites a topic"));
  EXPECT_EQ(copied(), "0=own");
}

TEST_F(CopyRules, a_source_that_was_truncated_and_has_grown_again_is_not_continued) {
  write({"a"});
  const auto disks = copy_source();
  write({"b"});
  mirror_for_a_while();
  backup();
  roll_source_back(disks);
  clusters.run(Duration::from_s(1));
  EXPECT_THAT(mirror_for_a_while().warnings, HasSubstr(std::string(kSourceTruncated) + ": it ends below offset 2"));
  write({"other"});
  write({"c"});
  EXPECT_THAT(mirror_for_a_while().warnings,
              HasSubstr("t-0: " + std::string(kSourceTruncated) + ", or is a different log"));
  EXPECT_THAT(promote_all().error, HasSubstr("cannot promote partition t-0"));
  EXPECT_EQ(copied(), "0=a1=b") << "two histories are mixed";
  EXPECT_THAT(backup().problems, testing::ElementsAre(HasSubstr("is a different log")));
  EXPECT_THAT(verify().differences, testing::ElementsAre(HasSubstr("offset 1 has a different record")));
  BackupOptions anew;
  anew.anew = TopicFilter();
  EXPECT_THAT(backup(anew).problems, testing::IsEmpty());
  remove(&SimProcess::target);
  EXPECT_EQ(restore_all().error, "");
  EXPECT_EQ(copied(), "0=a1=other2=c");
}

TEST_F(CopyRules, a_topic_that_was_created_again_is_a_new_one) {
  write({"a"});
  commit(&SimProcess::source, 1);
  mirror_for_a_while();
  const Manifest before = backup();
  remove(&SimProcess::source);
  EXPECT_THAT(mirror_for_a_while().warnings, HasSubstr("the topic no longer exists at the source"));
  create(&SimProcess::source);
  write({"x", "y"});
  write({"z"});
  delete_below(2);
  EXPECT_THAT(mirror_for_a_while().warnings, HasSubstr("deleted and created again"));
  EXPECT_EQ(copied(), "0=a") << "two histories are mixed";
  EXPECT_EQ(committed(), Offset(1));
  EXPECT_THAT(backup().problems, testing::IsEmpty());
  EXPECT_THAT(warnings, HasSubstr("topic t was created again"));
  remove(&SimProcess::target);
  EXPECT_EQ(restore_all().error, "");
  EXPECT_EQ(copied(), "2=z") << "deleted records are restored";
  remove(&SimProcess::target);
  EXPECT_EQ(restore_all(before.time()).error, "");
  EXPECT_EQ(copied(), "0=a");
}

TEST_F(CopyRules, a_copy_that_retention_has_overtaken_says_so_and_goes_on) {
  write({"a"});
  mirror_for_a_while();
  backup();
  write({"b", "c", "d"});
  delete_below(3);
  EXPECT_THAT(mirror_for_a_while().warnings, HasSubstr("deleted offsets 1 to 2 before they were copied"))
      << "a gap is not reported";
  EXPECT_EQ(copied(), "3=d");
  clusters.run(Duration::from_s(1));
  backup();
  EXPECT_THAT(warnings, HasSubstr("deleted offsets 1 to 2"));
  remove(&SimProcess::target);
  EXPECT_THAT(restore_all(clusters.wall() + Duration::from_ms(-500)).warnings, HasSubstr("t-0 ends at offset 1"));
  EXPECT_EQ(copied(), "0=a") << "a restored log has a hole";
}

TEST_F(CopyRules, an_emptied_topic_keeps_its_offsets) {
  write({"a", "b"});
  delete_below(2);
  backup();
  mirror_for_a_while();
  EXPECT_EQ(promote_all().error, "");
  EXPECT_EQ(clusters.write(clusters.target, t, {"c"}), Offset(2));
  remove(&SimProcess::target);
  EXPECT_EQ(restore_all().error, "");
  EXPECT_EQ(clusters.offset_at(clusters.target, t, kOffsetEarliest), Offset(2));
  EXPECT_EQ(clusters.write(clusters.target, t, {"c"}), Offset(2));
}

TEST_F(CopyRules, a_promotion_waits_for_open_transactions) {
  Producer& producer = transactional_producer();
  begin_transaction(producer, "a");
  mirror_for_a_while();
  EXPECT_THAT(promote_all().error, HasSubstr("t-0 has an open transaction at the source")) << "a transaction is lost";
  end_transaction(producer, true);
  EXPECT_EQ(promote_all().error, "");
  EXPECT_EQ(clusters.read(clusters.target, t, true).size(), 1U);
}

TEST_F(CopyRules, a_group_is_never_beyond_the_copied_records) {
  write({"a"});
  commit(&SimProcess::source, 7);
  mirror_for_a_while();
  EXPECT_EQ(committed(), Offset(1)) << "the group would skip records";
  backup();
  remove(&SimProcess::target);
  restore_all();
  EXPECT_EQ(committed(), Offset(1)) << "the group would skip records";
}

TEST_F(CopyRules, a_restore_ends_at_the_moment_that_is_named) {
  write({"a"});
  backup();
  write({"b"});
  clusters.run(Duration::from_s(1));
  const Timestamp moment = clusters.wall();
  clusters.run(Duration::from_s(1));
  write({"c"});
  delete_below(1);
  backup();
  EXPECT_EQ(restore_all(moment).error, "");
  EXPECT_EQ(copied(), "0=a1=b") << "the restore has another moment";
}

TEST_F(CopyRules, a_damaged_or_missing_file_is_named) {
  for (const char* value : {"a", "b", "c"}) write({value}), backup();
  const Manifest newest = backup();
  clusters.bucket->files.erase(newest.indexes.front().copy().key);
  std::vector<std::string> keys = keys_in("objects/");
  keys.insert(keys.end(), {newest.state.key, newest.indexes.front().key});
  for (const std::string& key : keys) {
    for (const bool is_missing : {false, true}) {
      const std::string bytes = clusters.bucket->files.at(key);
      // No checksum of a batch covers its leader epoch.
      is_missing ? void(clusters.bucket->files.erase(key))
                 : void(clusters.bucket->files[key][batch_format::kLeaderEpoch] ^= 1);
      EXPECT_THAT(restore_all().error, HasSubstr(key + (is_missing ? " is missing" : " is damaged")))
          << "damage goes unnoticed";
      clusters.bucket->files[key] = bytes;
      if (clusters.target.machine().broker().image()->find_topic("t") != nullptr) remove(&SimProcess::target);
    }
  }
}

TEST_F(CopyRules, a_manifest_that_lacks_an_index_leaves_no_gap) {
  write({"a"});
  Manifest manifest = backup();
  manifest.indexes.clear();
  clusters.bucket->files["manifests/" + manifest.name] = encode(manifest);
  EXPECT_THAT(restore_all().error, HasSubstr("its indexes lack offsets 0 to 0 of partition t-0"))
      << "a gap goes unnoticed";
}

TEST_F(CopyRules, keep_removes_what_no_restore_needs_and_nothing_else) {
  const BackupOptions keep{{}, Duration::from_s(2 * 24 * 3600)};
  clusters.bucket->files["objects/notes.txt"] = "of a person";
  write({"a"});
  backup(keep);
  for (const char* value : {"b", "c", "d", "e", "f"}) {
    pass_days(1);
    write({value});
    if (*value == 'b') delete_below(1);
    backup(keep);
  }
  const std::string upload = "objects/" + compact_time_text(clusters.wall()) + "-of-another-writer";
  clusters.bucket->files[upload] = "";
  backup(keep);
  EXPECT_TRUE(clusters.bucket->files.contains(upload)) << "the upload of another writer is removed";
  EXPECT_EQ(keys_in("manifests/").size(), 4U);  // of the days 3, 4 and 5, and the last one
  EXPECT_EQ(keys_in("objects/2").size(), 6U);   // b to f, and the upload
  EXPECT_TRUE(clusters.bucket->files.contains("objects/notes.txt"));
  EXPECT_EQ(restore_all(clusters.wall() + Duration::from_s(-2 * 24 * 3600)).error, "")
      << "a file that is needed is removed";
  EXPECT_EQ(copied(), "1=b2=c3=d");
}

TEST_F(CopyRules, a_writer_abandons_old_uploads_and_yields_to_a_newer_backup) {
  const Manifest parent = backup();
  const auto commit_after = [&](const std::function<void(SimProcess&)>& meanwhile) {
    return clusters
        .run([&](SimProcess& process) {
          ArchiveWriter writer(process, process.archive, parent);
          meanwhile(process);
          writer.commit({}, {});
        })
        .error;
  };
  EXPECT_THAT(commit_after([&](SimProcess&) { pass_days(1); }), HasSubstr("for more than an hour"))
      << "a manifest may name removed files";
  EXPECT_THAT(commit_after([](SimProcess& process) { back_up(process, process.source, process.archive, {}); }),
              HasSubstr("another backup has written"))
      << "a manifest may name removed files";
}

TEST_F(CopyRules, a_manifest_names_few_indexes_after_many_backups) {
  Manifest newest;
  for (int count = 0; count < 100; ++count) write({"a"}), newest = backup();
  EXPECT_LE(newest.indexes.size(), 7U);
  EXPECT_EQ(restore_all().error, "");
  EXPECT_EQ(clusters.read(clusters.target, t, false).size(), 100U);
}

TEST_F(CopyRules, a_timestamp_in_the_future_does_not_hide_missed_tombstones) {
  make_compacted();
  pass_days(1);
  write({"a"});
  pass_days(-1);
  mirror_for_a_while();
  for (const char* value : {"-a", "b", "b", "c"}) pass_days(2), write({value}), clusters.run(Duration::from_s(15));
  pass_days(-8);
  ASSERT_LT(clusters.read(clusters.source, t, false).size(), 5U);
  EXPECT_THAT(mirror_for_a_while().warnings, HasSubstr("missed " + std::string(kTombstonesMissed)))
      << "missed tombstones are not reported";
}

TEST_F(CopyRules, verify_counts_the_records_that_only_one_side_has) {
  make_compacted();
  write({"a", "b"});
  mirror_for_a_while();
  for (const char* value : {"a", "c"}) write({value}), clusters.run(Duration::from_s(5));
  const Comparison found = verify();
  EXPECT_THAT(found.differences, testing::IsEmpty());
  EXPECT_EQ(found.record_count, 1);
  EXPECT_EQ(found.uncompared_count, 1);
}

TEST_F(CopyRules, a_mirror_has_no_retention_of_its_own_until_it_is_promoted) {
  remove(&SimProcess::source);
  create(&SimProcess::source, {{"retention.ms", "20000"}});
  write({"a"});
  mirror_for_a_while();
  clusters.run(Duration::from_s(60));
  EXPECT_EQ(copied(), "0=a") << "the mirror has deleted records by itself";
  clusters.must([](SimProcess& process) {
    fail_over(process, process.target, process.await(admin::fetch_mirror_topics(process.target.admin())));
  });
  clusters.run(Duration::from_s(30));
  EXPECT_EQ(copied(), "");
}

TEST_F(CopyRules, verify_finds_records_that_were_deleted_only_at_the_target) {
  write({"a", "b"});
  const auto before = copy_source();
  delete_below(1);
  mirror_for_a_while();
  roll_source_back(before);
  EXPECT_THAT(verify().differences, testing::ElementsAre(HasSubstr("is missing the offsets below 1")))
      << "verify is blind";
}

TEST_F(CopyRules, no_client_deletes_records_of_a_mirror) {
  write({"a", "b"});
  mirror_for_a_while();
  EXPECT_THROW(delete_below(1, &SimProcess::target), std::runtime_error);
  EXPECT_EQ(copied(), "0=a1=b") << "a client has deleted records of a mirror";
}

TEST_F(CopyRules, verify_finds_a_forgotten_producer_of_a_compacted_topic) {
  make_compacted();
  write({"a"});
  mirror_for_a_while();
  ASSERT_EQ(promote_all().error, "");
  write({"forgotten"});
  clusters.write(clusters.target, t, {"b", "c"});
  EXPECT_THAT(verify().differences, testing::ElementsAre(HasSubstr("offset 1 begins a batch"))) << "verify is blind";
}

TEST_F(CopyRules, verify_finds_a_source_that_was_created_again) {
  mirror_for_a_while();
  make_compacted();
  EXPECT_THAT(verify().differences, testing::ElementsAre(HasSubstr("the mirror of a different topic")));
}

TEST_F(CopyRules, a_mistyped_expression_is_named_and_makes_no_empty_backup) {
  BackupOptions options;
  options.topics = TopicFilter({"typo"}, {});
  EXPECT_THROW(backup(options), std::runtime_error);
  EXPECT_THAT(keys_in(""), testing::IsEmpty());
  options.topics = TopicFilter({"t", "typo"}, {});
  backup(options);
  EXPECT_THAT(warnings, HasSubstr("no topic of the source matches 'typo'"));
  RestoreOptions wanted;
  wanted.topics = options.topics;
  const auto& restored =
      clusters.run([&](SimProcess& process) { restore(process, process.archive, process.target, wanted); });
  EXPECT_THAT(restored.warnings, HasSubstr("no topic of the backup matches 'typo'"));
}

TEST_F(CopyRules, a_gap_after_a_backup_of_an_empty_partition_is_reported) {
  backup();
  write({"a", "b"});
  delete_below(1);
  backup();
  EXPECT_THAT(warnings, HasSubstr("deleted offsets 0 to 0"));
  EXPECT_EQ(mirror_for_a_while().warnings, "");  // a first copy has missed nothing
}

TEST_F(CopyRules, a_gap_after_a_mirror_of_an_empty_partition_is_reported) {
  mirror_for_a_while();
  write({"a", "b"});
  delete_below(1);
  EXPECT_THAT(mirror_for_a_while().warnings, HasSubstr("deleted the first records"));
}

TEST_F(CopyRules, a_copier_that_starts_after_the_promotion_changes_nothing) {
  mirror_for_a_while();
  ASSERT_EQ(promote_all().error, "");
  clusters.must(
      [](SimProcess& process) { process.await(admin::create_topic(process.source.admin(), {"u", 1, 1, {}}, false)); });
  EXPECT_THAT(mirror_for_a_while().error, HasSubstr("It may have been promoted"));
  EXPECT_EQ(clusters.target.machine().broker().image()->find_topic("u"), nullptr) << "the promoted cluster is changed";
}

TEST_F(CopyRules, a_promotion_needs_the_registry_that_the_schemas_came_from) {
  mirror_for_a_while();
  const auto without_registry = [](SimProcess& process) {
    process.source.export_schemas = [] { return ""; };
    process.target.export_schemas = [] { return "schemas"; };
  };
  EXPECT_THAT(promote_all(without_registry).error, HasSubstr("--from-schema-registry")) << "new schemas are lost";
  EXPECT_EQ(promote_all().error, "");
}

TEST_F(CopyRules, a_group_is_copied_when_its_members_have_left_the_target) {
  commit_while_a_member_visits_the_target(false);
  EXPECT_EQ(committed(), Offset(2)) << "a refused commit counts as copied";
}

TEST_F(CopyRules, a_group_keeps_what_its_members_have_committed_at_the_target) {
  commit_while_a_member_visits_the_target(true);
  EXPECT_EQ(committed(), Offset(1)) << "the group would skip records";
}

TEST_F(CopyRules, a_copy_that_may_lack_tombstones_says_so_and_a_backup_begins_anew) {
  make_compacted();
  write({"a"});
  mirror_for_a_while();
  backup();
  for (const char* value : {"-a", "b", "b", "c"}) clusters.run(Duration::from_s(15)), write({value});
  clusters.run(Duration::from_s(5));
  ASSERT_LT(clusters.read(clusters.source, t, false).size(), 5U);
  EXPECT_THAT(mirror_for_a_while().warnings, HasSubstr("missed " + std::string(kTombstonesMissed)))
      << "missed tombstones are not reported";
  EXPECT_THAT(promote_all().error, HasSubstr("missed " + std::string(kTombstonesMissed)))
      << "missed tombstones are not reported";
  EXPECT_THAT(backup().problems, testing::ElementsAre(HasSubstr("may lack " + std::string(kTombstonesMissed))))
      << "missed tombstones are not reported";
  pass_days(1);
  const Manifest renewed = backup();
  EXPECT_THAT(renewed.problems, testing::IsEmpty());
  EXPECT_GT(renewed.added_size, 0);
  pass_days(1);
  EXPECT_EQ(backup().added_size, 0);
  remove(&SimProcess::target);
  EXPECT_EQ(restore_all().error, "");
  EXPECT_EQ(clusters.read(clusters.target, t, false), clusters.read(clusters.source, t, false));
}

TEST_F(CopyRules, a_group_that_has_gone_on_at_the_target_is_not_rewound) {
  write({"a", "b", "c"});
  commit(&SimProcess::source, 1);
  mirror_for_a_while();
  commit(&SimProcess::target, 3);
  mirror_for_a_while();
  EXPECT_THAT(promote_all().warnings, HasSubstr("group g has members at the target or is further ahead there"));
  EXPECT_EQ(committed(), Offset(3)) << "the group would repeat records";
}

TEST_F(CopyRules, a_moment_between_two_logs_gets_only_the_first) {
  write({"a"});
  const auto disks = copy_source();
  write({"b"});
  backup();
  roll_source_back(disks);
  write({"other"});
  write({"c"});
  clusters.run(Duration::from_s(1));
  const Timestamp moment = clusters.wall();
  clusters.run(Duration::from_s(1));
  BackupOptions anew;
  anew.anew = TopicFilter();
  backup(anew);
  EXPECT_EQ(restore_all(moment).error, "");
  EXPECT_EQ(copied(), "0=a1=b") << "two histories are mixed";
}

TEST_F(CopyRules, a_moment_gets_the_positions_of_the_backup_before) {
  const TopicPartition state{"_ottla_sql_q_1_state", PartitionIndex(0)};
  create(&SimProcess::source, {}, state.topic);
  write({"a", "b"});
  commit(&SimProcess::source, 1);
  backup();
  commit(&SimProcess::source, 2);
  clusters.write(clusters.source, state, {"step"});
  const Manifest during = backup();
  ASSERT_LT(during.begun, during.time());
  EXPECT_EQ(restore_all(during.begun).error, "");
  EXPECT_EQ(committed(), Offset(1)) << "the group may skip work";
  EXPECT_THAT(clusters.read(clusters.target, state, false), testing::IsEmpty()) << "the query may skip work";
}

TEST_F(CopyRules, a_moment_does_not_get_the_log_start_of_the_backup_after) {
  const Timestamp moment = backup().time() + Duration::from_ms(1);
  clusters.run(Duration::from_s(1));
  write({"a", "b"});
  commit(&SimProcess::source, 2);
  delete_below(2);
  backup();
  const SimProcess& restored = restore_all(moment);
  EXPECT_EQ(restored.error, "");
  EXPECT_THAT(restored.warnings, HasSubstr("partition t-0 ends at offset 0"));
  EXPECT_EQ(committed(), Offset(0)) << "the group may skip work";
  EXPECT_EQ(clusters.offset_at(clusters.target, t, kOffsetEarliest), Offset(0));
}

TEST_F(CopyRules, backups_go_on_after_damage_and_become_whole_again) {
  write({"a"});
  backup();
  write({"b"});
  clusters.bucket->files["manifests/" + backup().name] = "{";
  const Manifest next = backup();
  EXPECT_THAT(warnings, HasSubstr("continues an earlier one"));
  clusters.bucket->files.erase(next.indexes.at(0).key);
  EXPECT_THAT(check().errors, testing::IsEmpty()) << "one damaged index loses records";
  clusters.bucket->files.erase(next.indexes[0].copy().key);
  EXPECT_THAT(backup().problems, testing::Contains(HasSubstr(next.indexes[0].key + " is missing")));
  BackupOptions anew;
  anew.anew = TopicFilter();
  EXPECT_THAT(backup(anew).problems, testing::IsEmpty());
  EXPECT_EQ(restore_all().error, "");
  EXPECT_EQ(copied(), "0=a1=b");
}

TEST_F(CopyRules, copies_have_the_origin_and_the_guarantees_of_their_topic) {
  remove(&SimProcess::source);
  create(&SimProcess::source, {{"min.insync.replicas", "2"}, {"ottla.durability", "persisted"}});
  const Settings original = settings_of(&SimProcess::source);
  ASSERT_EQ(original.at("min.insync.replicas"), "2");
  mirror_for_a_while();
  ASSERT_EQ(promote_all().error, "");
  EXPECT_EQ(settings_of(&SimProcess::target), original);
  clusters.must([](SimProcess& process) { back_up(process, process.target, process.archive, {}); });
  remove(&SimProcess::target);
  ASSERT_EQ(restore_all().error, "");
  for (const char* name : {"ottla.origin.id", "min.insync.replicas", "ottla.durability"})
    EXPECT_EQ(settings_of(&SimProcess::target).at(name), original.at(name));
}

TEST_F(CopyRules, a_backup_keeps_what_an_application_purges_meanwhile_or_has_its_result) {
  const TopicPartition result{"a-result", PartitionIndex(0)};
  create(&SimProcess::source, {}, result.topic);
  // The application acts at each moment of a backup in turn. Every second time the archive has its input already.
  write({"input"});
  for (int64_t round = 1; round <= 60; ++round) {
    const int64_t next = 2 * round;
    write({"input"});
    if (round % 2 == 0) backup();
    write({"input of the next round"});
    SimProcess& writer =
        clusters.start([](SimProcess& process) { back_up(process, process.source, process.archive, {}); });
    // It reads the archive first, and then the source.
    ASSERT_TRUE(clusters.run_until([&] { return writer.call_count() > 0; }, Duration::from_s(60)));
    ASSERT_TRUE(clusters.run_until([&] { return writer.call_count() == 0; }, Duration::from_s(60)));
    clusters.run(Duration::from_ms((round + 1) / 2));
    writer.pause(Duration::from_s(1));
    clusters.write(clusters.source, result, {"output", "output"});
    commit(&SimProcess::source, next);
    delete_below(next);
    ASSERT_TRUE(clusters.run_until([&] { return writer.has_succeeded(); }, Duration::from_s(60))) << writer.error;
    ASSERT_EQ(restore_all().error, "");
    const Offset resumes_at = std::max(committed(), clusters.offset_at(clusters.target, t, kOffsetEarliest));
    ASSERT_LE(resumes_at, clusters.offset_at(clusters.target, result, kOffsetLatest)) << "the application skips work";
    remove(&SimProcess::target);
    clusters.must(
        [&](SimProcess& process) { process.await(admin::delete_topic(process.target.admin(), result.topic, false)); });
  }
}

TEST_F(CopyRules, a_long_transaction_does_not_hold_up_a_backup) {
  begin_transaction(transactional_producer(), "open");
  const Instant began = clusters.now();
  EXPECT_THAT(backup().problems, testing::IsEmpty());
  EXPECT_LT(clusters.now() - began, Duration::from_s(4));
}

TEST_F(CopyRules, a_mirror_deletes_and_rewinds_only_the_offsets_that_it_has_copied) {
  write({"a", "b", "c"});
  commit(&SimProcess::source, 3);
  mirror_for_a_while();
  commit(&SimProcess::source, 1);
  mirror_for_a_while();
  EXPECT_EQ(committed(), Offset(1)) << "the group would skip records";
  clusters.must([](SimProcess& process) { process.await(admin::delete_group(process.source.admin(), "g", false)); });
  mirror_for_a_while();
  EXPECT_EQ(committed(), Offset()) << "the group would skip records";
  commit(&SimProcess::target, 2);
  mirror_for_a_while();
  EXPECT_EQ(committed(), Offset(2)) << "a group of the target is deleted";
}

TEST_F(CopyRules, a_mirror_copies_offsets_and_deletions_after_the_results_that_came_before) {
  const TopicPartition result{"result", PartitionIndex(0)};
  create(&SimProcess::source, {}, result.topic);
  write({"input"});
  clusters.start([](SimProcess& process) { run_mirror(process, process.source, process.target, {.rate = 10'000}); });
  clusters.run(Duration::from_s(4));
  for (int count = 0; count < 20; ++count) clusters.write(clusters.source, result, {std::string(3000, 'x')});
  commit(&SimProcess::source, 1);
  delete_below(1);
  while (committed() != Offset(1) && clusters.offset_at(clusters.target, t, kOffsetEarliest) == Offset(0))
    clusters.run(Duration::from_ms(100));
  EXPECT_EQ(clusters.offset_at(clusters.target, result, kOffsetLatest), Offset(20)) << "the application skips work";
}

TEST_F(CopyRules, an_idle_compacted_topic_does_not_stall_its_mirror) {
  make_compacted();
  write({"a"});
  mirror_for_a_while();
  clusters.run(Duration::from_s(60));
  for (const char* value : {"b", "b", "c"}) write({value}), clusters.run(Duration::from_s(1));
  ASSERT_EQ(clusters.read(clusters.source, t, false).size(), 3U);
  EXPECT_EQ(mirror_for_a_while().warnings, "");
  EXPECT_EQ(copied(), "0=a2=b3=c");
}

TEST_F(CopyRules, no_empty_backup_is_made) {
  write({"a"});
  backup();
  remove(&SimProcess::source);
  EXPECT_THROW(backup(), std::runtime_error);
  EXPECT_EQ(keys_in("manifests/").size(), 1U) << "a backup of nothing is the newest";
}

TEST_F(CopyRules, a_second_founding_adds_no_backup_and_removes_none) {
  const BackupOptions keep{{}, Duration::from_s(3600), TopicFilter()};
  const Uuid none;
  for (const auto& [first, second] : {std::pair(Uuid{{1}}, Uuid{{2}}), std::pair(none, Uuid{{2}}),
                                      std::pair(Uuid{{1}}, none), std::pair(none, none)}) {
    SCOPED_TRACE(first.text() + " and " + second.text());
    clusters.bucket->files.clear();
    found_source(first);
    for (const char* value : {"a", "b"}) write({value}), backup();
    const auto files = clusters.bucket->files;
    found_source(second);
    write({"x"});
    pass_days(2);
    EXPECT_THAT(backup_error(keep), HasSubstr("another cluster with the same id")) << "two clusters are mixed";
    EXPECT_TRUE(clusters.bucket->files == files);
    pass_days(-2);
  }
  EXPECT_EQ(restore_all().error, "");
  EXPECT_EQ(copied(), "0=a1=b");
}

TEST_F(CopyRules, a_founding_id_identifies_a_cluster_whose_topics_are_all_new) {
  backup();
  restart_source(Uuid{{1}}, false);
  EXPECT_EQ(backup().founding, Uuid{{1}});
  restart_source(Uuid(), false);
  EXPECT_EQ(backup().founding, Uuid{{1}}) << "a node of an earlier release makes the archive forget";
  restart_source(Uuid{{1}}, false);
  make_compacted();
  EXPECT_EQ(backup_error(), "");
}

TEST_F(CopyRules, a_topic_that_is_not_copied_identifies_a_cluster_without_a_founding_id) {
  BackupOptions options;
  options.topics = TopicFilter({"t"}, {});
  create(&SimProcess::source, {}, "other");
  backup(options);
  make_compacted();
  EXPECT_EQ(backup_error(options), "");
}

TEST_F(CopyRules, continuous_backups_remove_nothing_after_a_loss_of_the_disks_and_end_at_the_first_topic) {
  found_source(Uuid());
  write({"a"});
  SimProcess& writer = clusters.start([](SimProcess& process) {
    follow(process, process.source, process.archive, {{}, Duration::from_s(3600)}, Duration::from_s(1),
           [](const Manifest*) {});
  });
  clusters.run(Duration::from_s(5));
  restart_source(Uuid(), true);
  ASSERT_TRUE(clusters.run_until([&] { return writer.warnings.find("has no topic") != std::string::npos; },
                                 Duration::from_s(120)))
      << writer.warnings << writer.error;
  const auto files = clusters.bucket->files;
  pass_days(2);
  // The pruner is due again after an hour.
  writer.pause(Duration::from_s(3600));
  clusters.source.run(Duration::from_s(3600));
  clusters.run(Duration::from_s(30));
  create(&SimProcess::source);
  ASSERT_TRUE(clusters.run_until([&] { return !writer.is_running(); }, Duration::from_s(60)));
  EXPECT_THAT(writer.error, HasSubstr("another cluster with the same id"));
  EXPECT_TRUE(clusters.bucket->files == files);
}

TEST_F(CopyRules, a_backup_takes_no_schemas_from_a_cluster_that_has_replaced_its_source) {
  found_source(Uuid{{1}});
  bool is_exporting = false;
  SimProcess& writer = clusters.start([&](SimProcess& process) {
    process.source.export_schemas = [&] {
      is_exporting = true;
      return "of the second cluster";
    };
    back_up(process, process.source, process.archive, {});
  });
  ASSERT_TRUE(clusters.run_until([&] { return is_exporting; }, Duration::from_s(60)));
  writer.pause(Duration::from_s(20));
  found_source(Uuid{{2}});
  ASSERT_TRUE(clusters.run_until([&] { return !writer.is_running(); }, Duration::from_s(120)));
  EXPECT_THAT(writer.error, HasSubstr("another cluster with the same id"));
  EXPECT_THAT(keys_in("manifests/"), testing::IsEmpty());
}

TEST_F(CopyRules, a_mirror_keeps_its_records_and_acls_after_a_second_founding_of_its_source) {
  for (sim::World* world : {&clusters.source, &clusters.target}) {
    world->machine().write_setting("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    world->machine().write_setting("super.users", "User:ANONYMOUS");
  }
  clusters.target.machine().kill();
  ASSERT_TRUE(clusters.target.machine().start());
  found_source(Uuid{{1}});
  write({"a"});
  const StandardAcl kept = admin::read_acl({"kept", "read", "topic", "t"}, AclPermission::allow);
  const StandardAcl revoked = admin::read_acl({"revoked", "read", "topic", "t"}, AclPermission::allow);
  clusters.must(
      [&](SimProcess& process) { process.await(admin::create_acls(process.source.admin(), {kept, revoked})); });
  const SimProcess& copier = clusters.start(
      [](SimProcess& process) { run_mirror(process, process.source, process.target, {.with_acls = true}); });
  clusters.run(Duration::from_s(5));
  clusters.must([&](SimProcess& process) { process.await(admin::remove_acl(process.source.admin(), {revoked})); });
  clusters.run(Duration::from_s(65));
  found_source(Uuid{{2}});
  write({"x", "y"});
  clusters.must([&](SimProcess& process) { process.await(admin::create_acls(process.source.admin(), {revoked})); });
  clusters.run(Duration::from_s(65));
  EXPECT_THAT(copier.warnings, HasSubstr("Fail over to keep the mirror's records"));
  EXPECT_THAT(copier.warnings, HasSubstr("cannot copy ACLs and quotas: the source is another cluster now"));
  EXPECT_EQ(copied(), "0=a");
  std::vector<admin::AclInfo> acls;
  clusters.must([&](SimProcess& process) { acls = process.await(admin::fetch_acls(process.target.admin())); });
  ASSERT_EQ(acls.size(), 1U);
  EXPECT_EQ(acls[0].text(), kept.text());
}

TEST_F(CopyRules, a_backup_with_a_problem_is_not_verified_and_replaces_no_good_one) {
  const BackupOptions keep{{}, Duration::from_s(3600)};
  const auto disks = copy_source();
  write({"a"});
  const Manifest good = backup();
  roll_source_back(disks);
  write({"other", "log"});
  for (int day = 0; day < 4; ++day) pass_days(1), backup(keep);
  EXPECT_EQ(keys_in("manifests/").size(), 3U);
  EXPECT_THAT(check().errors, testing::ElementsAre(HasSubstr("has a problem"))) << "verify is blind";
  EXPECT_THAT(restore_all().error, HasSubstr("--until " + time_text(good.time()))) << "the good backup is removed";
  EXPECT_EQ(restore_all(good.time()).error, "");
  EXPECT_EQ(copied(), "0=a");
}

TEST_F(CopyRules, a_salvage_loses_only_the_damaged_batches) {
  for (const char* value : {"a", "b", "c"}) write({value});
  backup();
  for (const char* value : {"d", "e", "f"}) write({value}), backup();
  const std::vector<std::string> keys = keys_in("objects/");
  std::string& first = clusters.bucket->files[keys[0]];
  first[first.size() / 3 + 7] ^= 4;  // the base offset of b
  clusters.bucket->files.erase(keys[1]);
  clusters.bucket->files.erase(keys[3]);
  const auto lost_of = [](const Restoration& found) {
    std::string text;
    for (const LostOffsets& lost : found.lost)
      text += std::to_string(lost.first.value()) + "-" + std::to_string(lost.end.value()) + " ";
    return text;
  };
  EXPECT_EQ(lost_of(check()), "1-2 3-4 5-6 ");
  EXPECT_THAT(restore_all().error, HasSubstr("--salvage"));
  EXPECT_EQ(lost_of(salvage()), "1-2 3-4 5-6 ");
  EXPECT_EQ(copied(), "0=a2=c4=e");
  EXPECT_EQ(clusters.write(clusters.target, t, {"g"}), Offset(6));
}

TEST_F(CopyRules, a_salvage_shows_no_record_whose_abort_marker_is_lost) {
  Producer& producer = transactional_producer();
  begin_transaction(producer, "aborted");
  backup();
  end_transaction(producer, false);
  backup();
  begin_transaction(producer, "committed");
  end_transaction(producer, true);
  backup();
  clusters.bucket->files.erase(keys_in("objects/").at(1));
  salvage();
  EXPECT_EQ(clusters.read(clusters.target, t, true), (Records{{Offset(2), "=committed"}}))
      << "an aborted record is visible";
}

TEST_F(CopyRules, a_salvage_passes_over_a_damaged_manifest) {
  write({"a"});
  backup();
  write({"b"});
  clusters.bucket->files["manifests/" + backup().name] = "{";
  EXPECT_THAT(restore_all().error, HasSubstr("restores the last good backup"));
  EXPECT_THAT(salvage().errors, testing::ElementsAre(HasSubstr("is not JSON")));
  EXPECT_EQ(copied(), "0=a");
}

TEST(SchemaIds, of_a_copy_begin_far_above_those_of_its_source) {
  int32_t floor = 0;
  const Cluster target{.raise_id_floor = [&](int32_t wanted) { return std::optional(floor = wanted); }};
  const auto floor_for = [&](int32_t id, int32_t source_floor) {
    const std::string exported = R"({"subjects":{"s":[{"schema":{"schema":"","id":)" + std::to_string(id) + "}}]}}";
    EXPECT_EQ(separate_schema_ids(target, exported, source_floor), "");
    return floor;
  };
  EXPECT_EQ(floor_for(3, 0), 1'000'000);
  EXPECT_EQ(floor_for(999'999, 0), 2'000'000);
  EXPECT_EQ(floor_for(3, 1'000'000), 2'000'000);
}

}  // namespace
}  // namespace ottla::mirror
