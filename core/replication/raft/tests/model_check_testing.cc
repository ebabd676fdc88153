#include "core/replication/raft/tests/model_check_testing.h"

#include <algorithm>
#include <cstdio>
#include <utility>

#include "core/replication/raft/tests/model_state_testing.h"

namespace ottla::raft_testing {

namespace {

using namespace model;

// --- The invariants

bool have_their_disks(Bits those, const Node* nodes) {
  for (int id = 0; id < kNodes; ++id) {
    if (those.directory(id) != 0 && those.directory(id) != nodes[id].directory) return false;
  }
  return true;
}

// One disk at a time: the next one when the last one is no voter any more. A node that is only about to become a voter
// may lose its disk at any time, because one that joins must not put the others at risk.
bool may_lose_disk(const State& s, int id, const ModelOptions& options) {
  int lost = 0;
  for (const Node& node : s.nodes) lost += node.directory - 1;
  if (lost == options.disks || s.nodes[id].directory == kDirectories - 1) return false;
  if (options.any_disk) return true;
  const Bits decided = latest_voters(s.committed);
  const bool is_joining = s.committed.end > 0 && decided.directory(id) == 0;
  if (!have_their_disks(decided, s.nodes) || (decided.directory(id) != 0 && voters(decided).count() < 3)) return false;
  for (const Node& node : s.nodes) {
    const Bits its = latest_voters(node.log);
    if (!have_their_disks(node.reported_empty, s.nodes)) return false;
    if (common_end(node.log, s.committed) == node.log.end) continue;  // it is only behind
    if (!have_their_disks(its, s.nodes)) return false;
    if (its.directory(id) != 0 && voters(its).count() < 3 && !is_joining) return false;
  }
  return true;
}

// Once all are up and connected: can one that leads commit, or one that is elected now?
bool can_make_progress(const State& s, const ModelOptions& options) {
  if (std::all_of(s.nodes, s.nodes + kNodes, is_empty)) return true;  // they can bootstrap
  const auto is_older = [](const Node& a, const Node& b) { return a.epoch < b.epoch; };
  const int newest = std::max_element(s.nodes, s.nodes + kNodes, is_older)->epoch;
  for (int turn = 0; turn < 2 * kNodes; ++turn) {
    State then = s;
    Node& me = then.nodes[turn % kNodes];
    if (turn < kNodes && me.role != Role::leader) continue;
    if (turn >= kNodes) {
      if (!can_start_election(persistent_state(me), voters(latest_voters(me.log)))) continue;
      campaign(me, newest + 1);
      for (Node& node : then.nodes) {
        if (node.id != me.id && votes_for(node, me, grants_vote)) vote(node, me);
      }
      if (!has_votes(me, then.nodes)) continue;
      lead(me, false, options);
    }
    me.synced_end = me.log.end;
    for (Node& node : then.nodes) {
      if (node.id != me.id && may_follow(persistent_state(node), cluster_id(me.log), LeaderEpoch(me.epoch))) {
        follow(node, me, me.log.end);
      }
    }
    if (committed_end(me, then.nodes, options) == me.log.end) return true;
  }
  return false;
}

bool do_logs_match(const State& s) {
  for (const Node& a : s.nodes) {
    for (const Node& b : s.nodes) {
      for (int at = common_end(a.log, b.log); at < std::min(a.log.end, b.log.end); ++at) {
        if (a.log.entries[at] == b.log.entries[at]) return false;
      }
    }
  }
  return true;
}

const char* violated_invariant(const State& s, const ModelOptions& options) {
  for (const Node& me : s.nodes) {
    if (me.log.end < me.stored_end) return "a node truncates below its committed offset";
    if (me.role == Role::stopped && s.restored == 0) return "a node stops, and none was restored";
  }
  if (s.restored != 0) return do_logs_match(s) ? nullptr : "two logs differ before an entry that both have";
  if (s.forked != 0) return "two histories are committed";
  for (const Node& a : s.nodes) {
    for (const Node& b : s.nodes) {
      const bool both_lead = a.role == Role::leader && b.role == Role::leader && a.id < b.id;
      if (both_lead && a.epoch == b.epoch && a.log.cluster == b.log.cluster) return "two lead in one epoch";
    }
  }
  if (options.any_disk) return nullptr;
  for (const Node& me : s.nodes) {
    if (is_empty(me) || s.committed.end == 0) continue;
    if (me.log.cluster != s.committed.cluster) return "a node is in another cluster";
    const bool is_new = me.role == Role::leader && me.epoch > s.committed_in;
    if (is_new && common_end(me.log, s.committed) < s.committed.end) return "a leader lacks what was committed";
  }
  return can_make_progress(s, options) ? nullptr : "nobody can ever lead again";
}

// --- What can happen next

std::string name(int id) { return {static_cast<char>('A' + id)}; }

void faults(const State& s, const Node& me, const ModelOptions& options, auto step) {
  if (me.role != Role::follower || me.reported_empty != Bits()) step(me, " restarts", restart);
  if (may_lose_disk(s, me.id, options)) step(me, " loses disk", lose_disk);
  if (me.synced_end < me.log.end) step(me, " syncs", [](Node& then) { then.synced_end = then.log.end; });
}

// What was committed before the restore is not tracked any more, because no invariant is left that needs it.
void copy_or_restore(const State& s, const Node& me, auto emit) {
  if (s.restored != 0 || is_empty(me)) return;
  State next = s;
  if (is_empty(s.copy)) {
    next.copy = me;
    restart(next.copy);
    emit(name(me.id) + " is copied", next);
  } else if (s.copy.id == me.id) {
    next.nodes[me.id] = std::exchange(next.copy, {});
    next.restored = 1;
    next.committed = {};
    next.committed_in = 0;
    emit(name(me.id) + " is restored", next);
  }
}

void bootstrap_cluster(const State& s, const Node& me, const ModelOptions& options, auto step) {
  if (!is_empty(me) || me.id != 0) return;
  for (int id = 1; id < options.configured; ++id) {
    const Node& node = s.nodes[id];
    if (!is_empty(node)) continue;
    BootstrapState state = bootstrap_state(me, options);
    record_empty(state, voter(node));
    step(me, " sees " + name(id) + " empty", [&](Node& then) {
      then.reported_empty = bits(state.reported_empty);
      then.confirmed_empty = bits(state.confirmed_empty);
    });
  }
  if (may_bootstrap(bootstrap_state(me, options)))
    step(me, " bootstraps", [&](Node& then) { bootstrap(then, options); });
}

void elect(const State& s, const Node& me, const ModelOptions& options, auto step) {
  if (!can_start_election(persistent_state(me), voters(latest_voters(me.log))) || me.log.end == options.entries) return;
  const auto would = [&](const Node& node) { return votes_for(node, me, grants_pre_vote); };
  if (has_majority_of(me, s.nodes, would)) {
    for (const Node& node : s.nodes) {  // it continues from the newest epoch in the responses to its pre-vote
      if (node.epoch < me.epoch || node.epoch >= options.epochs) continue;
      step(me, " campaigns e" + std::to_string(node.epoch + 1), [&](Node& then) { campaign(then, node.epoch + 1); });
    }
  }
  if (me.role == Role::candidate && has_votes(me, s.nodes))
    step(me, " leads", [&](Node& then) { lead(then, s.restored != 0, options); });
}

void write(const State& s, const Node& me, const ModelOptions& options, auto step) {
  if (me.role != Role::leader || me.log.end == options.entries) return;
  const auto appends = [&](const std::string& what, Bits next) {
    step(me, what, [&](Node& then) { append(then, next, s.restored != 0, options); });
  };
  if (options.appends) appends(" appends", {});
  const Leadership leader = leadership(me, options);
  const Nodes synced = synced_nodes(me, s.nodes);
  const VoterSet& now = voters(latest_voters(me.log));
  std::vector<Voter> ready;
  for (const SyncedNode& node : synced) {
    if (node.end == leader.log_end) ready.push_back(node.node);
  }
  const VoterSet next = next_voters(now, ready, static_cast<size_t>(options.voters_max));
  if (next != now && may_change_voters(leader, next, synced)) appends(" sets voters", bits(next));
  for (int id = 0; options.removals && id < kNodes; ++id) {
    const VoterSet rest = now.without(BrokerId(id));
    if (rest == now || rest.empty() || !may_change_voters(leader, rest, synced)) continue;
    appends(" removes " + name(id), bits(rest));
  }
}

// A message of `from` reaches `me`. What an earlier incarnation of a node has sent is dropped once a later one has
// connected, and a bootstrapping node connects to everybody.
void messages(const State& s, const Node& from, const Node& me, const ModelOptions& options, auto step) {
  if (from.id == me.id || from.directory != s.nodes[from.id].directory) return;
  const bool late = &from == &s.late;
  const std::string how = late ? " late" : " of " + name(from.id);
  if (from.role == Role::candidate && votes_for(me, from, grants_vote)) {
    step(me, " votes" + (late ? how : " for " + name(from.id)), [&](Node& then) { vote(then, from); });
  }
  if (from.role != Role::leader || !may_follow(persistent_state(me), cluster_id(from.log), LeaderEpoch(from.epoch)))
    return;
  const LogPosition now = position(me.log);
  const EpochEnd leader_end = end_of(from.log, now.epoch);
  if (late && !log_matches(now, leader_end)) {  // it is the response to what the node had requested by then
    const Position sent_position = s.late_requested[me.id];
    const LogPosition requested{.epoch = LeaderEpoch(sent_position.end == 0 ? -1 : sent_position.epoch),
                                .end = Offset(sent_position.end)};
    const auto end = truncation_offset(requested, now, leader_end, end_of(me.log, leader_end.epoch));
    if (!end.has_value()) return;
    step(me, " truncates late", [&](Node& then) {
      enter(then, from.epoch, from.epoch == me.epoch ? me.voted : Bits());
      truncate_or_stop(then, std::max(Offset(1), *end));
    });
    return;
  }
  const int sendable = static_cast<int>(sendable_end(leadership(from, options)).value());
  for (int end = std::max(common_end(me.log, from.log), 1); end <= sendable; ++end) {
    step(me, " takes " + std::to_string(end) + how, [&](Node& then) { follow(then, from, end); });
  }
}

void steps(const State& s, const ModelOptions& options, auto emit) {
  const auto step = [&](const Node& me, const std::string& what, auto change) {
    State next = s;
    change(next.nodes[me.id]);
    if (std::memcmp(&next, &s, sizeof(State)) != 0) emit(name(me.id) + what, next);
  };
  for (int id = 0; id < options.configured + options.joiners; ++id) {
    const Node& me = s.nodes[id];
    faults(s, me, options, step);
    if (options.restores) copy_or_restore(s, me, emit);
    if (me.role == Role::stopped) continue;  // until it restarts
    bootstrap_cluster(s, me, options, step);
    elect(s, me, options, step);
    write(s, me, options, step);
    for (const Node& from : s.nodes) messages(s, from, me, options, step);
    messages(s, s.late, me, options, step);
    State next = s;
    if (me.role == Role::leader && committed_end(me, s.nodes, options) > me.committed_end) {
      commit(next, next.nodes[id], options);
      emit(name(id) + " commits " + std::to_string(next.nodes[id].committed_end), next);
    }
    if (!options.late || me.role == Role::follower || s.late.role != Role::follower) continue;
    next = s;
    next.late = me;
    for (int other = 0; other < kNodes; ++other) next.late_requested[other] = compact_position(s.nodes[other].log);
    emit(name(id) + " sends late", next);
  }
}

State start(const ModelOptions& options) {
  State s;
  for (int id = 0; id < kNodes; ++id) s.nodes[id].id = static_cast<uint8_t>(id);
  if (!options.bootstrapped) return s;
  for (int id = 1; id < options.configured; ++id) s.nodes[0].reported_empty = s.nodes[0].reported_empty.with(id, 1);
  bootstrap(s.nodes[0], options);
  s.nodes[0].synced_end = 1;
  for (int id = 1; id < options.configured; ++id) follow(s.nodes[id], s.nodes[0], 1);
  commit(s, s.nodes[0], options);
  return s;
}

// --- Traces

std::string text(Bits those) {
  std::string all;
  for (int id = 0; id < kNodes; ++id) {
    if (those.directory(id) != 0) all += name(id) + std::string(those.directory(id) - 1, '\'');
  }
  return all;
}

std::string text(const Node& me) {
  constexpr const char* kRoles[] = {" in ", " campaigns ", " leads ", " stops in "};
  std::string all = text(only(me)) + kRoles[static_cast<int>(me.role)] + std::to_string(me.epoch) + ":";
  for (int i = 0; i < me.log.end; ++i) {
    const Entry& entry = me.log.entries[i];
    all += " " + std::to_string(entry.epoch) + (entry.voters == Bits() ? "" : "(" + text(entry.voters) + ")");
  }
  return all + std::string(all.size() < 31 ? 31 - all.size() : 1, ' ');
}

}  // namespace

explore_testing::SearchResult check_model(const ModelOptions& options) {
  constexpr uint64_t kStatesMax = 10'000'000;  // 1.9 GB
  const auto next = [&](const State& s, auto emit) { steps(s, options, emit); };
  explore_testing::SearchResult result = explore_testing::explore(
      start(options), next, [&](const State& s) { return violated_invariant(s, options); }, kStatesMax);
  State s = start(options);
  for (std::string& label : result.trace) {
    State after = s;
    steps(s, options, [&](const std::string& what, const State& then) { after = what == label ? then : after; });
    s = after;
    label.resize(std::max<size_t>(label.size(), 18), ' ');
    for (int id = 0; id < options.configured + options.joiners; ++id) label += text(s.nodes[id]);
    label.erase(label.find_last_not_of(' ') + 1);
  }
  return result;
}

}  // namespace ottla::raft_testing
