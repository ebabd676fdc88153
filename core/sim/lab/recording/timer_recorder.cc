#include "core/sim/lab/recording/timer_recorder.h"

#include <algorithm>

#include "core/sim/lab/recording/group_recorder.h"
#include "core/sim/lab/recording/recording_limits.h"

namespace ottla::sim {

void TimerRecorder::sample() {
  running_.clear();
  for (const LabProducer& producer : lab_.producers()) sample_batches(producer);
  for (const BrokerId node : all_nodes(world_)) sample_quorum(node);
  for (const TopicHistory& history : lab_.histories()) sample_partition(history.partition());
  for (const GroupHistory& group : lab_.groups()) sample_members(group);
  recording_.state()["timers"].erase_all_but(running_);
}

void TimerRecorder::add(const Timer& timer) {
  const Instant now = world_.world().clock().now();
  if (timer.end <= now || timer.end == Instant::never()) return;
  recording_.add_work(2);
  std::string id = timer.kind + (" " + timer.owner.text()) + (timer.detail.empty() ? "" : " " + timer.detail);
  std::erase(id, '"');
  StateObject& fields = recording_.state()["timers"][*running_.insert(id).first];
  const Duration end = world_.now() + (timer.end - now);
  if (!fields.set("end", end)) return;
  fields.set("start", timer.length ? end - *timer.length : world_.now());
  fields.set("kind", timer.kind);
  fields.set("layer", name_of(timer.layer));
  fields.set("owner", timer.owner);
  fields.set("setting", timer.setting);
  fields.set("text", timer.text + ".");
}

bool TimerRecorder::is_silent(BrokerId node, BrokerId listener) const {
  return world_.state(node) == LabWorld::NodeState::paused || !world_.machine(node).has_power() ||
         world_.is_cut(node, listener);
}

bool TimerRecorder::is_working(BrokerId node) const {
  return world_.machine(node).ready() && world_.state(node) != LabWorld::NodeState::paused;
}

Instant TimerRecorder::world_time(BrokerId node, Instant its_time) const {
  return its_time == Instant::never() ? its_time : its_time - world_.machine(node).options().clock_ahead;
}

void TimerRecorder::sample_batches(const LabProducer& producer) {
  using State = Producer::BatchStatus::State;
  for (const Producer::BatchStatus& batch : producer.producer().batches()) {
    recording_.add_work(1);
    const std::string partition = batch.partition.text();
    if (batch.state == State::open) {
      add({.kind = "linger",
           .layer = Layer::batches,
           .owner = producer.name(),
           .detail = partition,
           .setting = "linger.ms",
           .length = batch.waits_until - batch.created,
           .end = batch.waits_until,
           .text = "The batch for " + partition + " waits for more records"});
    } else if (batch.state == State::backing_off) {
      add({.kind = "backoff",
           .layer = Layer::produce,
           .owner = producer.name(),
           .detail = partition,
           .setting = "retry.backoff.ms",
           .end = batch.waits_until,
           .text = producer.name() + " waits before it sends to " + partition + " again"});
    }
  }
}

void TimerRecorder::sample_quorum(BrokerId node) {
  if (!is_working(node)) return;
  const Broker& broker = world_.machine(node).broker();
  const BrokerView view(broker);
  const QuorumView quorum = broker.quorum();
  if (quorum.leader != node) {
    if (quorum.leader == kNoBroker || !quorum.is_voter || !is_silent(quorum.leader, node)) return;
    return add({.kind = "election",
                .layer = Layer::quorum,
                .owner = node,
                .end = world_time(node, view.election_deadline()),
                .text = capitalized(node_text(node)) + " waits to hear from the controller, before it asks for votes"});
  }
  for (const BrokerId other : all_nodes(world_)) {
    // A controller that is cut off from the majority can fence nobody.
    if (other == node || !is_silent(other, node)) continue;
    const auto reaches = [&](BrokerId peer) {
      return is_working(peer) && !is_silent(peer, node) && world_.machine(peer).broker().quorum().is_voter;
    };
    if (std::ranges::count_if(all_nodes(world_), reaches) * 2 <= static_cast<int64_t>(view.voter_count())) return;
    const auto session = view.broker_session(other);
    if (!session) continue;
    add({.kind = "broker session",
         .layer = Layer::replication,
         .owner = other,
         .setting = "broker.session.timeout.ms",
         .length = session->timeout,
         .end = world_time(node, session->end),
         .text =
             "The controller waits for a heartbeat of " + node_text(other) + ", before it counts that node as down"});
    recording_.add_note(KafkaDifference::broker_session);
  }
}

void TimerRecorder::sample_partition(const TopicPartition& partition) {
  recording_.add_work(1);
  const Broker* broker = world_.leader_of(partition);
  const Replica* leader = broker == nullptr ? nullptr : BrokerView(*broker).replica(partition);
  if (leader == nullptr || !leader->ready() || !leader->is_leader() || !is_working(leader->leader())) return;
  const BrokerId node = leader->leader();

  // A follower that the controller cannot hear is fenced sooner, and a leader that it cannot hear changes no ISR.
  const BrokerId controller = broker->quorum().leader;
  for (const BrokerId follower : world_.image()->find_partition(partition.topic, partition.partition)->isr()) {
    if (follower == node || !world_.is_cut(follower, node) || controller == kNoBroker) continue;
    if (is_silent(follower, controller) || is_silent(controller, node)) continue;
    const Instant end = world_time(node, BrokerView(*broker).leaves_isr_at(*leader, follower));
    if (end == Instant::never()) continue;
    add({.kind = "replica lag",
         .layer = Layer::replication,
         .owner = follower,
         .detail = partition.text(),
         .end = end,
         .text = "The leader waits for " + node_text(follower) +
                 " at most this long, before it removes that node from the ISR"});
    recording_.add_note(KafkaDifference::replica_lag);
  }

  const LogSettings& settings = leader->log().settings();
  if (!settings.deletes || settings.retention_ms < 0 || settings.retention_ms > kRecordedTimeMax.ms()) return;
  const auto oldest = leader->log().oldest_segment();
  if (!oldest || oldest->size == 0) return;
  const Duration retention = Duration::from_ms(settings.retention_ms);
  const Timestamp wall_at_start = world_.machine(node).wall_clock().at(Instant());
  add({.kind = "retention",
       .layer = Layer::disk,
       .owner = partition.text(),
       .setting = "retention.ms",
       .length = retention,
       .end = Instant() + (oldest->largest_timestamp - wall_at_start) + retention,
       .text = "The oldest segment of " + partition.text() + " is kept until its newest record is too old"});
}

// A member that has started again may have a second session, which is its old one.
void TimerRecorder::sample_members(const GroupHistory& group) {
  const BrokerId node = coordinator_node(world_);
  if (node == kNoBroker || !is_working(node)) return;
  const auto sessions = BrokerView(world_.machine(node).broker()).member_sessions(group.group());
  for (const auto& member : lab_.members()) {
    if (member->membership().group != group.group()) continue;
    recording_.add_work(1 + sessions.size() / 8);
    std::vector<Instant> ends;
    for (const BrokerView::MemberSession& session : sessions) {
      if (owner_of_client(session.client_id) == member->name()) ends.push_back(session.end);
    }
    const bool is_quiet = member->state() != LabMember::State::running && member->state() != LabMember::State::has_left;
    if (ends.size() < (is_quiet ? 1U : 2U)) continue;
    add({.kind = "member session",
         .layer = Layer::groups,
         .owner = member->name(),
         .setting =
             member->membership().consumer.member.classic ? "session.timeout.ms" : "group.consumer.session.timeout.ms",
         .length = member->session(),
         .end = world_time(node, std::ranges::min(ends)),
         .text = "The coordinator waits for a heartbeat of " + std::string(is_quiet ? "" : "the former process of ") +
                 member->name() + ", before it gives its partitions to others"});
  }
}

}  // namespace ottla::sim
