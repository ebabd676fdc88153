#include "cluster/clients/admin/moves.h"

#include <algorithm>
#include <iterator>

#include "cluster/clients/admin/scrub.h"
#include "cluster/clients/admin/settings.h"
#include "core/foundation/model/handles/controller.h"
#include "core/protocol/wire/messages/37_create_partitions.h"
#include "core/protocol/wire/messages/43_elect_leaders.h"
#include "core/protocol/wire/messages/45_alter_partition_reassignments.h"
#include "core/protocol/wire/messages/46_list_partition_reassignments.h"
#include "core/replication/balance/planner.h"

namespace ottla::admin {
namespace {

using Moves = std::vector<ReplicaMove>;

constexpr size_t kMovesPerRequestMax = 1000;  // the controller handles a request in one turn
constexpr int64_t kDiskReservePercent = 5;    // no plan fills it
constexpr Duration kMovesCheckInterval = Duration::from_ms(200);
constexpr int32_t kControllerTimeoutMs = 15'000;

bool is_among(const std::vector<int32_t>& ids, int32_t id) { return std::ranges::find(ids, id) != ids.end(); }

std::vector<int32_t> ids_without(std::span<const int32_t> ids, std::span<const int32_t> others) {
  std::vector<int32_t> left(ids.begin(), ids.end());
  std::erase_if(left, [&](int32_t id) { return std::ranges::find(others, id) != others.end(); });
  return left;
}

template <class Partitions>
auto* find_partition(Partitions& partitions, const TopicPartition& wanted) {
  const auto key = [](const PartitionInfo& partition) {
    return std::pair<std::string_view, int32_t>(partition.topic, partition.index);
  };
  const std::pair<std::string_view, int32_t> value(wanted.topic, wanted.partition.value());
  const auto at = std::ranges::lower_bound(partitions, value, {}, key);
  return at != partitions.end() && key(*at) == value ? &*at : nullptr;
}

// Calls add(topic, its moves) for each topic of a request.
template <class Topic, class Add>
wire::Array<Topic> by_topic(const Moves& moves, wire::Arena& arena, Add add) {
  const auto topics = arena.array<Topic>(moves.size());
  size_t count = 0;
  for (auto first = moves.begin(); first != moves.end();) {
    const auto end = std::find_if(
        first, moves.end(), [&](const ReplicaMove& move) { return move.partition.topic != first->partition.topic; });
    add(topics[count++], std::span(first, end));
    first = end;
  }
  return topics.first(count);
}

Future<Done> alter_reassignments(Admin admin, const Moves& all, bool cancels, bool is_planned = false) {
  using Request = wire::AlterPartitionReassignmentsRequest;
  const auto started = std::make_shared<size_t>();
  const auto read = [cancels, started](const wire::AlterPartitionReassignmentsResponse& response) {
    check_code(response.error_code, "", response.error_message);
    std::optional<Error> refusal;
    for (const auto& topic : response.responses) {
      for (const auto& result : topic.partitions) {
        const ErrorCode code = error_from_wire(result.error_code);
        *started += code == ErrorCode::none ? 1 : 0;
        if (refusal || code == ErrorCode::none || code == ErrorCode::unknown_topic_or_partition) continue;
        if (cancels && code == ErrorCode::no_reassignment_in_progress) continue;
        const TopicPartition partition{std::string(topic.name.view()), PartitionIndex(result.partition_index)};
        refusal = response_error(code, "partition " + partition.text(), result.error_message);
      }
    }
    if (!refusal) return Done();
    if (*started > 0) refusal->caveat = "The cluster has accepted " + count_text(*started, "other partition");
    throw Error(*refusal);
  };
  return for_each_in_turn(in_chunks(all, kMovesPerRequestMax), 1, [=](Moves moves) {
    const auto build = [moves = std::move(moves), cancels, is_planned](Request& request, wire::Arena& arena) {
      request.ottla_is_planned = is_planned;
      request.timeout_ms = kControllerTimeoutMs;
      request.topics = by_topic<Request::Topic>(moves, arena, [&](Request::Topic& topic, auto own) {
        const auto partitions = arena.array<Request::Partition>(own.size());
        for (size_t i = 0; i < own.size(); ++i) {
          partitions[i] = {own[i].partition.partition.value(), wire::null};
          if (!cancels) partitions[i].replicas = std::span(own[i].to);
        }
        topic = {std::string_view(own.front().partition.topic), partitions};
      });
    };
    return admin.send<Request, wire::AlterPartitionReassignmentsResponse>(
        {.is_change = true, .is_idempotent = !cancels}, build, read);
  });
}

// Unless `must_succeed`, the results of single partitions do not matter: the controller elects a preferred leader when
// it can.
Future<Done> elect_preferred_leaders(Admin admin, const Moves& all, bool must_succeed) {
  using Request = wire::ElectLeadersRequest;
  return for_each_in_turn(in_chunks(all, kMovesPerRequestMax), 1, [admin, must_succeed](Moves moves) {
    const auto build = [moves = std::move(moves)](Request& request, wire::Arena& arena) {
      request.timeout_ms = kControllerTimeoutMs;
      request.topic_partitions = by_topic<Request::TopicPartitions>(moves, arena, [&](auto& topic, auto own) {
        const auto indexes = arena.array<int32_t>(own.size());
        for (size_t i = 0; i < own.size(); ++i) indexes[i] = own[i].partition.partition.value();
        topic = {std::string_view(own.front().partition.topic), indexes};
      });
    };
    const auto read = [must_succeed](const wire::ElectLeadersResponse& response) {
      check_code(response.error_code, "");
      for (const auto& topic : response.replica_election_results) {
        for (const auto& result : topic.partition_result) {
          if (!must_succeed || error_from_wire(result.error_code) == ErrorCode::election_not_needed) continue;
          check_code(result.error_code, "topic " + std::string(topic.topic.view()), result.error_message);
        }
      }
      return Done();
    };
    return admin.send<Request, wire::ElectLeadersResponse>({.is_change = true}, build, read);
  });
}

// Only a node that is up takes a change of its settings. The controller avoids the others anyway.
Future<Done> set_cordon(Admin admin, int32_t node, bool is_cordoned) {
  const SettingChange change(settings::kCordonedLogDirs.name,
                             is_cordoned ? std::optional<std::string>("*") : std::nullopt);
  return change_settings(admin, {"node", std::to_string(node)}, {change})
      .discard_value()
      .ignore_error(ErrorCode::invalid_config);  // Apache Kafka before 4.3
}

// What a plan is made from. The partitions have the replicas that their running moves will leave.
struct ClusterState {
  ClusterDescription cluster;
  Moves running;
  std::set<int32_t> cordoned;
  std::set<std::pair<int32_t, std::string>> damaged;  // nodes and partitions
  std::map<int32_t, int64_t> free_sizes;
  std::map<int32_t, std::map<TopicPartition, int64_t>> replica_sizes;

  [[nodiscard]] bool has_damaged_leader(const PartitionInfo& partition) const {
    return !damaged.empty() && damaged.contains({partition.leader, partition.name()});
  }
  [[nodiscard]] int64_t size_on(int32_t node, const TopicPartition& partition) const {
    const auto sizes = replica_sizes.find(node);
    if (sizes == replica_sizes.end()) return 0;
    const auto size = sizes->second.find(partition);
    return size == sizes->second.end() ? 0 : size->second;
  }
  [[nodiscard]] int64_t size_of(const PartitionInfo& partition) const {
    return size_on(partition.leader, partition.id());
  }
  [[nodiscard]] int64_t size_left_for(int32_t node, const PartitionInfo& partition) const {
    return partition.is_in_isr(node) ? 0 : std::max<int64_t>(size_of(partition) - size_on(node, partition.id()), 0);
  }
};

Future<Done> add_node_state(Admin admin, const std::shared_ptr<ClusterState>& state, int32_t node, bool with_cordon) {
  const auto add_damage = [=](const std::vector<ScrubFinding>& findings) {
    for (const ScrubFinding& finding : findings) {
      if (finding.state == "damaged") state->damaged.emplace(node, finding.partition);
    }
    return fetch_log_directories(admin, node);
  };
  return fetch_scrub_findings(admin, node)
      .then(add_damage)
      .then([=](std::vector<LogDirectory> directories) -> Future<Done> {
        for (LogDirectory& directory : directories) {
          state->replica_sizes[node].merge(directory.replica_sizes);
          if (directory.usable_size < 0 && directory.error == ErrorCode::none) continue;  // an old broker does not tell
          state->free_sizes[node] +=
              std::max<int64_t>(directory.usable_size - directory.total_size / 100 * kDiskReservePercent, 0);
        }
        if (!with_cordon) return Done();
        return fetch_settings(admin, {"node", std::to_string(node)}, {std::string(settings::kCordonedLogDirs.name)})
            .then([=](const std::vector<SettingInfo>& found) {
              if (found.front().value == "*") state->cordoned.insert(node);
              return Done();
            })
            .ignore_error(ErrorCode::unknown_setting);
      });
}

// A move may complete or start while the metadata are fetched. So the moves are fetched before and after.
Future<ClusterState> fetch_state(Admin admin, bool is_for_plan) {
  const auto state = std::make_shared<ClusterState>();
  return fetch_moves(admin)
      .then([=](Moves running) {
        state->running = std::move(running);
        return fetch_cluster(admin, {});
      })
      .then([=](ClusterDescription cluster) {
        state->cluster = std::move(cluster);
        return fetch_moves(admin);
      })
      .then([=](const Moves& newer) {
        const Moves older = std::exchange(state->running, {});
        std::ranges::set_union(newer, older, std::back_inserter(state->running), {}, &ReplicaMove::partition,
                               &ReplicaMove::partition);
        for (const ReplicaMove& move : state->running) {
          if (PartitionInfo* partition = find_partition(state->cluster.partitions, move.partition))
            partition->replicas = move.to;
        }
        std::vector<Future<Done>> nodes;
        for (const auto& [id, endpoint] : state->cluster.endpoints_of_live_brokers()) {
          admin.scheduler->client().network().add_broker(BrokerId(id), endpoint);
          if (is_for_plan || !state->running.empty()) nodes.push_back(add_node_state(admin, state, id, is_for_plan));
        }
        return when_all(nodes);
      })
      .then([state](const auto&) { return std::move(*state); });
}

[[noreturn]] void refuse_plan(const std::string& why) { throw Error(ErrorCode::invalid_replica_assignment, why); }

void check_nodes_exist(const ClusterDescription& cluster, const std::set<int32_t>& nodes) {
  std::set<int32_t> known;
  for (const auto& [id, broker] : cluster.brokers) known.insert(id);
  for (const int32_t id : nodes) {
    if (!known.contains(id))
      refuse_plan("the cluster has no broker " + std::to_string(id) + ", only " + nodes_text(known));
  }
}

std::vector<balance::Move> plan_assignment(const ClusterState& state, const MoveGoal& goal) {
  std::vector<balance::Move> moves;
  const std::vector<PartitionInfo>& partitions = state.cluster.partitions;
  for (const auto& [index, replicas] : goal.assignment) {
    const PartitionInfo* partition = find_partition(partitions, {goal.topic, PartitionIndex(index)});
    if (partition == nullptr) refuse_plan("topic " + goal.topic + " has no partition " + std::to_string(index));
    const std::set<int32_t> distinct(replicas.begin(), replicas.end());
    if (replicas.empty() || distinct.size() < replicas.size())
      refuse_plan("partition " + partition->name() + " needs at least one node, and no duplicates");
    check_nodes_exist(state.cluster, distinct);
    for (const int32_t id : ids_without(replicas, partition->replicas)) {
      if (!state.cluster.brokers.at(id).is_up) refuse_plan(nodes_text({id}) + " is down, and cannot get a replica");
      if (state.cordoned.contains(id)) {
        refuse_plan(nodes_text({id}) + " is cordoned, and gets no replica until you run `ottla cluster drain " +
                    std::to_string(id) + " --cancel`");
      }
    }
    if (replicas != partition->replicas)
      moves.push_back({static_cast<size_t>(partition - partitions.data()), replicas});
  }
  return moves;
}

std::vector<balance::Move> run_planner(const ClusterState& state, const MoveGoal& goal) {
  std::vector<balance::Broker> brokers;
  std::set<int32_t> targets;
  std::map<int32_t, int64_t> incoming_sizes;
  for (const ReplicaMove& move : state.running) {
    const PartitionInfo* partition = find_partition(state.cluster.partitions, move.partition);
    for (const int32_t id : partition == nullptr ? std::vector<int32_t>() : move.added())
      incoming_sizes[id] += state.size_left_for(id, *partition);
  }
  for (const auto& [id, broker] : state.cluster.brokers) {
    const auto free_size = state.free_sizes.find(id);
    brokers.push_back(
        {.id = id,
         .rack = broker.rack,
         .machine = broker.machine,
         .takes_replicas = broker.is_up && !state.cordoned.contains(id) && !goal.drained.contains(id),
         .is_drained = goal.drained.contains(id),
         .free_size = free_size == state.free_sizes.end() ? INT64_MAX : free_size->second - incoming_sizes[id]});
    if (brokers.back().takes_replicas) targets.insert(id);
  }
  std::vector<balance::Partition> partitions;
  for (const PartitionInfo& partition : state.cluster.partitions) {
    const bool is_moving = std::ranges::binary_search(state.running, partition.id(), {}, &ReplicaMove::partition);
    partitions.push_back({.replicas = partition.replicas,
                          .factor = partition.topic == goal.topic ? static_cast<size_t>(goal.factor) : 0,
                          .size = state.size_of(partition),
                          .lagging = ids_without(partition.replicas, partition.isr),
                          .is_pinned = is_moving || partition.leader < 0 || state.has_damaged_leader(partition)});
  }
  auto moves = balance::plan(brokers, partitions, goal.balances);
  if (moves.ok()) return std::move(*moves);
  const balance::Partition& stuck = partitions[moves.error().partition];
  const std::string name = "partition " + state.cluster.partitions[moves.error().partition].name();
  if (moves.error().what == balance::Obstacle::What::too_little_space) {
    refuse_plan("no node has enough free disk space for " + name + " (" + std::to_string(stuck.size) +
                " bytes) on top of the other moves. Add a node, or free up space");
  }
  refuse_plan(name + " needs " + count_text(stuck.factor == 0 ? stuck.replicas.size() : stuck.factor, "replica") +
              ", and " + (targets.empty() ? "no node" : "only " + nodes_text(targets)) +
              " can take one. Add a node, or choose a lower replication factor with `ottla topic alter`");
}

MovePlan make_plan(const ClusterState& state, const MoveGoal& goal) {
  const ClusterDescription& cluster = state.cluster;
  check_nodes_exist(cluster, goal.drained);
  if (goal.topic.empty() && !goal.balances && goal.drained.empty()) refuse_plan("specify a topic or a node");
  if (!goal.topic.empty() && find_partition(cluster.partitions, {goal.topic, PartitionIndex(0)}) == nullptr)
    check_topic_code(static_cast<int16_t>(ErrorCode::unknown_topic_or_partition), goal.topic);
  MovePlan plan{
      .moves = {}, .running = {}, .nodes = {}, .drained = goal.drained, .is_by_hand = !goal.assignment.empty()};
  for (const auto& [id, broker] : cluster.brokers) {
    plan.nodes[id] = {.state = !broker.is_up                 ? "down"
                               : state.cordoned.contains(id) ? "cordoned"
                                                             : "up",
                      .votes = cluster.quorum && cluster.quorum->find(id, true) != nullptr};
  }
  for (const PartitionInfo& partition : cluster.partitions) {
    ++plan.nodes[partition.replicas.front()].leaders_before;
    for (const int32_t id : partition.replicas) ++plan.nodes[id].replicas_before;
  }
  for (auto& [id, node] : plan.nodes)
    node.replicas_after = node.replicas_before, node.leaders_after = node.leaders_before;
  for (balance::Move& move : goal.assignment.empty() ? run_planner(state, goal) : plan_assignment(state, goal)) {
    const PartitionInfo& partition = cluster.partitions[move.partition];
    if (partition.leader < 0) {
      refuse_plan("partition " + partition.name() +
                  " has no leader, so its records cannot be copied. `ottla cluster` shows why");
    }
    if (state.has_damaged_leader(partition)) {
      refuse_plan("the leader of partition " + partition.name() +
                  " is damaged, and its repair needs the other replicas. `ottla cluster` shows what it is waiting for");
    }
    if (partition.is_min_isr_set && move.replicas.size() < std::min(partition.min_isr, partition.replicas.size())) {
      refuse_plan("partition " + partition.name() + " would acknowledge writes with " +
                  count_text(move.replicas.size(), "replica") + ", although min.insync.replicas is " +
                  std::to_string(partition.min_isr) + ". Lower that topic setting first");
    }
    --plan.nodes[partition.replicas.front()].leaders_after;
    ++plan.nodes[move.replicas.front()].leaders_after;
    for (const int32_t id : partition.replicas) --plan.nodes[id].replicas_after;
    for (const int32_t id : move.replicas) ++plan.nodes[id].replicas_after;
    plan.moves.push_back({partition.id(), partition.replicas, std::move(move.replicas), state.size_of(partition)});
  }
  // Those that lead to the same goal.
  std::ranges::copy_if(state.running, std::back_inserter(plan.running), [&](const ReplicaMove& move) {
    if (std::ranges::binary_search(plan.moves, move.partition, {}, &ReplicaMove::partition)) return false;
    const bool drains = std::ranges::any_of(move.from, [&](int32_t id) { return goal.drained.contains(id); });
    const bool is_named = goal.assignment.empty() || goal.assignment.contains(move.partition.partition.value());
    return goal.balances || drains || (move.partition.topic == goal.topic && is_named);
  });
  return plan;
}

// Throws a retriable error for a move that is neither running nor complete, because a broker's metadata may lag.
MoveProgress progress_of(const ClusterState& state, const Moves& moves) {
  MoveProgress progress;
  for (const ReplicaMove& move : moves) {
    const PartitionInfo* partition = find_partition(state.cluster.partitions, move.partition);
    if (partition == nullptr) continue;  // its topic was deleted
    if (partition->replicas != move.to) {
      throw Error(ErrorCode::replica_not_available,
                  "the move of partition " + move.partition.text() + " was cancelled or changed");
    }
    const auto running = std::ranges::lower_bound(state.running, move.partition, {}, &ReplicaMove::partition);
    const bool is_running = running != state.running.end() && running->partition == move.partition;
    if (!is_running && ids_without(move.added(), partition->isr).empty()) continue;
    ++progress.left_count;
    for (const int32_t id : move.to) {
      if (partition->is_in_isr(id)) continue;
      progress.left_size += state.size_left_for(id, *partition);
      const auto broker = state.cluster.brokers.find(id);
      if (broker == state.cluster.brokers.end() || !broker->second.is_up) progress.awaited_nodes.insert(id);
    }
  }
  return progress;
}

// Not a chain of steps, which would grow with the time.
void await_moves(Admin admin, const Moves& moves, const FutureState::Ptr& done) {
  const Instant began = admin.scheduler->now();
  check_moves(admin, moves).finally([=](Result<MoveProgress, Error> progress) {
    const Instant now = admin.scheduler->now();
    const Instant next = now + std::max(kMovesCheckInterval, now - began);
    const bool is_late = next + kMovesCheckInterval >= admin.deadline;
    FutureState outcome;
    if (progress.ok() && progress->left_count == 0) {
      outcome.value = std::make_shared<Done>();
    } else if (progress.ok() ? is_late : progress.error().code == ErrorCode::timed_out) {
      outcome.error = Error(ErrorCode::timed_out,
                            "the moves have started but are not complete yet. They continue in the background");
    } else if (!progress.ok()) {
      outcome.error = progress.error();
    }
    if (outcome.is_ready()) return done->complete(outcome);
    admin.scheduler->wait(next, nullptr).finally([=](const Result<Done, Error>& waited) {
      if (waited.ok()) return await_moves(admin, moves, done);
      FutureState closed{.error = waited.error()};
      done->complete(closed);
    });
  });
}

Future<Moves> cancel_if(Admin admin, const std::function<bool(const ReplicaMove&)>& is_cancelled) {
  return fetch_moves(admin).then([=](Moves moves) {
    std::erase_if(moves, std::not_fn(is_cancelled));
    return alter_reassignments(admin, moves, true).then([moves](Done) { return moves; });
  });
}

}  // namespace

std::vector<int32_t> ReplicaMove::added() const { return ids_without(to, from); }

Moves MovePlan::awaited() const {
  Moves all;
  std::ranges::merge(moves, running, std::back_inserter(all), {}, &ReplicaMove::partition, &ReplicaMove::partition);
  return all;
}

int64_t MovePlan::size() const {
  int64_t sum = 0;
  for (const ReplicaMove& move : moves) sum += move.size * std::ssize(move.added());
  return sum;
}

Future<Moves> fetch_moves(Admin admin) {
  using Request = wire::ListPartitionReassignmentsRequest;
  return admin.send<Request, wire::ListPartitionReassignmentsResponse>(
      {}, [](Request& request, wire::Arena&) { request.topics = wire::null; },
      [](const wire::ListPartitionReassignmentsResponse& response) {
        check_code(response.error_code, "", response.error_message);
        const auto ids = [](const wire::Array<int32_t>& list) { return std::vector(list.begin(), list.end()); };
        Moves moves;
        for (const auto& topic : response.topics) {
          for (const auto& partition : topic.partitions) {
            moves.push_back({{std::string(topic.name.view()), PartitionIndex(partition.partition_index)},
                             ids_without(ids(partition.replicas), ids(partition.adding_replicas)),
                             ids_without(ids(partition.replicas), ids(partition.removing_replicas))});
          }
        }
        std::ranges::sort(moves, {}, &ReplicaMove::partition);
        return moves;
      });
}

Future<ClusterDescription> mark_moves(Admin admin, ClusterDescription cluster) {
  if (!cluster.quorum || std::ranges::none_of(cluster.partitions, &PartitionInfo::is_under_replicated)) return cluster;
  return fetch_moves(admin.once())
      .ignore_errors()  // they count as under-replicated then
      .then([cluster = std::move(cluster)](const Moves& moves) mutable {
        for (const ReplicaMove& move : moves) {
          PartitionInfo* partition = find_partition(cluster.partitions, move.partition);
          if (partition == nullptr) continue;
          partition->is_moving = move.from.size() >= move.to.size() && ids_without(move.from, partition->isr).empty();
        }
        return std::move(cluster);
      });
}

Future<MovePlan> plan_moves(Admin admin, MoveGoal goal) {
  return fetch_state(admin, true).then([admin, goal = std::move(goal)](ClusterState state) {
    const auto with_min_isr =
        fetch_min_isr(admin, std::exchange(state.cluster, {}),
                      [&](const PartitionInfo& partition) { return partition.topic == goal.topic; });
    return with_min_isr.then([goal, state = std::move(state)](ClusterDescription cluster) mutable {
      state.cluster = std::move(cluster);
      return make_plan(state, goal);
    });
  });
}

Future<Done> start_moves(Admin admin, MovePlan plan) {
  std::vector<Future<Done>> cordons;
  for (const int32_t id : plan.drained) {
    if (plan.nodes.at(id).state != "down") cordons.push_back(set_cordon(admin, id, true));
  }
  return when_all(cordons).then([admin, moves = std::move(plan.moves), is_planned = !plan.is_by_hand](const auto&) {
    return alter_reassignments(admin, moves, false, is_planned);
  });
}

Future<MoveProgress> check_moves(Admin admin, Moves moves) {
  const auto check = [moves](Admin once) {
    return fetch_state(once, false).then([moves](const ClusterState& state) { return progress_of(state, moves); });
  };
  return admin.within(Admin::kRetryTimeout * 3)
      .retry<MoveProgress>(check)
      .then([admin, moves = std::move(moves)](MoveProgress progress) -> Future<MoveProgress> {
        if (progress.left_count > 0) return progress;
        return elect_preferred_leaders(admin, moves, false).then([progress](Done) { return progress; });
      });
}

Future<MovePlan> move_replicas(Admin admin, MoveGoal goal) {
  return plan_moves(admin, goal).then([admin, goal](MovePlan plan) {
    return start_moves(admin, plan)
        .then([admin, moves = plan.awaited()](Done) {
          const auto done = std::make_shared<FutureState>();
          await_moves(admin, moves, done);
          return Future<Done>(done);
        })
        .then([admin, goal, plan](Done) -> Future<MovePlan> {
          // A topic may have been created before the cordon.
          if (goal.drained.empty()) return plan;
          return plan_moves(admin, goal)
              .then([=](const MovePlan& rest) { return rest.moves.empty() ? rest : move_replicas(admin, goal); })
              .then([plan](const MovePlan&) { return plan; });
        });
  });
}

Future<Moves> cancel_moves(Admin admin, std::string topic) {
  const auto is_named = [topic](const ReplicaMove& move) { return topic.empty() || move.partition.topic == topic; };
  if (topic.empty()) return cancel_if(admin, is_named);
  return fetch_metadata(admin, {topic}).then([=](const Metadata&) { return cancel_if(admin, is_named); });
}

Future<Moves> cancel_drain(Admin admin, std::set<int32_t> nodes) {
  const auto leaves = [nodes](const ReplicaMove& move) {
    return std::ranges::any_of(nodes, [&](int32_t id) { return is_among(move.from, id) && !is_among(move.to, id); });
  };
  return fetch_nodes(admin)
      .then([=](const ClusterDescription& cluster) {
        check_nodes_exist(cluster, nodes);
        std::vector<Future<Done>> changes;
        for (const auto& [id, endpoint] : cluster.endpoints_of_live_brokers()) {
          admin.scheduler->client().network().add_broker(BrokerId(id), endpoint);
          if (nodes.contains(id)) changes.push_back(set_cordon(admin, id, false));
        }
        return when_all(changes);
      })
      .then([=](const auto&) { return cancel_if(admin, leaves); });
}

Future<std::vector<Election>> elect_leaders(Admin admin, std::string topic, std::optional<int32_t> partition) {
  return fetch_metadata(admin, {topic}).then([=](const Metadata& metadata) {
    if (partition) check_partition(metadata, topic, *partition);
    std::vector<Election> elections;
    Moves needed;
    for (const PartitionInfo& info : metadata.partitions) {
      if (partition.value_or(info.index) != info.index) continue;
      const int32_t preferred = info.replicas.front();
      if (!info.is_in_isr(preferred)) {
        throw Error(ErrorCode::preferred_leader_not_available, "partition " + info.name() + ": its preferred leader, " +
                                                                   nodes_text({preferred}) + ", is not in the ISR");
      }
      elections.push_back({info.id(), preferred, info.leader != preferred});
      if (info.leader != preferred) needed.push_back({info.id(), info.replicas, info.replicas});
    }
    return elect_preferred_leaders(admin, needed, true).then([elections](Done) { return elections; });
  });
}

Future<Done> set_automatic_moves(Admin admin, bool is_on) {
  const SettingChange change(settings::kBalanceAuto.name, is_on ? "true" : "false");
  return change_settings(admin, {"node", "all"}, {change}).discard_value();
}

Future<Done> add_partitions(Admin admin, std::string topic, int32_t count, bool only_checks) {
  using Request = wire::CreatePartitionsRequest;
  const auto build = [=](Request& request, wire::Arena& arena) {
    add_only(request.topics, arena) = {std::string_view(topic), count, wire::null};
    request.timeout_ms = kControllerTimeoutMs;
    request.validate_only = only_checks;
  };
  const auto read = [topic](const wire::CreatePartitionsResponse& response) {
    const auto& result = only_result(response.results, "topic " + topic);
    check_topic_code(result.error_code, topic, result.error_message);
    return Done();
  };
  const auto has_all = [count](const Metadata& metadata) { return std::ssize(metadata.partitions) == count; };
  return fetch_metadata(admin, {topic}).then([=](const Metadata& before) -> Future<Done> {
    if (has_all(before)) return Done();
    auto sent = admin.send<Request, wire::CreatePartitionsResponse>({.is_change = true}, build, read);
    if (only_checks) return sent;
    return sent
        .then([=](Done) {
          return admin.within(Admin::kRetryTimeout)
              .retry<Metadata>([topic](Admin once) { return fetch_metadata(once, {topic}); }, has_all);
        })
        .discard_value();
  });
}

Fields MovePlan::fields() const {
  const JsonArray rows(nodes, [](const auto& entry) {
    const auto& [id, node] = entry;
    return Fields{{"id", id},
                  {"state", node.state},
                  {"replicasBefore", node.replicas_before},
                  {"replicasAfter", node.replicas_after},
                  {"leadersBefore", node.leaders_before},
                  {"leadersAfter", node.leaders_after}};
  });
  return {{"moves", moves}, {"running", running}, {"bytes", size()}, {"nodes", rows}};
}

}  // namespace ottla::admin
