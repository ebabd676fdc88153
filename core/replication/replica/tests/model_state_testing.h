// The state of the model in model_check_testing.h: a partition, three brokers that have replicas of it, and what the
// rules see of them. All is made of bits, because the explorer keeps millions of states and compares them as bytes.
#pragma once

#include <algorithm>
#include <array>
#include <bit>

#include "core/replication/replica/replication_rules.h"
#include "core/replication/replica/tests/model_check_testing.h"

// Numbers go into fields of a few bits all the time, and fit.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"

namespace ottla::replica_testing::model {

inline constexpr int kBrokers = 3;
inline constexpr int kRecordsMax = 3;
inline constexpr int kVersionsMax = 5;

using Set = uint8_t;  // of brokers, a bit for each
inline constexpr Set kAllBrokers = (1 << kBrokers) - 1;
constexpr Set only(int broker) { return static_cast<Set>(1 << broker); }
constexpr bool has(Set set, int broker) { return (set & only(broker)) != 0; }
constexpr int size(Set set) { return std::popcount(set); }

// --- What there is

struct Record {
  uint8_t epoch : 4, id : 4;  // id 0: there is none
  friend bool operator==(Record a, Record b) { return a.epoch == b.epoch && a.id == b.id; }
};
using ModelLog = Record[kRecordsMax];

struct Ends {
  uint8_t log_end : 4, synced_end : 4;
};

// As the metadata log has it. Each change is a new version: a partition epoch.
struct Partition {
  uint8_t leader : 2, has_leader : 1, leader_epoch : 4, persisted : 1;  // has_leader 0: `leader` was the last
  uint8_t in_sync : 3, in_elr : 3, min_isr : 2;
  uint8_t assigned : 3, on_disk : 1, last_unclean_epoch : 4;
};

enum Liveness : uint8_t { up, killed, power_lost, disk_lost };

struct Broker {
  ModelLog log;
  Ends reported[kBrokers];  // to this leader, in its epoch; by itself too
  uint8_t synced_end : 2, high_watermark : 2, incarnation : 2;
  uint8_t follows : 1, refuses : 1;     // its log agrees with its leader's; it has sent a refusal to the controller
  uint8_t image : 4, pending_isr : 4;   // the version that it goes by, and the ISR that it has requested
  uint8_t followers : 4, outdated : 4;  // who has a stream from it, and who of them has started again since, unnoticed
};

// AlterPartition, on its way. It is dropped when the partition changes first, because it would be refused.
struct Request {
  uint8_t in_sync : 3, outdated : 3, on_disk : 1, under_way : 1;
};
// The producer of a record.
struct Waiting {
  uint8_t broker : 2, offset : 2, waits : 4;
};
// A record that was acknowledged or could be read, and the epoch in which that began.
struct Readable {
  Record record;
  uint8_t epoch : 4, on_disk : 4;
};

// What a follower has done wrong when its log and its leader's differed.
enum Mistake : uint8_t { no_mistake, silent_truncation, false_refusal, false_report };

struct State {
  Broker brokers[kBrokers];
  Partition versions[kVersionsMax];
  Request request;
  Readable readable[kRecordsMax];
  Waiting waiting[kRecordsMax];
  uint8_t latest : 4, produced : 4;
  uint8_t lost : 4, false_ack : 2, mistake : 2;  // lost: whose power or disk went, until it is in sync again
  uint8_t committed;                             // a bit for each record that was ever below a leader's high watermark
};

inline const Partition& latest(const State& s) { return s.versions[s.latest]; }
inline const Partition& image(const State& s, int b) { return s.versions[s.brokers[b].image]; }
inline bool is_leader(const State& s, int b) {
  return s.brokers[b].incarnation == up && image(s, b).has_leader && image(s, b).leader == b;
}

// --- The model in the types of the rules

inline int log_end(const ModelLog& log) {
  return static_cast<int>(std::find_if(log, log + kRecordsMax, [](Record record) { return record.id == 0; }) - log);
}

// As LeaderEpochs::end_of(). There is no epoch 0 in a log.
inline EpochEnd end_of(const ModelLog& log, int epoch) {
  int end = log_end(log);
  while (end > 0 && log[end - 1].epoch > epoch) --end;
  return {.epoch = LeaderEpoch(end > 0 ? log[end - 1].epoch : 0), .end_offset = Offset(end)};
}

inline ReplicaEnds ends(Ends model) {
  return {.log_end = Offset(model.log_end), .synced_end = Offset(model.synced_end)};
}
inline Ends packed(const ReplicaEnds& ends) {
  return {static_cast<uint8_t>(ends.log_end.value()), static_cast<uint8_t>(ends.synced_end.value())};
}
inline ReplicaEnds ends(const Broker& broker) {
  return {.log_end = Offset(log_end(broker.log)), .synced_end = Offset(broker.synced_end)};
}

inline size_t min_isr_size(const Partition& partition) {
  return effective_min_isr(partition.min_isr, static_cast<size_t>(size(partition.assigned)), 0);
}

inline std::array<KnownReplica, kBrokers> known(const Broker& leader, const Partition& partition) {
  std::array<KnownReplica, kBrokers> known;
  for (int b = 0; b < kBrokers; ++b) {
    known[b] = {.ends = ends(leader.reported[b]),
                .in_sync = has(partition.in_sync, b),
                .in_pending_isr = has(leader.pending_isr, b)};
  }
  return known;
}

inline BrokerId id(int broker) { return BrokerId(broker + 1); }

// What becomes of the partition by a change(LeaderAndIsr&). `alive`: whom the controller takes to be alive. The
// broker `first` is preferred as leader.
inline Partition after(const Partition& before, Set alive, int first, auto change) {
  std::array<ReplicaStatus, kBrokers> replicas;
  size_t count = 0;
  for (int i = 0; i < kBrokers; ++i) {
    const int b = (first + i) % kBrokers;
    if (!has(before.assigned, b)) continue;
    replicas[count++] = {.broker = id(b),
                         .in_sync = has(before.in_sync, b),
                         .in_elr = has(before.in_elr, b),
                         .available = has(alive, b)};
  }
  LeaderAndIsr state{.replicas = std::span(replicas).first(count),
                     .leader = before.has_leader ? id(before.leader) : kNoBroker,
                     .last_leader = before.has_leader ? kNoBroker : id(before.leader),
                     .on_disk = before.on_disk != 0,
                     .min_isr_size = min_isr_size(before)};
  change(state);
  Partition after = before;
  after.in_sync = after.in_elr = 0;
  for (const ReplicaStatus& replica : state.replicas) {
    const Set broker_bit = only(replica.broker.value() - 1);
    after.in_sync |= replica.in_sync ? broker_bit : 0;
    after.in_elr |= replica.in_elr ? broker_bit : 0;
  }
  after.has_leader = state.leader != kNoBroker;
  after.leader = static_cast<uint8_t>((after.has_leader ? state.leader : state.last_leader).value() - 1);
  after.leader_epoch += state.new_epoch;
  after.on_disk = state.on_disk;
  return after;
}

inline std::span<const BrokerId> members(Set set) {
  static const auto kSets = [] {
    std::array<std::array<BrokerId, kBrokers>, kAllBrokers + 1> sets;
    for (int bits = 0; bits <= kAllBrokers; ++bits) {
      size_t count = 0;
      for (int b = 0; b < kBrokers; ++b) {
        if (has(static_cast<Set>(bits), b)) sets[bits][count++] = id(b);
      }
    }
    return sets;
  }();
  return std::span(kSets[set]).first(static_cast<size_t>(size(set)));
}

// --- What makes two states one

// Versions and epochs are counted from the oldest that matters. What nobody will look at again is cleared.
State normalize(State s, const ModelOptions& options);
// Which broker is which does not matter.
State canonical(const State& s);

}  // namespace ottla::replica_testing::model

#pragma GCC diagnostic pop
