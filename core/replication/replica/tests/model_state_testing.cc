#include "core/replication/replica/tests/model_state_testing.h"

#include <cstring>
#include <utility>

// Numbers go into fields of a few bits all the time, and fit.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"

namespace ottla::replica_testing::model {

State normalize(State s, const ModelOptions& options) {
  int oldest = s.latest;
  for (int b = 0; b < kBrokers; ++b) {
    Broker& broker = s.brokers[b];
    if (broker.incarnation != up) broker.image = s.latest;
    // A follower looks at nothing but the leader, and at its own place in the assignment.
    while (broker.image < s.latest && !is_leader(s, b) && !options.reassignments &&
           s.versions[broker.image + 1].leader_epoch == image(s, b).leader_epoch) {
      ++broker.image;
    }
    oldest = std::min<int>(oldest, broker.image);
  }
  for (int v = 0; v < s.latest; ++v) {
    Partition& partition = s.versions[v];
    const Broker& leader = s.brokers[partition.leader];
    partition.in_elr = 0;
    if (!partition.has_leader || leader.image > v || leader.incarnation != up) partition.in_sync = 0;
  }
  std::rotate(s.versions, s.versions + oldest, s.versions + kVersionsMax);
  s.latest -= oldest;
  std::fill(s.versions + s.latest + 1, s.versions + kVersionsMax, Partition{});
  for (Broker& broker : s.brokers) broker.image -= oldest;

  if (options.is_lossy()) {
    std::fill_n(s.readable, kRecordsMax, Readable{});
    std::fill_n(s.waiting, kRecordsMax, Waiting{});
    s.lost = 0;
  }

  const auto each_epoch = [&](auto visit) {
    for (int v = 0; v <= s.latest; ++v) s.versions[v].leader_epoch = visit(s.versions[v].leader_epoch);
    for (Broker& broker : s.brokers) {
      for (Record& record : broker.log) record.epoch = visit(record.epoch);
    }
    for (Readable& readable : s.readable) {
      readable.record.epoch = visit(readable.record.epoch);
      readable.epoch = readable.epoch < s.versions[0].leader_epoch ? 0 : visit(readable.epoch);
    }
  };
  uint32_t used = 1;
  each_epoch([&](int epoch) {
    used |= 1U << epoch;
    return static_cast<uint8_t>(epoch);
  });
  const auto rank = [&](int epoch) { return static_cast<uint8_t>(std::popcount(used & ((1U << epoch) - 1))); };
  each_epoch(rank);
  // It matters only which epochs are below the unclean one.
  for (int v = 0; v <= s.latest; ++v) s.versions[v].last_unclean_epoch = rank(s.versions[v].last_unclean_epoch);
  return s;
}

namespace {

using Names = int[kBrokers];

State renamed(const State& s, const Names& to) {
  const auto set = [&](int from) {
    return static_cast<Set>((from & 1) << to[0] | (from >> 1 & 1) << to[1] | (from >> 2 & 1) << to[2]);
  };
  State next = s;
  for (int b = 0; b < kBrokers; ++b) {
    Broker& broker = next.brokers[to[b]];
    broker = s.brokers[b];
    for (int f = 0; f < kBrokers; ++f) broker.reported[to[f]] = s.brokers[b].reported[f];
    broker.pending_isr = set(broker.pending_isr);
    broker.followers = set(broker.followers);
    broker.outdated = set(broker.outdated);
  }
  for (int v = 0; v <= next.latest; ++v) {
    Partition& version = next.versions[v];
    version.leader = static_cast<uint8_t>(to[version.leader]);
    version.in_sync = set(version.in_sync);
    version.in_elr = set(version.in_elr);
    version.assigned = set(version.assigned);
  }
  next.request.in_sync = set(next.request.in_sync);
  next.request.outdated = set(next.request.outdated);
  next.lost = set(next.lost);
  for (Waiting& waiting : next.waiting) waiting.broker = static_cast<uint8_t>(waiting.waits ? to[waiting.broker] : 0);
  return next;
}

}  // namespace

// The brokers are sorted by what is cheap to compare, and where that is equal the least state is taken.
State canonical(const State& s) {
  static constexpr Names kNames[] = {{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}};
  uint64_t keys[kBrokers] = {};
  for (int b = 0; b < kBrokers; ++b) {
    const Broker& broker = s.brokers[b];
    std::memcpy(&keys[b], broker.log, sizeof broker.log);
    keys[b] =
        keys[b] << 8 | broker.synced_end << 6 | broker.high_watermark << 4 | broker.incarnation << 2 | broker.follows;
    keys[b] = keys[b] << 8 | broker.image << 4 | (latest(s).leader == b) << 1 | has(latest(s).in_sync, b);
  }
  State least = s;
  bool found = false;
  for (const Names& to : kNames) {
    uint64_t sorted[kBrokers];
    for (int b = 0; b < kBrokers; ++b) sorted[to[b]] = keys[b];
    if (!std::is_sorted(sorted, sorted + kBrokers)) continue;
    const State next = renamed(s, to);
    if (!std::exchange(found, true) || std::memcmp(&next, &least, sizeof next) < 0) least = next;
  }
  return least;
}

}  // namespace ottla::replica_testing::model

#pragma GCC diagnostic pop
