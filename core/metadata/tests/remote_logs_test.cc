// Remote logs and their tombstones in the image.
#include "core/metadata/remote_logs.h"

#include <gtest/gtest.h>

#include <set>

#include "core/metadata/snapshot.h"
#include "core/metadata/tests/image_testing.h"
#include "core/protocol/wire/records/metadata_settings.h"
#include "core/protocol/wire/records/metadata_topics.h"

namespace ottla::remote_logs_test {
namespace {

using metadata_testing::applied;

class RemoteLogs : public testing::Test {
 protected:
  RemoteLogs() {
    set_tiering(wire::String("true"));
    apply();
  }

  // Every field has another value.
  [[nodiscard]] RemoteLog sample(int32_t index, uint8_t folder, RemoteLogState state = RemoteLogState::owned) const {
    return {.topic = topic,
            .index = PartitionIndex(index),
            .folder = {TopicId{{1}}, PartitionIndex(index), Uuid{{folder}}},
            .state = state,
            .start = Offset(4),
            .root = {{Offset(20), 5, Uuid{{6}}},
                     0xf0000007,
                     8,
                     Offset(3),
                     LeaderEpoch(9),
                     {Offset(20), LeaderEpoch(10), 11, Timestamp::from_ms(12)},
                     {Offset(13), LeaderEpoch(14), 15, Timestamp::from_ms(16)}},
            .halt_reason = "why",
            .deleted_at = Timestamp::from_ms(17),
            .foreign = {Offset(18), Offset(19)},
            .missing = {Offset(21), Offset(22)}};
  }
  void set_tiering(wire::Nullable<wire::String> value) {
    wire::ConfigRecord record;
    record.resource_type = 2;
    record.resource_name = "topic-00000";
    record.name = "remote.storage.enable";
    record.value = value;
    records.add(record);
  }
  void remove_topic() { records.add(wire::RemoveTopicRecord{topic}); }
  void apply() { image = applied(image, std::exchange(records, {})); }
  [[nodiscard]] bool is_refused() {
    const RecordList one = std::exchange(records, {});
    return !MetadataDelta(image).apply(image->end(), LeaderEpoch(1), one[0]).ok();
  }
  [[nodiscard]] static std::vector<RemoteLog> all_of(const MetadataImage& from) {
    std::vector<RemoteLog> logs;
    from.for_each_remote_log([&](const RemoteLogPtr& log) {
      logs.push_back(*log);
      return true;
    });
    return logs;
  }

  ImagePtr image = metadata_testing::cluster_of(2, 3);
  const TopicId topic = image->find_topic("topic-00000")->id;
  RecordList records;
};

TEST_F(RemoteLogs, a_record_replaces_the_log_of_its_partition_and_leaves_older_images) {
  EXPECT_TRUE(image->is_tiered(*image->find_topic(topic)));
  EXPECT_FALSE(image->is_tiered(*image->find_topic("topic-00001")));
  add_remote_log(sample(1, 7), records);
  apply();
  const ImagePtr before = image;
  add_remote_log(sample(1, 7, RemoteLogState::attached), records);
  apply();
  EXPECT_EQ(image->remote_log(topic, PartitionIndex(0)), nullptr);
  EXPECT_EQ(*image->remote_log(topic, PartitionIndex(1)), sample(1, 7, RemoteLogState::attached));
  EXPECT_EQ(all_of(*before), std::vector{sample(1, 7)});
  EXPECT_TRUE(is_attached(*image, *image->find_topic(topic)));
  EXPECT_FALSE(is_attached(*before, *before->find_topic(topic)));
  EXPECT_NE(image->dump().substr(image->dump().find('\n')), before->dump().substr(before->dump().find('\n')));
}

TEST_F(RemoteLogs, an_impossible_record_is_refused) {
  RemoteLog below_its_root = sample(0, 7);
  below_its_root.start = Offset(2);
  RemoteLog of_no_topic = sample(0, 7);
  of_no_topic.topic = TopicId{{9}};
  for (const RemoteLog& log :
       {sample(3, 7), sample(-1, 7), sample(0, 0), sample(0, 7, RemoteLogState{6}), below_its_root, of_no_topic}) {
    add_remote_log(log, records);
    EXPECT_TRUE(is_refused());
  }
  add_tombstone_removal(sample(0, 7), records);
  EXPECT_TRUE(is_refused()) << "a live log is removed";
}

TEST_F(RemoteLogs, deleting_a_topic_leaves_tombstones_only_for_the_folders_that_it_owns) {
  add_remote_log(sample(0, 7), records);
  add_remote_log(sample(1, 8, RemoteLogState::claiming), records);
  apply();
  add_remote_log(sample(2, 9, RemoteLogState::resuming), records);
  remove_topic();
  apply();
  const RemoteLog first = sample(0, 7, RemoteLogState::deleted);
  const RemoteLog second = sample(2, 9, RemoteLogState::deleted);
  EXPECT_EQ(all_of(*image), (std::vector{first, second})) << "a foreign folder gets a tombstone";
  EXPECT_EQ(*image->tombstone(topic, first.folder), first);
  add_tombstone_removal(first, records);
  apply();
  EXPECT_EQ(all_of(*image), std::vector{second});
}

TEST_F(RemoteLogs, turning_tiering_off_leaves_a_tombstone_each_time) {
  add_remote_log(sample(0, 7), records);
  set_tiering(wire::String("TRUE"));
  apply();
  EXPECT_EQ(all_of(*image), std::vector{sample(0, 7)});
  set_tiering(wire::String("false"));
  set_tiering(wire::String("true"));
  add_remote_log(sample(0, 8), records);
  apply();
  set_tiering(wire::null);
  set_tiering(wire::String("true"));
  add_remote_log(sample(0, 9), records);
  apply();
  EXPECT_EQ(all_of(*image),
            (std::vector{sample(0, 9), sample(0, 7, RemoteLogState::deleted), sample(0, 8, RemoteLogState::deleted)}));
  size_t tombstone_count = 0;
  image->for_each_tombstone([&](const RemoteLogPtr&) { return ++tombstone_count > 0; });
  EXPECT_EQ(tombstone_count, 2U);
}

TEST_F(RemoteLogs, a_snapshot_restores_logs_and_tombstones) {
  add_remote_log(sample(0, 7), records);
  add_remote_log(sample(0, 8, RemoteLogState::deleted), records);
  RemoteLog of_deleted_topic = sample(5, 9, RemoteLogState::emptying);
  of_deleted_topic.topic = TopicId{{9}};
  add_remote_log(of_deleted_topic, records);
  apply();
  MetadataDelta delta(MetadataImage::empty());
  DecompressionScratch scratch;
  ASSERT_TRUE(delta.apply_snapshot(snapshot_batches(*image, Timestamp::from_ms(0)), scratch).ok());
  EXPECT_EQ(all_of(*delta.finish().value()), all_of(*image));
  EXPECT_EQ(all_of(*image).size(), 3U);
}

TEST_F(RemoteLogs, the_delta_between_two_images_lists_what_was_added_changed_or_removed) {
  for (const RemoteLog& log : {sample(0, 1), sample(1, 2), sample(0, 3, RemoteLogState::deleted)})
    add_remote_log(log, records);
  apply();
  const ImagePtr before = image;
  for (const RemoteLog& log : {sample(0, 1), sample(1, 2, RemoteLogState::resuming), sample(2, 4)})
    add_remote_log(log, records);
  add_tombstone_removal(sample(0, 3, RemoteLogState::deleted), records);
  apply();
  std::set<int> folders;
  const auto delta = MetadataDelta::between(before, image);
  for (const RemoteLogPtr& log : delta->remote_logs()) folders.insert(log->folder.id.bytes[0]);
  EXPECT_EQ(folders, (std::set{2, 3, 4}));
}

TEST_F(RemoteLogs, a_change_is_read_as_it_was_written_and_not_if_it_is_cut) {
  RemoteLogChange change{RemoteLogChange::Kind::take_over, sample(1, 7), LeaderEpoch(30), 31};
  const Bytes bytes = encode_remote_log_change(change);
  const RemoteLogChange read = decode_remote_log_change(bytes).value();
  EXPECT_EQ(std::tie(read.kind, read.log, read.leader_epoch, read.previous_version),
            std::tie(change.kind, change.log, change.leader_epoch, change.previous_version));
  for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(decode_remote_log_change(bytes.view().first(size)));
  change.kind = RemoteLogChange::Kind{10};
  EXPECT_FALSE(decode_remote_log_change(encode_remote_log_change(change)));
}

}  // namespace
}  // namespace ottla::remote_logs_test
