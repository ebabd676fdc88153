#include "core/sim/world/workloads/consumer_member.h"

#include <algorithm>

namespace ottla::sim {

namespace {

using Asked = wire::ConsumerGroupHeartbeatRequest;
using Told = wire::ConsumerGroupHeartbeatResponse;

constexpr int32_t kLeaves = -1;
constexpr int32_t kLeavesForAWhile = -2;  // a static member that will come back

}  // namespace

void ConsumerMember::begin() {
  id_ = "m" + std::to_string(number_) + "." + std::to_string(process_count());
  join();
}

void ConsumerMember::join() {
  if (options_.mixed) groups_.may_begin_anew(options_.group, id_);
  epoch_ = 0;
  whole_ = true;
  wanted_.clear();
  next_ = now();
}

void ConsumerMember::speak() {
  obey();
  if (!talking_ && now() >= next_) beat();
}

void ConsumerMember::beat() {
  const bool whole = std::exchange(whole_, false);
  const bool says_what_it_has = std::exchange(changed_, false) || whole;
  ask<Asked, Told>(
      talking_,
      [this, whole, says_what_it_has, has = owned()](Asked& request, wire::Arena& arena) {
        request.group_id = arena.copy(options_.group);
        request.member_id = arena.copy(id_);
        request.member_epoch = epoch_;
        if (options_.instance) request.instance_id = arena.copy(*options_.instance);
        if (whole) {
          const auto names = arena.array<wire::String>(options_.topics.size());
          for (size_t i = 0; i < names.size(); ++i) names[i] = arena.copy(options_.topics[i]);
          request.subscribed_topic_names = names;
          request.rebalance_timeout_ms = static_cast<int32_t>(options_.rebalance.ms());
        }
        if (!says_what_it_has) return;
        const auto topics = arena.array<Asked::TopicPartitions>(has.size());
        size_t count = 0;
        for (const TopicPartition& partition : has) {
          const auto index = arena.array<int32_t>(1);
          index[0] = partition.partition.value();
          topics[count].topic_id = client_.client().metadata().find(partition.topic)->id;
          topics[count++].partitions = index;
        }
        request.topic_partitions = topics;
      },
      [this](ErrorCode error, const Told& told, Instant sent) { hear(error, told, sent); });
}

void ConsumerMember::hear(ErrorCode error, const Told& told, Instant sent) {
  if (error == ErrorCode::none) error = error_from_wire(told.error_code);
  if (is_worth_a_retry(error)) {
    whole_ = true;
    next_ = now() + Duration::from_ms(50);
    return;
  }
  switch (error) {
    case ErrorCode::none: break;
    case ErrorCode::group_id_not_found:  // the group has changed to the classic protocol without this member
    case ErrorCode::unknown_member_id:
    case ErrorCode::fenced_member_epoch:
      if (epoch_ > 0) groups_.is_over(credentials());
      lose_everything();
      return join();
    case ErrorCode::unreleased_instance_id:  // the coordinator still takes its last process for alive
      whole_ = true;
      next_ = now() + Duration::from_ms(100);
      return;
    default: return refused("heartbeat", error);
  }
  groups_.is_member_until(options_.group, holder(), sent + options_.session);
  if (told.member_epoch != epoch_) {
    if (epoch_ > 0) groups_.is_over(credentials());
    epoch_ = told.member_epoch;
    groups_.is_in_epoch(credentials());
  }
  next_ = now() + Duration::from_ms(told.heartbeat_interval_ms);
  if (told.assignment) take_assignment(*told.assignment);
}

void ConsumerMember::take_assignment(const Told::Assignment& told) {
  PartitionSet wanted;
  for (const auto& topic : told.topic_partitions) {
    const std::string* name = client_.client().metadata().name_of(topic.topic_id);
    if (name == nullptr) {  // its latest metadata came from a node that is behind
      client_.client().metadata().refresh();
      whole_ = true;  // so that the coordinator repeats the assignment
      next_ = now() + Duration::from_ms(100);
      return;
    }
    for (const int32_t index : topic.partitions) wanted.insert({*name, PartitionIndex(index)});
  }
  wanted_ = std::move(wanted);
  obey();
}

// Gives up partitions that are no longer assigned to it, takes the new ones, and reports that at once.
void ConsumerMember::obey() {
  const PartitionSet has = owned();
  if (has == wanted_) return;
  PartitionSet lost;
  std::set_difference(has.begin(), has.end(), wanted_.begin(), wanted_.end(), std::inserter(lost, lost.end()));
  if (!give_up(lost)) return;
  for (const TopicPartition& partition : wanted_) {
    if (!has.contains(partition)) take(partition);
  }
  changed_ = true;
  next_ = now();
}

void ConsumerMember::say_goodbye() {
  if (epoch_ == 0) return;
  const int32_t leaves = options_.instance && prng_.chance(2, 3) ? kLeavesForAWhile : kLeaves;
  lose_everything();
  ask<Asked, Told>(
      talking_,
      [leaves, as = credentials()](Asked& request, wire::Arena& arena) {
        request.group_id = arena.copy(as.group);
        request.member_id = arena.copy(as.member);
        if (as.instance) request.instance_id = arena.copy(*as.instance);
        request.member_epoch = leaves;
      },
      [](ErrorCode, const Told&, Instant) {});
}

}  // namespace ottla::sim
