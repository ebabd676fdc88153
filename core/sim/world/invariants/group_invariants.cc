#include "core/sim/world/invariants/group_invariants.h"

#include <algorithm>

namespace ottla::sim {

void GroupInvariants::assigned(const std::string& group, const TopicPartition& partition, const std::string& owner,
                               Instant now) {
  const Key key(group, partition);
  Progress& progress = partitions_[key];
  // The new owner may have lost its own membership since the coordinator sent the assignment; then an overlap proves
  // nothing.
  const auto is_member = [&](const std::string& member_id) { return members_[{group, member_id}] > now; };
  for (const std::string& other : progress.owners) {
    if (other == owner) continue;
    if (is_member(other) && is_member(owner)) {
      invariants_.report_violation(text(key) + " has two owners: " + owner + " was given what " + other + " has");
    } else {
      invariants_.exempt(Exemption::two_owners_after_session);
    }
  }
  if (std::find(progress.owners.begin(), progress.owners.end(), owner) == progress.owners.end())
    progress.owners.push_back(owner);
}

void GroupInvariants::revoked(const std::string& group, const TopicPartition& partition, const std::string& owner) {
  std::erase(partitions_[{group, partition}].owners, owner);
}

void GroupInvariants::left_group(const std::string& group, const std::string& owner) {
  members_.erase({group, owner});
  for (auto& [key, progress] : partitions_) {
    if (key.first == group) std::erase(progress.owners, owner);
  }
}

void GroupInvariants::extend_session(const std::string& group, const std::string& owner, Instant until) {
  Instant& known = members_[{group, owner}];
  known = std::max(known, until);
}

Offset GroupInvariants::acknowledged(const std::string& group, const TopicPartition& partition) {
  return partitions_[{group, partition}].acknowledged;
}

void GroupInvariants::commit_acknowledged(const std::string& group, const TopicPartition& partition, Offset offset,
                                          Offset min_offset) {
  const Key key(group, partition);
  if (offset < min_offset)
    invariants_.report_violation(text(key) + ": a zombie's commit was accepted: of " + std::to_string(offset.value()) +
                                 " behind " + std::to_string(min_offset.value()));
  Progress& progress = partitions_[key];
  progress.acknowledged = std::max(progress.acknowledged, offset);
}

void GroupInvariants::offset_fetched(const std::string& group, const TopicPartition& partition, Offset offset,
                                     Offset min_offset) {
  const Key key(group, partition);
  if (offset < min_offset)
    invariants_.report_violation(text(key) + ": the committed offset regressed to " + std::to_string(offset.value()) +
                                 " from " + std::to_string(min_offset.value()));
  if (offset > partitions_[key].read)
    invariants_.report_violation(text(key) + ": records are skipped, from " +
                                 std::to_string(partitions_[key].read.value()) + " to " +
                                 std::to_string(offset.value()));
}

void GroupInvariants::read(const std::string& group, const TopicPartition& partition, Offset end) {
  Progress& progress = partitions_[{group, partition}];
  progress.read = std::max(progress.read, end);
}

void GroupInvariants::record_generation(const MemberIdentity& identity) {
  int32_t& latest = generations_[identity.group];
  latest = std::max(latest, identity.epoch);
  in_generations_.push_back(identity);
}

void GroupInvariants::mark_stale(MemberIdentity identity, std::set<TopicPartition> kept) {
  auto& by_epoch = kept_[{identity.group, identity.member}];
  for (auto& [epoch, partitions] : by_epoch)
    std::erase_if(partitions, [&](const TopicPartition& partition) { return !kept.contains(partition); });
  by_epoch[identity.epoch] = std::move(kept);
  stale_.push_back(std::move(identity));
}

bool GroupInvariants::may_have_kept(const MemberIdentity& identity, const TopicPartition& partition) const {
  const auto member = kept_.find({identity.group, identity.member});
  if (member == kept_.end()) return false;
  const auto kept = member->second.find(identity.epoch);
  return kept != member->second.end() && kept->second.contains(partition);
}

bool GroupInvariants::is_stale(const MemberIdentity& identity) const {
  const auto latest = generations_.find(identity.group);
  return std::ranges::find(stale_, identity) != stale_.end() ||
         (latest != generations_.end() && identity.epoch < latest->second);
}

std::optional<MemberIdentity> GroupInvariants::pick_stale(Prng& prng) const {
  const size_t count = stale_.size() + in_generations_.size();
  if (count == 0) return std::nullopt;
  const size_t at = prng.below(count);
  if (at < stale_.size()) return stale_[at];
  const MemberIdentity& found = in_generations_[at - stale_.size()];
  if (found.epoch >= generations_.at(found.group)) return std::nullopt;
  return found;
}

}  // namespace ottla::sim
