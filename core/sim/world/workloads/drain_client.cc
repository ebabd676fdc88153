#include "core/sim/world/workloads/drain_client.h"

#include "core/foundation/model/handles/controller.h"
#include "core/protocol/wire/messages/44_incremental_alter_configs.h"
#include "core/protocol/wire/messages/45_alter_partition_reassignments.h"
#include "core/replication/balance/planner.h"
#include "core/replication/controller/partition_change.h"
#include "core/replication/controller/replica_placer.h"

namespace ottla::sim {
namespace {

constexpr Duration kDrainRequestTimeout = Duration::from_s(5);

}  // namespace

DrainClient::DrainClient(World& world, const ClusterMonitor& monitor, Invariants& invariants)
    : world_(world),
      monitor_(monitor),
      invariants_(invariants),
      prng_(world.prng().fork()),
      client_(world.add_client("drain")),
      node_(world.id_of(prng_.below(world.broker_count()))),
      start_at_(world.clock().now() + Duration::from_ms(prng_.between(0, 3'000))),
      task_(world, prng_.fork(), Duration::from_ms(1), Duration::from_ms(300), [this] { act(); }) {
  if (prng_.chance(1, 3)) cancel_at_ = start_at_ + Duration::from_ms(prng_.between(200, 2'000));
}

void DrainClient::act() {
  client_.wakeup();  // after long pauses its clock would be behind, and the next request have too little time
  if (is_done_) return check_stays_empty();
  const Instant now = world_.clock().now();
  if (in_flight_ || now < start_at_) return;
  const MetadataImage& image = *monitor_.newest_image();
  cancel_at_.has_value() && now >= *cancel_at_ ? cancel(image) : drain(image);
}

void DrainClient::drain(const MetadataImage& image) {
  if (!is_cordoned(image, node_)) return set_cordon(true);
  is_done_ = !is_cancelled() && image.counts().of(node_).replicas == 0;
  reassign(plan(image));
}

void DrainClient::cancel(const MetadataImage& image) {
  if (is_cordoned(image, node_)) return set_cordon(false);
  Moves moves;
  for_each_partition_of(image, [&](const TopicPartition& name, const PartitionImage& partition) {
    if (contains(partition.removing(), node_)) moves[name] = {};
  });
  is_done_ = moves.empty();
  reassign(std::move(moves));
}

// There is no plan while too many nodes are down.
DrainClient::Moves DrainClient::plan(const MetadataImage& image) {
  std::vector<balance::Broker> brokers;
  for (const auto& [id, broker] : image.brokers()) {
    brokers.push_back({.id = id.value(),
                       .rack = broker->rack.value_or(""),
                       .takes_replicas = !broker->fenced && id != node_,
                       .is_drained = id == node_});
  }
  std::vector<TopicPartition> names;
  std::vector<balance::Partition> partitions;
  for_each_partition_of(image, [&](const TopicPartition& name, const PartitionImage& state) {
    names.push_back(name);
    balance::Partition& partition = partitions.emplace_back();
    for (const BrokerId id : state.replicas()) {
      if (contains(state.removing(), id)) continue;
      partition.replicas.push_back(id.value());
      if (!contains(state.isr(), id)) partition.lagging.push_back(id.value());
    }
  });
  Moves moves;
  const auto planned = balance::plan(brokers, partitions, false);
  if (!planned.ok()) return moves;
  for (const balance::Move& move : *planned) {
    moves[names[move.partition]] = move.replicas;
    factors_[names[move.partition]] = partitions[move.partition].replicas.size();
  }
  return moves;
}

void DrainClient::set_cordon(bool is_set) {
  using Request = wire::IncrementalAlterConfigsRequest;
  using Response = wire::IncrementalAlterConfigsResponse;
  in_flight_ = true;
  client_.call<Request, Response>(
      kDrainRequestTimeout,
      [is_set, name = std::to_string(node_.value())](Request& request, wire::Arena& arena) {
        const auto configs = arena.array<Request::Config>(1);
        configs[0].name = settings::kCordonedLogDirs.name;
        configs[0].config_operation = is_set ? 0 : 1;
        configs[0].value = wire::null;
        if (is_set) configs[0].value = std::string_view("*");
        const auto resources = arena.array<Request::Resource>(1);
        resources[0] = {static_cast<int8_t>(ConfigResource::Type::broker), std::string_view(name), configs};
        request.resources = resources;
      },
      [this](ErrorCode, const Response&) {
        in_flight_ = false;
        client_.client().admin().refresh_metadata();  // the node may have been missing in it
      },
      wire::kVersionLast, node_);
}

void DrainClient::reassign(Moves moves) {
  using Request = wire::AlterPartitionReassignmentsRequest;
  using Response = wire::AlterPartitionReassignmentsResponse;
  if (moves.empty()) return;
  in_flight_ = true;
  client_.call<Request, Response>(
      kDrainRequestTimeout,
      [moves = std::move(moves)](Request& request, wire::Arena& arena) {
        const auto topics = arena.array<Request::Topic>(moves.size());
        auto topic = topics.begin();
        for (const auto& [name, replicas] : moves) {
          const auto partitions = arena.array<Request::Partition>(1);
          partitions[0] = {name.partition.value(), wire::null};
          if (!replicas.empty()) partitions[0].replicas = std::span(replicas);
          *topic++ = {std::string_view(name.topic), partitions};
        }
        request.topics = topics;
        request.ottla_is_planned = true;
      },
      [this](ErrorCode, const Response&) { in_flight_ = false; });
}

void DrainClient::check_stays_empty() {
  if (!is_cancelled() && monitor_.newest_image()->counts().of(node_).replicas > 0)
    invariants_.report_violation(SimTrace::name(node_) + " was drained, and has got a replica again");
}

void DrainClient::check_final_state() {
  check_stays_empty();
  for (const auto& [name, factor] : factors_) {
    const PartitionImage* partition = monitor_.find(name);
    if (partition == nullptr || partition->replicas().size() - partition->removing().size() == factor) continue;
    invariants_.report_violation(name.text() + " had " + std::to_string(factor) + " replicas before a drain, and has " +
                                 std::to_string(partition->replicas().size()));
  }
}

}  // namespace ottla::sim
