// ElectLeaders: makes the preferred replicas leaders again, or elects a leader where there is none.
//
// An unclean election chooses any live replica if none can be elected cleanly: the most complete one, where that is
// known. Acknowledged records may be lost.
#include <map>

#include "core/replication/controller/operations/operations.h"
#include "core/replication/controller/partition_change.h"
#include "core/replication/controller/partition_walk.h"

namespace ottla::operations {

namespace {

using PartitionResult = wire::ElectLeadersResponse::PartitionResult;
using ElectionResult = wire::ElectLeadersResponse::ReplicaElectionResult;
constexpr int8_t kPreferred = 0;

ApiError not_available(int8_t type) {
  if (type != kPreferred) return {ErrorCode::eligible_leaders_not_available, "No replica that could lead is up."};
  return {ErrorCode::preferred_leader_not_available, "The preferred leader is not up, or not in sync."};
}

ApiError elect(Operation& operation, const LiveBrokers& live, const TopicImage* topic, int32_t index, int8_t type) {
  const PartitionImage* partition = topic == nullptr ? nullptr : topic->find(PartitionIndex(index));
  if (partition == nullptr) return {ErrorCode::unknown_topic_or_partition, "There is no such partition."};
  const BrokerId preferred = partition->replicas().empty() ? kNoBroker : partition->replicas().front();
  if (type == kPreferred ? partition->leader == preferred : partition->leader != kNoBroker) {
    return {ErrorCode::election_not_needed, {}};
  }
  const auto what = type == kPreferred ? PartitionEvent::What::preferred_election : PartitionEvent::What::election;
  ElectionPolicy policy = policy_of(operation, *topic, *partition);
  policy.allow_unclean |= type != kPreferred;
  policy.best = operation.sessions.recovery().best(operation.image, topic->id, PartitionIndex(index));
  const auto elected = change(*partition, live, policy, {what});
  if (!elected) return not_available(type);
  add_change(topic->id, PartitionIndex(index), *elected, operation.records);
  return {};
}

class Election {
 public:
  Election(Operation& operation, int8_t type) : operation_(operation), live_(live_brokers(operation)), type_(type) {}

  void some(std::string_view name, wire::Array<int32_t> indexes) {
    if (indexes.empty()) return;
    const TopicImage* topic = operation_.image.find_topic(name);
    std::vector<PartitionResult>& results = results_[std::string(name)];
    for (const int32_t index : indexes) add_result(results, index, elect(operation_, live_, topic, index, type_));
  }

  // Partitions that need no election are left out of the response.
  void all() {
    const auto wants = [&](const TopicImage& topic) {
      return (type_ == kPreferred ? topic.counts.unsettled : topic.counts.leaderless) > 0;
    };
    std::vector<OperationProgress::Election>& done = operation_.progress.elections;
    const auto visit = [&](const TopicImage& topic, PartitionIndex index, const PartitionImage&) {
      const ErrorCode error = elect(operation_, live_, &topic, index.value(), type_).code;
      if (error == ErrorCode::election_not_needed) return;
      done.push_back({.topic = topic.name, .index = index.value(), .error = error});
      operation_.look_count += Operation::kLooksPerWork;
    };
    if (!walk_partitions(operation_, wants, visit)) return;
    for (const auto& [topic, index, error] : done) {
      add_result(results_[topic], index, error == ErrorCode::none ? ApiError() : not_available(type_));
    }
  }

  void add_result(std::vector<PartitionResult>& results, int32_t index, const ApiError& error) {
    operation_.look_count += Operation::kLooksPerWork / 4;
    PartitionResult result;
    result.partition_id = index;
    error.write_to(result, operation_);
    results.push_back(result);
  }

  wire::Array<ElectionResult> results() {
    const std::span<ElectionResult> topics = operation_.arena.array<ElectionResult>(results_.size());
    size_t at = 0;
    for (const auto& [name, partitions] : results_) {
      topics[at].topic = operation_.text(name);
      topics[at++].partition_result = operation_.arena.copy_array(partitions);
    }
    return topics;
  }

 private:
  Operation& operation_;
  LiveBrokers live_;
  int8_t type_;
  std::map<std::string, std::vector<PartitionResult>> results_;
};

}  // namespace

wire::ElectLeadersResponse elect_leaders(Operation& operation, const wire::ElectLeadersRequest& request) {
  wire::ElectLeadersResponse response;
  if (request.election_type != kPreferred && request.election_type != 1) {
    response.error_code = static_cast<int16_t>(ErrorCode::invalid_request);
    return response;
  }
  Election election(operation, request.election_type);
  if (request.topic_partitions) {
    for (const auto& topic : *request.topic_partitions) election.some(topic.topic, topic.partitions);
  } else {
    election.all();
  }
  response.replica_election_results = election.results();
  return response;
}

}  // namespace ottla::operations
