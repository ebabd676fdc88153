#include "core/replication/replica/tests/model_check_testing.h"

#include <cstdio>
#include <cstring>
#include <utility>

#include "core/replication/replica/replica_log_info.h"
#include "core/replication/replica/tests/model_state_testing.h"

// Numbers go into fields of a few bits all the time, and fit.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"

namespace ottla::replica_testing {

namespace {

using namespace model;

// --- What a broker does

void cut(Broker& broker, int end) {
  std::fill(broker.log + end, broker.log + kRecordsMax, Record{});
  broker.synced_end = static_cast<uint8_t>(std::min<int>(broker.synced_end, end));
  broker.high_watermark = static_cast<uint8_t>(std::min<int>(broker.high_watermark, end));
}

int high_watermark(int now, const State& s, int b) {
  const Partition& partition = image(s, b);
  return static_cast<int>(
      next_high_watermark(Offset(now), known(s.brokers[b], partition), min_isr_size(partition), partition.persisted)
          .value());
}

// After any change here: the high watermark may rise, and producers get their responses.
void advance(State& s, int b) {
  Broker& broker = s.brokers[b];
  const Partition& partition = image(s, b);
  if (is_leader(s, b)) {
    broker.reported[b] = packed(ends(broker));
    broker.high_watermark = static_cast<uint8_t>(high_watermark(broker.high_watermark, s, b));
    const int synced = partition.persisted && latest(s).persisted ? high_watermark(0, s, b) : 0;
    for (int offset = 0; offset < broker.high_watermark; ++offset) {
      Readable& readable = s.readable[offset];
      if (readable.record.id == 0) readable = {broker.log[offset], partition.leader_epoch, 0};
      if (offset < synced) readable.on_disk = 1;
      s.committed |= 1 << broker.log[offset].id;
    }
  }
  for (int id = 1; id <= s.produced; ++id) {
    Waiting& waiting = s.waiting[id - 1];
    if (!waiting.waits || waiting.broker != b) continue;
    // The epoch comes first: in a later one the high watermark covers another record at that offset.
    const Record there = broker.log[waiting.offset];
    const bool leads_in_its_epoch = is_leader(s, b) && there.id == id && there.epoch == partition.leader_epoch;
    if (leads_in_its_epoch && broker.high_watermark <= waiting.offset) continue;
    if (leads_in_its_epoch && there.id != id) s.false_ack = 1;
    waiting = {};
  }
}

void begin_epoch(Broker& broker) {
  broker.follows = broker.refuses = broker.pending_isr = broker.followers = broker.outdated = 0;
  for (Ends& reported : broker.reported) reported = packed(ends_in_new_epoch(ends(reported)));
}

// The controller writes a new version. A request under an older one is rejected, and its sender learns so with the new
// version.
void write(State& s, const Partition& partition) {
  for (int b = 0; b < kBrokers; ++b) {
    const bool joins = has(partition.in_sync & ~latest(s).in_sync & ~s.request.outdated, b);
    if (joins && s.brokers[b].incarnation == up) s.lost &= ~only(b);
  }
  if (s.request.under_way) s.brokers[latest(s).leader].pending_isr = 0;
  s.request = {};
  s.versions[++s.latest] = partition;
}

void apply_metadata(State& s, int b) {
  const int epoch = image(s, b).leader_epoch;
  ++s.brokers[b].image;
  s.brokers[b].pending_isr = 0;
  if (image(s, b).leader_epoch != epoch) begin_epoch(s.brokers[b]);
  if (!has(image(s, b).assigned, b)) cut(s.brokers[b], 0);
  advance(s, b);
}

int matching_end(const ModelLog& log, const ModelLog& leaders) {
  const int end = log_end(log);
  const EpochEnd there = end_of(leaders, end > 0 ? log[end - 1].epoch : 0);
  return static_cast<int>(truncation_point(Offset(end), there, end_of(log, there.epoch.value())).value());
}

void follow(State& s, int b, int l) {
  s.brokers[b].follows = 1;
  s.brokers[l].followers |= only(b);
  s.brokers[l].outdated &= ~only(b);
  s.brokers[l].reported[b] = packed(ends_to_report(ends(s.brokers[b]), image(s, b).persisted));
  advance(s, l);
}

// Without delays all brokers have the latest metadata, and the leader knows the ends of each log that matches its own.
void settle(State& s) {
  for (int b = 0; b < kBrokers; ++b) {
    if (s.brokers[b].image < s.latest) apply_metadata(s, b);
  }
  const int l = latest(s).leader;
  for (int b = 0; b < kBrokers && is_leader(s, l); ++b) {
    const Broker& broker = s.brokers[b];
    if (b != l && broker.incarnation == up && matching_end(broker.log, s.brokers[l].log) == log_end(broker.log))
      follow(s, b, l);
  }
}

// Whether a record of this log from `offset` on was ever committed.
bool has_committed(const State& s, const ModelLog& log, int offset) {
  return std::any_of(log + offset, log + kRecordsMax, [&](Record record) { return has(s.committed, record.id); });
}

// Whether the invariants must hold when this node loses its memory, or its disk, as well.
bool is_tolerated(const State& s, int b, Liveness end) {
  bool counts = end == disk_lost;  // a power cut takes nothing from a topic that is, and was, persisted
  for (int v = 0; v <= s.latest; ++v) counts |= !s.versions[v].persisted;
  for (const Readable& readable : s.readable) counts |= readable.record.id != 0 && !readable.on_disk;
  return !counts || size(s.lost | only(b)) < latest(s).min_isr;
}

// --- What can happen

struct Text {  // formatted only when a counterexample is printed
  const char* text;
  int broker = 0;
  int other = 0;
  Set set = 0;
  explicit operator std::string() const {
    static constexpr const char* kSets[] = {"", "{1}", "{2}", "{1,2}", "{3}", "{1,3}", "{2,3}", "{1,2,3}"};
    char line[100];
    std::snprintf(line, sizeof line, text, broker + 1, other + 1);
    return std::string(line) + kSets[set];
  }
};

template <class Emit>
class World {
 public:
  // In a fault-free world nothing fails, is fenced or produces: only recovery steps happen.
  World(const State& now, const ModelOptions& options, bool fault_free, Emit& emit)
      : now_(now), options_(options), fault_free_(fault_free), emit_(emit) {}

  void everything() {
    if (!options_.delays) {
      if (now_.request.under_way) return handle_request();
      if (alive() != kAllBrokers) return start(std::countr_one(alive()));
    }
    const bool may_add_version =
        now_.latest + 1 < (fault_free_ ? kVersionsMax : options_.versions);  // else a broker has to catch up first
    if (may_add_version) controller();
    for (int b = 0; b < kBrokers; ++b) {
      const Broker& broker = now_.brokers[b];
      if (!fault_free_) failures(b);
      if (broker.incarnation != up) {
        if (may_add_version) start(b);
        continue;
      }
      if (broker.image < now_.latest) applies_metadata(b);
      if (broker.synced_end < log_end(broker.log) && (options_.persisted || options_.durability_changes)) {
        can({"%d syncs", b}, [&](State& next) {
          next.brokers[b].synced_end = static_cast<uint8_t>(log_end(broker.log));
          advance(next, b);
        });
      }
      is_leader(now_, b) ? leader(b) : follower(b);
    }
  }

 private:
  template <class Change>
  void can(Text text, Change change) {
    State next = now_;
    change(next);
    if (!options_.delays) settle(next);
    emit_(text, normalize(next, options_));
  }

  [[nodiscard]] Set alive() const {
    Set alive = 0;
    for (int b = 0; b < kBrokers; ++b) alive |= now_.brokers[b].incarnation == up ? only(b) : 0;
    return alive;
  }

  // If the change leaves no leader, each electable replica is elected in a successor state of its own, as if no other
  // had a session. In one more state none has. Members of the ISR count as alive, because they are not fenced.
  template <class Change = void (*)(State&)>
  void decides(Text text, const Partition& changed, Change also = [](State&) {}) {
    bool elected = false;
    for (int b = 0; b < kBrokers && !changed.has_leader; ++b) {
      BrokerId chosen = kNoBroker;
      const Partition led = after(changed, (alive() | changed.in_sync) & only(b), b, [&](LeaderAndIsr& partition) {
        chosen = choose_leader(partition);
        if (chosen != kNoBroker) ottla::lead(partition, chosen);
      });
      if (chosen != id(b)) continue;
      elected = true;
      can(text, [&](State& next) {
        write(next, led);
        also(next);
      });
    }
    if (elected && fault_free_) return;
    can(text, [&](State& next) {
      if (std::memcmp(&changed, &latest(now_), sizeof changed) != 0) write(next, changed);
      also(next);
    });
  }

  Partition changed(auto change) { return after(latest(now_), alive(), 0, change); }

  void controller() {
    const Partition& partition = latest(now_);
    const int leader = partition.leader;
    if (now_.request.under_way) handle_request();
    if (!partition.has_leader) decides({"the controller finds a leader"}, partition);
    if (!partition.has_leader) recover();
    for (int b = 0; b < kBrokers; ++b) {
      if (!now_.brokers[b].refuses || image(now_, b).leader_epoch != partition.leader_epoch) continue;
      decides({"the controller gets the refusal of %d", b},
              changed([&](auto& state) { on_leader_forgot(state, id(b)); }));
    }
    if (fault_free_) return;
    for (int b = 0; b < kBrokers; ++b) {
      if (options_.unclean_elections && !has(partition.in_sync | partition.in_elr, b))
        elect_uncleanly({"an operator elects %d uncleanly", b}, b);
      if (!has(partition.in_sync, b)) continue;
      // Perhaps wrongly: it keeps leading until it gets the metadata.
      decides({"the controller fences %d", b}, changed([&](auto& state) { remove_from_isr(state, id(b)); }));
      if (partition.has_leader && leader != b) {
        decides({"the controller lets %d lead", b}, changed([&](auto& state) { ottla::lead(state, id(b)); }));
      }
    }
    if (options_.reassignments) move();
    if (options_.durability_changes) change_durability();
    if (!options_.min_changes) return;
    Partition next = partition;
    next.min_isr = static_cast<uint8_t>(3 - partition.min_isr);
    next = after(next, alive(), 0, [&](auto& state) { update_min_isr(state, min_isr_size(next)); });
    decides({"min.insync.replicas becomes %d", next.min_isr - 1}, next);
  }

  // Unclean recovery: when all replicas have reported where their logs end, the most complete one leads.
  void recover() {
    const Partition& partition = latest(now_);
    if ((partition.in_sync | partition.in_elr) != 0) return;
    const auto log_info = [&](int b) {
      const int end = log_end(now_.brokers[b].log);
      return ReplicaLogInfo{.topic = {},
                            .index = {},
                            .leader_epoch = {},
                            .last_epoch = LeaderEpoch(end > 0 ? now_.brokers[b].log[end - 1].epoch : 0),
                            .log_end = Offset(end)};
    };
    int most = -1;
    for (int b = 0; b < kBrokers; ++b) {
      if (!has(partition.assigned, b)) continue;
      if (now_.brokers[b].incarnation != up || now_.brokers[b].image < now_.latest) return;
      if (most < 0 || is_more_complete(log_info(b), log_info(most))) most = b;
    }
    elect_uncleanly({"the controller lets %d lead, which is the most complete", most}, most);
  }

  // As PartitionChangeBuilder::elect(), which leaves no other replica in the ISR or the ELR.
  void elect_uncleanly(Text text, int b) {
    Partition led = changed([&](auto& state) {
      for (int other = 0; other < kBrokers; ++other) on_broker_restart(state, id(other), ShutdownKind::disk_lost);
      ottla::lead(state, id(b));
      state.on_disk = false;
    });
    if (options_.is_lossy()) led.last_unclean_epoch = led.leader_epoch;  // otherwise it must lose nothing
    can(text, [&](State& next) { write(next, led); });
  }

  void handle_request() {
    const int leader = latest(now_).leader;
    const Set added = now_.request.in_sync & ~latest(now_).in_sync;
    bool grants = true;
    for (int b = 0; b < kBrokers; ++b)
      grants &= !has(added, b) || may_add_to_isr(has(now_.request.outdated, b) ? 1 : 2, 2);
    if (!grants) {
      can({"the controller rejects the request of %d", leader}, [&](State& next) {
        next.request = {};
        if (may_clear_pending_isr(AlterIsrResult::refused)) next.brokers[leader].pending_isr = 0;
      });
      return;
    }
    Partition next = changed([&](auto& state) { set_isr(state, members(now_.request.in_sync)); });
    next.on_disk = now_.request.on_disk;
    decides({"the controller applies the request of %d", leader}, next, [&](State& then) {
      then.brokers[leader].pending_isr = now_.brokers[leader].pending_isr;
    });  // it has yet to learn of it
  }

  void move() {
    const Partition& partition = latest(now_);
    for (int b = 0; b < kBrokers; ++b) {
      const bool leaves = has(partition.assigned, b);
      bool may_leave = true;
      Partition next = changed([&](auto& state) {
        if (!leaves) return;
        // As in maybe_complete_reassignment(), the replicas that stay decide an unset minimum.
        if (options_.is_min_isr_unset)
          state.min_isr_size = effective_min_isr(kUnsetMinIsr, size(partition.assigned) - 1, 0);
        may_leave = may_remove_replica(state, id(b));
        remove_replica(state, id(b));
      });
      if (!may_leave) continue;
      next.assigned ^= only(b);
      decides({leaves ? "%d is to have no replica" : "%d is to have a replica", b}, next);
    }
  }

  void change_durability() {
    const Partition& partition = latest(now_);
    if (partition.persisted && size(now_.lost) >= partition.min_isr) return;
    Partition next =
        changed([&](auto& state) { partition.persisted ? become_replicated(state) : become_persisted(state); });
    next.persisted = !partition.persisted;
    const auto policies = [&](State& then) {  // weaker, where it becomes replicated, for older records as well
      for (Readable& readable : then.readable) readable.on_disk &= next.persisted;
    };
    decides({next.persisted ? "the topic becomes persisted" : "the topic becomes replicated"}, next, policies);
  }

  // The high watermark is stored lazily, so the next incarnation may find any older one. For a loss, 0 is the worst.
  void crashes(Text text, int b, Liveness end, int log_left, int high_watermark = 0) {
    can(text, [&](State& next) {
      Broker& broker = next.brokers[b];
      cut(broker, log_left);
      begin_epoch(broker);
      std::fill_n(broker.reported, kBrokers, Ends{});
      broker.high_watermark = static_cast<uint8_t>(high_watermark);
      broker.incarnation = end;
      const bool loses = end == power_lost && !(options_.persisted && !options_.durability_changes);
      if (end == disk_lost || loses) next.lost |= only(b);
      for (Waiting& waiting : next.waiting) {
        if (waiting.broker == b) waiting = {};
      }
    });
  }
  void failures(int b) {
    const Broker& broker = now_.brokers[b];
    const int end = log_end(broker.log);
    if (broker.incarnation == up) crashes({"the process of %d is killed", b}, b, killed, end);
    if (options_.power_cuts && broker.incarnation <= killed && is_tolerated(now_, b, power_lost)) {
      for (int left = broker.synced_end; left <= end; ++left) {
        crashes({left < end ? "%d loses power, and what it had not synced" : "%d loses power", b}, b, power_lost, left);
      }
    }
    if (options_.disk_losses && broker.incarnation <= killed && is_tolerated(now_, b, disk_lost)) {
      crashes({"%d loses its disk", b}, b, disk_lost, 0);
    }
    if (options_.restores == Restores::none && !options_.unclean_elections) return;
    for (int stored = 1; stored <= broker.high_watermark && broker.incarnation == up; ++stored) {
      crashes({"%d is killed, and has stored high watermark %d", b, stored - 1}, b, killed, end, stored);
    }
    if (options_.restores != Restores::none && broker.incarnation <= killed) restores(b);
  }

  // The controller takes an older copy for a lost disk if it notices it, and otherwise for an intact log.
  void restores(int b) {
    const Broker& broker = now_.brokers[b];
    const Liveness how = options_.restores == Restores::noticed ? disk_lost : killed;
    if (how == disk_lost && !is_tolerated(now_, b, how)) return;
    for (int left = 0; left <= log_end(broker.log); ++left) {
      for (int stored = 0; stored <= std::min<int>(left, broker.high_watermark); ++stored) {
        crashes({"%d is restored with log end %d", b, left - 1}, b, how, left, stored);
      }
    }
  }

  void start(int b) {
    constexpr ShutdownKind kEnds[] = {ShutdownKind::log_intact, ShutdownKind::log_intact, ShutdownKind::power_lost,
                                      ShutdownKind::disk_lost};
    const ShutdownKind last = kEnds[now_.brokers[b].incarnation];
    const Partition next = changed([&](auto& state) { on_broker_restart(state, id(b), last); });
    decides({"%d starts again", b}, next, [&](State& then) {
      Broker& broker = then.brokers[b];
      broker.incarnation = up;
      broker.synced_end = static_cast<uint8_t>(log_end(broker.log));  // what only the system had is synced first
      broker.image = then.latest;
      if (latest(then).assigned == only(b)) advance(then, b);  // no follower's report will do that
      for (Broker& other : then.brokers) other.outdated |= other.followers & only(b);
      if (then.request.under_way) then.request.outdated |= only(b);
    });
  }

  void applies_metadata(int b) {
    State next = now_;
    apply_metadata(next, b);
    const bool begins = is_leader(next, b) && !is_leader(now_, b);
    emit_(Text{begins ? "%d begins to lead" : "%d gets new metadata", b}, normalize(next, options_));
  }

  void leader(int b) {
    const Broker& leader = now_.brokers[b];
    const Partition& partition = image(now_, b);
    const int end = log_end(leader.log);
    if (!fault_free_ && now_.produced < options_.records) {
      can({"%d appends record %d", b, now_.produced}, [&](State& next) {
        const uint8_t record = ++next.produced;
        next.brokers[b].log[end] = {partition.leader_epoch, record};
        next.waiting[record - 1] = {static_cast<uint8_t>(b), static_cast<uint8_t>(end), 1};
        advance(next, b);
      });
    }
    if (leader.pending_isr != 0 && may_clear_pending_isr(AlterIsrResult::none)) {
      can({"%d stops waiting for a response", b}, [&](State& next) {
        next.brokers[b].pending_isr = 0;
        advance(next, b);
      });
    }
    // One request at a time, for whichever set. With a stale image it would be rejected.
    if (leader.pending_isr == 0 && !now_.request.under_way && leader.image == now_.latest) request_isr(b);
  }

  void request_isr(int b) {
    const Broker& leader = now_.brokers[b];
    const Partition& partition = image(now_, b);
    const Offset epoch_start = end_of(leader.log, partition.leader_epoch - 1).end_offset;
    const auto may_join = [&](int f, bool persisted) {
      return may_join_isr(ends(leader.reported[f]), Offset(leader.high_watermark), epoch_start, persisted);
    };
    Set may = partition.in_sync;
    // With min ISR the ELR is empty, so only the ISR has to report.
    bool synced = partition.persisted && has_min_isr(known(leader, partition), min_isr_size(partition));
    for (int f = 0; f < kBrokers; ++f) {
      if (has(partition.in_sync, f)) synced &= may_join(f, true);
      const bool follows = has(leader.followers & partition.assigned, f) && !(fault_free_ && has(leader.outdated, f));
      if (follows && may_join(f, partition.persisted)) may |= only(f);
    }
    for (Set in_sync = 1; in_sync <= kAllBrokers; ++in_sync) {
      const bool on_disk = partition.on_disk || (synced && size(in_sync) >= partition.min_isr);
      if (!has(in_sync, b) || (in_sync & ~may) != 0 || (fault_free_ && (partition.in_sync & ~in_sync) != 0)) continue;
      if (in_sync == partition.in_sync && on_disk == partition.on_disk) continue;
      can({"%d requests the ISR ", b, 0, in_sync}, [&](State& next) {
        next.brokers[b].pending_isr = in_sync;
        next.request = {in_sync, static_cast<uint8_t>(leader.outdated & in_sync), on_disk, 1};
      });
    }
  }

  void follower(int b) {
    const Broker& broker = now_.brokers[b];
    const Partition& partition = image(now_, b);
    const int l = partition.leader;
    if (!has(partition.assigned, b) || !is_leader(now_, l)) return;
    if (image(now_, l).leader_epoch != partition.leader_epoch) return;
    if (!broker.follows) return open_stream(b, l);
    const Broker& leader = now_.brokers[l];
    const int end = log_end(broker.log);
    const bool record = end < log_end(leader.log);
    const int known_end = std::min<int>(leader.high_watermark, end + record);
    if (record || known_end > broker.high_watermark) {
      can({record ? "%d gets a record from %d" : "%d gets the high watermark from %d", b, l}, [&](State& next) {
        if (record) next.brokers[b].log[end] = leader.log[end];
        next.brokers[b].high_watermark = static_cast<uint8_t>(std::max<int>(broker.high_watermark, known_end));
        advance(next, b);
      });
    }
    const Ends has_now = packed(ends_to_report(ends(broker), partition.persisted));
    if (std::memcmp(&has_now, &leader.reported[b], sizeof has_now) == 0) return;
    can({"%d reports to %d its ends", b, l}, [&](State& next) {
      next.brokers[l].reported[b] = has_now;
      advance(next, l);
    });
  }

  void open_stream(int b, int l) {
    const int point = matching_end(now_.brokers[b].log, now_.brokers[l].log);
    if (point < log_end(now_.brokers[b].log)) return diverges(b, l, point);
    can({"%d follows %d", b, l}, [&](State& next) { follow(next, b, l); });
  }

  // As Replica::may_truncate(). A follower that has refused asks again, while its refusal may still be on its way.
  void diverges(int b, int l, int point) {
    const Broker& broker = now_.brokers[b];
    const int last_unclean_epoch = image(now_, b).last_unclean_epoch;
    const TruncationVerdict verdict =
        judge_truncation({.offset = Offset(point),
                          .own_high_watermark = Offset(broker.high_watermark),
                          .own_last_epoch = LeaderEpoch(broker.log[log_end(broker.log) - 1].epoch),
                          .leader_high_watermark = Offset(now_.brokers[l].high_watermark),
                          .last_unclean_epoch = LeaderEpoch(last_unclean_epoch)});
    const bool may_have_forgotten = options_.restores == Restores::unnoticed;
    const bool loses_committed = has_committed(now_, broker.log, point);
    if (verdict == TruncationVerdict::refuse) {
      return can({"%d refuses to truncate", b}, [&](State& next) {
        next.brokers[b].refuses = 1;
        if (!may_have_forgotten || !loses_committed) next.mistake = false_refusal;
      });
    }
    const bool keeps_copy = verdict == TruncationVerdict::keep_copy;
    can({keeps_copy ? "%d keeps a copy, and truncates its log" : "%d truncates its log", b}, [&](State& next) {
      const bool has_two_histories = loses_committed && has_committed(now_, now_.brokers[l].log, point);
      if (keeps_copy && last_unclean_epoch == 0 && !has_two_histories) next.mistake = false_report;
      const bool knows_of_loss = point < broker.high_watermark || (last_unclean_epoch != 0 && !may_have_forgotten);
      if (!keeps_copy && loses_committed && knows_of_loss) next.mistake = silent_truncation;
      cut(next.brokers[b], point);
    });
  }

  const State& now_;
  const ModelOptions& options_;
  const bool fault_free_;
  Emit& emit_;
};

// --- Invariants

bool recovers(State s, const ModelOptions& options) {
  bool moved = true;
  for (int step = 0; step < 100 && std::exchange(moved, false); ++step) {
    State next = s;
    auto first = [&](const Text&, const State& to) {
      if (!moved && std::memcmp(&to, &s, sizeof to) != 0) {
        next = to;
        moved = true;
      }
    };
    World(s, options, true, first).everything();
    s = next;
  }
  const Partition& partition = latest(s);
  const Broker& leader = s.brokers[partition.leader];
  const bool all_readable = leader.high_watermark == log_end(leader.log);
  return !moved && partition.has_leader && partition.in_sync == partition.assigned && all_readable;
}

const char* violation(const State& s, const ModelOptions& options) {
  if (s.false_ack) return "a producer gets an acknowledgement of a record that is gone";
  if (s.mistake == silent_truncation) return "a follower truncates committed records, and keeps no copy";
  if (s.mistake == false_refusal) return "a follower refuses a leader that has forgotten nothing";
  if (s.mistake == false_report) return "a follower reports a loss that need not be";
  for (int b = 0; b < kBrokers; ++b) {
    const Broker& broker = s.brokers[b];
    for (int offset = 0; offset < kRecordsMax; ++offset) {
      const Readable& readable = s.readable[offset];
      const Record here = broker.log[offset];
      const bool is_committed = options.is_lossy() ? has(s.committed, here.id) : here == readable.record;
      if (offset < broker.high_watermark && !is_committed) return "logs differ below the high watermark";
      const bool must = readable.record.id != 0 && is_leader(s, b) && image(s, b).leader_epoch > readable.epoch;
      if (must && !(here == readable.record)) return "a later leader lacks an acknowledged record";
      for (int other = 0; other < b; ++other) {
        const Record there = s.brokers[other].log[offset];
        if (here.epoch == there.epoch && here.id != there.id) return "two leaders append in one epoch";
      }
    }
  }
  return nullptr;
}

}  // namespace

explore_testing::SearchResult check_model(const ModelOptions& options, uint64_t states_max) {
  State first;
  std::memset(&first, 0, sizeof first);
  first.versions[0] = {.leader = 0,
                       .has_leader = 1,
                       .leader_epoch = 1,
                       .persisted = options.persisted,
                       .in_sync = kAllBrokers,
                       .in_elr = 0,
                       .min_isr = static_cast<uint8_t>(options.is_min_isr_unset ? kUnsetMinIsr : 2),
                       .assigned = kAllBrokers,
                       .on_disk = options.persisted,
                       .last_unclean_epoch = 0};
  const auto steps = [&](const State& s, auto emit) { World(s, options, false, emit).everything(); };
  uint64_t looked_at = 0;  // the states on its way to recovery are checked with it
  const auto is_broken = [&](const State& s) -> const char* {
    if (const char* policy = violation(s, options)) return policy;
    if (++looked_at % 32 != 0 || recovers(s, options)) return nullptr;
    return "the partition does not recover";
  };
  return explore_testing::explore(first, steps, is_broken, states_max, canonical);
}

}  // namespace ottla::replica_testing

#pragma GCC diagnostic pop
