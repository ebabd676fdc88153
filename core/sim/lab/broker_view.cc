#include "core/sim/lab/broker_view.h"

#include "core/broker/broker_parts.h"
#include "core/broker/control/control_module.h"
#include "core/broker/groups/group_module.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/transactions/transaction_module.h"
#include "core/replication/replica/durability_policy.h"

namespace ottla::sim {

namespace {

// Brokers have no API for inspection, so that nobody else comes to depend on their parts. An explicit
// instantiation may name private members, and keeps that access within this file.
#define OTTLA_EXPOSE(function, Class, member)                              \
  template <auto kMember>                                                  \
  struct Access_##function {                                               \
    friend auto& function(const Class& object) { return object.*kMember; } \
  };                                                                       \
  template struct Access_##function<&Class::member>;                       \
  auto& function(const Class& object)

OTTLA_EXPOSE(parts_pointer_of, Broker, parts_);
OTTLA_EXPOSE(context_of, Quorum, context_);
OTTLA_EXPOSE(sessions_of, ControllerRuntime, sessions_);
OTTLA_EXPOSE(session_map_of, BrokerSessions, sessions_);
OTTLA_EXPOSE(last_tick_of, BrokerSessions, last_tick_);
OTTLA_EXPOSE(timeout_of, BrokerSessions, timeout_);
OTTLA_EXPOSE(consumer_groups_of, GroupCoordinator, consumers_);
OTTLA_EXPOSE(member_sessions_of, ConsumerGroups, sessions_);
OTTLA_EXPOSE(member_session_map_of, MemberSessions, sessions_);
OTTLA_EXPOSE(followers_of, PartitionLeader, followers_);
OTTLA_EXPOSE(known_by, PartitionLeader, known_);
#undef OTTLA_EXPOSE

auto& parts_of(const Broker& broker) { return *parts_pointer_of(broker); }

}  // namespace

const Replica* BrokerView::replica(const TopicPartition& partition) const {
  const TopicImage* topic = broker_.ready() ? broker_.image()->find_topic(partition.topic) : nullptr;
  if (topic == nullptr) return nullptr;
  auto& replicas = parts_of(broker_).partitions->replicas;
  const Log* log = replicas.logs().find(*topic, partition.partition);
  return log == nullptr ? nullptr : replicas.find(log->number());
}

std::string BrokerView::full_disk_of(const Replica& leader) const {
  return parts_of(broker_).partitions->replicas.full_disk_of(leader);
}

const GroupCoordinator* BrokerView::groups() const {
  if (!broker_.ready()) return nullptr;
  for (const auto& shard : parts_of(broker_).groups->coordinators.all()) {
    if (shard.coordinator != nullptr) return shard.coordinator;
  }
  return nullptr;
}

const TransactionCoordinator* BrokerView::transactions() const {
  if (!broker_.ready()) return nullptr;
  for (const auto& shard : parts_of(broker_).transactions->coordinators->all()) {
    if (shard.coordinator != nullptr) return shard.coordinator;
  }
  return nullptr;
}

std::vector<std::pair<BrokerId, KnownReplica>> known_replicas(BrokerId node, const Replica& leader) {
  const PartitionLeader::LocalState local = leader.local_state();
  const PartitionLeader* role = leader.as_leader();
  std::vector<std::pair<BrokerId, KnownReplica>> all{{node, {.ends = local.ends, .in_sync = leader.is_in_isr()}}};
  if (role == nullptr) return all;
  role->for_each_lag(local,
                     [&](BrokerId follower, const auto&) { all.emplace_back(follower, known_by(*role)[all.size()]); });
  return all;
}

// The sessions have a clock of their own, which stands still while the node is paused.
std::optional<BrokerView::BrokerSession> BrokerView::broker_session(BrokerId node) const {
  const auto& controller = parts_of(broker_).control->controller;
  if (!controller.is_active()) return std::nullopt;
  const BrokerSessions& sessions = sessions_of(controller);
  const auto found = session_map_of(sessions).find(node);
  if (found == session_map_of(sessions).end()) return std::nullopt;
  return BrokerSession{last_tick_of(sessions) + (found->second.end - sessions.clock()), timeout_of(sessions)};
}

std::vector<BrokerView::MemberSession> BrokerView::member_sessions(const std::string& group) const {
  std::vector<MemberSession> found;
  const GroupCoordinator* coordinator = groups();
  if (coordinator == nullptr) return found;
  const auto& sessions = member_session_map_of(member_sessions_of(consumer_groups_of(*coordinator)));
  for_each_member(coordinator->hard_state().consumers.members, group,
                  [&](const std::string& id, const ConsumerMember& member) {
                    const auto session = sessions.find(MemberKeyView(group, id));
                    if (session != sessions.end()) found.push_back({member.client_id, session->second.expires});
                  });
  if (const ClassicGroup* classic = coordinator->classic_group(group)) {
    for (const auto& [id, member] : classic->members) found.push_back({member.client_id, member.expires});
  }
  return found;
}

Instant BrokerView::election_deadline() const {
  return context_of(parts_of(broker_).control->quorum).election_timer.deadline();
}

Instant BrokerView::leaves_isr_at(const Replica& leader, BrokerId follower) const {
  if (leader.as_leader() == nullptr) return Instant::never();
  for (const auto& known : followers_of(*leader.as_leader())) {
    if (known.id == follower) return known.lag.leaves_at(IsrTimeouts::of(*parts_of(broker_).settings));
  }
  return Instant::never();
}

BrokerId BrokerView::vote() const {
  const raft::ElectionState& election = context_of(parts_of(broker_).control->quorum).election;
  return election.vote().epoch == election.epoch() ? election.vote().candidate.id : kNoBroker;
}

size_t BrokerView::voter_count() const { return parts_of(broker_).control->quorum.voters().count(); }

int32_t BrokerView::min_isr(const TopicImage& topic) const {
  return min_isr_of(parts_of(broker_).topic_settings(topic));
}

}  // namespace ottla::sim
