// Tests the client of the schema registry, schemas and decoders, through ottla.hpp.
#include <gtest/gtest.h>
#include <ottla/ottla.hpp>

#include <chrono>
#include <string>
#include <thread>

namespace {

constexpr const char* kOrderSchema = R"({"type":"record","name":"Order","fields":[{"name":"id","type":"int"}]})";
constexpr const char* kNotedOrderSchema = R"({"type":"record","name":"Order","fields":[{"name":"id","type":"long"},
    {"name":"note","type":"string","default":"none"}]})";

template <class Call>
int32_t thrown_code(Call call) {
  try {
    (void)call();
  } catch (const ottla::Error& error) {
    return error.code();
  }
  return 0;
}

struct CSchemas : testing::Test {
  const ottla::Cluster cluster;
  const ottla::Client client{ottla::Options({{"bootstrap.servers", cluster.bootstrap_servers()}})};
  const ottla::Registry registry{client};
};

TEST_F(CSchemas, a_value_is_encoded_and_resolved_to_a_reader) {
  EXPECT_EQ(registry.url(), cluster.schema_registry_url());
  const ottla::Schema first = registry.register_schema("orders-value", OTTLA_SCHEMA_AVRO, kOrderSchema);
  const std::string bytes = first.encode(R"({"id": 7})");
  EXPECT_EQ(bytes, std::string("\0\0\0\0\1\x0e", 6));
  EXPECT_EQ(ottla::Decoder(registry).decode(bytes).json(), R"({"id":7})");
  registry.register_schema("orders-value", OTTLA_SCHEMA_AVRO, kNotedOrderSchema);
  const ottla::Schema latest = registry.get_version("orders-value");
  EXPECT_EQ(latest.version(), 2);
  const ottla::Decoded decoded = ottla::Decoder(registry, "orders-value", &latest).decode(bytes);
  EXPECT_EQ(decoded.json(), R"({"id":7,"note":"none"})");
  EXPECT_EQ(decoded.description(decoded.type(0)), latest.describe());
  EXPECT_EQ(first.describe(),
            R"([{"kind":"record","name":"Order","children":[{"name":"id","type":1}]},{"kind":"int32"}])");
  EXPECT_EQ(registry.lookup("orders-value", OTTLA_SCHEMA_AVRO, kOrderSchema).version(), 1);
  EXPECT_EQ(registry.get_id("", first.id()).text(), kOrderSchema);
  EXPECT_EQ(registry.request("GET", "/subjects").body, R"(["orders-value"])");
}

TEST_F(CSchemas, each_failure_has_its_code) {
  const auto add = [&](int32_t type, const char* text) {
    return thrown_code([&] { return registry.register_schema("orders-value", type, text); });
  };
  const ottla::Schema order = registry.register_schema("orders-value", OTTLA_SCHEMA_AVRO, kOrderSchema);
  EXPECT_EQ(add(OTTLA_SCHEMA_AVRO, R"("string")"), OTTLA_ERROR_POLICY_VIOLATION);
  EXPECT_EQ(add(OTTLA_SCHEMA_AVRO, "{"), OTTLA_ERROR_INVALID_ARGUMENT);
  EXPECT_EQ(add(0, kOrderSchema), OTTLA_ERROR_INVALID_ARGUMENT);
  EXPECT_EQ(thrown_code([&] { return registry.get_version("other"); }), OTTLA_ERROR_RESOURCE_NOT_FOUND);
  EXPECT_EQ(thrown_code([&] { return registry.get_id("", 99, 0); }), OTTLA_ERROR_TIMED_OUT);
  EXPECT_EQ(registry.get_id("orders-value", order.id(), 0).id(), order.id()) << "the cache answers";
  EXPECT_EQ(thrown_code([&] { return order.encode(R"({"id": "x"})"); }), OTTLA_ERROR_INVALID_RECORD);
  EXPECT_EQ(thrown_code([&] { return ottla::Decoder(registry).decode("text"); }), OTTLA_ERROR_INVALID_RECORD);
  EXPECT_EQ(thrown_code([&] { return ottla::Registry(ottla::Options()).get_version("a"); }), OTTLA_ERROR_INVALID_STATE);
}

TEST_F(CSchemas, a_bad_record_spoils_only_its_row_of_a_batch) {
  const std::string good = registry.register_schema("t-value", OTTLA_SCHEMA_AVRO, kOrderSchema).encode(R"({"id":1})");
  const std::string unknown("\0\0\0\0\x63\2", 6);
  using Record = ottla::Producer::Record;
  const ottla::Queue queue(3);
  const ottla::Producer producer(client, queue);
  producer.send("t", Record{{}, unknown}, 1);
  producer.send("t", Record(), 2);
  producer.send("t", Record{{}, good}, 3);
  for (size_t stored = 0; stored < 3;) stored += queue.poll(-1).size();
  ottla::Reader reader(client);
  reader.add("t", 0, 0, 3);
  const ottla::Decoder decoder(registry);
  std::string rows;
  for (size_t count = 0; count < 3;) {
    const ottla::Batch batch = reader.poll(30'000);
    ASSERT_GT(batch.size(), 0U);
    const ottla::Decoded decoded = decoder.decode(batch);
    for (size_t i = 0; i < batch.size(); ++i, ++count) {
      rows.append(decoded.error(i) != nullptr ? "bad" : decoded.json(i).value_or("null")).append(" ");
    }
  }
  EXPECT_EQ(rows, R"(bad null {"id":1} )");
}

TEST_F(CSchemas, references_are_fetched_or_given) {
  const char* text = R"({"type":"array","items":"Order"})";
  const ottla::Schema order = registry.register_schema("order", OTTLA_SCHEMA_AVRO, kOrderSchema);
  const ottla::Schema offline(OTTLA_SCHEMA_AVRO, text, {{"Order", &order}});
  EXPECT_EQ(registry.parse(OTTLA_SCHEMA_AVRO, text, R"([{"name":"Order","subject":"order","version":1}])").describe(),
            offline.describe());
  EXPECT_EQ(thrown_code([&] { return offline.encode("[]"); }), OTTLA_ERROR_INVALID_ARGUMENT);
  EXPECT_EQ(thrown_code([&] { return ottla::Schema(OTTLA_SCHEMA_AVRO, text); }), OTTLA_ERROR_INVALID_ARGUMENT);
}

TEST_F(CSchemas, after_a_close_a_decoder_has_only_the_schemas_that_it_fetched) {
  const std::string bytes = registry.register_schema("a", OTTLA_SCHEMA_AVRO, kOrderSchema).encode(R"({"id":1})");
  const ottla::Decoder decoder(registry, "a");
  registry.close();
  registry.close();
  EXPECT_EQ(decoder.decode(bytes).json(), R"({"id":1})");
  EXPECT_EQ(thrown_code([&] { return decoder.decode(std::string("\0\0\0\0\2\2", 6)); }), OTTLA_ERROR_CLOSED);
  EXPECT_EQ(thrown_code([&] { return registry.get_id("a", 1); }), OTTLA_ERROR_CLOSED);
}

TEST(CRegistry, a_close_ends_a_call_that_waits_for_ever) {
  const ottla::Client lost({{"bootstrap.servers", "127.0.0.1:1"}});
  for (const char* url : {"", "http://127.0.0.1:1"}) {
    const ottla::Registry registry(lost, ottla::Options({{"schema.registry.url", url}}));
    EXPECT_EQ(thrown_code([&] { return registry.get_version("a", 1, 30); }), OTTLA_ERROR_TIMED_OUT);
    std::thread closer([&] {
      std::this_thread::sleep_for(std::chrono::milliseconds(30));
      registry.close();
    });
    EXPECT_EQ(thrown_code([&] { return registry.get_version("a", 1, -1); }), OTTLA_ERROR_CLOSED);
    closer.join();
  }
}

}  // namespace
