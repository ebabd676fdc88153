#include "cluster/transport/rpc/convert.h"

#include <capnp/dynamic.h>
#include <capnp/message.h>
#include <capnp/pretty-print.h>
#include <capnp/serialize.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "core/foundation/base/prng.h"
#include "core/foundation/model/limits/properties.h"

namespace ottla {
namespace {

// Fills every field of a message with something. Which kind of message it becomes is left to chance.
class Filler {
 public:
  explicit Filler(uint64_t seed) : prng_(seed) {}

  void fill(capnp::DynamicStruct::Builder to, const std::string& path) {
    const auto schema = to.getSchema();
    for (const auto field : schema.getNonUnionFields()) fill_field(to, field, path);
    const auto kinds = schema.getUnionFields();
    if (kinds.size() == 0) return;
    const auto kind = kinds[static_cast<uint32_t>(prng_.below(kinds.size()))];
    const std::string name = path + "." + kind.getProto().getName().cStr();
    filled.insert(name);
    fill_field(to, kind, name);
  }

  // All kinds below a struct, as the schema has them.
  static void list(capnp::StructSchema schema, const std::string& path, std::set<std::string>& kinds) {
    for (const auto kind : schema.getUnionFields()) {
      const std::string name = path + "." + kind.getProto().getName().cStr();
      kinds.insert(name);
      if (kind.getType().isStruct()) list(kind.getType().asStruct(), name, kinds);
    }
  }

  std::set<std::string> filled;

 private:
  void fill_field(capnp::DynamicStruct::Builder to, capnp::StructSchema::Field field, const std::string& path) {
    const capnp::Type type = field.getType();
    if (type.isStruct()) return fill(to.init(field).as<capnp::DynamicStruct>(), path);
    const std::string_view name = field.getProto().getName().cStr();
    if (type.isList()) {
      const auto count =
          static_cast<uint32_t>(name == "sums" ? int64_t{DigestRange::kSliceCount} : prng_.between(1, 4));
      auto list = to.init(field, count).as<capnp::DynamicList>();
      for (uint32_t i = 0; i < count; ++i) {
        if (type.asList().getElementType().isStruct()) {
          fill(list[i].as<capnp::DynamicStruct>(), path);
        } else {
          list.set(i, value(type.asList().getElementType()));
        }
      }
      return;
    }
    // The numbers of errors are a list that the receiver knows, and a range must not end before its start.
    if (name == "error" || name == "start") return to.set(field, int64_t{7});
    const bool is_offset = name == "end" || name == "logStart";
    to.set(field, is_offset ? capnp::DynamicValue::Reader(prng_.between(8, INT32_MAX)) : value(type));
  }

  capnp::DynamicValue::Reader value(capnp::Type type) {
    switch (type.which()) {
      case capnp::schema::Type::VOID: return capnp::VOID;
      case capnp::schema::Type::BOOL: return true;
      case capnp::schema::Type::UINT8: return static_cast<uint64_t>(prng_.between(1, 2));  // a ReplicaFailure
      case capnp::schema::Type::INT16: return static_cast<int64_t>(prng_.between(-0x8000, 0x7fff));
      case capnp::schema::Type::UINT16: return static_cast<uint64_t>(prng_.between(1, 0xffff));
      case capnp::schema::Type::INT32: return static_cast<int64_t>(static_cast<int32_t>(prng_.next()));
      case capnp::schema::Type::UINT32: return uint64_t{static_cast<uint32_t>(prng_.next())};
      case capnp::schema::Type::INT64: return static_cast<int64_t>(prng_.next());
      case capnp::schema::Type::UINT64: return prng_.next();
      case capnp::schema::Type::TEXT: return capnp::Text::Reader(text());
      case capnp::schema::Type::DATA: {
        const std::string& bytes = text();
        return capnp::Data::Reader(reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
      }
      case capnp::schema::Type::ENUM: {
        const auto all = type.asEnum().getEnumerants();
        return capnp::DynamicEnum(all[static_cast<uint32_t>(prng_.below(all.size()))]);
      }
      default: ADD_FAILURE() << "no value for this type"; return capnp::VOID;
    }
  }
  const std::string& text() {
    text_.clear();
    for (int64_t size = prng_.between(1, 20); size > 0; --size) text_ += static_cast<char>(prng_.between(0, 255));
    return text_;
  }

  Prng prng_;
  std::string text_;
};

template <class Struct, class Reader>
bool same(const Reader& first, const Reader& second) {
  const auto left = capnp::canonicalize(first);
  const auto right = capnp::canonicalize(second);
  return left.asBytes() == right.asBytes();
}

template <class Struct>
std::set<std::string> expect_every_field_back(uint64_t count) {
  std::set<std::string> filled;
  for (uint64_t seed = 1; seed <= count && !testing::Test::HasFailure(); ++seed) {
    Filler filler(seed);
    capnp::MallocMessageBuilder sent;
    auto root = sent.initRoot<Struct>();
    filler.fill(capnp::toDynamic(root), "");
    filled.insert(filler.filled.begin(), filler.filled.end());
    const auto received = read(root.asReader());
    capnp::MallocMessageBuilder again;
    if (received.has_value()) write(*received, again.initRoot<Struct>());
    const auto back = again.getRoot<Struct>().asReader();
    EXPECT_TRUE(received.has_value() && same<Struct>(root.asReader(), back))
        << "sent " << capnp::prettyPrint(root.asReader()).flatten().cStr() << "\ngot "
        << capnp::prettyPrint(back).flatten().cStr();
  }
  return filled;
}

TEST(Convert, brings_back_every_field_of_every_kind_of_message) {
  std::set<std::string> kinds;
  Filler::list(capnp::Schema::from<peer::Message>(), "", kinds);
  EXPECT_GT(kinds.size(), 20u);
  EXPECT_EQ(expect_every_field_back<peer::Message>(3'000), kinds) << "chance has missed some";
  expect_every_field_back<peer::Node>(10);
}

PeerMessage round_trip_message(const PeerMessage& message) {
  capnp::MallocMessageBuilder builder;
  write(message, builder.initRoot<peer::Message>());
  const auto back = read(builder.getRoot<peer::Message>().asReader());
  EXPECT_TRUE(back.has_value());
  return back.value_or(PeerMessage());
}

TEST(Convert, distinguishes_null_from_empty) {
  const auto rack_after = [](const std::optional<std::string>& rack) {
    RegisterBroker broker;
    broker.rack = rack;
    const PeerMessage back = round_trip_message({.what = ControllerRequest{broker}});
    return std::get<RegisterBroker>(std::get<ControllerRequest>(back.what).what).rack;
  };
  EXPECT_EQ(rack_after(std::nullopt), std::nullopt);
  EXPECT_EQ(rack_after(""), "");
  const auto snapshot_after = [](const std::optional<SnapshotId>& snapshot) {
    StreamResponse response;
    response.snapshot = snapshot;
    const PeerMessage back = round_trip_message({.what = QuorumMessage(response)});
    return std::get<StreamResponse>(std::get<QuorumMessage>(back.what)).snapshot;
  };
  EXPECT_EQ(snapshot_after(std::nullopt), std::nullopt);
  EXPECT_EQ(snapshot_after(SnapshotId()), SnapshotId());
}

TEST(Convert, refuses_lists_that_no_node_sends) {
  capnp::MallocMessageBuilder builder;
  auto message = builder.initRoot<peer::Message>();
  message.initQuorum().initBootstrapRequest().initVoters(limits::kSettingListMax);
  EXPECT_TRUE(read(message.asReader()).has_value());
  message.initQuorum().initBootstrapRequest().initVoters(limits::kSettingListMax + 1);
  EXPECT_FALSE(read(message.asReader()).has_value());
}

TEST(Convert, refuses_a_one_way_message_whose_batches_are_too_few_or_too_many) {
  ReplicationBatches data;
  data.partitions.resize(2);
  data.partitions[0].batches = Bytes::copy_of(BytesView::of("first"));
  data.partitions[1].batches = Bytes::copy_of(BytesView::of("the second"));
  capnp::MallocMessageBuilder builder;
  std::vector<Bytes> batches;
  write(PeerMessage{.what = ReplicationMessage(data)}, builder.initRoot<peer::OneWayMessage>(), batches);
  const kj::Array<capnp::word> words = capnp::messageToFlatArray(builder);
  const auto read_with = [&](const std::string& rest) {
    return read_one_way(
        Bytes::copy_of(BytesView::of(std::string(words.asChars().begin(), words.asChars().end()) + rest)));
  };
  const auto whole = read_with("firstthe second.");
  ASSERT_TRUE(whole.has_value());
  const auto& partitions = std::get<ReplicationBatches>(std::get<ReplicationMessage>(whole->what)).partitions;
  EXPECT_EQ(partitions.at(1).batches.view().text(), "the second");
  EXPECT_FALSE(read_with("firstthe").has_value());
  EXPECT_FALSE(read_with("firstthe second.and more").has_value());
}

// Flips each bit of a message, and truncates it at each word. Whatever it means then, it is read or refused.
TEST(Convert, survives_damaged_messages) {
  Prng prng(3);
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    capnp::MallocMessageBuilder builder;
    auto root = builder.initRoot<peer::Message>();
    Filler(seed).fill(capnp::toDynamic(root), "");
    const kj::Array<capnp::word> whole = capnp::messageToFlatArray(builder);
    const auto look = [](kj::ArrayPtr<const capnp::word> words) {
      (void)kj::runCatchingExceptions([&] {
        capnp::FlatArrayMessageReader reader(words);
        (void)read(reader.getRoot<peer::Message>());
      });
    };
    for (size_t size = 0; size < whole.size(); ++size) look(whole.slice(0, size));
    for (size_t bit = 0; bit < whole.size() * 64; ++bit) {
      auto damaged = kj::heapArray<capnp::word>(whole.size());
      std::copy_n(whole.asBytes().begin(), whole.asBytes().size(), damaged.asBytes().begin());
      damaged.asBytes()[bit / 8] ^= static_cast<uint8_t>(1 << bit % 8);
      look(damaged);
    }
  }
}

}  // namespace
}  // namespace ottla
