// After random requests in random order, the controller's image, the published images and the log agree.
#include <gtest/gtest.h>

#include "core/metadata/snapshot.h"
#include "core/protocol/wire/registry.h"
#include "core/protocol/wire/tests/random_testing.h"
#include "core/replication/controller/operations/operations.h"
#include "core/replication/controller/tests/cluster_testing.h"

namespace ottla {
namespace {

using namespace controller_testing;

// Random requests of all kinds. They use few names and few brokers, so that many of them make sense.
class RequestGenerator {
 public:
  RequestGenerator(TestCluster& cluster, uint64_t seed) : cluster_(cluster), prng_(seed) {}

  ControllerRequest next() {
    switch (prng_.below(10)) {
      case 0:
      case 1:
      case 2: return {create()};
      case 3: return {remove()};
      case 4: return {add_partitions()};
      case 5: return {configure()};
      case 6: return {TestCluster::registration(broker(), static_cast<uint8_t>(prng_.below(3) + 1))};
      case 7:
      case 8: return {heartbeat()};
      default: return prng_.chance(1, 2) ? ControllerRequest{ids()} : ControllerRequest{anything()};
    }
  }
  Prng& prng() { return prng_; }

 private:
  std::string name() { return std::string("t") + "._-x"[prng_.below(4)] + std::to_string(prng_.below(12)); }
  int32_t broker() { return static_cast<int32_t>(prng_.below(3) + 1); }
  wire::Version version(int first, int last) { return static_cast<wire::Version>(prng_.between(first, last)); }

  ForwardedRequest create() {
    std::vector<std::string> names;
    std::vector<wire::CreateTopicsRequest::Topic> topics(prng_.below(3) + 1);
    for (size_t at = 0; at < topics.size(); ++at) names.push_back(name());
    for (size_t at = 0; at < topics.size(); ++at) {
      topics[at].name = std::string_view(names[at]);
      topics[at].num_partitions = static_cast<int32_t>(prng_.between(-1, 4));
      topics[at].replication_factor = static_cast<int16_t>(prng_.between(-1, 3));
    }
    wire::CreateTopicsRequest::Config config;
    config.name = prng_.chance(1, 2) ? "retention.ms" : "cleanup.policy";
    config.value = prng_.chance(1, 2) ? "1000" : "compact";
    if (prng_.chance(1, 3)) topics[0].configs = std::span(&config, 1);
    wire::CreateTopicsRequest request;
    request.topics = topics;
    request.validate_only = prng_.chance(1, 10);
    return TestCluster::forwarded(request, version(2, 7));
  }
  ForwardedRequest remove() {
    const std::string which = name();
    wire::DeleteTopicsRequest::Topic topic;
    topic.name = std::string_view(which);
    wire::DeleteTopicsRequest request;
    request.topics = std::span(&topic, 1);
    return TestCluster::forwarded(request, 6);
  }
  ForwardedRequest add_partitions() {
    const std::string which = name();
    wire::CreatePartitionsRequest::Topic topic;
    topic.name = std::string_view(which);
    topic.count = static_cast<int32_t>(prng_.below(7));
    topic.assignments = wire::null;
    wire::CreatePartitionsRequest request;
    request.topics = std::span(&topic, 1);
    return TestCluster::forwarded(request, version(0, 3));
  }
  ForwardedRequest configure() {
    const std::string which = prng_.chance(3, 4) ? name() : "";
    wire::IncrementalAlterConfigsRequest::Config config;
    config.name = prng_.chance(1, 2) ? "retention.ms" : "cleanup.policy";
    config.config_operation = static_cast<int8_t>(prng_.below(4));
    config.value = prng_.chance(1, 2) ? "1000" : "compact";
    wire::IncrementalAlterConfigsRequest::Resource resource;
    resource.resource_type = which.empty() ? 4 : 2;
    resource.resource_name = std::string_view(which);
    resource.configs = std::span(&config, 1);
    wire::IncrementalAlterConfigsRequest request;
    request.resources = std::span(&resource, 1);
    return TestCluster::forwarded(request, 1);
  }
  BrokerHeartbeat heartbeat() {
    const BrokerId id(broker());
    const BrokerImage* existing = cluster_.image().find_broker(id);
    const int64_t epoch = existing == nullptr || prng_.chance(1, 20) ? 0 : existing->epoch;
    return {id, epoch, cluster_.image().end(), prng_.chance(1, 6), prng_.chance(1, 12)};
  }
  AllocateProducerIds ids() {
    const BrokerId id(broker());
    const BrokerImage* existing = cluster_.image().find_broker(id);
    return {id, existing == nullptr ? 0 : existing->epoch};
  }
  // A request of any kind that can be forwarded, with random content.
  ForwardedRequest anything() {
    constexpr int16_t keys[] = {19, 20, 33, 37, 43, 44, 45, 57, 64};
    const wire::ApiInfo& api = *wire::find_api(keys[prng_.below(9)]);
    const wire::Message& message = api.request();
    const auto at = static_cast<wire::Version>(prng_.between(message.versions.first, message.versions.last));
    wire::Arena arena;
    void* structure = arena.allocate(message.schema->size);
    message.schema->set_defaults(structure);
    wire::random_message(message, at, prng_, arena, structure);
    BytesBuffer out;
    EXPECT_TRUE(wire::encode(message, structure, at, out).ok());
    ForwardedRequest request;
    request.api_key = api.key;
    request.api_version = at;
    request.body = out.freeze();
    request.timeout_ms = 30'000;
    return request;
  }

  TestCluster& cluster_;
  Prng prng_;
};

TEST(ControllerHistory, image_log_and_snapshot_agree_after_random_requests) {
  for (uint64_t seed = 0; seed < 40; ++seed) {
    SCOPED_TRACE(seed);
    TestCluster cluster;
    RequestGenerator generator(cluster, seed);
    int32_t epoch = 1;
    size_t responded = 0;
    for (int step = 0; step < 150; ++step) {
      const size_t together = generator.prng().below(4) + 1;
      for (size_t number = 0; number < together; ++number) (void)cluster.send(generator.next());
      if (generator.prng().chance(1, 25)) {
        cluster.log.lose();
        cluster.log.lead(LeaderEpoch(++epoch));
      } else if (generator.prng().chance(1, 40)) {
        cluster.publish();
        responded += cluster.replies.size() + together;
        cluster.replies.clear();
        cluster.log.lose();
        cluster.restart(LeaderEpoch(++epoch));
        responded -= together;
      }
      cluster.turn();
      responded += cluster.replies.size();
      cluster.replies.clear();
      ASSERT_FALSE(cluster.runtime->failed().has_value()) << *cluster.runtime->failed();
    }
    EXPECT_GT(responded, 200U);
    EXPECT_EQ(cluster.replayed(), cluster.image().dump());
    MetadataDelta delta(MetadataImage::empty());
    DecompressionScratch scratch;
    ASSERT_TRUE(delta.apply_snapshot(snapshot_batches(cluster.image(), Timestamp::from_ms(0)), scratch).ok());
    delta.advance_to(cluster.image().end(), cluster.image().epoch());
    const std::string again = (*delta.finish())->dump();
    EXPECT_EQ(again.substr(again.find('\n')), cluster.image().dump().substr(cluster.image().dump().find('\n')));
  }
}

// Clients go to the leaders in the image, so every leader must be able to serve.
TEST(ControllerHistory, every_leader_is_an_unfenced_replica_in_sync) {
  for (uint64_t seed = 100; seed < 130; ++seed) {
    SCOPED_TRACE(seed);
    TestCluster cluster;
    RequestGenerator generator(cluster, seed);
    for (int step = 0; step < 200; ++step) {
      (void)cluster.send(generator.next());
      cluster.turn();
      const MetadataImage& image = cluster.image();
      image.for_each_topic([&](const TopicImage& topic) {
        for (const PartitionImage& partition : topic.partitions) {
          // The partition has an ISR, or its last leader is recorded.
          EXPECT_FALSE(partition.isr().empty() && partition.last_known_elr().empty());
          for (const BrokerId broker : partition.isr()) EXPECT_TRUE(partition.has_replica(broker));
          if (partition.leader == kNoBroker) continue;
          const auto in_sync = partition.isr();
          EXPECT_NE(std::find(in_sync.begin(), in_sync.end(), partition.leader), in_sync.end());
          EXPECT_NE(image.find_broker(partition.leader), nullptr);
        }
        return true;
      });
      if (testing::Test::HasFailure()) return;
    }
  }
}

}  // namespace
}  // namespace ottla
