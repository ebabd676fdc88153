#include "cluster/server/node/tests/several_nodes_testing.h"

#include <gmock/gmock.h>

#include "cluster/transport/net/client_host.h"
#include "core/foundation/model/topic_name.h"
#include "core/foundation/os/posix_clock.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/55_describe_quorum.h"

namespace ottla {
namespace {

// A client that knows only one node at first.
struct OneClient {
  explicit OneClient(uint16_t port)
      : client({.network = {.bootstrap = {{"127.0.0.1", port}},
                            .backoff_min = Duration::from_ms(2),
                            .backoff_max = Duration::from_ms(20)},
                .metadata = {.retry_backoff = Duration::from_ms(2)}}),
        host(client) {}
  Client client;
  ClientHost host;
};

}  // namespace

bool SeveralNodes::create(size_t node, const std::string& topic, Duration timeout, int16_t replication_factor) {
  OneClient caller(nodes_[node]->port());
  std::optional<TopicOutcome> outcome;
  caller.client.admin().create_topic({.name = topic, .replication_factor = replication_factor}, timeout,
                                     [&](const TopicOutcome& done) { outcome = done; });
  EXPECT_TRUE(caller.host.run_until([&] { return outcome.has_value(); }, timeout + kTimeout));
  const bool done = outcome.has_value() && outcome->error == ErrorCode::none;
  if (done) acknowledged_.insert(topic);
  return done;
}

bool SeveralNodes::create_eventually(size_t node, const std::string& name) {
  for (int tries = 0; tries < 20; ++tries) {
    if (create(node, name + "-" + std::to_string(tries), Duration::from_s(3))) return true;
  }
  return false;
}

std::vector<std::string> SeveralNodes::topics(size_t node) {
  OneClient caller(nodes_[node]->port());
  std::optional<std::vector<std::string>> names;
  caller.client.admin().call<wire::MetadataRequest, wire::MetadataResponse>(
      kTimeout, [](wire::MetadataRequest& request, wire::Arena&, wire::Version) { request.topics = wire::null; },
      [&](ErrorCode error, const wire::MetadataResponse& response) {
        EXPECT_EQ(error, ErrorCode::none);
        names.emplace();
        for (const auto& topic : response.topics) names->emplace_back(topic.name.or_empty().view());
      });
  EXPECT_TRUE(caller.host.run_until([&] { return names.has_value(); }, kTimeout));
  return names.value_or(std::vector<std::string>());
}

void SeveralNodes::expect_all_topics(size_t node) {
  std::vector<std::string> found;
  for (const Instant end = monotonic_now() + kTimeout; monotonic_now() < end;) {
    found = topics(node);
    if (found.size() >= acknowledged_.size()) break;  // the node may be behind
  }
  EXPECT_THAT(found, testing::IsSupersetOf(acknowledged_));
  EXPECT_EQ(std::set<std::string>(found.begin(), found.end()).size(), found.size());
}

SeveralNodes::PartitionInfo SeveralNodes::partition_of(size_t node, const std::string& topic) {
  OneClient caller(nodes_[node]->port());
  std::optional<PartitionInfo> seen;
  caller.client.admin().call<wire::MetadataRequest, wire::MetadataResponse>(
      kTimeout, [](wire::MetadataRequest& request, wire::Arena&, wire::Version) { request.topics = wire::null; },
      [&](ErrorCode, const wire::MetadataResponse& response) {
        seen.emplace();
        for (const auto& each : response.topics) {
          if (each.name.or_empty().view() != topic) continue;
          seen = {each.partitions[0].leader_id, each.partitions[0].isr_nodes.size()};
        }
      });
  EXPECT_TRUE(caller.host.run_until([&] { return seen.has_value(); }, kTimeout));
  return seen.value_or(PartitionInfo());
}

SeveralNodes::QuorumInfo SeveralNodes::quorum(size_t node) {
  OneClient caller(nodes_[node]->port());
  std::optional<QuorumInfo> seen;
  caller.client.admin().call<wire::DescribeQuorumRequest, wire::DescribeQuorumResponse>(
      kTimeout,
      [](wire::DescribeQuorumRequest& request, wire::Arena& arena, wire::Version) {
        const auto topic = arena.array<wire::DescribeQuorumRequest::Topic>(1);
        topic[0].topic_name = wire::String(kMetadataTopic);
        topic[0].partitions = arena.array<wire::DescribeQuorumRequest::Partition>(1);
        request.topics = topic;
      },
      [&](ErrorCode, const wire::DescribeQuorumResponse& response) {
        seen.emplace();
        if (response.topics.size() != 1) return;
        const auto& partition = response.topics[0].partitions[0];
        seen->leader = partition.leader_id;
        for (const auto& voter : partition.current_voters) seen->voters.push_back(voter.replica_id);
        for (const auto& observer : partition.observers) seen->observers.push_back(observer.replica_id);
      });
  EXPECT_TRUE(caller.host.run_until([&] { return seen.has_value(); }, kTimeout));
  return seen.value_or(QuorumInfo());
}

bool SeveralNodes::await_quorum(size_t node, const std::function<bool(const QuorumInfo&)>& is_expected) {
  constexpr Duration kVoterTimeout = Duration::from_s(60);
  for (const Instant end = monotonic_now() + kVoterTimeout; monotonic_now() < end;) {
    if (is_expected(quorum(node))) return true;
  }
  return false;
}

size_t SeveralNodes::find_leader() {
  for (const Instant end = monotonic_now() + kTimeout; monotonic_now() < end;) {
    for (size_t node = 0; node < nodes_.size(); ++node) {
      if (quorum(node).leader == nodes_[node]->node_id()) return node;
    }
  }
  ADD_FAILURE() << "no node leads";
  return 0;
}

}  // namespace ottla
