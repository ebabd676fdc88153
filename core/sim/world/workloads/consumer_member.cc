#include "core/sim/world/workloads/consumer_member.h"

namespace ottla::sim {

namespace {

using HeartbeatRequest = wire::ConsumerGroupHeartbeatRequest;
using HeartbeatResponse = wire::ConsumerGroupHeartbeatResponse;

constexpr int32_t kLeaveEpoch = -1;
constexpr int32_t kStaticLeaveEpoch = -2;  // a static member that will come back

}  // namespace

void ConsumerMember::begin() {
  id_ = "m" + std::to_string(number_) + "." + std::to_string(process_count());
  join();
}

void ConsumerMember::join() {
  if (options_.mixed) groups_.may_reuse_epochs(options_.group, id_);
  epoch_ = 0;
  send_full_request_ = true;
  assignment_.clear();
  next_ = now();
}

void ConsumerMember::send_next_request() {
  reconcile();
  if (!in_flight_ && now() >= next_) send_heartbeat();
}

void ConsumerMember::send_heartbeat() {
  const bool whole = std::exchange(send_full_request_, false);
  const bool reports_owned = std::exchange(changed_, false) || whole;
  send_request<HeartbeatRequest, HeartbeatResponse>(
      in_flight_,
      [this, whole, reports_owned, has = owned()](HeartbeatRequest& request, wire::Arena& arena) {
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
        if (!reports_owned) return;
        const auto topics = arena.array<HeartbeatRequest::TopicPartitions>(has.size());
        size_t count = 0;
        for (const TopicPartition& partition : has) {
          topics[count].topic_id = client_.client().metadata().find(partition.topic)->id;
          topics[count++].partitions = arena.single(partition.partition.value());
        }
        request.topic_partitions = topics;
      },
      [this](ErrorCode error, const HeartbeatResponse& response, Instant sent) {
        on_heartbeat_response(error, response, sent);
      });
}

void ConsumerMember::on_heartbeat_response(ErrorCode error, const HeartbeatResponse& response, Instant sent) {
  if (error == ErrorCode::none) error = error_from_wire(response.error_code);
  if (should_retry(error)) {
    send_full_request_ = true;
    next_ = now() + Duration::from_ms(50);
    return;
  }
  switch (error) {
    case ErrorCode::none: break;
    case ErrorCode::group_id_not_found:  // the group has changed to the classic protocol without this member
    case ErrorCode::unknown_member_id:
    case ErrorCode::fenced_member_epoch:
      // A fenced member still has its partitions at the coordinator, until it has rejoined.
      if (epoch_ > 0 && error != ErrorCode::fenced_member_epoch) groups_.mark_stale(identity());
      lose_partitions();
      // The group's epochs may begin anew. With the same id, a zombie's commit that is still on its way would count.
      if (error == ErrorCode::group_id_not_found) id_ += "+";
      return join();
    case ErrorCode::unreleased_instance_id:  // the coordinator still counts its last incarnation as a member
      send_full_request_ = true;
      next_ = now() + Duration::from_ms(100);
      return;
    default: return on_fatal_error("heartbeat", error);
  }
  extend_session(wire::ConsumerGroupHeartbeatRequest::kApi.key, sent);
  const MemberIdentity before = identity();
  PartitionSet kept = owned();
  epoch_ = response.member_epoch;
  next_ = now() + Duration::from_ms(response.heartbeat_interval_ms);
  if (response.assignment) apply_assignment(*response.assignment);
  if (epoch_ == before.epoch) return;
  groups_.mark_current(identity());
  kept.insert(assignment_.begin(), assignment_.end());
  const bool knows_assignment = !send_full_request_;
  if (before.epoch > 0 && knows_assignment) groups_.mark_stale(before, std::move(kept));
}

void ConsumerMember::apply_assignment(const HeartbeatResponse::Assignment& assignment) {
  PartitionSet wanted;
  for (const auto& topic : assignment.topic_partitions) {
    const std::string* name = client_.client().metadata().name_of(topic.topic_id);
    if (name == nullptr) {  // its latest metadata came from a node that is behind
      client_.client().metadata().refresh();
      send_full_request_ = true;  // so that the coordinator repeats the assignment
      next_ = now() + Duration::from_ms(100);
      return;
    }
    for (const int32_t index : topic.partitions) wanted.insert({*name, PartitionIndex(index)});
  }
  assignment_ = std::move(wanted);
  reconcile();
}

// Revokes partitions that are no longer assigned to it, takes the new ones, and reports that at once.
void ConsumerMember::reconcile() {
  if (owned() == assignment_ || !take_assignment(assignment_)) return;
  changed_ = true;
  next_ = now();
}

void ConsumerMember::leave_group() {
  if (epoch_ == 0) return;
  const int32_t leaves = options_.instance && prng_.chance(2, 3) ? kStaticLeaveEpoch : kLeaveEpoch;
  lose_partitions();
  send_request<HeartbeatRequest, HeartbeatResponse>(
      in_flight_,
      [leaves, as = identity()](HeartbeatRequest& request, wire::Arena& arena) {
        request.group_id = arena.copy(as.group);
        request.member_id = arena.copy(as.member);
        if (as.instance) request.instance_id = arena.copy(*as.instance);
        request.member_epoch = leaves;
      },
      [](ErrorCode, const HeartbeatResponse&, Instant) {});
}

}  // namespace ottla::sim
