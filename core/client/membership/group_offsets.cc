#include "core/client/membership/group_offsets.h"

#include <algorithm>
#include <utility>

#include "core/client/partitions_by_topic.h"
#include "core/protocol/wire/messages/08_offset_commit.h"
#include "core/protocol/wire/messages/09_offset_fetch.h"

namespace ottla {
namespace {

constexpr wire::Version kTopicNamesMaxVersion = 9;  // the last version that names topics instead of their ids

// Whether the commit had a stale epoch or generation. The member soon gets the current one, and retries with it.
bool is_stale_epoch_error(ErrorCode error) {
  return error == ErrorCode::stale_member_epoch || error == ErrorCode::illegal_generation ||
         error == ErrorCode::rebalance_in_progress;
}

}  // namespace

void GroupOffsets::tick() {
  std::vector<Retry> due;
  const auto is_due = [&](const Retry& retry) { return retry.at <= coordinator_.now(); };
  std::ranges::copy_if(retries_, std::back_inserter(due), is_due);
  std::erase_if(retries_, is_due);
  for (const Retry& retry : due) retry.run();
}

Instant GroupOffsets::next_deadline() const {
  Instant next = Instant::never();
  for (const Retry& retry : retries_) next = std::min(next, retry.at);
  return next;
}

bool GroupOffsets::retry_later(Instant deadline, std::function<void()> again) {
  const Instant at = coordinator_.now() + coordinator_.retry_backoff();
  if (at >= deadline) return false;
  retries_.push_back({at, std::move(again)});
  return true;
}

void GroupOffsets::commit(const MemberOffsets& offsets, Duration timeout, const std::function<void(ErrorCode)>& done) {
  using Commit = wire::OffsetCommitRequest;
  if (offsets.empty()) return done(ErrorCode::none);
  const Instant deadline = coordinator_.now() + timeout;
  const uint64_t lost = membership_.times_lost;
  coordinator_.send<Commit, wire::OffsetCommitResponse>(
      [this, offsets, lost, epoch = membership_.epoch](Commit& request, wire::Arena& arena) {
        request.group_id = std::string_view(coordinator_.options.group);
        request.member_id = std::string_view(membership_.id);
        // If the member was fenced meanwhile, the old epoch makes the coordinator reject the commit.
        request.generation_id_or_member_epoch = lost == membership_.times_lost ? membership_.epoch : epoch;
        if (coordinator_.options.instance) request.group_instance_id = std::string_view(*coordinator_.options.instance);
        request.topics = topics_to_commit<Commit::Topic, Commit::Partition>(offsets, arena);
      },
      [this, offsets, deadline, done, lost](ErrorCode error, const wire::OffsetCommitResponse& response) {
        for (const auto& topic : response.topics) {
          for (const auto& partition : topic.partitions) {
            if (error == ErrorCode::none) error = error_from_wire(partition.error_code);
          }
        }
        if (error == ErrorCode::none) return done(error);
        const auto again = [this, offsets, deadline, done, lost] {
          MemberOffsets still = offsets;
          if (lost != membership_.times_lost) return done(ErrorCode::unknown_member_id);
          // Other members may have committed later offsets in revoked partitions.
          std::erase_if(still, [this](const auto& entry) { return !membership_.owned.contains(entry.first); });
          if (still.empty()) return done(ErrorCode::unknown_member_id);
          commit(still, deadline - coordinator_.now(), done);
        };
        const bool may_succeed = is_stale_epoch_error(error) || coordinator_.should_retry(error);
        if (!may_succeed || !retry_later(deadline, again)) done(error);
      },
      kTopicNamesMaxVersion);
}

void GroupOffsets::fetch(const MemberPartitions& partitions, Duration timeout,
                         const std::function<void(ErrorCode, const MemberOffsets&)>& done) {
  using Fetch = wire::OffsetFetchRequest;
  if (partitions.empty()) return done(ErrorCode::none, {});
  const Instant deadline = coordinator_.now() + timeout;
  coordinator_.send<Fetch, wire::OffsetFetchResponse>(
      [this, partitions](Fetch& request, wire::Arena& arena) {
        const auto topics = arena.array<Fetch::Topic>(partitions.size());
        size_t count = 0;
        for_each_topic(partitions, [&](const std::string& name, auto first, auto end) {
          topics[count].name = arena.copy(name);
          topics[count++].partition_indexes = partition_numbers(first, end, arena);
        });
        const auto groups = arena.array<Fetch::Group>(1);
        groups[0].group_id = std::string_view(coordinator_.options.group);
        groups[0].topics = topics.first(count);
        request.groups = groups;
        request.require_stable = true;  // an open transaction may still commit offsets
      },
      [this, partitions, deadline, done](ErrorCode error, const wire::OffsetFetchResponse& response) {
        MemberOffsets found;
        for (const auto& group : response.groups) {
          if (error == ErrorCode::none) error = error_from_wire(group.error_code);
          for (const auto& topic : group.topics) {
            for (const auto& partition : topic.partitions) {
              if (error == ErrorCode::none) error = error_from_wire(partition.error_code);
              if (partition.committed_offset < 0) continue;
              found[{std::string(topic.name.view()), PartitionIndex(partition.partition_index)}] = {
                  Offset(partition.committed_offset), LeaderEpoch(partition.committed_leader_epoch)};
            }
          }
        }
        const auto again = [this, partitions, deadline, done] {
          fetch(partitions, deadline - coordinator_.now(), done);
        };
        if (error == ErrorCode::none || !coordinator_.should_retry(error) || !retry_later(deadline, again)) {
          done(error, found);
        }
      },
      kTopicNamesMaxVersion);
}

}  // namespace ottla
