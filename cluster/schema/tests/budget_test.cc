// Compares what the formats charge to a SchemaBudget with what they allocate, and tests that they stop at its end.
#include <gtest/gtest.h>

#include "cluster/schema/codec.h"
#include "core/foundation/base/prng.h"
#include "core/foundation/base/tests/alloc_count_testing.h"
#include "core/foundation/model/limits/units.h"

namespace ottla::budget_test {
namespace {

using enum SchemaType;

// Each @ becomes the number of the copy, from 1.
std::string copies(int count, std::string_view pattern, std::string_view separator = ",") {
  std::string text;
  for (int at = 1; at <= count; ++at) {
    if (at > 1) text += separator;
    for (const char c : pattern) text += c == '@' ? std::to_string(at) : std::string(1, c);
  }
  return text;
}

struct Sample {
  SchemaType type;
  std::string text;
  std::string base{};  // a reference with the name "base"

  [[nodiscard]] std::vector<ResolvedReference> references() const {
    if (base.empty()) return {};
    return {{"base", parse_schema(type, base).value()}};
  }
};

std::vector<Sample> samples(int count) {
  const std::string name(400, 'n');
  const auto list = [&](std::string_view pattern) { return copies(count, pattern); };
  const auto lines = [&](std::string_view pattern) { return copies(count, pattern, "\n"); };
  const std::string object = R"({"properties":{)" + list(R"("p@":{"type":"string","minLength":1})") + "}}";
  const std::string record =
      R"({"type":"record","name":"R","fields":[)" + list(R"({"name":"f@","type":["null","int"]})") + "]}";
  const std::string message = "message M {" + lines("optional int32 some_field@ = @;") + "}";
  return {
      {json, object},
      {json, R"({"$ref":"base"})", object},
      {json, R"({"enum":[)" + list("[[@]]") + "]}"},
      {json, R"({"dependencies":{)" + list(R"("p@":["a"])") + "}}"},
      {json, R"({"$id":"http://)" + name + R"(/","allOf":[)" + list(R"({"$id":"@"})") + "]}"},
      {avro, record},
      {avro, R"({"type":"array","items":"R"})", record},
      {avro, R"({"type":"enum","name":"E","symbols":[)" + list(R"("s@")") + "]}"},
      {avro, R"({"type":"fixed","size":1,"name":")" + name + R"(.F","aliases":[)" + list(R"("a@")") + "]}"},
      {avro, "[" + list(R"({"type":"fixed","size":1,"name":"F@"})") + "]"},
      {protobuf, message},
      {protobuf, "import 'base'; message N { optional M m = 1; }", message},
      {protobuf, "import 'base';", "package " + name + ";" + lines("message M@ {}")},
      {protobuf, "package " + name + "; message M {" + lines("map<int32, M> f@ = @;") + "}"},
      {protobuf, "enum E {" + lines("V@ = @ [deprecated = true];") + "}"},
      {protobuf, "message M {} service S {" + lines("rpc C@(M) returns (M);") + "}"},
      {protobuf, "import 'google/protobuf/descriptor.proto';"},
  };
}

TEST(SchemaBudget, is_charged_what_a_parsed_schema_holds) {
  for (const int count : {1, 520}) {
    for (const Sample& sample : samples(count)) {
      const auto references = sample.references();
      ASSERT_TRUE(parse_schema(sample.type, sample.text, references).ok());  // the libraries set up their tables
      SchemaBudget budget;
      const AllocCount allocated;
      const auto schema = schema_parser().parse(sample.type, sample.text, references, budget);
      const auto held = static_cast<size_t>(allocated.size());
      EXPECT_GE(budget.kept_size(), held) << "too little for " << sample.text.substr(0, 60);
      EXPECT_LE(budget.kept_size(), 3 * held + 8192) << sample.text.substr(0, 60);
    }
  }
}

TEST(SchemaBudget, is_charged_what_patterns_may_cache) {
  Prng random(1);
  std::string payload = "\"";
  for (int at = 0; at < 2000; ++at) payload += "ab"[random.below(2)];
  payload += '"';
  for (const char* pattern : {R"({"pattern":"a[ab]{12}@"})", R"({"pattern":"\\p{L}{9}\\p{Lu}@"})"}) {
    SchemaBudget budget;
    const AllocCount allocated;
    const SchemaPtr schema =
        schema_parser().parse(json, R"({"anyOf":[)" + copies(4, pattern) + "]}", {}, budget).value();
    EXPECT_FALSE(schema->validate(BytesView::of(payload)).ok());
    EXPECT_GE(budget.kept_size(), static_cast<size_t>(allocated.size())) << "too little for " << pattern;
  }
}

TEST(SchemaBudget, bounds_a_parse_while_it_runs) {
  for (const Sample& sample : samples(2100)) {
    const auto references = sample.references();
    for (size_t size_max = limits::kMiB; size_max <= 8 * limits::kMiB; size_max *= 2) {
      SchemaBudget budget(size_max);
      const AllocCount allocated;
      const auto schema = schema_parser().parse(sample.type, sample.text, references, budget);
      EXPECT_LE(static_cast<size_t>(allocated.peak_size()), size_max * 5 / 4) << sample.text.substr(0, 60);
      if (budget.exceeded() == Limit::job_memory) continue;
      EXPECT_TRUE(schema.ok()) << schema.error();
      break;
    }
  }
}

TEST(SchemaBudget, may_end_anywhere_in_a_parse_or_a_comparison) {
  for (const Sample& sample : samples(3)) {
    const auto references = sample.references();
    const CodecPtr writer = parse_schema(sample.type, sample.text, references).value();
    for (size_t steps = 0;; steps += 1 + steps / 32) {
      SchemaBudget budget(SIZE_MAX, steps);
      const auto schema = schema_parser().parse(sample.type, sample.text, references, budget);
      if (budget.exceeded()) continue;
      const auto messages = schema.value()->incompatibilities(*writer, budget);
      if (budget.exceeded()) continue;
      EXPECT_TRUE(messages.empty());
      break;
    }
  }
}

TEST(SchemaBudget, ends_a_validation_when_it_is_used_up_or_cancelled) {
  const std::pair<Sample, std::string> cases[] = {
      {{json, R"({"allOf":[)" + copies(500, R"({"maximum":@})") + "]}"}, "0"},
      {{json, R"({"pattern":"a.{200}"})"}, '"' + std::string(300, 'a') + '"'},
      {{avro, R"({"type":"array","items":"null"})"}, std::string("\xd0\x0f\0", 3)},
      {{protobuf, "message M { repeated int32 a = 1; }"}, '\0' + copies(1000, "\x08\x01", "")}};
  for (const auto& [sample, payload] : cases) {
    const CodecPtr schema = parse_schema(sample.type, sample.text).value();
    SchemaBudget small(limits::kMiB, 500);
    EXPECT_FALSE(schema->validate(BytesView::of(payload), small).ok()) << "the work went on";
    EXPECT_EQ(small.exceeded(), Limit::job_work);
    SchemaBudget large(limits::kMiB);
    EXPECT_TRUE(schema->validate(BytesView::of(payload), large).ok());
    const std::atomic<bool> is_cancelled = true;
    large.watch(&is_cancelled);
    EXPECT_FALSE(schema->validate(BytesView::of(payload), large).ok()) << "the work went on";
  }
}

TEST(SchemaBudget, notes_a_payload_that_takes_too_many_steps_for_its_size) {
  const std::tuple<Sample, std::string, std::string> cases[] = {
      {{json, R"({"type":"number","allOf":[)" + copies(15'000, R"({"maximum":@})") + "]}"}, "0", "null"},
      {{avro, R"({"type":"array","items":"null"})"}, std::string("\xfe\xff\x7f\0", 4), "\x02"}};
  for (const auto& [sample, costly, invalid] : cases) {
    const CodecPtr schema = parse_schema(sample.type, sample.text).value();
    SchemaBudget budget(limits::kMiB);
    EXPECT_FALSE(schema->validate(BytesView::of(invalid), budget).ok());
    EXPECT_FALSE(budget.has_costly_payload());
    EXPECT_FALSE(schema->validate(BytesView::of(costly), budget).ok());
    EXPECT_TRUE(budget.has_costly_payload());
    EXPECT_FALSE(budget.exceeded()) << "the other records of the batch are still checked";
  }
}

TEST(SchemaBudget, bounds_one_large_payload) {
  const CodecPtr schema = parse_schema(json, R"({"pattern":"a[ab]{900}c"})").value();
  const std::string values = "[" + copies(50'000, "0") + "]";
  SchemaBudget small(limits::kMiB);
  const AllocCount allocated;
  EXPECT_FALSE(schema->validate(BytesView::of(values), small).ok());
  EXPECT_EQ(small.exceeded(), Limit::job_memory);
  EXPECT_LE(static_cast<size_t>(allocated.peak_size()), limits::kMiB);

  SchemaBudget large(SIZE_MAX);
  EXPECT_FALSE(schema->validate(BytesView::of('"' + std::string(200'000, 'b') + '"'), large).ok());
  EXPECT_EQ(large.exceeded(), Limit::job_work) << "a search cannot be cancelled";
}

}  // namespace
}  // namespace ottla::budget_test
