// Tests that the table is right, and that a wrong list of fields does not compile. A test cannot contain code that does
// not compile, so it checks the validation error instead of the table.
#include "core/protocol/wire/schema_builder.h"

#include <gtest/gtest.h>

#include <cstddef>

#include "core/protocol/wire/messages/01_fetch.h"

namespace ottla::wire {
namespace {

using schema_builder::SchemaError;
using schema_builder::validate_fields;

struct Good {
  int8_t v3_and_below = 1;
  Nullable<String> name;
  Array<int32_t> numbers;

  static constexpr auto fields() {
    using M = Good;
    return wire::fields(field<&M::v3_and_below>(until(3)), field<&M::name>().nullable(since(1)),
                        field<&M::numbers>(since(2)).tagged(4));
  }
};
static_assert(validate_fields<Good>() == SchemaError::none);

struct Empty0 {
  static constexpr auto fields() { return wire::fields(); }
};
static_assert(validate_fields<Empty0>() == SchemaError::none);

struct Forgotten {
  String a;
  String b;
  static constexpr auto fields() { return wire::fields(field<&Forgotten::a>()); }
};
static_assert(validate_fields<Forgotten>() == SchemaError::members);

struct Swapped {
  int32_t a = 0;
  int32_t b = 0;
  static constexpr auto fields() { return wire::fields(field<&Swapped::b>(), field<&Swapped::a>()); }
};
static_assert(validate_fields<Swapped>() == SchemaError::members);

struct Twice {
  int32_t a = 0;
  int32_t b = 0;
  static constexpr auto fields() { return wire::fields(field<&Twice::a>(), field<&Twice::a>()); }
};
static_assert(validate_fields<Twice>() == SchemaError::members);

// Two structs of one type, exchanged: the marks are in their members.
struct SwappedStructs {
  Good a;
  Good b;
  static constexpr auto fields() { return wire::fields(field<&SwappedStructs::b>(), field<&SwappedStructs::a>()); }
};
static_assert(validate_fields<SwappedStructs>() == SchemaError::members);

struct NotNullable {
  String a;
  static constexpr auto fields() { return wire::fields(field<&NotNullable::a>().nullable()); }
};
static_assert(validate_fields<NotNullable>() == SchemaError::nullable);

struct SilentlyNullable {
  Nullable<Good> a;
  static constexpr auto fields() { return wire::fields(field<&SilentlyNullable::a>()); }
};
static_assert(validate_fields<SilentlyNullable>() == SchemaError::nullable);

struct TagFirst {
  String a;
  String b;
  static constexpr auto fields() { return wire::fields(field<&TagFirst::a>().tagged(0), field<&TagFirst::b>()); }
};
static_assert(validate_fields<TagFirst>() == SchemaError::tags);

struct TagTwice {
  String a;
  String b;
  static constexpr auto fields() {
    return wire::fields(field<&TagTwice::a>().tagged(1), field<&TagTwice::b>().tagged(1));
  }
};
static_assert(validate_fields<TagTwice>() == SchemaError::tags);

struct NoVersion {
  String a;
  static constexpr auto fields() { return wire::fields(field<&NoVersion::a>(between(3, 2))); }
};
static_assert(validate_fields<NoVersion>() == SchemaError::versions);

static_assert(schema_builder::WireType<Nullable<Array<Good>>> && schema_builder::WireType<double>);
static_assert(!schema_builder::WireType<float> && !schema_builder::WireType<std::string_view> &&
              !schema_builder::WireType<int*>);

TEST(Lowering, fields_have_kafkas_names) {
  const Schema& schema = schema_builder::Table<Good>::kSchema;
  EXPECT_STREQ(schema.name, "Good");
  EXPECT_STREQ(schema.fields[0].name, "v3AndBelow");
  EXPECT_STREQ(schema.fields[1].name, "name");
  EXPECT_EQ(schema.find("numbers"), &schema.fields[2]);
  EXPECT_EQ(schema.find("number"), nullptr);
}

TEST(Lowering, offsets_are_those_of_the_compiler) {
  using P = FetchRequest::Partition;
  const Schema& schema = schema_builder::Table<P>::kSchema;
  EXPECT_EQ(schema.size, sizeof(P));
  EXPECT_EQ(schema.find("partition")->offset, offsetof(P, partition));
  EXPECT_EQ(schema.find("fetchOffset")->offset, offsetof(P, fetch_offset));
  EXPECT_EQ(schema.find("lastFetchedEpoch")->offset, offsetof(P, last_fetched_epoch));
  EXPECT_EQ(schema.find("replicaDirectoryId")->offset, offsetof(P, replica_directory_id));
  EXPECT_EQ(schema.find("highWatermark")->offset, offsetof(P, high_watermark));
  EXPECT_EQ(schema_builder::Table<Good>::kSchema.find("name")->offset, offsetof(Good, name));
}

TEST(Lowering, tagged_fields_stand_apart_and_structs_know_their_smallest_size) {
  const Schema& good = schema_builder::Table<Good>::kSchema;
  EXPECT_EQ(good.plain().size(), 2U);
  EXPECT_EQ(good.tagged().size(), 1U);
  EXPECT_EQ(good.min_wire_size, 1U);  // from version 4 on it has only a name
  EXPECT_EQ(schema_builder::Table<FetchRequest::Partition>::kSchema.min_wire_size, 16U);
  EXPECT_EQ(schema_builder::Table<Empty0>::kSchema.min_wire_size, 1U);
}

TEST(Lowering, defaults_are_the_initializers_of_the_members) {
  FetchRequest::Partition partition;
  partition.high_watermark = 0;
  partition.fetch_offset = 7;
  schema_builder::Table<FetchRequest::Partition>::kSchema.set_defaults(&partition);
  EXPECT_EQ(partition.high_watermark, INT64_MAX);
  EXPECT_EQ(partition.fetch_offset, 0);
  EXPECT_EQ(partition.current_leader_epoch, -1);
}

}  // namespace
}  // namespace ottla::wire
