// Several nodes in one process: clients see a cluster, any node may be killed, and the data may stay.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <optional>
#include <set>

#include "cluster/server/embedded/embedded_cluster.h"
#include "cluster/server/node/config/divide_settings.h"
#include "cluster/transport/net/client_host.h"
#include "core/foundation/model/settings/rules.h"
#include "core/foundation/model/settings_values.h"
#include "core/foundation/os/posix_clock.h"
#include "core/foundation/os/tests/temporary_directory_testing.h"

namespace ottla {
namespace {

using testing::HasSubstr;

constexpr Duration kTimeout = Duration::from_s(20);
constexpr int32_t kNodes = 3;

// A client that knows all addresses, and keeps its state between the steps of a test.
class Reader {
 public:
  explicit Reader(const EmbeddedCluster& cluster) : client_(options_of(cluster)), host_(client_) {}

  bool create(const std::string& topic) {
    std::optional<TopicOutcome> outcome;
    client_.admin().create_topic({.name = topic, .partition_count = kNodes, .replication_factor = 1}, kTimeout,
                                 [&](const TopicOutcome& done) { outcome = done; });
    EXPECT_TRUE(host_.run_until([&] { return outcome.has_value(); }, kTimeout));
    return outcome.has_value() && outcome->error == ErrorCode::none;
  }

  // Writes one record to each partition.
  void write(const std::string& topic, const std::string& value) {
    Producer& producer = client_.add_producer({});
    for (int32_t index = 0; index < kNodes; ++index) {
      const RecordToAppend record{.timestamp = Timestamp::from_ms(1), .value = BytesView::of(value)};
      ASSERT_EQ(producer.append({topic, PartitionIndex(index)}, record, 0), ErrorCode::none);
    }
    producer.flush();
    std::vector<Delivery> some;
    size_t delivered = 0;
    const auto all_delivered = [&] {
      producer.take_deliveries(some);
      for (const Delivery& delivery : some) EXPECT_EQ(delivery.error, ErrorCode::none) << error_name(delivery.error);
      return (delivered += some.size()) == kNodes;
    };
    ASSERT_TRUE(host_.run_until(all_delivered, kTimeout));
  }

  // The values in all partitions, sorted.
  std::vector<std::string> read(const std::string& topic, size_t count) {
    Fetcher& fetcher = client_.add_fetcher({});
    for (int32_t index = 0; index < kNodes; ++index) fetcher.assign({topic, PartitionIndex(index)}, Offset(0));
    std::vector<std::string> values;
    DecompressionScratch scratch;
    CompletedFetch fetched;
    while (values.size() < count && host_.run_until([&] { return fetcher.take(fetched); }, kTimeout)) {
      EXPECT_EQ(fetched.error, ErrorCode::none) << error_name(fetched.error);
      const auto visited = for_each_record(fetched, scratch, [&](const BatchView&, const RecordView& record) {
        values.emplace_back(record.value().value_or(BytesView()).text());
      });
      EXPECT_TRUE(visited.ok());
    }
    for (int32_t index = 0; index < kNodes; ++index) fetcher.remove({topic, PartitionIndex(index)});
    std::sort(values.begin(), values.end());
    return values;
  }

 private:
  static Client::Options options_of(const EmbeddedCluster& cluster) {
    std::vector<ClientEndpoint> bootstrap;
    SettingList servers(cluster.bootstrap_servers());
    while (const auto server = servers.next()) {
      const auto endpoint = read_endpoint(*server);
      bootstrap.push_back({std::string(endpoint->host), endpoint->port});
    }
    EXPECT_EQ(bootstrap.size(), size_t{kNodes});
    return {
        .network = {.bootstrap = bootstrap, .backoff_min = Duration::from_ms(2), .backoff_max = Duration::from_ms(20)},
        .metadata = {.retry_backoff = Duration::from_ms(2)}};
  }

  Client client_;
  ClientHost host_;
};

std::string error_of(const ClusterOptions& options) {
  const auto opened = EmbeddedCluster::open(options);
  return opened.ok() ? "" : opened.error().text;
}

TEST(SeveralNodes, keep_their_synced_records_in_a_power_cut) {
  const auto cluster = EmbeddedCluster::open({.settings = {}, .log = {}, .node_count = kNodes}).value();
  Reader reader(*cluster);
  ASSERT_TRUE(reader.create("t"));
  reader.write("t", "synced");
  for (int32_t node = 1; node <= kNodes; ++node)
    ASSERT_TRUE(cluster->fault("kill", R"({"node":)" + std::to_string(node) + "}").ok());
  ASSERT_TRUE(cluster->fault("heal", "{}").ok());  // recovery syncs what it finds
  reader.write("t", "lost");
  ASSERT_TRUE(cluster->fault("power_cut", "{}").ok());
  EXPECT_EQ(Reader(*cluster).read("t", kNodes), std::vector<std::string>(kNodes, "synced")) << "after the power cut";
}

TEST(SeveralNodes, know_that_they_have_lost_power) {
  const auto cluster = EmbeddedCluster::open({.settings = {}, .log = {}, .node_count = kNodes}).value();
  ASSERT_TRUE(cluster->fault("power_cut", R"({"restart":false})").ok());
  ASSERT_TRUE(cluster->fault("restart", R"({"node":1})").ok());
  // Alone it cannot register, so it keeps its note for the controller.
  std::string note;
  std::getline(std::ifstream(std::string(cluster->data_directory()) + "/" + node_directory_name(1) + "/ottla.boot"),
               note);
  EXPECT_EQ(note, "lost power");
}

TEST(SeveralNodes, stay_available_when_any_one_is_killed) {
  const auto cluster = EmbeddedCluster::open({.settings = {}, .log = {}, .node_count = kNodes}).value();
  const std::string servers = cluster->bootstrap_servers();
  Reader reader(*cluster);
  ASSERT_TRUE(reader.create("t"));
  std::vector<std::string> written;
  for (int32_t node = 1; node <= kNodes; ++node) {
    reader.write("t", std::to_string(node));
    written.insert(written.end(), kNodes, std::to_string(node));
    ASSERT_TRUE(cluster->fault("kill", R"({"node":)" + std::to_string(node) + "}").ok());
    // The first request may go to the killed node. Then it is unknown whether the topic exists.
    const std::string topic = "without-" + std::to_string(node);
    EXPECT_TRUE(reader.create(topic) || reader.create(topic + "-again"));
    const auto started = cluster->fault("restart", R"({"node":)" + std::to_string(node) + "}");
    ASSERT_TRUE(started.ok()) << started.error().text;
    EXPECT_EQ(reader.read("t", written.size()), written);
  }
  EXPECT_TRUE(cluster->close().ok());
}

TEST(SeveralNodes, find_their_data_again) {
  const TemporaryDirectory directory;
  ClusterOptions options{.settings = {{"log.dirs", directory / "data"}}, .log = {}, .node_count = kNodes};
  std::vector<std::string> written;
  for (const char* const value : {"a", "b", "c"}) {
    const auto cluster = EmbeddedCluster::open(options).value();
    EXPECT_EQ(cluster->data_directory(), directory / "data");
    Reader reader(*cluster);
    if (written.empty()) {
      ASSERT_TRUE(reader.create("t"));
    }
    reader.write("t", value);
    written.insert(written.end(), kNodes, value);
    EXPECT_EQ(reader.read("t", written.size()), written);
    ASSERT_TRUE(cluster->close().ok());
  }
  for (const char* const node_directory : {"node-1", "node-2", "node-3"}) {
    EXPECT_TRUE(std::filesystem::exists(directory / "data" + "/" + node_directory + "/.kafka_cleanshutdown"))
        << node_directory;
  }

  options.node_count = 2;
  EXPECT_THAT(error_of(options), HasSubstr("holds the data of at least 3 nodes"));
  options.node_count = 1;
  EXPECT_THAT(error_of(options), HasSubstr("holds the data of several nodes"));
  options.node_count = 4;
  EXPECT_EQ(error_of(options), "");
  options.node_count = 3;
  EXPECT_THAT(error_of(options), HasSubstr("holds the data of at least 4 nodes"));
}

TEST(SeveralNodes, cannot_use_the_directory_of_a_single_node) {
  const TemporaryDirectory directory;
  ClusterOptions options{.settings = {{"log.dirs", directory / "data"}}, .log = {}};
  EXPECT_EQ(error_of(options), "");
  options.node_count = kNodes;
  EXPECT_THAT(error_of(options), HasSubstr("holds the data of a single node"));
}

TEST(SeveralNodes, reject_invalid_node_counts_and_settings) {
  for (const int32_t count : {-1, 0, 101}) {
    EXPECT_THAT(error_of({.settings = {}, .log = {}, .node_count = count}), HasSubstr("expects 1 to 100")) << count;
  }
  EXPECT_THAT(error_of({.settings = {{"node.id", "7"}}, .log = {}, .node_count = 3}), HasSubstr("node.id"));
  EXPECT_THAT(error_of({.settings = {{"listeners", "PLAINTEXT://127.0.0.1:65534"}}, .log = {}, .node_count = 3}),
              HasSubstr("port 65534 leaves none"));
}

TEST(SeveralNodes, name_the_node_in_every_log_line) {
  std::set<std::string> nodes;
  const auto note = [&](LogLevel, const std::string& line) {
    const size_t at = line.find(" self=");
    nodes.insert(at == std::string::npos ? line : line.substr(at + 1, 6));
  };
  const TemporaryDirectory directory;  // a clean shutdown logs more
  const auto cluster =
      EmbeddedCluster::open({.settings = {{"ottla.log.level", "debug"}, {"log.dirs", directory / "data"}},
                             .log = note,
                             .node_count = kNodes})
          .value();
  EXPECT_TRUE(cluster->close().ok());
  for (const std::string& node : nodes) EXPECT_THAT(node, testing::StartsWith("self="));
  EXPECT_FALSE(nodes.empty());
}

}  // namespace
}  // namespace ottla
