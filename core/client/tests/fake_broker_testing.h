// A small broker to test the client with: one node, topics in memory, idempotent producers and fetch sessions. The
// network between them splits, delays and loses bytes at random. Everything happens in steps of a millisecond.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "core/client/client.h"
#include "core/client/tests/fake_group_testing.h"
#include "core/foundation/base/prng.h"

namespace ottla::client_testing {

struct FakePartition {
  LeaderEpoch epoch{3};
  std::vector<Bytes> batches;
  Offset start{0};
  Offset end{0};
  Offset local_start{0};
  // A fetch below the local start returns no records while this is set.
  bool is_bucket_slow = false;
  struct Producer {
    ProducerEpoch epoch;
    std::deque<std::pair<Sequence, Offset>> last;  // the last five batches
    Sequence next{0};
  };
  std::map<ProducerId, Producer> producers;

  // The end of the latest epoch up to this one. Past epochs without records are not known.
  [[nodiscard]] OffsetAndEpoch end_of(LeaderEpoch wanted) const;
};

class FakeBroker {
 public:
  explicit FakeBroker(uint64_t seed) : prng_(seed) {}

  void create_topic(const std::string& name, size_t partition_count);
  FakePartition& partition(const std::string& topic, size_t index) { return topics_.at(topic).partitions.at(index); }
  // All values of the partition, in order.
  std::vector<std::string> values(const std::string& topic, size_t index);

  // The response as a frame with its size in front; empty if there is none.
  Bytes handle(BytesView frame);
  // The same with a group coordinator. False: it holds the request, which blocks the rest of the connection.
  bool handle(BytesView frame, Bytes& response_frame);

  std::optional<FakeGroup> group;  // without one, the broker knows no requests about groups
  wire::Version api_versions_last = 5;
  // The ids of its nodes, which all respond alike, and the one that leads all partitions.
  std::vector<int32_t> nodes = {7};
  int32_t leader = 7;
  bool is_last_node_fenced = false;  // Metadata leaves it out
  std::vector<std::string> hosts = {"broker"};
  // The error for a partition of a Produce request. It is called before the append, and again after it.
  std::function<ErrorCode(bool appended)> injected_error = [](bool) { return ErrorCode::none; };
  size_t batch_size_max = SIZE_MAX;
  uint64_t fetches_full = 0;
  uint64_t fetches_incremental = 0;
  uint64_t requests = 0;

 private:
  struct Topic {
    TopicId id;
    std::vector<FakePartition> partitions;
  };
  struct Session {
    int32_t id = 0;
    int32_t epoch = 0;
    std::map<std::pair<TopicId, int32_t>, OffsetAndEpoch> wanted;
  };
  Topic* topic_of(const TopicId& id, std::string_view name);
  ErrorCode append(FakePartition& partition, BytesView records, Offset& offset);

  Bytes versions(const wire::RequestHeader& header);
  Bytes metadata(const wire::RequestHeader& header, BytesView body);
  Bytes produce(const wire::RequestHeader& header, BytesView body);
  Bytes fetch(const wire::RequestHeader& header, BytesView body);
  Bytes list_offsets(const wire::RequestHeader& header, BytesView body);
  Bytes create_topics(const wire::RequestHeader& header, BytesView body);
  Bytes init_producer_id(const wire::RequestHeader& header);

  Prng prng_;
  std::map<std::string, Topic> topics_;
  Session session_;
  int64_t next_producer_id_ = 100;
  uint8_t next_topic_id_ = 1;
};

// A client and the broker, with a network between them.
class FakeCluster {
 public:
  explicit FakeCluster(uint64_t seed, Client::Options options = default_options());
  static Client::Options default_options() {
    return {.network = {.bootstrap = {{"broker", 9092}}, .connection = {.request_timeout = Duration::from_s(5)}}};
  }

  void run(Duration duration);
  // The client's process was paused for so long, and has just resumed.
  void sleep(Duration duration);
  // Runs until `done`, at most a minute. Returns whether it was done.
  bool run_until(const std::function<bool()>& done);
  Client& client() { return client_; }
  FakeBroker& broker() { return broker_; }
  [[nodiscard]] Instant now() const { return now_; }

  uint32_t loss_per_mille = 0;    // how often a step loses a connection
  bool accepts = true;            // the broker takes new connections
  std::string unresponsive_host;  // that accepts connections and never responds
  uint64_t connects = 0;
  uint64_t losses = 0;

 private:
  struct Pipe {
    std::string host;
    std::string to_broker;
    std::string to_client;
  };
  void step();
  void move(ClientConnectionId id);

  Prng prng_;
  FakeBroker broker_;
  Client client_;
  Instant now_;
  std::map<ClientConnectionId, Pipe> pipes_;
};

}  // namespace ottla::client_testing
