#include "core/broker/control/alter_partition_manager.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ottla {

namespace {

// AlterPartition requests are limited in size and number, because a restarted broker joins the ISRs of all its
// partitions at once.
constexpr size_t kAlteredPerRequestMax = 500;
constexpr size_t kAlterRequestsInFlightMax = 4;

// After an error for the whole AlterPartition request, the outcome for a partition is unknown, because its ISR change
// may have been committed.
AlterIsrResult result_of(ErrorCode error) {
  switch (error) {
    case ErrorCode::none:
    case ErrorCode::fenced_leader_epoch:
    case ErrorCode::invalid_update_version:
    case ErrorCode::unknown_topic_or_partition: return AlterIsrResult::outdated;
    case ErrorCode::ineligible_replica:
    case ErrorCode::eligible_leaders_not_available:
    case ErrorCode::invalid_request: return AlterIsrResult::refused;
    default: return AlterIsrResult::none;
  }
}

}  // namespace

void AlterPartitionManager::turn(int64_t broker_epoch) {
  for (AlterIsrRequest& proposal : replicas_.take_alter_isr_requests()) waiting_.push_back(std::move(proposal));
  if (waiting_.empty() || in_flight_.size() == kAlterRequestsInFlightMax) return;
  const auto end = waiting_.begin() + static_cast<ptrdiff_t>(std::min(waiting_.size(), kAlteredPerRequestMax));
  std::vector<AlterIsrRequest> proposals(std::move_iterator(waiting_.begin()), std::move_iterator(end));
  waiting_.erase(waiting_.begin(), end);
  AlterPartition request{.id = self_, .epoch = broker_epoch, .partitions = {}};
  for (const AlterIsrRequest& proposal : proposals) {
    std::vector<AlterPartition::Replica> members;
    for (const AlterIsrRequest::Member& member : proposal.members) members.push_back({member.id, member.broker_epoch});
    request.partitions.push_back({.topic = proposal.topic,
                                  .index = proposal.index,
                                  .leader_epoch = proposal.leader_epoch,
                                  .partition_epoch = proposal.partition_epoch,
                                  .isr = std::move(members),
                                  .on_disk = proposal.on_disk,
                                  .failure = proposal.failure,
                                  .directory = proposal.directory});
  }
  in_flight_.emplace(controller_.send({.what = std::move(request)}), std::move(proposals));
}

bool AlterPartitionManager::on_response(const ControllerReply& reply) {
  const auto sent = in_flight_.extract(reply.id);
  if (sent.empty()) return false;
  const auto* taken = std::get_if<AlterPartitionResult>(&reply.response.what);
  for (size_t i = 0; i < sent.mapped().size(); ++i) {
    const bool has_result = reply.response.error == ErrorCode::none && taken != nullptr && i < taken->errors.size();
    replicas_.on_alter_isr_result(sent.mapped()[i], has_result ? result_of(taken->errors[i]) : AlterIsrResult::none);
  }
  return true;
}

}  // namespace ottla
