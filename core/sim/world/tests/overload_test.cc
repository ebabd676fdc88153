// A topic with many partitions must not delay the rest of a cluster. The machines here have few threads and few
// descriptors, and their syncs take time. Of the bounds below, only kAtomicWorkOfPartition depends on
// the number of partitions.
#include <gtest/gtest.h>

#include "core/foundation/model/limits/descriptors.h"
#include "core/protocol/wire/messages/44_incremental_alter_configs.h"
#include "core/sim/world/invariants/cluster_monitor.h"
#include "core/sim/world/workloads/record_clients.h"
#include "core/sim/world/world.h"

namespace ottla::sim {
namespace {

constexpr Duration kSyncPrice = Duration::from_ms(1);
constexpr int64_t kModuleWorkMax = 200;  // turn_work_max
constexpr Duration kCheckpointEvery = Duration::from_s(3);

// Five modules may be busy in one turn. Each spends its budget and one more piece of work, which is 200 units at most.
// Its calls to the disk may cost as much again.
constexpr int64_t kLongestTurnMax = 5 * (kModuleWorkMax + 200) * 2;
// Two pieces of work grow with their request, which has a limit: a new topic appears as a whole, and a response is
// encoded as a whole.
constexpr int64_t kAtomicWorkOfPartition = 3;
// A write waits for the round of syncs that runs, and then for its own. A round may cover 64 new logs, with three syncs
// for each, on two threads.
constexpr Duration kWriteWaitMax = kSyncPrice * (2 * 64 * 3 / 2);
// The metadata log waits for nobody's syncs but its own, and for a thread to finish one step. The longest step is a
// sync of a whole disk with a few hundred dirty files.
constexpr Duration kMetadataWaitMax = kSyncPrice * 50;

struct OverloadCase {
  const char* name;
  size_t node_count;  // each has a replica of every partition
  int32_t partition_count;
  size_t thread_count;
  size_t files_open_max;
};
void PrintTo(const OverloadCase& overload_case, std::ostream* out) { *out << overload_case.name; }

// Sends one request after the other, and keeps the longest time until one was acknowledged.
class CommitProbe {
 public:
  using Send = std::function<void(SimClient& client, std::function<void(bool is_acknowledged)> done)>;

  CommitProbe(World& world, const std::string& name, Send send)
      : clock_(world.clock()),
        client_(world.add_client(name)),
        send_(std::move(send)),
        task_(world, world.prng().fork(), Duration::from_ms(10), Duration::from_ms(30), [this] { act(); }) {}

  [[nodiscard]] uint64_t acknowledged_count() const { return acknowledged_; }
  // Since the last call. A request that still waits counts, too.
  Duration take_longest_wait() {
    if (waits_since_.has_value()) {
      longest_ = std::max(longest_, clock_.now() - *waits_since_);
      waits_since_ = clock_.now();
    }
    return std::exchange(longest_, Duration());
  }

 private:
  void act() {
    if (std::exchange(in_flight_, true)) return;
    if (!waits_since_.has_value()) waits_since_ = clock_.now();
    send_(client_, [this](bool is_acknowledged) {
      in_flight_ = false;
      if (!is_acknowledged) return;
      ++acknowledged_;
      longest_ = std::max(longest_, clock_.now() - *waits_since_);
      waits_since_.reset();
    });
    client_.wakeup();
  }

  const SimClock& clock_;
  SimClient& client_;
  Send send_;
  bool in_flight_ = false;
  std::optional<Instant> waits_since_;
  Duration longest_;
  uint64_t acknowledged_ = 0;
  PeriodicTask task_;
};

class Overload : public testing::TestWithParam<OverloadCase> {
 protected:
  enum class Bounds : uint8_t { turns, turns_and_metadata, all };

  Overload() : world_(1, world_options(GetParam())) {}

  static WorldOptions world_options(const OverloadCase& given) {
    WorldOptions options{.machine_count = given.node_count};
    options.network.slow_one_in = 0;
    options.machine.thread_count = given.thread_count;
    options.machine.sync_price = kSyncPrice;
    options.machine.turn_work_max = kModuleWorkMax;
    options.machine.files_open_max = given.files_open_max;
    options.machine.descriptors_max = given.files_open_max;
    options.machine.disk.history_max = 1;
    options.machine.settings = {{"log.flush.offset.checkpoint.interval.ms", std::to_string(kCheckpointEvery.ms())},
                                {"default.replication.factor", std::to_string(given.node_count)},
                                {"min.insync.replicas", given.node_count > 1 ? "2" : "1"},
                                {"ottla.default.durability", "persisted"}};
    return options;
  }

  void SetUp() override {
    world_.links().set_slow_one_in(0);
    for (size_t node = 0; node < world_.machine_count(); ++node) {
      machine(node).jobs().set_delays({.max = Duration::from_us(100), .slow_one_in = 0});
      machine(node).log().set_min_level(LogLevel::warn);
      ASSERT_TRUE(machine(node).start()) << machine(node).start_error();
    }
    ASSERT_TRUE(until([&] { return is_healthy(); }));
    ASSERT_EQ(create_topic("other", 1), ErrorCode::none);
    start_probes();
    ASSERT_TRUE(probes_succeed());
    expect_bounds("the start", Bounds::turns);
    invariants_.add_topic("large", {});
    for (int32_t index = 0; index < GetParam().partition_count; ++index)
      partitions_.push_back({"large", PartitionIndex(index)});
    ASSERT_EQ(create_topic("large", GetParam().partition_count), ErrorCode::none);
    const bool is_created = until([&] { return has_folders(partitions_.size()); });
    world_.run(Duration::from_ms(500));
    expect_bounds("the creation", Bounds::all, kAtomicWorkOfPartition * GetParam().partition_count);
    ASSERT_TRUE(is_created) << "the partitions are not created";
  }

  SimMachine& machine(size_t node) { return world_.machine(node); }
  // Some conditions walk over all partitions, so they are looked at only now and then.
  bool until(const std::function<bool()>& done) {
    for (const Instant end = world_.clock().now() + Duration::from_s(30); world_.clock().now() < end;) {
      if (done()) return true;
      world_.run(Duration::from_ms(20));
    }
    return done();
  }

  bool is_healthy() {
    for (size_t node = 0; node < world_.machine_count(); ++node) {
      if (!machine(node).ready() || !ClusterMonitor::unhealthy_partition(*machine(node).broker().image()).empty())
        return false;
    }
    return true;
  }

  // Whether each node has so many folders of the large topic, those that are being deleted included.
  bool has_folders(size_t count) {
    for (size_t node = 0; node < world_.machine_count(); ++node) {
      const auto is_large = [](const DirectoryEntry& entry) { return entry.name.starts_with("large-"); };
      if (static_cast<size_t>(std::ranges::count_if(machine(node).disk().list("").value(), is_large)) != count)
        return false;
    }
    return true;
  }

  ErrorCode await(const std::function<void(ClientAdmin&, ClientAdmin::TopicDone)>& send) {
    const auto result = std::make_shared<std::optional<ErrorCode>>();
    SimClient& client = world_.add_client("admin");
    send(client.client().admin(), [result](const TopicOutcome& outcome) { *result = outcome.error; });
    client.wakeup();
    until([&] { return result->has_value(); });
    return result->value_or(ErrorCode::timed_out);
  }
  ErrorCode create_topic(const std::string& name, int32_t partition_count) {
    return await([&](ClientAdmin& admin, ClientAdmin::TopicDone done) {
      admin.create_topic({.name = name, .partition_count = partition_count}, Duration::from_s(20), std::move(done));
    });
  }

  void start_probes() {
    writes_.emplace(world_, "write-probe",
                    [producer = static_cast<Producer*>(nullptr)](SimClient& client, auto done) mutable {
                      if (producer == nullptr) producer = &client.client().add_producer({});
                      const RecordToAppend record{.timestamp = Timestamp::from_ms(1), .value = BytesView::of("probe")};
                      EXPECT_EQ(producer->append({"other", PartitionIndex(0)}, record, 0), ErrorCode::none);
                      client.on_turn = [producer, done] {
                        std::vector<Delivery> deliveries;
                        producer->take_deliveries(deliveries);
                        for (const Delivery& delivery : deliveries) done(delivery.error == ErrorCode::none);
                      };
                    });
    metadata_.emplace(
        world_, "metadata-probe", [retention_ms = int64_t{1} << 50](SimClient& client, auto done) mutable {
          using Request = wire::IncrementalAlterConfigsRequest;
          using Response = wire::IncrementalAlterConfigsResponse;
          client.client().admin().call<Request, Response>(
              Duration::from_s(20),
              [value = std::to_string(++retention_ms)](Request& request, wire::Arena& arena, wire::Version) {
                const auto resources = arena.array<Request::Resource>(1);
                const auto configs = arena.array<Request::Config>(1);
                configs[0].name = "retention.ms";
                configs[0].value = wire::String(value);
                resources[0].resource_type = 2;
                resources[0].resource_name = "other";
                resources[0].configs = configs;
                request.resources = resources;
              },
              [done](ErrorCode error, const Response& response) {
                done(error == ErrorCode::none && response.responses[0].error_code == 0);
              });
        });
  }
  bool probes_succeed() {
    const uint64_t writes = writes_->acknowledged_count() + 2;
    const uint64_t changes = metadata_->acknowledged_count() + 2;
    return until([&] { return writes_->acknowledged_count() >= writes && metadata_->acknowledged_count() >= changes; });
  }

  // Checks all that has happened since the last call.
  void expect_bounds(const std::string& during, Bounds bounds, int64_t atomic_work = 0) {
    for (size_t node = 0; node < world_.machine_count(); ++node) {
      const SimMachine::Load load = machine(node).take_load();
      EXPECT_LE(load.longest_turn, kLongestTurnMax + atomic_work)
          << "a turn of node " << node + 1 << " was too long during " << during;
      EXPECT_EQ(load.refused_open_count, 0U) << "node " << node + 1 << " ran out of descriptors during " << during;
    }
    const Duration write_wait = writes_->take_longest_wait();
    const Duration metadata_wait = metadata_->take_longest_wait();
    if (bounds == Bounds::turns) return;
    EXPECT_LE(metadata_wait.ms(), kMetadataWaitMax.ms()) << "a metadata commit waited too long during " << during;
    if (bounds == Bounds::turns_and_metadata) return;
    EXPECT_LE(write_wait.ms(), kWriteWaitMax.ms()) << "a write to another topic waited too long during " << during;
  }

  // Other producers may have to wait behind these records, which are no background work.
  void write_to_all() {
    SimClient& client = world_.add_client("writer");
    Producer& producer = client.client().add_producer({});
    for (const TopicPartition& partition : partitions_) {
      RecordToAppend record;
      const RecordNumber number = invariants_.write(0, partition, record);
      ASSERT_EQ(producer.append(partition, record, number), ErrorCode::none);
    }
    client.wakeup();
    EXPECT_TRUE(until([&] { return producer.idle(); })) << "not all partitions take a record";
    std::vector<Delivery> deliveries;
    producer.take_deliveries(deliveries);
    for (const Delivery& delivery : deliveries) invariants_.delivered(delivery);
    EXPECT_EQ(invariants_.acknowledged_count(), invariants_.written_count());
    EXPECT_TRUE(probes_succeed());
    expect_bounds("writes to all partitions", Bounds::turns_and_metadata);
  }

  void read_from_all() {
    SimClient& client = world_.add_client("reader");
    Fetcher& fetcher = client.client().add_fetcher({});
    const uint64_t seen = invariants_.seen_count() + invariants_.acknowledged_count();
    client.on_turn = [&] {
      for (CompletedFetch fetched; fetcher.take(fetched);) invariants_.observe(fetched);
    };
    for (const TopicPartition& partition : partitions_) fetcher.assign(partition, Offset(0));
    client.wakeup();
    EXPECT_TRUE(until([&] { return invariants_.seen_count() == seen; })) << "not all records can be read";
    client.on_turn = nullptr;
    for (const TopicPartition& partition : partitions_) fetcher.remove(partition);
    EXPECT_EQ(invariants_.violation(), "");
    expect_bounds("fetches from all partitions", Bounds::all, kAtomicWorkOfPartition * GetParam().partition_count);
  }

  // Clients wait while the node is away, and until they have found it again.
  void restart_and_read(size_t node, const std::string& during) {
    world_.run(Duration::from_ms(500));
    ASSERT_TRUE(machine(node).start()) << machine(node).start_error();
    EXPECT_TRUE(until([&] { return is_healthy(); })) << "the node does not get back in sync";
    EXPECT_TRUE(probes_succeed());
    expect_bounds(during, Bounds::turns);
    read_from_all();
    write_to_all();
  }

  size_t controller() { return static_cast<size_t>(machine(0).broker().quorum().leader.value()) - 1; }

  World world_;
  Invariants invariants_{1};
  std::vector<TopicPartition> partitions_;  // of the large topic
  std::optional<CommitProbe> writes_;
  std::optional<CommitProbe> metadata_;
};

TEST_P(Overload, checkpoints_and_a_deletion_delay_nobody) {
  for (const char* checkpoint : {"the first checkpoint", "the second checkpoint"}) {
    write_to_all();
    world_.run(kCheckpointEvery + Duration::from_ms(500));
    expect_bounds(checkpoint, Bounds::all);
  }
  read_from_all();
  ASSERT_EQ(await([](ClientAdmin& admin, ClientAdmin::TopicDone done) {
              admin.delete_topic("large", Duration::from_s(20), std::move(done));
            }),
            ErrorCode::none);
  EXPECT_TRUE(until([&] { return has_folders(0); })) << "the partitions are not deleted";
  expect_bounds("the deletion", Bounds::all);
}

TEST_P(Overload, a_killed_node_recovers_within_its_budgets) {
  write_to_all();
  const size_t node = controller();
  machine(node).kill();
  restart_and_read(node, "a kill and the next start");
}

TEST_P(Overload, a_node_stops_and_starts_within_its_budgets) {
  write_to_all();
  const size_t node = controller();
  machine(node).stop(Duration::from_s(5));
  ASSERT_TRUE(until([&] { return !machine(node).running(); })) << "the node does not stop";
  restart_and_read(node, "SIGTERM and the next start");
}

// The first case shows that the bounds can be met. In the second, descriptors do not hold the background work back.
constexpr OverloadCase kOverloadCases[] = {
    {"few_partitions", 3, 6, 2, limits::kFilesOpenMin},
    {"many_descriptors", 1, 1'500, 6, 8'192},
    {"few_descriptors_and_threads", 1, 500, 2, limits::kFilesOpenMin},
    {"three_nodes", 3, 500, 6, 128},
};
INSTANTIATE_TEST_SUITE_P(Cases, Overload, testing::ValuesIn(kOverloadCases), testing::PrintToStringParamName());

}  // namespace
}  // namespace ottla::sim
