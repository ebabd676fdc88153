#include "core/replica/tests/replication_testing.h"

#include <algorithm>

#include "core/wire/records/metadata_settings.h"
#include "core/wire/records/metadata_topics.h"

namespace ottla::replica_testing {

namespace {

// In every third run a follower receives only a few batches at a time.
ReplicaWorld::Options broker_options(BrokerId id, uint64_t seed) {
  ReplicaWorld::Options options{
      .disk_count = 1, .ephemeral = false, .id = id, .disk = {}, .node = {{"min.insync.replicas", "2"}}};
  if (seed % 3 == 0) options.replication_window_size = 300;
  return options;
}

}  // namespace

ReplicationWorld::ReplicationWorld(uint64_t seed, const Options& options)
    : prng(seed), persisted_(options.persisted), entropy_(seed), sessions_(Duration::from_s(9), now_) {
  OTTLA_ASSERT(node_.set("min.insync.replicas", "2", SettingOrigin::start).ok());
  for (size_t broker = 0; broker < kBrokers; ++broker) {
    brokers_[broker].world = std::make_unique<ReplicaWorld>(seed * 10 + broker, broker_options(id(broker), seed));
    format(broker);
    start(broker);
  }
  run(Duration::from_ms(20));

  RecordList records;
  const TopicId topic = Uuid::random(entropy_);
  records.add(wire::TopicRecord{.name = std::string_view(kTopic), .topic_id = topic});
  wire::ConfigRecord config;
  config.resource_type = 2;
  config.resource_name = std::string_view(kTopic);
  config.name = std::string_view("ottla.durability");
  config.value = wire::String(options.persisted ? std::string_view("persisted") : std::string_view("replicated"));
  records.add(config);
  for (int32_t index = 0; index < kPartitions; ++index) {
    std::vector<int32_t> replicas;
    std::vector<Uuid> directories;
    for (size_t i = 0; i < kBrokers; ++i) {
      const size_t broker = (i + static_cast<size_t>(index)) % kBrokers;
      replicas.push_back(id(broker).value());
      directories.push_back(brokers_[broker].directory);
    }
    wire::PartitionRecord partition;
    partition.partition_id = index;
    partition.topic_id = topic;
    partition.replicas = replicas;
    partition.isr = replicas;
    partition.leader = replicas.front();
    partition.leader_epoch = 0;
    partition.partition_epoch = 0;
    partition.directories = directories;
    partition.ottla_on_disk = options.persisted;
    records.add(partition);
  }
  commit(std::move(records));
}

ReplicationWorld::~ReplicationWorld() = default;

void ReplicationWorld::violate(const std::string& what) {
  if (violation_.empty()) violation_ = "after " + std::to_string((now_ - Instant()).ms()) + " ms: " + what;
}

const PartitionImage& ReplicationWorld::partition(const MetadataImage& image, int32_t index) const {
  return *image.find_topic(kTopic)->find(PartitionIndex(index));
}

// --- Faults

// Opens the directory once, which gives an empty one its id.
void ReplicationWorld::format(size_t broker) {
  Broker& it = brokers_[broker];
  it.world->image = MetadataImage::empty();
  it.world->start();
  it.directory = it.world->open().directories.front().id;
  it.world->end_process();
}

void ReplicationWorld::start(size_t broker) {
  Broker& it = brokers_[broker];
  OTTLA_ASSERT(!it.is_up);
  RegisterBroker registration;
  registration.id = id(broker);
  registration.incarnation = Uuid{{1, static_cast<uint8_t>(broker), ++it.incarnation}};
  registration.listeners = {{"PLAINTEXT", "127.0.0.1", static_cast<uint16_t>(9092 + broker), 0}};
  registration.directories = {it.directory};
  registration.last_shutdown = it.last_shutdown;
  sessions_.forget(id(broker));
  it.epoch = std::get<BrokerRegistered>(call_controller({.what = registration}).what).epoch;
  sessions_.heard(id(broker), it.epoch, Offset(0));
  if (std::exchange(it.has_new_disk, false)) take_new_disk(broker);
  it.world->image = latest_;
  it.world->now = now_;
  it.world->start();
  it.read = log_.size();
  it.led.clear();
  it.is_up = true;
  to_fence_.erase(broker);
}

void ReplicationWorld::end(size_t broker) {
  Broker& it = brokers_[broker];
  it.is_up = false;
  it.world->end_process();
  for (size_t other = 0; other < kBrokers; ++other) {
    if (other != broker) drop_link(broker, other);
  }
  to_fence_[broker] = now_ + Duration::from_ms(prng.between(1, 100));
}

void ReplicationWorld::kill(size_t broker) {
  brokers_[broker].last_shutdown = ShutdownKind::killed;
  end(broker);
}

bool ReplicationWorld::all_on_disk() const {
  for (int32_t index = 0; index < kPartitions; ++index) {
    if (!partition(*latest_, index).on_disk) return false;
  }
  return true;
}

// Whether another broker may lose its memory, or its disk.
bool ReplicationWorld::tolerates_loss(size_t broker, bool disk) const {
  if (all_on_disk() && !disk) return true;
  const auto counts = [&](const auto& lost) { return lost.first != broker && (lost.second.disk || !all_on_disk()); };
  return static_cast<size_t>(std::ranges::count_if(lost_, counts)) + 1 < kMinIsr;
}

bool ReplicationWorld::cut_power(size_t broker) {
  if (!tolerates_loss(broker, false)) return false;
  brokers_[broker].last_shutdown = ShutdownKind::power_lost;
  lost_[broker].epoch = brokers_[broker].epoch;
  end(broker);
  brokers_[broker].world->disk().crash();
  return true;
}

bool ReplicationWorld::lose_disk(size_t broker) {
  if (!tolerates_loss(broker, true)) return false;
  brokers_[broker].last_shutdown = ShutdownKind::power_lost;  // the broker cannot tell a new disk from that
  lost_[broker] = {.epoch = brokers_[broker].epoch, .disk = true};
  end(broker);
  brokers_[broker].world->disks.front() = std::make_unique<sim::SimDisk>(prng.next(), sim::SimDiskOptions());
  brokers_[broker].has_new_disk = true;
  format(broker);
  return true;
}

void ReplicationWorld::drop_link(size_t one, size_t other) {
  for (const auto& [from, to] : {std::pair(one, other), std::pair(other, one)}) {
    links_[{from, to}].clear();
    if (brokers_[to].is_up) brokers_[to].world->replicas().peer_closed(id(from));
  }
}

void ReplicationWorld::fence_falsely(size_t broker) {
  commit(std::move(fence(context(), id(broker)).records));
  // The broker learns of that, and its next heartbeat unfences it.
}

void ReplicationWorld::damage_log(size_t broker) {
  brokers_[broker].world->find(kTopic, 0)->log().quarantine("damage");
}

// --- Time

void ReplicationWorld::run(Duration time) {
  for (const Instant end = now_ + time; now_ < end && violation_.empty();) step();
}

void ReplicationWorld::step() {
  now_ = now_ + Duration::from_ms(1);
  for (auto at = to_fence_.begin(); at != to_fence_.end();) {
    const auto [broker, due] = *at++;
    if (due > now_) continue;
    to_fence_.erase(broker);
    commit(std::move(fence(context(), id(broker)).records));
  }
  deliver_alter_isr();
  for (size_t broker = 0; broker < kBrokers; ++broker) {
    if (brokers_[broker].is_up) live(broker);
  }
  check_producers();
}

// One millisecond of a broker: new metadata, the messages that have arrived, a few steps of its jobs, and a turn.
void ReplicationWorld::live(size_t broker) {
  Broker& it = brokers_[broker];
  ReplicaWorld& world = *it.world;
  world.pass(now_ - world.now);
  if (it.read < log_.size() && (faults_off_ || prng.chance(1, 3))) world.change(log_[it.read++]);
  const BrokerImage& known = *world.image->find_broker(id(broker));
  if (known.fenced && latest_->find_broker(id(broker))->fenced) {
    call_controller({.what = BrokerHeartbeat{.id = id(broker), .epoch = it.epoch, .metadata_end = world.image->end()}});
  }
  for (size_t from = 0; from < kBrokers; ++from) {
    auto& queue = links_[{from, broker}];
    while (!queue.empty() && queue.front().arrives <= now_) {
      const InFlight next = std::move(queue.front());
      queue.pop_front();
      world.replicas().receive(id(from), next.message);
    }
  }
  if (produces && world.image->find_topic(kTopic) != nullptr) produce(broker);
  for (uint64_t steps = faults_off_ ? 100 : prng.below(6); steps > 0 && world.step(); --steps) {
  }
  world.replicas().sync();
  world.take_notices();
  send_messages(broker);
  if (world.image->find_topic(kTopic) != nullptr) check_leaders(broker);
}

void ReplicationWorld::send_messages(size_t broker) {
  ReplicaManager& replicas = brokers_[broker].world->replicas();
  std::vector<ReplicationEnvelope> said;
  replicas.send_messages(said);
  for (ReplicationEnvelope& one : said) {
    const size_t to = place(one.to);
    if (!brokers_[to].is_up) {
      replicas.peer_closed(one.to);
      continue;
    }
    auto& queue = links_[{broker, to}];
    Instant arrives = now_ + delay();
    if (!queue.empty()) arrives = std::max(arrives, queue.back().arrives);
    queue.push_back({arrives, std::move(one.message)});
  }
  for (AlterIsrRequest& request : replicas.take_alter_isr_requests()) {
    alter_isr_calls_.push_back({.arrives = now_ + delay(),
                                .broker = broker,
                                .incarnation = brokers_[broker].incarnation,
                                .request = std::move(request),
                                .answer = {}});
  }
}

std::string run_replication(uint64_t seed, ReplicationCounts& counts) {
  ReplicationWorld world(seed, {.persisted = seed % 2 == 0});
  const bool changes = seed % 4 > 1;
  for (int fault = 0; fault < 40 && world.broken().empty(); ++fault) {
    world.run(Duration::from_ms(world.prng.between(1, 300)));
    const size_t broker = world.prng.below(ReplicationWorld::kBrokers);
    if (!world.is_up(broker)) {
      world.start(broker);
      continue;
    }
    switch (world.prng.below(changes ? 7 : 5)) {
      case 0: world.kill(broker); break;
      case 1: counts.power_cuts += world.cut_power(broker) ? 1 : 0; break;
      case 2: world.drop_link(broker, (broker + 1) % ReplicationWorld::kBrokers); break;
      case 3: world.fence_falsely(broker); break;
      case 4: counts.disks_lost += world.lose_disk(broker) ? 1 : 0; break;
      default: counts.durability_changes += world.change_durability() ? 1 : 0; break;
    }
  }
  const std::string wrong = world.recover();
  counts.acknowledged += world.acknowledged;
  counts.elections += world.elections;
  counts.isr_changes += world.isr_changes;
  return wrong;
}

}  // namespace ottla::replica_testing
