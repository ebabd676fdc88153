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
  for (const auto& [partition, place] : partitions_) partitions.insert(partition);
  return partitions;
}

GroupConsumer::Place* GroupConsumer::find(const TopicPartition& partition, uint64_t assignment_id) {
  const auto at = partitions_.find(partition);
  return at == partitions_.end() || at->second.assignment_id != assignment_id ? nullptr : &at->second;
}

// The member has lost everything, and gets its partitions anew if it is in the group again.
void GroupConsumer::expel() {
  ++times_expelled_;
  heard_.clear();
  for (const auto& [partition, place] : partitions_) tell(partition, Change::lost);
  forget(own());
}

// If the group has gone on without this member, nothing of it can be committed any more.
void GroupConsumer::look_for_loss() {
  if (std::exchange(times_lost_, member_.times_lost()) == member_.times_lost()) return;
  has_lost_work_ |= !uncommitted().empty();
  expel();
}

void GroupConsumer::follow_assignment() {
  look_for_loss();
  MemberPartitions lost;
  for (auto& [partition, place] : partitions_) {
    const bool goes = place.was_revoked || !member_.assigned().contains(partition);
    if (goes != std::exchange(place.is_going, goes)) start_or_stop(partition, place);
    if (goes && reports_rebalances()) tell(partition, Change::revoked);
    const bool is_free =
        reports_rebalances() ? place.is_free : place.hand.empty() && !(is_taking_ && taken_.partition == partition);
    if (goes && is_free) lost.insert(partition);
  }
  if (!may_go(lost)) return;
  forget(lost);
  for (const TopicPartition& partition : member_.assigned()) {
    if (partitions_.contains(partition)) continue;
    partitions_[partition].assignment_id = next_tenure_++;
    tell(partition, Change::assigned);
  }
  member_.has(own());
  look_up();
}

void GroupConsumer::forget(const MemberPartitions& partitions) {
  for (const TopicPartition& partition : partitions) {
    fetcher_.remove(partition);
    partitions_.erase(partition);
  }
}

// Finds out where the group has read up to in its new partitions.
void GroupConsumer::look_up() {
  if (is_refused_) return;
  std::map<TopicPartition, uint64_t> asked;
  MemberPartitions partitions;
  for (auto& [partition, place] : partitions_) {
    if (place.step != Step::begins) continue;
    place.step = Step::looks_up;
    asked[partition] = place.assignment_id;
    partitions.insert(partition);
  }
  if (asked.empty()) return;
  if (options_.member.group.empty()) {
    for (const TopicPartition& partition : partitions) reset(partition, partitions_.at(partition));
    return;
  }
  member_.offsets().look_up(partitions, kLookupTimeout, [this, asked](ErrorCode error, const MemberOffsets& offsets) {
    for (const auto& [partition, assignment_id] : asked) {
      Place* place = find(partition, assignment_id);
      if (place == nullptr) continue;
      const auto committed = offsets.find(partition);
      if (error != ErrorCode::none) {
        place->step = Step::begins;
        fail(error, "cannot look up its offsets: " + std::string(error_info(error).meaning));
      } else if (committed == offsets.end()) {
        reset(partition, *place);
      } else {
        place->committed = committed->second;
        begin(partition, *place, committed->second);
      }
    }
  });
}

void GroupConsumer::reset(const TopicPartition& partition, Place& place) {
  fetcher_.remove(partition);
  place.hand = UnackedRecords();
  place.committed = Offset(-1);
  const OffsetReset& reset = options_.reset;
  if (!reset.at && !reset.back) {
    place.step = Step::begins;
    return fail(ErrorCode::offset_out_of_range,
                "has no offset for " + partition.text() + ", and auto.offset.reset=none names no other");
  }
  // The end of a partition moves, and so does "an hour ago". If this member died before its first commit, the next one
  // would begin behind the records that it had in hand.
  place.notes_start = options_.auto_commit && !chooses() && (reset.back || reset.at == kOffsetLatest);
  begin_at(
      partition, place,
      reset.back ? Timestamp::from_ms(std::max<int64_t>(0, options_.wall_clock().ms() - reset.back->ms())) : *reset.at);
}

void GroupConsumer::begin_at(const TopicPartition& partition, Place& place, Timestamp at) {
  search(partition, place, at, [this, partition](Place& found, Offset from) {
    if (from >= Offset(0)) return begin(partition, found, from);
    // Nothing was written since.
    search(partition, found, kOffsetLatest, [this, partition](Place& now, Offset end) { begin(partition, now, end); });
  });
}

void GroupConsumer::search(const TopicPartition& partition, Place& place, Timestamp at,
                           std::function<void(Place&, Offset)> found) {
  place.step = Step::searches;
  ++searches_;
  const auto answered = [this, partition, assignment_id = place.assignment_id,
                         found = std::move(found)](const OffsetOutcome& outcome) {
    --searches_;
    Place* still = find(partition, assignment_id);
    if (still == nullptr) return;
    if (outcome.error == ErrorCode::none) return found(*still, outcome.offset);
    still->step = Step::begins;
    fail(outcome.error,
         "cannot look up an offset of " + partition.text() + ": " + std::string(error_info(outcome.error).meaning));
  };
  admin_.list_offset(partition, at, kLookupTimeout, answered, true);
}

void GroupConsumer::begin(const TopicPartition& partition, Place& place, Offset from) {
  if (options_.follows || place.end) return read(partition, place, from);
  search(partition, place, kOffsetLatest, [this, partition, from](Place& found, Offset end) {
    found.end = end;
    found.is_read = from >= end;
    read(partition, found, from);
  });
}

void GroupConsumer::read(const TopicPartition& partition, Place& place, Offset from) {
  place.step = Step::reads;
  place.hand.go_to(from);
  place.start = from;
  if (from < place.committed) place.committed = Offset(-1);  // the caller has gone back, and the group goes with it
  if (place.notes_start) next_commit_ = network_.now();
  start_or_stop(partition, place);
}

void GroupConsumer::start_or_stop(const TopicPartition& partition, const Place& place) {
  if (place.step != Step::reads || place.is_going || place.is_paused || place.notes_start) {
    return fetcher_.remove(partition);
  }
  fetcher_.assign(partition, place.hand.next(), place.end);
}

}  // namespace ottla
