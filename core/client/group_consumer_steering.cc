// The part of a GroupConsumer for callers that steer it.
#include <algorithm>
#include <utility>

#include "core/client/group_consumer.h"

namespace ottla {

// --- What the caller hears

void GroupConsumer::report_change(const TopicPartition& partition, Change change) {
  TopicPartitionState& state = partitions_.at(partition);
  if (!reports_rebalances() || (state.was_revoked && change == Change::revoked)) return;
  if (change == Change::assigned) {
    state.step = Step::awaiting_callback;
    return changes_.push_back({partition, change});
  }
  std::optional<Change> unreported;
  const auto last = std::ranges::find(changes_.rbegin(), changes_.rend(), partition, &PartitionChange::partition);
  if (last != changes_.rend()) {
    unreported = last->change;
    changes_.erase(std::prev(last.base()));
  }
  const bool was_released = state.was_revoked && !unreported;
  state.was_revoked = true;
  if (unreported == Change::assigned) state.is_released = true;  // it never knew that it had the partition
  if (unreported != Change::assigned && !was_released) changes_.push_back({partition, change});
}

std::vector<GroupConsumer::PartitionChange> GroupConsumer::poll_rebalance() {
  last_poll_ = network_.now();
  unconfirmed_changes_.insert(unconfirmed_changes_.end(), changes_.begin(), changes_.end());
  return std::exchange(changes_, {});
}

void GroupConsumer::confirm_changes(const std::vector<PartitionChange>& changes) {
  for (const auto& [partition, change] : changes) {
    const auto at = partitions_.find(partition);
    if (at == partitions_.end()) continue;
    TopicPartitionState& state = at->second;
    if (change == Change::assigned && state.step == Step::awaiting_callback) state.step = Step::initializing;
    if (change != Change::revoked) continue;
    state.is_released = true;
    state.unacked.seek(state.unacked.committable());  // what it is not done with comes again, to the next member
  }
}

// --- Where it reads

// The client's time must have begun.
void GroupConsumer::assign(MemberPartitions partitions) {
  for (auto& [partition, state] : partitions_) {
    if (!partitions.contains(partition)) state.unacked.seek(state.unacked.committable());
  }
  is_taking_ = false;
  member_.assign(std::move(partitions));
  reconcile_assignment();
}

// Records that were fetched, or are on their way to the caller, do not count any more.
GroupConsumer::TopicPartitionState* GroupConsumer::invalidate_fetches(const TopicPartition& partition) {
  const auto at = partitions_.find(partition);
  if (at == partitions_.end()) return nullptr;
  at->second.assignment_id = next_assignment_id_++;
  fetcher_.remove(partition);
  return &at->second;
}

bool GroupConsumer::seek(const TopicPartition& partition, Offset to) {
  TopicPartitionState* state = invalidate_fetches(partition);
  if (state != nullptr) begin(partition, *state, to);
  return state != nullptr;
}

bool GroupConsumer::seek(const TopicPartition& partition, Timestamp to) {
  TopicPartitionState* state = invalidate_fetches(partition);
  if (state != nullptr) begin_at(partition, *state, to);
  return state != nullptr;
}

bool GroupConsumer::pause(const TopicPartition& partition, bool pauses) {
  const auto at = partitions_.find(partition);
  if (at == partitions_.end()) return false;
  if (std::exchange(at->second.is_paused, pauses) == pauses) return true;
  if (at->second.step == Step::fetching) invalidate_fetches(partition);
  update_fetcher(partition, at->second);
  return true;
}

std::optional<Offset> GroupConsumer::position(const TopicPartition& partition) {
  const auto at = partitions_.find(partition);
  if (at == partitions_.end()) return std::nullopt;
  // The caller cannot come back before it knows this.
  if (at->second.step == Step::awaiting_callback) at->second.step = Step::initializing;
  if (at->second.step == Step::initializing) {
    resume_requests();
    fetch_committed_offsets();
  }
  return at->second.step == Step::fetching ? std::optional(at->second.unacked.next()) : std::nullopt;
}

// --- What it commits

void GroupConsumer::commit(const MemberOffsets& offsets, Duration timeout, std::function<void(ErrorCode)> done) {
  last_poll_ = network_.now();
  member_.offsets().commit(offsets, timeout, [this, offsets, done = std::move(done)](ErrorCode error) {
    for (const auto& [partition, offset] : offsets) {
      const auto at = partitions_.find(partition);
      if (error == ErrorCode::none && at != partitions_.end()) at->second.committed = offset;
    }
    done(error);
  });
}

}  // namespace ottla
