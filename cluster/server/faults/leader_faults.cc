// Faults of leaders and followers: moves, unclean elections, and slow replication.
#include <algorithm>
#include <optional>
#include <vector>

#include "cluster/clients/admin/groups.h"
#include "cluster/clients/admin/transactions.h"
#include "cluster/server/faults/node_faults.h"
#include "core/broker/partitions/coordinator_shards.h"
#include "core/foundation/model/topic_name.h"
#include "core/foundation/os/posix_clock.h"
#include "core/replication/replica/replica.h"

namespace ottla::faults {
namespace {

// An election waits so long for a replica to load or to join the ISR, because its node may just have started.
constexpr Duration kIsrWait = Duration::from_s(5);

// A partition as the controller knows it, with its replicas on the nodes. It is valid for one step on the loop.
class ReplicaSurvey {
 public:
  ReplicaSurvey(const Context& context, const LocalNodes& nodes, const Node& controller, const TopicPartition& name)
      : context_(context),
        nodes_(nodes),
        name_(name),
        controller_(controller.broker().quorum().leader),
        image_(controller.broker().image()),
        topic_(image_->find_topic(name.topic)) {
    if (topic_ == nullptr)
      throw Error(ErrorCode::unknown_topic_or_partition, "there is no topic \"" + name.topic + "\"");
    if (topic_->find(name.partition) != nullptr) return;
    throw Error(ErrorCode::unknown_topic_or_partition, "there is no partition " + name.text() + "; the topic has " +
                                                           admin::count_text(topic_->partitions.size(), "partition"));
  }

  [[nodiscard]] const TopicId& topic_id() const { return topic_->id; }
  [[nodiscard]] const PartitionImage& partition() const { return *topic_->find(name_.partition); }
  [[nodiscard]] bool is_in_sync(BrokerId id) const { return std::ranges::count(partition().isr(), id) > 0; }

  // The replicas that could lead: `wanted`, or else the live followers. Throws an Error if there is none.
  [[nodiscard]] std::vector<BrokerId> candidates(BrokerId wanted) const {
    std::vector<BrokerId> found;
    std::set<int32_t> all;
    for (const BrokerId id : partition().replicas()) {
      all.insert(id.value());
      const bool fits = wanted == kNoBroker ? id != partition().leader : id == wanted;
      if (fits && live_broker(id) != nullptr) found.push_back(id);
    }
    if (!found.empty()) return found;
    if (wanted != kNoBroker && !partition().has_replica(wanted))
      Arguments::refuse("to", "a node with a replica; " + name_.text() + " is on " + admin::nodes_text(all));
    const std::string why = wanted != kNoBroker ? node_name(wanted.value()) + " is killed, paused or cut off"
                            : all.size() > 1    ? "its followers are killed, paused or cut off"
                                                : "it has only one replica. Use several nodes and replicas";
    throw Error(ErrorCode::invalid_state, name_.text() + " cannot get a different leader, because " + why);
  }

  // Nothing if its node is killed, or its log is not loaded.
  [[nodiscard]] std::optional<Offset> log_end(BrokerId id) const {
    const Node* node = id == kNoBroker ? nullptr : nodes_.node(context_.number_of(id.value()));
    const Replica* replica = node == nullptr ? nullptr : node->broker().replica(*topic_, name_.partition);
    return replica != nullptr && replica->ready() ? std::optional(replica->log_end()) : std::nullopt;
  }

  [[nodiscard]] bool is_known_everywhere() const {
    for (size_t number = 1; number <= nodes_.count(); ++number) {
      const Broker* broker = live_broker(context_.id_of(number));
      if (broker == nullptr) continue;
      const PartitionImage* known = broker->image()->find_partition(topic_->id, name_.partition);
      if (known == nullptr || known->leader_epoch < partition().leader_epoch) return false;
    }
    return true;
  }

 private:
  [[nodiscard]] const Broker* live_broker(BrokerId id) const {
    const Node* node = nodes_.node(context_.number_of(id.value()));
    return node == nullptr || node->paused() || nodes_.network().is_cut(id, controller_) ? nullptr : &node->broker();
  }

  const Context& context_;
  const LocalNodes& nodes_;
  const TopicPartition& name_;
  const BrokerId controller_;
  const ImagePtr image_;
  const TopicImage* const topic_;
};

struct LeaderChange {
  TopicPartition name;
  bool is_unclean = false;
  BrokerId from = kNoBroker;
  BrokerId to = kNoBroker;
  std::optional<int64_t> lost{};  // offsets; unknown if the leader does not run
};

// The last replica has not led for the longest time, so repeated moves visit all nodes. False: none is in sync yet.
bool choose_in_sync(const ReplicaSurvey& survey, LeaderChange& change, Instant give_up_at) {
  std::vector<BrokerId> found = survey.candidates(change.to);
  const BrokerId last = found.back();
  std::erase_if(found, [&](BrokerId id) { return !survey.is_in_sync(id); });
  if (!found.empty()) change.to = found.back();
  if (!found.empty() || monotonic_now() < give_up_at) return !found.empty();
  throw Error(ErrorCode::invalid_state, node_name(last.value()) + " is not in the ISR of " + change.name.text() +
                                            ", so only an unclean election can make it the leader");
}

// Chooses the shortest log. False: a log is still loading.
bool choose_behind(const ReplicaSurvey& survey, LeaderChange& change, Instant give_up_at) {
  std::vector<BrokerId> found = survey.candidates(change.to);
  if (monotonic_now() >= give_up_at) std::erase_if(found, [&](BrokerId id) { return !survey.log_end(id); });
  if (found.empty()) return false;
  const BrokerId shortest = std::ranges::min(found, {}, [&](BrokerId id) { return survey.log_end(id); });
  const std::optional<Offset> end = survey.log_end(shortest);
  if (!end) return false;
  if (const auto leader_end = survey.log_end(change.from)) change.lost = leader_end->value() - end->value();
  if (change.lost ? *change.lost <= 0 : survey.is_in_sync(shortest)) {
    throw Error(
        ErrorCode::invalid_state,
        (change.to == kNoBroker ? "no replica is" : node_name(shortest.value()) + " is not") +
            " behind the leader of " + change.name.text() +
            ", so nothing would be lost. First slow down a follower with a one-minute delay, then write records");
  }
  change.to = shortest;
  return true;
}

void elect_and_wait(const Context& context, LeaderChange& change) {
  const Instant give_up_at = monotonic_now() + kIsrWait;
  bool is_chosen = false;
  context.wait([&](LocalNodes& nodes) -> std::string {
    Node* controller = find_controller(context, nodes);
    if (controller == nullptr) return "the cluster has no controller";
    const ReplicaSurvey survey(context, nodes, *controller, change.name);
    const PartitionImage& partition = survey.partition();
    if (is_chosen && partition.leader == change.to && partition.replicas().front() == change.to)
      return survey.is_known_everywhere() ? "" : "not all nodes know the new leader";
    if (!is_chosen) change.from = partition.leader;
    // A clean choice is checked again, because the replica may leave the ISR before the controller elects it.
    if (!(change.is_unclean ? is_chosen || choose_behind(survey, change, give_up_at)
                            : choose_in_sync(survey, change, give_up_at)))
      return "no replica of " + change.name.text() + " is ready to lead";
    is_chosen = true;
    controller->change([&](Broker& broker) {
      broker.force_leader({survey.topic_id(), change.name.partition, change.to, change.is_unclean});
    });
    return "the controller has not elected " + node_name(change.to.value());
  });
}

// `role` is "the leader of orders-0".
std::string change_leader(Context& context, const Arguments& given, LeaderChange change, const std::string& role) {
  if (const size_t to = context.node(given, "to"); to != 0) change.to = context.id_of(to);
  elect_and_wait(context, change);
  context.registry().note(node_name(change.to.value()) + " has become " + role +
                          (change.is_unclean ? " in an unclean election" : "") +
                          (change.lost ? " that lost " + admin::count_text(*change.lost, "record") : ""));
  return to_json(Fields{{"from", admin::null_if(change.from == kNoBroker, change.from)},
                        {"to", change.to},
                        {"lost", admin::omit_if(!change.is_unclean, change.lost)}});
}

TopicPartition given_partition(const Arguments& given) {
  return {given.text("topic"), PartitionIndex(given.number<int32_t>("partition").value_or(0))};
}

std::string run_move_leader(Context& context, const Arguments& given) {
  const TopicPartition name = given_partition(given);
  return change_leader(context, given, {.name = name}, "the leader of " + name.text());
}

std::string run_unclean_election(Context& context, const Arguments& given) {
  const TopicPartition name = given_partition(given);
  if (is_internal_topic(name.topic))
    Arguments::refuse("topic", "an application's topic, not the internal " + name.topic);
  return change_leader(context, given, {.name = name, .is_unclean = true}, "the leader of " + name.text());
}

std::string run_move_coordinator(Context& context, const Arguments& given) {
  const bool is_group = given.find("group") != nullptr;
  if (is_group == (given.find("transactionalId") != nullptr))
    throw Error(ErrorCode::invalid_argument, "needs either a group or a transactional id");
  const std::string key = given.text(is_group ? "group" : "transactionalId");
  // Every name has a coordinator, so a mistyped one would go unnoticed.
  if (is_group) {
    context.admin([key](admin::Admin client) { return admin::fetch_existing_members(client, key); });
  } else {
    context.admin([key](admin::Admin client) { return admin::fetch_transaction(client, key); });
  }
  const std::string topic(is_group ? kOffsetsTopic : kTransactionStateTopic);
  const size_t count =
      context.admin([topic](admin::Admin client) { return admin::fetch_metadata(client, {topic}); }).partitions.size();
  return change_leader(context, given, {.name = {topic, coordinating_partition(key, count)}},
                       (is_group ? "the coordinator of group " : "the coordinator of transactional id ") + key);
}

std::string run_slow_follower(Context& context, const Arguments& given) {
  const size_t number = context.node(given);
  const auto delay = Duration::from_ms(static_cast<int64_t>(given.count("delayMs", 0, 1, INT32_MAX)));
  if (context.node_count() == 1)
    throw Error(ErrorCode::invalid_state, "a single-node cluster has no followers. Use several nodes");
  const BrokerId id = context.id_of(number);
  const auto undo = [id, delay](Context& healing) {
    healing.on_loop([&](LocalNodes& nodes) { nodes.network().remove_replication_delay(id, delay); });
  };
  return context.on_loop([&](LocalNodes& nodes) {
    const Fault fault = context.registry().add(
        {.description = node_name(number) + " follows with a delay of " + std::to_string(delay.ms()) + " ms",
         .undo = undo});
    nodes.network().add_replication_delay(id, delay);
    return to_json(fault);
  });
}

std::string run_leader(Context& context, const Arguments& given) {
  const TopicPartition name = given_partition(given);
  BrokerId leader = kNoBroker;
  context.wait([&](LocalNodes& nodes) -> std::string {
    const Node* controller = find_controller(context, nodes);
    if (controller == nullptr) return "there is no controller";
    leader = ReplicaSurvey(context, nodes, *controller, name).partition().leader;
    const bool runs = leader != kNoBroker && nodes.node(context.number_of(leader.value())) != nullptr;
    return runs ? "" : name.text() + " has no leader";
  });
  return to_json(admin::Fields{{"node", leader}});
}

}  // namespace

Subject leader_faults() {
  const Parameter topic{"topic", Parameter::text, "The topic.", Parameter::required};
  const Parameter partition{"partition", Parameter::number, "The partition. Defaults to 0.", Parameter::positional};
  const Parameter to{"to", Parameter::number, "The node that takes over. Defaults to any that can."};
  return {{
      {"leader",
       "Shows the leader of a partition, waiting for an election if needed.",
       run_leader,
       {topic, partition},
       false},
      {"move_leader",
       "Makes another in-sync replica the leader of a partition.",
       run_move_leader,
       {topic, partition, to}},
      {"move_coordinator",
       "Moves the coordinator of a group or a transactional id to another node.",
       run_move_coordinator,
       {{"group", Parameter::text, "The group."}, {"transactionalId", Parameter::text, "The transactional id."}, to}},
      {"slow_follower",
       "Delays the records that a node replicates.",
       run_slow_follower,
       {{"node", Parameter::number, "The node.", Parameter::required},
        {"delayMs", Parameter::duration, "How late each record arrives.", Parameter::required}}},
      {"unclean_election",
       "Elects a replica that is behind. The records that it lacks are lost.",
       run_unclean_election,
       {topic, partition, to}},
  }};
}

}  // namespace ottla::faults
