// The part of a GroupConsumer for callers that steer it.
#include <algorithm>
#include <utility>

#include "core/client/group_consumer.h"

namespace ottla {

// --- What the caller hears

void GroupConsumer::tell(const TopicPartition& partition, Change change) {
  Place& place = partitions_.at(partition);
  if (!reports_rebalances() || (place.was_revoked && change == Change::revoked)) return;
  if (change == Change::assigned) {
    place.step = Step::waits;
    return changes_.push_back({partition, change});
  }
  std::optional<Change> unheard;
  const auto last = std::ranges::find(changes_.rbegin(), changes_.rend(), partition, &PartitionChange::partition);
  if (last != changes_.rend()) {
    unheard = last->change;
    changes_.erase(std::prev(last.base()));
  }
  const bool has_given_up = place.was_revoked && !unheard;
  place.was_revoked = true;
  if (unheard == Change::assigned) place.is_free = true;  // it never knew that it had the partition
  if (unheard != Change::assigned && !has_given_up) changes_.push_back({partition, change});
}

std::vector<GroupConsumer::PartitionChange> GroupConsumer::take_changes() {
  seen_ = network_.now();
  heard_.insert(heard_.end(), changes_.begin(), changes_.end());
  return std::exchange(changes_, {});
}

void GroupConsumer::deal_with(const std::vector<PartitionChange>& heard) {
  for (const auto& [partition, change] : heard) {
    const auto at = partitions_.find(partition);
    if (at == partitions_.end()) continue;
    Place& place = at->second;
    if (change == Change::assigned && place.step == Step::waits) place.step = Step::begins;
    if (change != Change::revoked) continue;
    place.is_free = true;
    place.hand.go_to(place.hand.done());  // what it is not done with comes again, to the next member
  }
}

// --- Where it reads

// The client's time must have begun.
void GroupConsumer::choose(MemberPartitions partitions) {
  for (auto& [partition, place] : partitions_) {
    if (!partitions.contains(partition)) place.hand.go_to(place.hand.done());
  }
  is_taking_ = false;
  member_.choose(std::move(partitions));
  follow_assignment();
}

// Records that were fetched, or are on their way to the caller, do not count any more.
GroupConsumer::Place* GroupConsumer::begin_elsewhere(const TopicPartition& partition) {
  const auto at = partitions_.find(partition);
  if (at == partitions_.end()) return nullptr;
  at->second.assignment_id = next_tenure_++;
  fetcher_.remove(partition);
  return &at->second;
}

bool GroupConsumer::seek(const TopicPartition& partition, Offset to) {
  Place* place = begin_elsewhere(partition);
  if (place != nullptr) begin(partition, *place, to);
  return place != nullptr;
}

bool GroupConsumer::seek(const TopicPartition& partition, Timestamp to) {
  Place* place = begin_elsewhere(partition);
  if (place != nullptr) begin_at(partition, *place, to);
  return place != nullptr;
}

bool GroupConsumer::pause(const TopicPartition& partition, bool pauses) {
  const auto at = partitions_.find(partition);
  if (at == partitions_.end()) return false;
  if (std::exchange(at->second.is_paused, pauses) == pauses) return true;
  if (at->second.step == Step::reads) begin_elsewhere(partition);
  start_or_stop(partition, at->second);
  return true;
}

std::optional<Offset> GroupConsumer::position(const TopicPartition& partition) {
  const auto at = partitions_.find(partition);
  if (at == partitions_.end()) return std::nullopt;
  // The caller cannot come back before it knows this.
  if (at->second.step == Step::waits) at->second.step = Step::begins;
  if (at->second.step == Step::begins) {
    resume_requests();
    look_up();
  }
  return at->second.step == Step::reads ? std::optional(at->second.hand.next()) : std::nullopt;
}

// --- What it commits

void GroupConsumer::commit(const MemberOffsets& offsets, Duration timeout, std::function<void(ErrorCode)> done) {
  seen_ = network_.now();
  member_.offsets().commit(offsets, timeout, [this, offsets, done = std::move(done)](ErrorCode error) {
    for (const auto& [partition, offset] : offsets) {
      const auto at = partitions_.find(partition);
      if (error == ErrorCode::none && at != partitions_.end()) at->second.committed = offset;
    }
    done(error);
  });
}

}  // namespace ottla
