#include "core/sim/world/invariants/group_invariants.h"

#include <algorithm>

namespace ottla::sim {

void GroupInvariants::given(const std::string& group, const TopicPartition& partition, const std::string& holder,
                          Instant now) {
  const Key key(group, partition);
  Place& place = partitions_[key];
  // The new holder may have lost its own membership since the coordinator sent this; then it says nothing about the
  // other.
  const auto is_member = [&](const std::string& one) { return members_[{group, one}] > now; };
  for (const std::string& other : place.holders) {
    if (other != holder && is_member(other) && is_member(holder))
      invariants_.report_violation(text(key) + " has two owners: " + holder + " was given what " + other + " has");
  }
  if (std::find(place.holders.begin(), place.holders.end(), holder) == place.holders.end())
    place.holders.push_back(holder);
}

void GroupInvariants::given_up(const std::string& group, const TopicPartition& partition, const std::string& holder) {
  std::erase(partitions_[{group, partition}].holders, holder);
}

void GroupInvariants::is_out(const std::string& group, const std::string& holder) {
  members_.erase({group, holder});
  for (auto& [key, place] : partitions_) {
    if (key.first == group) std::erase(place.holders, holder);
  }
}

void GroupInvariants::is_member_until(const std::string& group, const std::string& holder, Instant until) {
  Instant& known = members_[{group, holder}];
  known = std::max(known, until);
}

Offset GroupInvariants::acknowledged(const std::string& group, const TopicPartition& partition) {
  return partitions_[{group, partition}].acknowledged;
}

void GroupInvariants::commit_acknowledged(const std::string& group, const TopicPartition& partition, Offset offset,
                                        Offset least) {
  const Key key(group, partition);
  if (offset < least)
    invariants_.report_violation(text(key) + ": a zombie's commit was accepted: of " + std::to_string(offset.value()) + " behind " +
                    std::to_string(least.value()));
  Place& place = partitions_[key];
  place.acknowledged = std::max(place.acknowledged, offset);
}

void GroupInvariants::found(const std::string& group, const TopicPartition& partition, Offset offset, Offset least) {
  const Key key(group, partition);
  if (offset < least)
    invariants_.report_violation(text(key) + ": the committed offset regressed to " + std::to_string(offset.value()) + " from " +
                    std::to_string(least.value()));
  if (offset > partitions_[key].read)
    invariants_.report_violation(text(key) + ": records are skipped, from " + std::to_string(partitions_[key].read.value()) + " to " +
                    std::to_string(offset.value()));
}

void GroupInvariants::read(const std::string& group, const TopicPartition& partition, Offset end) {
  Place& place = partitions_[{group, partition}];
  place.read = std::max(place.read, end);
}

void GroupInvariants::is_in_generation(const Credentials& credentials) {
  int32_t& latest = generations_[credentials.group];
  latest = std::max(latest, credentials.epoch);
  in_generations_.push_back(credentials);
}

bool GroupInvariants::has_over(const Credentials& credentials) const {
  const auto latest = generations_.find(credentials.group);
  return std::ranges::find(over_, credentials) != over_.end() ||
         (latest != generations_.end() && credentials.epoch < latest->second);
}

std::optional<Credentials> GroupInvariants::any_that_is_over(Prng& prng) const {
  const size_t count = over_.size() + in_generations_.size();
  if (count == 0) return std::nullopt;
  const size_t at = prng.below(count);
  if (at < over_.size()) return over_[at];
  const Credentials& found = in_generations_[at - over_.size()];
  if (found.epoch >= generations_.at(found.group)) return std::nullopt;
  return found;
}

}  // namespace ottla::sim
