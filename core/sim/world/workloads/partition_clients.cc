#include "core/sim/world/workloads/partition_clients.h"

#include <numeric>

#include "core/client/partitions_by_topic.h"
#include "core/protocol/wire/messages/45_alter_partition_reassignments.h"

namespace ottla::sim {

ListOffsetsClient::ListOffsetsClient(World& world, Invariants& invariants, std::vector<TopicPartition> partitions)
    : invariants_(invariants),
      partitions_(std::move(partitions)),
      prng_(world.prng().fork()),
      client_(world.add_client("end-probe")),
      task_(world, prng_.fork(), Duration::from_us(500), Duration::from_ms(20), [this] { act(); }) {}

void ListOffsetsClient::act() {
  if (in_flight_) return;
  in_flight_ = true;
  const TopicPartition& partition = prng_.pick(std::span(partitions_));
  client_.client().admin().list_offset(
      partition, kOffsetLatest, Duration::from_s(10),
      [this, partition, losses = invariants_.loss_count(partition)](const OffsetOutcome& outcome) {
        in_flight_ = false;
        if (outcome.error != ErrorCode::none) return;
        on_response(partition, {.end = outcome.offset, .epoch = outcome.epoch, .losses = losses});
      });
  client_.wakeup();
}

// One request is in flight at a time, so this one was sent after the last response had arrived.
void ListOffsetsClient::on_response(const TopicPartition& partition, const Observed& now) {
  Observed& before = observed_[partition];
  if (now.epoch < before.epoch && now.end < before.end) invariants_.exempt(Exemption::stale_end_offset);
  if (now.epoch < before.epoch || now.losses != invariants_.loss_count(partition)) return;
  if (now.end < before.end && now.losses == before.losses) {
    invariants_.report_violation(partition.text() + ": the end fell from " + std::to_string(before.end.value()) +
                                 " to " + std::to_string(now.end.value()));
  }
  before = now;
}

ReassignmentClient::ReassignmentClient(World& world, Invariants& invariants, std::vector<TopicPartition> partitions,
                                       size_t replication_factor)
    : invariants_(invariants),
      partitions_(std::move(partitions)),
      replication_factor_(replication_factor),
      broker_count_(world.broker_count()),
      prng_(world.prng().fork()),
      client_(world.add_client("alter")),
      task_(world, world.prng().fork(), Duration::from_ms(10), Duration::from_ms(500 << prng_.below(3)),
            [this] { act(); }) {}

void ReassignmentClient::act() {
  using Request = wire::AlterPartitionReassignmentsRequest;
  using Response = wire::AlterPartitionReassignmentsResponse;
  client_.wakeup();  // after long pauses its clock would be behind, and the next request have too little time
  if (in_flight_) return;
  in_flight_ = true;
  const TopicPartition partition = prng_.pick(std::span(partitions_));
  target_replicas_.erase(partition);
  std::vector<int32_t> replicas;  // none: cancels the partition's reassignment
  if (!prng_.chance(1, 5)) {
    std::vector<int32_t> all(broker_count_);
    std::iota(all.begin(), all.end(), 1);
    while (replicas.size() < replication_factor_) {
      const size_t at = prng_.below(all.size());
      replicas.push_back(all[at]);
      all.erase(all.begin() + static_cast<std::ptrdiff_t>(at));
    }
  }
  client_.call<Request, Response>(
      Duration::from_s(20),
      [partition, replicas](Request& request, wire::Arena& arena) {
        auto& entry = only_partition(request, arena, partition);
        entry.partition_index = partition.partition.value();
        entry.replicas = wire::null;
        if (!replicas.empty()) entry.replicas = arena.copy_array(replicas);
      },
      [this, partition, replicas](ErrorCode error, const Response& response) {
        in_flight_ = false;
        if (error == ErrorCode::none) error = error_from_wire(response.error_code);
        if (error == ErrorCode::none) error = error_from_wire(response.responses[0].partitions[0].error_code);
        on_response(partition, replicas, error);
      });
}

void ReassignmentClient::on_response(const TopicPartition& partition, const std::vector<int32_t>& replicas,
                                     ErrorCode error) {
  if (error == ErrorCode::none) {
    ++reassignments_;
    if (!replicas.empty() && !uncertain_.contains(partition)) {
      for (const int32_t id : replicas) target_replicas_[partition].emplace_back(id);
    }
    return;
  }
  if (error == ErrorCode::no_reassignment_in_progress) return;
  uncertain_.insert(partition);
  if ((is_retriable(error) || is_local(error)) && invariants_.exempt(Exemption::admin_outcome_unknown)) return;
  invariants_.report_violation(partition.text() + " could not be reassigned: " + std::string(error_name(error)));
}

}  // namespace ottla::sim
