// The model nodes of model_check_testing.h: their state, what the rules see of that, and what they do. All is made of
// bytes, because the explorer compares states as bytes.
#pragma once

#include <algorithm>
#include <array>

#include "core/replication/raft/rules.h"
#include "core/replication/raft/tests/model_check_testing.h"

namespace ottla::raft_testing::model {

inline constexpr int kNodes = 4;
inline constexpr int kEntriesMax = 7;  // one more than any model has, because can_make_progress() needs it

// --- State

// Two bits for each node: the number of its directory, 0 if it does not vote.
struct Bits {
  uint8_t bits = 0;

  [[nodiscard]] int directory(int id) const { return bits >> 2 * id & 3; }
  [[nodiscard]] Bits with(int id, int directory) const {
    return {static_cast<uint8_t>((bits & ~(3 << 2 * id)) | directory << 2 * id)};
  }
  bool operator==(const Bits&) const = default;
};

struct Entry {
  uint8_t epoch : 7 = 0;
  bool is_after_restore : 1 = false;  // its epoch began after the restore. That tells two epochs of one number apart
  Bits voters;                        // from here on; none: as before
  bool operator==(const Entry&) const = default;
};

struct ModelLog {
  uint8_t cluster = 0;  // chosen at the bootstrap; 0: the log is empty
  uint8_t end = 0;
  Entry entries[kEntriesMax] = {};

  void append(Entry entry) { entries[end++] = entry; }
  void truncate(int to) {
    while (end > to) entries[--end] = {};
  }
};

struct Position {
  uint8_t epoch = 0;
  uint8_t end = 0;
  bool operator==(const Position&) const = default;
};

enum class Role : uint8_t { follower, candidate, leader, stopped };

struct Node {
  uint8_t id = 0;
  // On its disk, before any message depends on it.
  uint8_t directory = 1;
  uint8_t epoch = 0;
  Bits voted;
  ModelLog log;
  uint8_t synced_end = 0;  // below log.end only while it leads, and syncs late
  uint8_t stored_end = 0;  // its stored committed offset
  // In its memory.
  Role role = Role::follower;
  uint8_t committed_end = 0;  // what it has committed in this epoch; 0: nothing yet
  Bits reported_empty;
  Bits confirmed_empty;
};

struct State {
  Node nodes[kNodes];
  Node late;                        // as it was when it sent what is still under way
  Position late_requested[kNodes];  // what each had reported of its log by then
  ModelLog committed;               // the most that ever was
  uint8_t committed_in = 0;         // the epoch of the leader that did it
  uint8_t forked = 0;               // something else is committed in its place
  Node copy;                        // of one node's disk; empty until it is taken, and after it is restored
  uint8_t restored = 0;
};

// --- The model in the types of the rules

inline constexpr int kDirectories = 4;

inline Voter voter(int id, int directory) {
  if (directory == 0) return {};
  Voter voter{.id = BrokerId(id), .directory = {}};
  voter.directory.bytes[0] = static_cast<uint8_t>(id);
  voter.directory.bytes[1] = static_cast<uint8_t>(directory);
  return voter;
}
inline Voter voter(const Node& node) { return voter(node.id, node.directory); }

// The rules are called millions of times, so all sets are made once.
inline const VoterSet& voters(Bits bits) {
  static const auto kSets = [] {
    std::array<VoterSet, 256> sets;
    for (int i = 0; i < 256; ++i) {
      for (int id = 0; id < kNodes; ++id) {
        const int directory = Bits{static_cast<uint8_t>(i)}.directory(id);
        if (directory != 0) sets[i].put(voter(id, directory));
      }
    }
    return sets;
  }();
  return kSets[bits.bits];
}

inline Bits bits(const VoterSet& set) {
  Bits bits;
  for (const Voter& voter : set) bits = bits.with(voter.id.value(), voter.directory.bytes[1]);
  return bits;
}

inline Bits only(const Node& node) { return Bits().with(node.id, node.directory); }

inline Uuid cluster_id(const ModelLog& log) {
  Uuid id;
  id.bytes[0] = log.cluster;
  return id;
}

inline bool is_empty(const Node& node) { return node.log.end == 0; }
inline int last_epoch(const ModelLog& log) { return log.end == 0 ? -1 : log.entries[log.end - 1].epoch; }
inline LogPosition position(const ModelLog& log) {
  return {.epoch = LeaderEpoch(last_epoch(log)), .end = Offset(log.end)};
}
inline Position compact_position(const ModelLog& log) { return {static_cast<uint8_t>(last_epoch(log)), log.end}; }

// The end of the latest change of voters.
inline int voters_end(const ModelLog& log) {
  int end = log.end;
  while (end > 0 && log.entries[end - 1].voters == Bits()) --end;
  return end;
}
inline Bits latest_voters(const ModelLog& log) {
  return log.end == 0 ? Bits() : log.entries[voters_end(log) - 1].voters;
}

// As LeaderEpochs::end_of().
inline EpochEnd end_of(const ModelLog& log, LeaderEpoch epoch) {
  int end = log.end;
  while (end > 0 && log.entries[end - 1].epoch > epoch.value()) --end;
  if (end == 0) return {};
  return {.epoch = LeaderEpoch(log.entries[end - 1].epoch), .end_offset = Offset(end)};
}

// As MetadataLog::epoch_id().
inline uint32_t epoch_id(const ModelLog& log, LeaderEpoch epoch) {
  const Entry* entry = std::find_if(log.entries, log.entries + log.end,
                                    [&](const Entry& candidate) { return candidate.epoch == epoch.value(); });
  return entry == log.entries + log.end ? 0 : 1 + entry->is_after_restore;
}

// Up to where two logs are the same.
inline int common_end(const ModelLog& a, const ModelLog& b) {
  int end = 0;
  while (a.cluster == b.cluster && end < std::min(a.end, b.end) && a.entries[end] == b.entries[end]) ++end;
  return end;
}

inline PersistentState persistent_state(const Node& me) {
  Voter voted;
  for (int id = 0; id < kNodes; ++id) {
    if (me.voted.directory(id) != 0) voted = voter(id, me.voted.directory(id));
  }
  return {.self = voter(me),
          .cluster = cluster_id(me.log),
          .epoch = LeaderEpoch(me.epoch),
          .voted = voted,
          .log = position(me.log)};
}

// The candidate's request to the node with this id. It names the directory that its own log has.
inline std::optional<Candidacy> candidacy(const Node& candidate, int id) {
  const Voter* target = voters(latest_voters(candidate.log)).find(BrokerId(id));
  if (target == nullptr) return std::nullopt;
  return Candidacy{.cluster = cluster_id(candidate.log),
                   .voter = *target,
                   .candidate = voter(candidate),
                   .epoch = LeaderEpoch(candidate.epoch),
                   .log = position(candidate.log)};
}

// What the leader knows. Votes and progress are not recorded here. They are read off the other nodes' disks, because a
// leader that receives a response late is like one that acts on it late.
using Nodes = std::array<SyncedNode, kNodes>;
inline Nodes synced_nodes(const Node& leader, const Node* nodes) {
  Nodes synced;
  for (int id = 0; id < kNodes; ++id) {
    const Node& node = nodes[id];
    const int end = node.epoch == leader.epoch ? common_end(node.log, leader.log) : 0;
    synced[id] = {.node = voter(node), .end = Offset(id == leader.id ? leader.synced_end : end)};
  }
  return synced;
}

inline Leadership leadership(const Node& me, const ModelOptions& options) {
  int epoch_start = 0;
  while (epoch_start < me.log.end && me.log.entries[epoch_start].epoch != me.epoch) ++epoch_start;
  const int changed = voters_end(me.log);
  // A later leader knows that the first batch is committed, if that happened before the beginning.
  const int committed = std::max<int>(me.committed_end, options.bootstrapped && me.epoch > 1 ? 1 : 0);
  return {.self = voter(me),
          .epoch_start = Offset(epoch_start),
          .high_watermark = Offset(committed),
          .voters_start = Offset(changed - 1),
          .voters_end = Offset(changed),
          .synced_end = Offset(me.synced_end),
          .log_end = Offset(me.log.end)};
}

inline int committed_end(const Node& leader, const Node* nodes, const ModelOptions& options) {
  const Leadership known = leadership(leader, options);
  const Offset end = majority_high_watermark(known, voters(latest_voters(leader.log)), synced_nodes(leader, nodes));
  return end > known.high_watermark ? static_cast<int>(end.value()) : leader.committed_end;
}

// --- What a node does

inline void step_down(Node& me) {
  me.role = Role::follower;
  me.committed_end = 0;
  me.reported_empty = me.confirmed_empty = {};
}

inline void restart(Node& me) {
  step_down(me);
  me.log.truncate(me.synced_end);
}

inline void enter(Node& me, int epoch, Bits voted) {
  step_down(me);
  me.synced_end = me.log.end;
  me.epoch = static_cast<uint8_t>(epoch);
  me.voted = voted;
}

inline void append(Node& me, Bits voters, bool is_restored, const ModelOptions& options) {
  const uint32_t id = epoch_id(me.log, LeaderEpoch(me.epoch));
  me.log.append({static_cast<uint8_t>(me.epoch & 0x7f), id == 0 ? is_restored : id == 2, voters});
  if (!options.syncs_late) me.synced_end = me.log.end;
}

inline BootstrapState bootstrap_state(const Node& me, const ModelOptions& options) {
  return {.self = voter(me),
          .configured = static_cast<size_t>(options.configured),
          .is_lowest = me.id == 0,
          .joins = me.id >= options.configured || (options.configured == 1 && me.directory > 1),
          .reported_empty = voters(me.reported_empty),
          .confirmed_empty = voters(me.confirmed_empty)};
}

inline void bootstrap(Node& me, const ModelOptions& options) {
  const Bits first = bits(first_voters(bootstrap_state(me, options)));
  enter(me, 1, only(me));
  me.role = Role::leader;
  me.log.cluster = only(me).bits;
  append(me, first, false, options);
}

inline void campaign(Node& me, int epoch) {
  enter(me, epoch, only(me));
  me.role = Role::candidate;
}

inline void vote(Node& me, const Node& candidate) { enter(me, candidate.epoch, only(candidate)); }

inline void lead(Node& me, bool is_restored, const ModelOptions& options) {
  me.role = Role::leader;
  append(me, {}, is_restored, options);
}

// As Follower::truncate_to().
inline void truncate_or_stop(Node& me, Offset end) {
  if (may_truncate_to(end, Offset(me.stored_end))) {
    me.log.truncate(static_cast<int>(end.value()));
  } else {
    me.role = Role::stopped;
  }
  me.synced_end = me.log.end;
}

// Truncates the follower's log until it is a prefix of the leader's. The responses are Leader::on_stream_request()'s.
inline void match_leader(Node& me, const ModelLog& leader) {
  while (me.role != Role::stopped) {
    const LogPosition now = position(me.log);
    const bool is_other_epoch = is_reused_epoch(epoch_id(leader, now.epoch), epoch_id(me.log, now.epoch));
    const EpochEnd leader_end = end_of(leader, now.epoch + (is_other_epoch ? -1 : 0));
    if (!is_other_epoch && log_matches(now, leader_end)) return;
    truncate_or_stop(me, *truncation_offset(now, now, leader_end, end_of(me.log, leader_end.epoch)));
  }
}

// Takes the leader's entries up to `end`.
inline void follow(Node& me, const Node& leader, int end) {
  enter(me, leader.epoch, leader.epoch == me.epoch ? me.voted : Bits());
  match_leader(me, leader.log);
  if (me.role == Role::stopped) return;
  me.log.cluster = leader.log.cluster;
  while (me.log.end < end) me.log.append(leader.log.entries[me.log.end]);
  me.synced_end = me.log.end;
  me.stored_end = std::max(me.stored_end, std::min(leader.stored_end, me.log.end));
}

inline void lose_disk(Node& me) {
  const auto directory = static_cast<uint8_t>(me.directory + 1);
  const uint8_t id = me.id;
  me = {};
  me.id = id;
  me.directory = directory;
}

inline void commit(State& s, Node& leader, const ModelOptions& options) {
  leader.committed_end = static_cast<uint8_t>(committed_end(leader, s.nodes, options));
  if (options.stores) leader.stored_end = std::max(leader.stored_end, leader.committed_end);
  if (s.restored != 0) return;
  const auto has_replica = [&](const Node& node) { return node.log.cluster == s.committed.cluster; };
  if (std::none_of(s.nodes, s.nodes + kNodes, has_replica)) {
    s.committed = {};
    s.committed_in = 0;
  }
  if (common_end(leader.log, s.committed) < std::min(leader.committed_end, s.committed.end)) s.forked = 1;
  if (leader.committed_end > s.committed.end) {
    s.committed = leader.log;
    s.committed.truncate(leader.committed_end);
  }
  s.committed_in = std::max(s.committed_in, leader.epoch);
}

inline bool votes_for(const Node& me, const Node& candidate, const auto& rule) {
  const auto request = candidacy(candidate, me.id);
  return request.has_value() && rule(persistent_state(me), *request);
}

// Whether the nodes that fit are a majority of the candidate's voters.
inline bool has_majority_of(const Node& candidate, const Node* nodes, const auto& fits) {
  std::array<Voter, kNodes> those;
  for (int id = 0; id < kNodes; ++id) {
    if (fits(nodes[id])) those[id] = voter(nodes[id]);
  }
  return has_majority(voters(latest_voters(candidate.log)), those);
}

inline bool has_votes(const Node& me, const Node* nodes) {
  return has_majority_of(me, nodes, [&](const Node& node) { return node.epoch == me.epoch && node.voted == only(me); });
}

}  // namespace ottla::raft_testing::model
