// Random histories of a controller that keeps losing the leadership, and of brokers that keep restarting.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "core/foundation/base/prng.h"
#include "core/protocol/wire/messages/19_create_topics.h"
#include "core/replication/controller/tests/cluster_testing.h"

namespace ottla {
namespace {

using controller_testing::TestCluster;

constexpr uint64_t kHistories = 50;

bool images_equal_the_log(uint64_t seed) {
  Prng prng(seed);
  TestCluster cluster;
  int32_t epoch = 1;
  for (int step = 0; step < 40; ++step) {
    const std::string name = "t" + std::to_string(step);
    wire::CreateTopicsRequest::Topic topic;
    topic.name = std::string_view(name);
    topic.num_partitions = topic.replication_factor = 1;
    wire::CreateTopicsRequest request;
    request.topics = std::span(&topic, 1);
    (void)cluster.send({TestCluster::forwarded(request, 7)});
    if (prng.chance(1, 5)) {
      cluster.lose_leadership(LeaderEpoch(++epoch), "other" + std::to_string(step), prng.chance(1, 2));
      if (prng.chance(1, 2)) cluster.log.lead(LeaderEpoch(++epoch));
    } else if (prng.chance(1, 2)) {
      cluster.turn();
    }
    cluster.publish();
  }
  return std::ranges::all_of(cluster.images,
                             [&](const ImagePtr& image) { return cluster.replayed(image->end()) == image->dump(); });
}

bool leaders_have_their_replicas(uint64_t seed) {
  Prng prng(seed);
  TestCluster cluster(2);
  uint8_t incarnation = 100;
  for (int step = 0; step < 20; ++step) {
    const std::string name = "t" + std::to_string(step);
    wire::CreateTopicsRequest::Topic topic;
    topic.name = std::string_view(name);
    topic.num_partitions = 1;
    topic.replication_factor = static_cast<int16_t>(prng.between(1, 2));
    wire::CreateTopicsRequest request;
    request.topics = std::span(&topic, 1);
    (void)cluster.request_and_wait({TestCluster::forwarded(request, 7)});

    RegisterBroker again = TestCluster::registration(prng.chance(1, 2) ? 1 : 2, ++incarnation);
    if (prng.chance(1, 2)) again.directories = {Uuid{{3, static_cast<uint8_t>(again.id.value()), incarnation}}};
    cluster.runtime->broker_exited(again.id, cluster.image().find_broker(again.id)->incarnation);
    cluster.pass(Duration::from_ms(200));
    const ControllerResponse registered = cluster.request_and_wait({again});
    if (registered.error != ErrorCode::none) return false;
    const int64_t epoch = std::get<BrokerRegistered>(registered.what).epoch;
    (void)cluster.request_and_wait({BrokerHeartbeat{again.id, epoch, cluster.image().end(), false, false}});

    bool all_have = true;
    cluster.image().for_each_topic([&](const TopicImage& candidate) {
      const PartitionImage& partition = candidate.partitions[0];
      if (partition.leader == kNoBroker) return true;
      const auto& directories = cluster.image().find_broker(partition.leader)->directories;
      all_have = std::ranges::find(directories, *partition.directory_of(partition.leader)) != directories.end();
      return all_have;
    });
    if (!all_have) return false;
  }
  return true;
}

TEST(ControllerHistory, every_published_image_equals_a_replay_of_the_log) {
  for (uint64_t seed = 1; seed <= kHistories; ++seed) {
    ASSERT_TRUE(images_equal_the_log(seed)) << "seed " << seed << ": an image differs from the log";
  }
}

// Now and then a broker restarts with a new disk.
TEST(ControllerHistory, every_leader_has_the_log_directory_of_its_replica) {
  for (uint64_t seed = 1; seed <= kHistories; ++seed) {
    ASSERT_TRUE(leaders_have_their_replicas(seed)) << "seed " << seed << ": a leader lacks its replica";
  }
}

}  // namespace
}  // namespace ottla
