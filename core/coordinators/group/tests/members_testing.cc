#include "core/coordinators/group/tests/members_testing.h"

#include <algorithm>
#include <map>

#include "core/coordinators/group/classic/embedded_protocol.h"

namespace ottla::group_testing {

ErrorCode Consumer::join() {
  epoch_ = 0;
  owned_.clear();
  return heartbeat(true);
}

ErrorCode Consumer::heartbeat(bool full_request, bool revokes) {
  const auto reply_body =
      fixture_.consumer_heartbeat({.member = id_,
                                   .epoch = epoch_,
                                   .instance = instance_,
                                   .topics = full_request ? std::optional(topics_) : std::nullopt,
                                   .owned = owned_,
                                   .pattern = full_request ? std::optional(pattern_.value_or("")) : std::nullopt});
  const auto response = reply_body->read<wire::ConsumerGroupHeartbeatResponse>();
  const ErrorCode error = error_from_wire(response.error_code);
  message_ = response.error_message.or_empty().view();
  if (error != ErrorCode::none) return error;
  epoch_ = response.member_epoch;
  interval_ms_ = response.heartbeat_interval_ms;
  if (response.assignment) {
    Partitions given;
    for (const auto& topic : response.assignment->topic_partitions) {
      for (const int32_t index : topic.partitions) given.push_back({topic.topic_id, PartitionIndex(index)});
    }
    std::sort(given.begin(), given.end());
    if (revokes) {
      owned_ = given;
    } else {
      wanted_ = given;
    }
  }
  return error;
}

ErrorCode Consumer::leave(int32_t epoch) {
  epoch_ = epoch;
  owned_.clear();
  const auto reply_body =
      fixture_.consumer_heartbeat({.member = id_, .epoch = epoch, .instance = instance_, .topics = {}, .owned = {}});
  return error_from_wire(reply_body->read<wire::ConsumerGroupHeartbeatResponse>().error_code);
}

// --- The classic protocol

JoinParams ClassicConsumer::params() const {
  const std::string name = cooperative_ ? "cooperative-sticky" : "range";
  return {.member = id_,
          .instance = instance_,
          .protocols = {{name, subscription_to(topics_, owned_, *fixture_.context.image)}},
          .session_ms = 45'000};
}

void ClassicConsumer::join() {
  if (!cooperative_) owned_.clear();
  syncing_.reset();
  joining_ = fixture_.join(params());
  if (joining_->has_response()) joined();
}

void ClassicConsumer::step() {
  if (joining_ != nullptr) {
    if (joining_->has_response()) joined();
  } else if (syncing_ != nullptr) {
    if (syncing_->has_response()) synced();
  } else {
    switch (fixture_.heartbeat(as_member())) {
      case ErrorCode::none: break;
      case ErrorCode::rebalance_in_progress: join(); break;
      default: lost();
    }
  }
}

void ClassicConsumer::joined() {
  const ExchangePtr joining = std::exchange(joining_, nullptr);
  if (joining->refused) return join();  // the coordinator has moved
  const auto response = joining->read<wire::JoinGroupResponse>();
  switch (error_from_wire(response.error_code)) {
    case ErrorCode::none: break;
    case ErrorCode::member_id_required: id_ = response.member_id.view(); return join();
    case ErrorCode::rebalance_in_progress: return join();
    default: return lost();
  }
  id_ = response.member_id.view();
  generation_ = response.generation_id;
  const bool is_leader = response.leader.view() == id_;
  syncing_ =
      fixture_.sync(as_member(), is_leader ? assign(response) : std::vector<std::pair<std::string, std::string>>());
  if (syncing_->has_response()) synced();
}

void ClassicConsumer::synced() {
  const ExchangePtr syncing = std::exchange(syncing_, nullptr);
  if (syncing->refused) return join();
  const auto response = syncing->read<wire::SyncGroupResponse>();
  const ErrorCode error = error_from_wire(response.error_code);
  if (error == ErrorCode::rebalance_in_progress) return join();
  if (error != ErrorCode::none) return lost();
  const auto given = read_assignment(response.assignment.view().text(), *fixture_.context.image);
  ASSERT_TRUE(given.has_value());
  const bool revoked = !std::includes(given->begin(), given->end(), owned_.begin(), owned_.end());
  owned_ = *given;
  if (cooperative_ && revoked) join();  // so that others get the partitions
}

// The group does not know the member any more, so it rejoins as a new one.
void ClassicConsumer::lost() {
  id_.clear();
  generation_ = -1;
  owned_.clear();
  join();
}

void ClassicConsumer::leave() {
  fixture_.leave("g", {{id_, instance_}});
  owned_.clear();
  id_.clear();
  generation_ = -1;
  joining_.reset();
  syncing_.reset();
}

std::vector<std::pair<std::string, std::string>> ClassicConsumer::assign(const wire::JoinGroupResponse& joined) const {
  std::map<std::string, Partitions> assigned;
  std::set<AssignedPartition> taken;
  std::set<std::string> topics;
  for (const auto& member : joined.members) {
    const auto received = read_subscription(member.metadata.view().text(), *fixture_.context.image);
    Partitions& of_member = assigned[std::string(member.member_id.view())];
    if (!received) continue;
    topics.insert(received->topics.begin(), received->topics.end());
    of_member = received->owned;
    taken.insert(of_member.begin(), of_member.end());
  }
  size_t partition_count = 0;
  for (const std::string& name : topics) {
    partition_count += fixture_.context.image->find_topic(name)->partitions.size();
  }
  // What a member has to revoke stays unassigned until it has rejoined.
  const size_t most = (partition_count + assigned.size() - 1) / assigned.size();
  for (auto& [id, of_member] : assigned) of_member.resize(std::min(of_member.size(), most));
  for (const std::string& name : topics) {
    const TopicImage* topic = fixture_.context.image->find_topic(name);
    for (size_t i = 0; i < topic->partitions.size(); ++i) {
      const AssignedPartition partition{topic->id, PartitionIndex(static_cast<int32_t>(i))};
      if (taken.contains(partition)) continue;
      const auto least = std::min_element(assigned.begin(), assigned.end(), [](const auto& a, const auto& b) {
        return a.second.size() < b.second.size();
      });
      least->second.push_back(partition);
    }
  }
  std::vector<std::pair<std::string, std::string>> assignments;
  for (auto& [id, of_member] : assigned) {
    std::sort(of_member.begin(), of_member.end());
    assignments.emplace_back(id, write_assignment(of_member, 1, *fixture_.context.image));
  }
  return assignments;
}

}  // namespace ottla::group_testing
