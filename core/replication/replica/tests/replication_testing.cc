#include "core/replication/replica/tests/replication_testing.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "core/metadata/delta.h"
#include "core/protocol/wire/codec.h"
#include "core/protocol/wire/messages/44_incremental_alter_configs.h"
#include "core/protocol/wire/records/metadata_settings.h"
#include "core/protocol/wire/records/metadata_topics.h"
#include "core/replication/controller/partition_change.h"

namespace ottla::replica_testing {
namespace {

// In every third run a follower receives only a few batches at a time. In every fourth, turns leave work undone.
ReplicaWorld::Options broker_options(BrokerId id, uint64_t seed) {
  ReplicaWorld::Options options{.disk_count = 1, .id = id, .disk = {}, .node = {{"min.insync.replicas", "2"}}};
  Prng prng(seed << 32);
  if (prng.chance(1, 3)) options.replication_window_size = 300;
  if (prng.chance(1, 4)) options.turn_work_max = 5;
  return options;
}

}  // namespace

ReplicationWorld::ReplicationWorld(uint64_t seed, const Options& options)
    : prng(seed), persisted_(options.persisted), entropy_(seed), sessions_(Duration::from_s(9), now_) {
  OTTLA_ASSERT(node_.set("min.insync.replicas", "2", ConfigSource::static_broker).ok());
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
  sessions_.on_request(id(broker), it.epoch, Offset(0));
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
  brokers_[broker].last_shutdown = ShutdownKind::log_intact;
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

bool ReplicationWorld::lose_power(size_t broker) {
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

void ReplicationWorld::drop_link(size_t first, size_t second) {
  for (const auto& [from, to] : {std::pair(first, second), std::pair(second, first)}) {
    links_[{from, to}].clear();
    if (brokers_[to].is_up) brokers_[to].world->replicas().peer_closed(id(from));
  }
}

void ReplicationWorld::fence_live_broker(size_t broker) {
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
    if (brokers_[broker].is_up) step_broker(broker);
  }
  check_producers();
}

// One millisecond of a broker: new metadata, the messages that have arrived, a few steps of its jobs, and a turn.
void ReplicationWorld::step_broker(size_t broker) {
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
  world.take_change_events();
  send_messages(broker);
  if (world.image->find_topic(kTopic) != nullptr) check_leaders(broker);
}

void ReplicationWorld::send_messages(size_t broker) {
  ReplicaManager& replicas = brokers_[broker].world->replicas();
  std::vector<ReplicationEnvelope> outgoing;
  replicas.drain_messages(outgoing);
  for (ReplicationEnvelope& envelope : outgoing) {
    const size_t to = place(envelope.to);
    if (!brokers_[to].is_up) {
      replicas.peer_closed(envelope.to);
      continue;
    }
    auto& queue = links_[{broker, to}];
    Instant arrives = now_ + delay();
    if (!queue.empty()) arrives = std::max(arrives, queue.back().arrives);
    queue.push_back({arrives, std::move(envelope.message)});
  }
  for (AlterIsrRequest& request : replicas.take_alter_isr_requests()) {
    alter_isr_calls_.push_back({.arrives = now_ + delay(),
                                .broker = broker,
                                .incarnation = brokers_[broker].incarnation,
                                .request = std::move(request),
                                .result = {}});
  }
}

std::string run_replication(uint64_t seed, ReplicationCounts& counts) {
  Prng shape(~seed);
  ReplicationWorld world(seed, {.persisted = shape.chance(1, 2)});
  const bool changes = shape.chance(1, 2);
  for (int fault = 0; fault < 40 && world.violation().empty(); ++fault) {
    world.run(Duration::from_ms(world.prng.between(1, 300)));
    const size_t broker = world.prng.below(ReplicationWorld::kBrokers);
    if (!world.is_up(broker)) {
      world.start(broker);
      continue;
    }
    switch (world.prng.below(changes ? 7 : 5)) {
      case 0: world.kill(broker); break;
      case 1: counts.power_cuts += world.lose_power(broker) ? 1 : 0; break;
      case 2: world.drop_link(broker, (broker + 1) % ReplicationWorld::kBrokers); break;
      case 3: world.fence_live_broker(broker); break;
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

// --- The controller: the real decisions, and a metadata log that is only a list

OperationContext ReplicationWorld::context() { return {*latest_, node_, sessions_, entropy_, latest_->end()}; }

ControllerResponse ReplicationWorld::call_controller(const ControllerRequest& request) {
  ControllerResult outcome = perform(context(), request);
  EXPECT_EQ(outcome.response.error, ErrorCode::none) << outcome.response.message;
  commit(std::move(outcome.records));
  return std::move(outcome.response);
}

void ReplicationWorld::commit(RecordList records) {
  if (records.empty()) return;
  const ImagePtr before = latest_;
  MetadataDelta delta(latest_);
  for (size_t i = 0; i < records.size(); ++i) {
    const auto applied = delta.apply(latest_->end() + static_cast<int64_t>(i), LeaderEpoch(1), records[i]);
    OTTLA_ASSERT(applied.ok(), applied.ok() ? std::string() : applied.error().text);
  }
  latest_ = *delta.finish();
  log_.push_back(std::move(records));
  if (before->find_topic(kTopic) == nullptr) return;
  for (int32_t index = 0; index < kPartitions; ++index) {
    const PartitionImage& old = partition(*before, index);
    const PartitionImage& now = partition(*latest_, index);
    elections += old.leader_epoch == now.leader_epoch ? 0 : 1;
    isr_changes += std::ranges::equal(old.isr(), now.isr()) ? 0 : 1;
    for (const BrokerId member : now.isr()) {
      if (!contains(old.isr(), member)) check_replica(place(member), index, "is in sync in");
    }
  }
  forget_recovered_brokers();
}

// A broker counts as lost until it is in sync everywhere, in a new incarnation.
void ReplicationWorld::forget_recovered_brokers() {
  std::erase_if(lost_, [&](const auto& lost) {
    if (latest_->find_broker(id(lost.first))->epoch == lost.second.epoch) return false;
    for (int32_t index = 0; index < kPartitions; ++index) {
      const auto in_sync = partition(*latest_, index).isr();
      if (std::ranges::find(in_sync, id(lost.first)) == in_sync.end()) return false;
    }
    return true;
  });
}

AlterIsrResult ReplicationWorld::alter_isr(BrokerId leader, const AlterIsrRequest& request) {
  std::vector<AlterPartition::Replica> members;
  for (const AlterIsrRequest::Member& member : request.members) members.push_back({member.id, member.broker_epoch});
  AlterPartition alter{.id = leader, .epoch = latest_->find_broker(leader)->epoch, .partitions = {}};
  alter.partitions.push_back({.topic = request.topic,
                              .index = request.index,
                              .leader_epoch = request.leader_epoch,
                              .partition_epoch = request.partition_epoch,
                              .isr = std::move(members),
                              .on_disk = request.on_disk});
  const ControllerResponse response = call_controller({.what = std::move(alter)});
  const ErrorCode error = std::get<AlterPartitionResult>(response.what).errors.front();
  const bool is_refused = error == ErrorCode::ineligible_replica || error == ErrorCode::eligible_leaders_not_available;
  return is_refused ? AlterIsrResult::refused : AlterIsrResult::outdated;
}

// Requests and responses get lost, too. Then the leader learns that the outcome is unknown.
void ReplicationWorld::deliver_alter_isr() {
  for (size_t left = alter_isr_calls_.size(); left > 0; --left) {
    AlterIsrCall call = std::move(alter_isr_calls_.front());
    alter_isr_calls_.pop_front();
    if (call.arrives > now_) {
      alter_isr_calls_.push_back(std::move(call));
      continue;
    }
    const bool is_lost = !faults_off_ && prng.chance(1, 10);
    if (!call.result.has_value()) {
      call.result = is_lost ? AlterIsrResult::none : alter_isr(id(call.broker), call.request);
      call.arrives = now_ + delay();
      alter_isr_calls_.push_back(std::move(call));
      continue;
    }
    Broker& broker = brokers_[call.broker];
    if (!broker.is_up || broker.incarnation != call.incarnation) continue;
    broker.world->replicas().on_alter_isr_result(call.request, is_lost ? AlterIsrResult::none : *call.result);
  }
}

// Assigns the broker's replicas to its new disk.
void ReplicationWorld::take_new_disk(size_t broker) {
  RecordList records;
  for (int32_t index = 0; index < kPartitions; ++index) {
    const PartitionImage& now = partition(*latest_, index);
    std::vector<Uuid> directories(now.directories().begin(), now.directories().end());
    const auto place = std::ranges::find(now.replicas(), id(broker)) - now.replicas().begin();
    directories[static_cast<size_t>(place)] = brokers_[broker].directory;
    wire::PartitionChangeRecord change;
    change.topic_id = latest_->find_topic(kTopic)->id;
    change.partition_id = index;
    change.directories = directories;
    records.add(change);
  }
  commit(std::move(records));
}

// A replicated topic has a weaker guarantee, for older records, too.
bool ReplicationWorld::change_durability() {
  if (persisted_ && lost_.size() >= kMinIsr) return false;
  persisted_ = !persisted_;
  using Request = wire::IncrementalAlterConfigsRequest;
  Request::Config config;
  config.name = "ottla.durability";
  config.value = wire::String(persisted_ ? std::string_view("persisted") : std::string_view("replicated"));
  Request::Resource topic;
  topic.resource_type = 2;
  topic.resource_name = std::string_view(kTopic);
  topic.configs = std::span(&config, 1);
  Request request;
  request.resources = std::span(&topic, 1);
  BytesBuffer body;
  OTTLA_ASSERT(wire::encode(request, 1, body).ok());
  call_controller({ForwardedRequest{.api_key = 44,
                                    .api_version = 1,
                                    .body = body.freeze(),
                                    .principal = {},
                                    .client_id = {},
                                    .client_host = {},
                                    .timeout_ms = 1'000}});
  return true;
}

// --- The producers, and the checks of their acknowledged records

void ReplicationWorld::produce(size_t broker) {
  ReplicaWorld& world = *brokers_[broker].world;
  for (int32_t index = 0; index < kPartitions; ++index) {
    if (!prng.chance(1, 4)) continue;
    Replica* replica = world.find(kTopic, index);
    if (replica == nullptr || !replica->is_leader() || !replica->ready() || !replica->has_min_isr()) continue;
    const std::string value = std::to_string(++written_);
    const auto appended =
        replica->append({.batch = batch_of({value}, {}, world.wall), .max_timestamp = world.wall, .now = world.wall});
    if (!appended.ok()) continue;
    sent_.push_back({.broker = broker,
                     .incarnation = brokers_[broker].incarnation,
                     .partition = index,
                     .epoch = replica->leader_epoch(),
                     .offset = appended->last_offset,
                     .value = value});
  }
}

void ReplicationWorld::check_producers() {
  std::erase_if(sent_, [&](const Sent& sent) {
    const Broker& broker = brokers_[sent.broker];
    if (!broker.is_up || broker.incarnation != sent.incarnation) return true;
    const Replica* replica = broker.world->find(kTopic, sent.partition);
    if (replica == nullptr || !replica->is_leader() || replica->leader_epoch() != sent.epoch) return true;
    if (replica->high_watermark() <= sent.offset) return false;
    ++acknowledged;
    const auto [stored, is_new] = stored_[static_cast<size_t>(sent.partition)].emplace(sent.offset.value(), sent.value);
    if (!is_new) violate("record " + sent.value + " was acknowledged in the place of " + stored->second);
    return true;
  });
}

// A new leader must have all acknowledged records, and so must a replica that joins the ISR.
void ReplicationWorld::check_leaders(size_t broker) {
  Broker& it = brokers_[broker];
  for (int32_t index = 0; index < kPartitions; ++index) {
    const Replica* replica = it.world->find(kTopic, index);
    if (replica == nullptr || !replica->is_leader() || !replica->ready()) continue;
    const auto [known, is_new] = it.led.try_emplace(index, replica->leader_epoch());
    if (!is_new && known->second == replica->leader_epoch()) continue;
    known->second = replica->leader_epoch();
    check_replica(broker, index, "leads");
  }
}

void ReplicationWorld::check_replica(size_t broker, int32_t index, const std::string& part) {
  Broker& it = brokers_[broker];
  Replica* replica = it.is_up ? it.world->find(kTopic, index) : nullptr;
  if (replica == nullptr || !replica->ready()) return;
  const Values there = it.world->values(*replica, replica->log_end());
  for (const auto& [offset, value] : stored_[static_cast<size_t>(index)]) {
    const auto found = there.find(offset);
    if (found != there.end() && found->second == value) continue;
    return violate("broker " + std::to_string(id(broker).value()) + " " + part + " partition " + std::to_string(index) +
                   ", whose epoch is " + std::to_string(replica->leader_epoch().value()) + ", without record " + value +
                   " at " + std::to_string(offset));
  }
}

std::string ReplicationWorld::recover() {
  produces = false;
  faults_off_ = true;
  for (size_t broker = 0; broker < kBrokers; ++broker) {
    if (!brokers_[broker].is_up) start(broker);
  }
  const auto problem = [&]() -> std::string {
    for (int32_t index = 0; index < kPartitions; ++index) {
      const PartitionImage& image = partition(*latest_, index);
      const std::string name = "partition " + std::to_string(index);
      if (image.leader == kNoBroker) return name + " has no leader";
      if (image.isr().size() != kBrokers) return name + ": not all are in sync";
      if (image.on_disk != persisted_) return name + ": the metadata are wrong about the disks";
      std::optional<Values> all;
      for (Broker& broker : brokers_) {
        Replica* replica = broker.world->find(kTopic, index);
        if (replica == nullptr || !replica->ready()) return name + ": a log is not ready";
        if (replica->high_watermark() != replica->log_end()) return name + ": not everything is readable";
        const Values values = broker.world->values(*replica, replica->log_end());
        if (all.has_value() && *all != values) return name + ": the logs differ";
        all = values;
      }
    }
    return {};
  };
  std::string wrong = problem();
  for (int round = 0; round < 100 && !wrong.empty() && violation_.empty(); ++round) {
    run(Duration::from_ms(100));
    wrong = problem();
  }
  return violation_.empty() ? wrong : violation_;
}

}  // namespace ottla::replica_testing
