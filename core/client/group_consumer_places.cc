// How a GroupConsumer gets its partitions, gives them up, and finds out where to begin in them.
#include <algorithm>
#include <utility>

#include "core/client/group_consumer.h"

namespace ottla {
namespace {

constexpr Duration kLookupTimeout = Duration::from_s(30);

}  // namespace

MemberPartitions GroupConsumer::own() const {
  MemberPartitions partitions;
  for (const auto& [partition, state] : partitions_) partitions.insert(partition);
  return partitions;
}

GroupConsumer::TopicPartitionState* GroupConsumer::find(const TopicPartition& partition, uint64_t assignment_id) {
  const auto at = partitions_.find(partition);
  return at == partitions_.end() || at->second.assignment_id != assignment_id ? nullptr : &at->second;
}

// The member has lost everything, and gets its partitions anew if it is in the group again.
void GroupConsumer::lose_all_partitions() {
  ++times_fenced_;
  unconfirmed_changes_.clear();
  for (const auto& [partition, state] : partitions_) report_change(partition, Change::lost);
  forget(own());
}

// If the group has gone on without this member, nothing of it can be committed any more.
void GroupConsumer::check_lost() {
  if (std::exchange(times_lost_, member_.times_lost()) == member_.times_lost()) return;
  has_lost_work_ |= !uncommitted().empty();
  lose_all_partitions();
}

void GroupConsumer::reconcile_assignment() {
  check_lost();
  MemberPartitions lost;
  for (auto& [partition, state] : partitions_) {
    const bool revokes = state.was_revoked || !member_.assigned().contains(partition);
    if (revokes != std::exchange(state.is_revoking, revokes)) update_fetcher(partition, state);
    if (revokes && reports_rebalances()) report_change(partition, Change::revoked);
    const bool is_released = reports_rebalances()
                                 ? state.is_released
                                 : state.unacked.empty() && !(is_taking_ && taken_.partition == partition);
    if (revokes && is_released) lost.insert(partition);
  }
  if (!ready_to_revoke(lost)) return;
  forget(lost);
  for (const TopicPartition& partition : member_.assigned()) {
    if (partitions_.contains(partition)) continue;
    partitions_[partition].assignment_id = next_assignment_id_++;
    report_change(partition, Change::assigned);
  }
  member_.set_owned(own());
  fetch_committed_offsets();
}

void GroupConsumer::forget(const MemberPartitions& partitions) {
  for (const TopicPartition& partition : partitions) {
    fetcher_.remove(partition);
    partitions_.erase(partition);
  }
}

// Finds out where the group has read up to in its new partitions.
void GroupConsumer::fetch_committed_offsets() {
  if (is_refused_) return;
  std::map<TopicPartition, uint64_t> requested;
  MemberPartitions partitions;
  for (auto& [partition, state] : partitions_) {
    if (state.step != Step::initializing) continue;
    state.step = Step::fetching_committed;
    requested[partition] = state.assignment_id;
    partitions.insert(partition);
  }
  if (requested.empty()) return;
  if (options_.member.group.empty()) {
    for (const TopicPartition& partition : partitions) reset(partition, partitions_.at(partition));
    return;
  }
  member_.offsets().fetch(partitions, kLookupTimeout, [this, requested](ErrorCode error, const MemberOffsets& offsets) {
    for (const auto& [partition, assignment_id] : requested) {
      TopicPartitionState* state = find(partition, assignment_id);
      if (state == nullptr) continue;
      const auto committed = offsets.find(partition);
      if (error != ErrorCode::none) {
        state->step = Step::initializing;
        fail(error, "cannot look up its offsets: " + std::string(error_info(error).meaning));
      } else if (committed == offsets.end()) {
        reset(partition, *state);
      } else {
        state->committed = committed->second;
        begin(partition, *state, committed->second);
      }
    }
  });
}

void GroupConsumer::reset(const TopicPartition& partition, TopicPartitionState& state) {
  fetcher_.remove(partition);
  state.unacked = UnackedRecords();
  state.committed = Offset(-1);
  const OffsetReset& reset = options_.reset;
  if (!reset.at && !reset.back) {
    state.step = Step::initializing;
    return fail(ErrorCode::offset_out_of_range,
                "has no offset for " + partition.text() + ", and auto.offset.reset=none names no other");
  }
  // The end of a partition moves, and so does "an hour ago". If this member died before its first commit, the next one
  // would begin behind the records that it had in hand.
  state.must_commit_start = options_.auto_commit && !manual_assignment() && (reset.back || reset.at == kOffsetLatest);
  begin_at(
      partition, state,
      reset.back ? Timestamp::from_ms(std::max<int64_t>(0, options_.wall_clock().ms() - reset.back->ms())) : *reset.at);
}

void GroupConsumer::begin_at(const TopicPartition& partition, TopicPartitionState& state, Timestamp at) {
  list_offset(partition, state, at, [this, partition](TopicPartitionState& found, Offset from) {
    if (from >= Offset(0)) return begin(partition, found, from);
    // Nothing was written since.
    list_offset(partition, found, kOffsetLatest,
                [this, partition](TopicPartitionState& now, Offset end) { begin(partition, now, end); });
  });
}

void GroupConsumer::list_offset(const TopicPartition& partition, TopicPartitionState& state, Timestamp at,
                                std::function<void(TopicPartitionState&, Offset)> found) {
  state.step = Step::listing_offsets;
  ++pending_list_offsets_;
  const auto on_response = [this, partition, assignment_id = state.assignment_id,
                            found = std::move(found)](const OffsetOutcome& outcome) {
    --pending_list_offsets_;
    TopicPartitionState* still = find(partition, assignment_id);
    if (still == nullptr) return;
    if (outcome.error == ErrorCode::none) return found(*still, outcome.offset);
    still->step = Step::initializing;
    fail(outcome.error,
         "cannot look up an offset of " + partition.text() + ": " + std::string(error_info(outcome.error).meaning));
  };
  admin_.list_offset(partition, at, kLookupTimeout, on_response, true);
}

void GroupConsumer::begin(const TopicPartition& partition, TopicPartitionState& state, Offset from) {
  if (options_.follows || state.end) return read(partition, state, from);
  list_offset(partition, state, kOffsetLatest, [this, partition, from](TopicPartitionState& found, Offset end) {
    found.end = end;
    found.is_read = from >= end;
    read(partition, found, from);
  });
}

void GroupConsumer::read(const TopicPartition& partition, TopicPartitionState& state, Offset from) {
  state.step = Step::fetching;
  state.unacked.seek(from);
  state.start = from;
  if (from < state.committed) state.committed = Offset(-1);  // the caller has gone back, and the group goes with it
  if (state.must_commit_start) next_commit_ = network_.now();
  update_fetcher(partition, state);
}

void GroupConsumer::update_fetcher(const TopicPartition& partition, const TopicPartitionState& state) {
  if (state.step != Step::fetching || state.is_revoking || state.is_paused || state.must_commit_start) {
    return fetcher_.remove(partition);
  }
  fetcher_.assign(partition, state.unacked.next(), state.end);
}

}  // namespace ottla
