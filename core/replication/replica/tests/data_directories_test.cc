// Which directories a node accepts as its data directories, and how it explains a refusal.
#include "core/replication/replica/data_directories.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/foundation/io/whole_file.h"
#include "core/storage/log/tests/log_testing.h"

namespace ottla {
namespace {

using testing::HasSubstr;

class DataDirectories : public testing::Test {
 protected:
  sim::SimDisk& disk(size_t index) {
    while (disks_.size() <= index) disks_.push_back(std::make_unique<sim::SimDisk>(disks_.size() + 1));
    return *disks_[index];
  }
  // Returns why the directories were refused, or nothing if they were opened.
  std::string open(const std::vector<size_t>& indexes, int32_t node = 1,
                   std::optional<std::string> cluster_id = std::nullopt) {
    opened_ = OpenDirectories();
    DataDirectoryOptions options;
    for (const size_t index : indexes) options.disks.push_back(&disk(index));
    options.node = BrokerId(node);
    options.cluster_id = std::move(cluster_id);
    options.founding = founding_;
    options.is_alone = !founding_.is_zero();
    auto opened = open_data_directories(options, jobs_, lines_, marks_, entropy_, Instant());
    if (!opened.ok()) {
      cause_ = opened.error().cause;
      return opened.error().text;
    }
    opened_ = std::move(*opened);
    return {};
  }
  void close() { opened_ = OpenDirectories(); }
  // Creates an empty log that the journal knows.
  void create(size_t index, std::string_view topic) {
    LogDirectory& logs = *opened_.directories.at(index).logs;
    const TopicId id{{1}};
    ASSERT_TRUE(logs.create({std::string(topic), PartitionIndex(0)}, id, std::make_shared<const LogSettings>()).ok());
    const uint64_t frame = logs.journal.next_frame();
    logs.sync_due();
    while (!logs.journal.is_durable(frame)) {
      ASSERT_GT(jobs_.count(), 0U);
      if (auto done = jobs_.step()) logs.completed(done->first, std::move(done->second));
    }
    jobs_.drop_all();
  }
  void remove_folder(size_t index, const std::string& folder) {
    const auto entries = disk(index).list(folder);
    for (const DirectoryEntry& entry : *entries) ASSERT_TRUE(disk(index).unlink(folder + "/" + entry.name).ok());
    ASSERT_TRUE(disk(index).remove_directory(folder).ok());
  }
  void write(size_t index, std::string_view path, std::string_view text) {
    ASSERT_TRUE(replace_file(disk(index), path, BytesView::of(text)).ok());
  }
  std::string read(size_t index, std::string_view path) {
    const auto bytes = read_whole_file(disk(index), path, 10'000);
    return bytes.ok() ? std::string(bytes->view().text()) : "none";
  }

  std::vector<std::unique_ptr<sim::SimDisk>> disks_;
  log_testing::TestJobs jobs_;
  sim::SimLog lines_;
  Marks marks_;
  sim::SeededEntropy entropy_{5};
  Uuid founding_{};
  OpenDirectories opened_;
  std::optional<IoError> cause_;
};

constexpr std::string_view kText =
    "cluster.id=oB5Jn0GIQ6C3JYtFDsb9Ag\ndirectory.id=9rBc2V5SQPe7rH2Fq1tWug\nnode.id=1\nversion=1\n";

TEST_F(DataDirectories, empty_ones_become_a_new_cluster_and_keep_their_ids) {
  ASSERT_EQ(open({0, 1}), "");
  EXPECT_TRUE(opened_.formatted);
  const std::string cluster = opened_.cluster_id;
  const std::vector<Uuid> ids = {opened_.directories[0].id, opened_.directories[1].id};
  EXPECT_NE(ids[0], ids[1]);
  ASSERT_EQ(open({0, 1}), "");
  EXPECT_FALSE(opened_.formatted);
  EXPECT_EQ(opened_.cluster_id, cluster);
  EXPECT_EQ(opened_.directories[0].id, ids[0]);
  // Each keeps its id when the order changes.
  ASSERT_EQ(open({1, 0}), "");
  EXPECT_EQ(opened_.directories[0].id, ids[1]);
  EXPECT_EQ(opened_.directories[1].id, ids[0]);
}

TEST_F(DataDirectories, of_a_lone_node_keep_their_founding_id_in_a_power_cut_but_not_in_a_wipe) {
  founding_ = Uuid{{7}};
  ASSERT_EQ(open({0, 1}), "");
  close();
  disk(0).crash();
  ASSERT_EQ(open({0, 1}), "");
  EXPECT_EQ(opened_.founding, founding_);
  close();
  for (const size_t index : {0U, 1U}) {
    const auto entries = disk(index).list("");
    for (const DirectoryEntry& entry : *entries)
      ASSERT_TRUE(entry.name == kMetaPropertiesFile || disk(index).unlink(entry.name).ok());
  }
  ASSERT_EQ(open({0, 1}), "");
  const Uuid second = opened_.founding;
  EXPECT_NE(second, founding_);
  ASSERT_EQ(open({0, 1}), "");
  EXPECT_EQ(opened_.founding, second);
}

TEST_F(DataDirectories, a_full_one_gets_the_id_of_a_recovery_at_a_later_start) {
  ASSERT_EQ(open({0, 1}), "");
  close();
  write(0, kMetaPropertiesFile, read(0, kMetaPropertiesFile) + "ottla.recovery=7\n");
  const DiskSpace space = disk(1).space().value();
  disk(1).set_capacity(space.capacity - space.available);
  ASSERT_EQ(open({0, 1}), "");
  EXPECT_EQ(lines_.count_of("at a later start"), 1U);
  disk(1).set_capacity(space.capacity);
  ASSERT_EQ(open({0, 1}), "");
  EXPECT_THAT(read(1, kMetaPropertiesFile), HasSubstr("ottla.recovery=7"));
}

TEST_F(DataDirectories, those_of_kafka_are_used_unchanged) {
  write(0, kMetaPropertiesFile, std::string("#\n#Sat Nov 21 10:00:00 UTC 2026\n") + std::string(kText));
  ASSERT_EQ(open({0}), "");
  EXPECT_EQ(opened_.cluster_id, "oB5Jn0GIQ6C3JYtFDsb9Ag");
  EXPECT_EQ(opened_.directories[0].id.text(), "9rBc2V5SQPe7rH2Fq1tWug");
  EXPECT_THAT(read(0, kMetaPropertiesFile), HasSubstr("Sat Nov 21"));  // and left alone
}

TEST_F(DataDirectories, must_belong_to_the_given_cluster_and_node) {
  ASSERT_EQ(open({0}, 1, "the-one"), "");
  EXPECT_EQ(opened_.cluster_id, "the-one");
  close();
  EXPECT_THAT(open({0}, 1, "another"), HasSubstr("belongs to cluster the-one, not to another"));
  EXPECT_THAT(open({0}, 2), HasSubstr("belongs to node 1, this is node 2"));
  EXPECT_THAT(open({1}, 1, "no id"), HasSubstr("is not a valid cluster id"));
  EXPECT_FALSE(cause_.has_value());
}

TEST_F(DataDirectories, one_in_the_format_from_before_the_journal_is_refused) {
  write(0, kMetaPropertiesFile, kText);
  write(0, "ottla.checkpoint", "otck");
  EXPECT_THAT(open({0}), HasSubstr("a format that this version cannot read"));
}

TEST_F(DataDirectories, new_ones_get_the_cluster_id_of_the_others) {
  ASSERT_EQ(open({0}), "");
  const std::string cluster = opened_.cluster_id;
  ASSERT_EQ(open({0, 1}), "");
  EXPECT_EQ(opened_.cluster_id, cluster);
  close();
  // Directories of two clusters are refused together, and the refused start changes nothing.
  ASSERT_EQ(open({2}), "");
  close();
  const std::string before = read(3, kMetaPropertiesFile);
  EXPECT_THAT(open({3, 0, 2}), HasSubstr("belongs to cluster"));
  EXPECT_EQ(read(3, kMetaPropertiesFile), before);
}

TEST_F(DataDirectories, those_with_other_files_are_refused_and_left_unchanged) {
  write(0, "thesis.txt", "years of work");
  EXPECT_THAT(open({0}), HasSubstr("is not empty (it has thesis.txt)"));
  EXPECT_EQ(read(0, kMetaPropertiesFile), "none");
  // A fresh file system has this directory, and still counts as empty.
  ASSERT_TRUE(disk(1).make_directory("lost+found").ok());
  EXPECT_EQ(open({1}), "");
}

TEST_F(DataDirectories, copies_of_each_other_are_refused) {
  write(0, kMetaPropertiesFile, kText);
  write(1, kMetaPropertiesFile, kText);
  EXPECT_THAT(open({0, 1}), HasSubstr("one is a copy of the other"));
}

TEST_F(DataDirectories, are_locked_by_one_process) {
  ASSERT_EQ(open({0}), "");
  OpenDirectories first = std::move(opened_);
  EXPECT_NE(open({0}), "");
  EXPECT_EQ(cause_, IoError::locked);
  first = OpenDirectories();
  EXPECT_EQ(open({0}), "");
}

TEST_F(DataDirectories, must_have_the_metadata_log_in_the_first) {
  ASSERT_EQ(open({0}), "");
  close();
  ASSERT_TRUE(disk(0).make_directory("__cluster_metadata-0").ok());
  EXPECT_EQ(open({0, 1}), "");
  close();
  EXPECT_THAT(open({1, 0}), HasSubstr("has the metadata log"));
}

// With its old id, the node could vote twice in one epoch.
TEST_F(DataDirectories, give_a_new_voter_id_if_the_metadata_log_is_gone_and_only_another_one_has_partitions) {
  for (const bool is_in_journal : {false, true}) {
    close();
    disks_.clear();
    ASSERT_EQ(open({0, 1}), "");
    if (is_in_journal) create(0, kMetadataTopic);
    create(1, "orders");
    const Uuid voter = opened_.voter;
    close();
    if (is_in_journal) remove_folder(0, "__cluster_metadata-0");
    ASSERT_EQ(open({0, 1}), "");
    EXPECT_NE(opened_.voter, voter) << is_in_journal;
  }
}

// The power fails at any point of the first start. The next start succeeds, and the cluster's id never changes once a
// start has succeeded.
TEST_F(DataDirectories, keep_their_identity_when_the_power_fails_while_they_are_formatted) {
  for (uint64_t cut = 0; cut < 40; ++cut) {
    close();
    disks_.clear();
    entropy_ = sim::SeededEntropy(cut + 1);
    disk(0).cut_power_after(cut / 2);
    disk(1).cut_power_after(cut);
    const bool opened = open({0, 1}).empty();
    const std::string cluster = opened_.cluster_id;
    close();
    disk(0).crash();
    disk(1).crash();
    ASSERT_EQ(open({0, 1}), "") << cut;
    EXPECT_TRUE(!opened || opened_.cluster_id == cluster) << cut;
    const std::string again = opened_.cluster_id;
    ASSERT_EQ(open({0, 1}), "") << cut;
    EXPECT_EQ(opened_.cluster_id, again) << cut;
  }
}

TEST(MetaProperties, reads_what_kafka_writes) {
  const auto read = decode_meta_properties(BytesView::of(kText));
  ASSERT_TRUE(read.ok());
  BytesBuffer out;
  encode_meta_properties(*read, out);
  EXPECT_EQ(out.view().text(), kText);
  EXPECT_TRUE(decode_meta_properties(BytesView::of(std::string(kText) + "later.release=knows\n")).ok());
}

TEST(MetaProperties, record_that_the_node_has_joined) {
  const auto read = decode_meta_properties(BytesView::of(std::string(kText) + "ottla.joined=true\n"));
  ASSERT_TRUE(read.ok());
  EXPECT_TRUE(read->joined);
  BytesBuffer out;
  encode_meta_properties(*read, out);
  EXPECT_EQ(decode_meta_properties(out.view())->joined, true);
}

TEST(MetaProperties, refuses_missing_and_malformed_values) {
  const auto with = [](std::string_view line, std::string_view instead) {
    std::string text(kText);
    text.replace(text.find(line), line.size(), instead);
    return decode_meta_properties(BytesView::of(text)).ok();
  };
  EXPECT_TRUE(with("version=1", "version=1"));
  for (const char* bad : {"version=0", "version=2", "version=", "x=1", "version=1x"})
    EXPECT_FALSE(with("version=1", bad));
  for (const char* bad : {"node.id=-1", "node.id=", "node.id=2147483648", "node.id=a", "x=1"})
    EXPECT_FALSE(with("node.id=1", bad)) << bad;
  for (const char* bad : {"cluster.id=", "cluster.id=a b", "x=1"})
    EXPECT_FALSE(with("cluster.id=oB5Jn0GIQ6C3JYtFDsb9Ag", bad)) << bad;
  for (const char* bad : {"directory.id=", "directory.id=AAAAAAAAAAAAAAAAAAAAAA", "directory.id=short", "x=1"})
    EXPECT_FALSE(with("directory.id=9rBc2V5SQPe7rH2Fq1tWug", bad)) << bad;
  EXPECT_FALSE(decode_meta_properties(BytesView()).ok());
}

}  // namespace
}  // namespace ottla
