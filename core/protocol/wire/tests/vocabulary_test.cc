// Tests the types of members, the arena, and the prefixes of records.
#include <gtest/gtest.h>

#include <array>
#include <string>
#include <vector>

#include "core/foundation/base/hex.h"
#include "core/foundation/model/limits/wire.h"
#include "core/protocol/wire/arena.h"
#include "core/protocol/wire/internal_records.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/75_describe_topic_partitions.h"
#include "core/protocol/wire/records/group_offsets.h"

namespace ottla::wire {
namespace {

TEST(Vocabulary, tells_null_from_empty_and_from_a_value) {
  Nullable<String> name;
  EXPECT_TRUE(name.is_null());
  EXPECT_EQ(name.or_empty(), "");
  name = "";
  EXPECT_TRUE(name);
  EXPECT_TRUE(name->empty());
  name = std::string_view("orders");
  EXPECT_EQ(*name, "orders");
  name = null;
  EXPECT_FALSE(name);

  Nullable<Array<int32_t>> numbers = empty;
  EXPECT_TRUE(numbers);
  EXPECT_EQ(numbers->size(), 0U);
  const std::vector<int32_t> some{1, 2};
  numbers = some;
  EXPECT_EQ((*numbers)[1], 2);
}

TEST(Vocabulary, arrays_can_view_anything_contiguous) {
  const std::array<int32_t, 3> plain{1, 2, 3};
  const Array<int32_t> numbers = plain;
  int sum = 0;
  for (const int32_t number : numbers) sum += number;
  EXPECT_EQ(sum, 6);
  EXPECT_EQ(numbers.begin(), plain.data());
}

TEST(Vocabulary, versions_are_inclusive_on_both_ends) {
  EXPECT_TRUE(between(2, 4).contains(2) && between(2, 4).contains(4));
  EXPECT_FALSE(between(2, 4).contains(1) || between(2, 4).contains(5));
  EXPECT_TRUE(since(3).contains(kVersionLast) && !since(3).contains(2));
  EXPECT_TRUE(until(3).contains(0) && !until(3).contains(4));
  EXPECT_TRUE(never.empty() && !never.contains(0));
}

TEST(VocabularyDeathTest, asserts_on_the_value_of_null_and_on_an_index_past_the_end) {
  EXPECT_DEATH((void)*Nullable<String>(), "is_null");
  const std::vector<int32_t> numbers{1};
  EXPECT_DEATH((void)Array<int32_t>(numbers)[1], "at=1 count=1");
  EXPECT_DEATH((void)Records::external(5).view(), "is_external");
}

TEST(Arena, memory_is_aligned_and_does_not_move) {
  Arena arena;
  std::vector<std::span<uint64_t>> taken;
  for (size_t i = 1; i < 200; ++i) {
    (void)arena.allocate(i % 7);
    taken.push_back(arena.array<uint64_t>(i));
    EXPECT_EQ(reinterpret_cast<uintptr_t>(taken.back().data()) % Arena::kAlignment, 0U);
    std::fill(taken.back().begin(), taken.back().end(), i);
  }
  for (size_t i = 1; i < 200; ++i) {
    for (const uint64_t number : taken[i - 1]) ASSERT_EQ(number, i);
  }
}

TEST(Arena, elements_have_their_defaults) {
  Arena arena;
  for (const auto& topic : arena.array<MetadataResponse::Topic>(3)) {
    EXPECT_EQ(topic.topic_authorized_operations, INT32_MIN);
    EXPECT_EQ(*topic.name, "");
  }
  EXPECT_EQ(arena.make<DescribeTopicPartitionsRequest::Cursor>()->partition_index, 0);
  EXPECT_EQ(arena.copy("text"), "text");
}

TEST(Arena, keeps_one_block_for_the_next_message_unless_it_is_large) {
  Arena arena;
  EXPECT_EQ(arena.capacity(), 0U);
  for (int i = 0; i < 20; ++i) (void)arena.allocate(1000);
  arena.reset();
  const size_t kept = arena.capacity();
  EXPECT_GT(kept, 10'000U);
  (void)arena.allocate(kept);
  EXPECT_EQ(arena.capacity(), kept);
  arena.reset();
  (void)arena.allocate(limits::kArenaRetainedMax + 1);
  arena.reset();
  EXPECT_EQ(arena.capacity(), 0U);
}

// --- records ------------------------------------------------------------------------------------------------------

std::string with_prefix(const Message& message, Version version) {
  BytesBuffer out;
  write_record_prefix(message, version, out);
  return hex_encode(out.view());
}

TEST(RecordPrefix, is_the_one_that_kafka_writes) {
  EXPECT_EQ(with_prefix(*find_record("OffsetCommitKey"), 0), "0001");    // the type
  EXPECT_EQ(with_prefix(*find_record("OffsetCommitValue"), 3), "0003");  // the version
  EXPECT_EQ(with_prefix(*find_record("PartitionRecord"), 2), "010302");  // frame, type, version
  EXPECT_EQ(with_prefix(*find_record("ConsumerProtocolSubscription"), 1), "0001");
  EXPECT_EQ(with_prefix(*find_record("LeaderChangeMessage"), 0), "");
}

TEST(RecordPrefix, any_record_in_any_version_is_found_by_its_prefix) {
  for (const MessageTable record : internal_records()) {
    const Message& message = record();
    if (message.family == RecordFamily::plain) continue;
    for (Version version = message.versions.first; version <= message.versions.last; ++version) {
      BytesBuffer out;
      write_record_prefix(message, version, out);
      const size_t size = out.size();
      out.append(BytesView::of("body"));
      const auto opened = parse_record_envelope(message, out.view());
      ASSERT_TRUE(opened.ok()) << message.name() << ": " << opened.error().text();
      EXPECT_EQ(opened->message, &message);
      EXPECT_EQ(opened->version, version);
      EXPECT_EQ(opened->body.text(), "body");
      for (size_t cut = 0; cut < size; ++cut) EXPECT_FALSE(parse_record_envelope(message, out.view().first(cut)).ok());
    }
  }
}

TEST(RecordPrefix, an_unknown_kind_is_refused) {
  const auto code = [](RecordFamily family, std::string_view hex) {
    const auto opened = parse_record_envelope(family, hex_decode(hex).value());
    return opened.ok() ? std::string("ok") : opened.error().text();
  };
  EXPECT_EQ(code(RecordFamily::group_key, "7fff"),
            "byte 0, record prefix.type: an unknown record, or not the one expected");
  EXPECT_EQ(code(RecordFamily::group_key, "ffff"),
            "byte 0, record prefix.type: an unknown record, or not the one expected");
  EXPECT_EQ(code(RecordFamily::metadata, "000302"),
            "byte 0, record prefix.frameVersion: a record frame of an unknown kind");
  EXPECT_EQ(code(RecordFamily::metadata, "01c80100"),
            "byte 1, record prefix.type: an unknown record, or not the one expected");
  EXPECT_EQ(code(RecordFamily::metadata, "010303"), "byte 2, record prefix.version: an unknown version");
  EXPECT_EQ(code(RecordFamily::metadata, "010302"), "ok");
  const Message& value = *find_record("OffsetCommitValue");
  EXPECT_FALSE(parse_record_envelope(value, hex_decode("0005")->view()).ok());
  EXPECT_FALSE(parse_record_envelope(value, hex_decode("ffff")->view()).ok());
  EXPECT_FALSE(parse_record_envelope(*find_record("TopicRecord"), hex_decode("010302")->view()).ok());
}

TEST(RecordPrefix, a_committed_offset_is_read_from_its_bytes) {
  const auto bytes = hex_decode("0003 0000000000000007 00000002 0000 0000000000000009").value();
  const auto opened = parse_record_envelope(message_of<OffsetCommitValue>(), bytes);
  ASSERT_TRUE(opened.ok());
  Arena arena;
  OffsetCommitValue value;
  ASSERT_TRUE(decode(opened->body, opened->version, arena, value).ok());
  EXPECT_EQ(value.offset, 7);
  EXPECT_EQ(value.leader_epoch, 2);
  EXPECT_EQ(value.commit_timestamp, 9);
}

}  // namespace
}  // namespace ottla::wire
