#include "core/replication/replica/tests/replica_history_testing.h"

#include <set>
#include <utility>

#include "core/replication/replica/tests/replica_testing.h"

namespace ottla::replica_testing {

namespace {

// What a partition must and may have.
struct Expected {
  bool persisted = false;
  std::map<int64_t, std::set<std::string>> appended;  // an offset may have had several: crashes take tails away
  Values present;                                     // the newest value of each offset
  Offset committed_end;                               // readers have seen everything below
  Offset deleted_to;
  // The last batch of its producer, which may send it again.
  std::optional<std::pair<std::vector<std::string>, log_testing::ProducerFields>> last;
  int32_t next_sequence = 0;
  bool unchecked_crash = false;
  int64_t producer = 1;  // a new one begins when the log may have lost sequences
};

class History {
 public:
  History(uint64_t seed, HistoryCounts& counts)
      : world_(seed, options_for(seed)), prng_(seed * 77 + 1), counts_(counts) {}

  std::string run(int acts) {
    for (int act = 0; act < acts && violation_.empty(); ++act) {
      one_step();
      note();
      if (!is_powered()) end_process(true);
    }
    world_.disk().faults().clear();
    world_.disk().set_capacity(int64_t{1} << 40);
    for (const auto& disk : world_.disks) disk->cut_power_after(UINT64_MAX);
    if (violation_.empty()) end_process(sync_may_fail_);
    if (violation_.empty()) end_process(true);
    if (violation_.empty()) return {};
    return trace_ + ": " + violation_ + "\n" + world_.lines.text();
  }

 private:
  static ReplicaWorld::Options options_for(uint64_t seed) {
    ReplicaWorld::Options options;
    options.disk_count = seed % 4 == 0 ? 2 : 1;
    options.disk.would_block_per_mille = seed % 3 == 0 ? 100 : 0;
    return options;
  }

  [[nodiscard]] bool is_powered() const {
    for (const auto& disk : world_.disks) {
      if (!disk->has_power()) return false;
    }
    return world_.running();
  }

  using PartitionKey = std::pair<std::string, int32_t>;

  std::optional<PartitionKey> some_partition() {
    if (model_.empty()) return std::nullopt;
    auto at = model_.begin();
    std::advance(at, static_cast<std::ptrdiff_t>(prng_.below(model_.size())));
    return at->first;
  }

  void one_step() {
    const uint64_t die = prng_.below(100);
    const auto key = some_partition();
    if (die < 6 || !key.has_value()) {
      create();
    } else if (die < 8) {
      remove(key->first);
    } else if (die < 50) {
      append(*key);
    } else if (die < 56) {
      delete_records(*key);
    } else if (die < 59) {
      trace_ += " epoch";
      world_.next_epoch(key->first, key->second);
    } else if (die < 80) {
      for (uint64_t left = prng_.below(15); left > 0 && is_powered(); --left) {
        world_.step();
        note();
      }
    } else if (die < 84) {
      trace_ += " pass";
      world_.pass(Duration::from_s(static_cast<int64_t>(prng_.below(120))));
    } else if (die < 87) {
      end_process(true);
    } else if (die < 90) {
      end_process(sync_may_fail_);
    } else if (die < 92 && !sync_may_fail_) {
      trace_ += " restart";
      world_.settle();
      note();
      if (!is_powered()) return;
      world_.restart();
      world_.disk().faults().clear();
      world_.disk().set_capacity(int64_t{1} << 40);
      if (is_powered()) started(false);
    } else if (die < 95) {
      trace_ += " cut";
      world_.disk().cut_power_after(prng_.below(40));
    } else if (die < 97) {
      trace_ += " full";
      world_.disk().set_capacity(prng_.chance(1, 2) ? 0 : int64_t{1} << 40);
    } else {
      trace_ += " fault";
      constexpr IoOperation kFailing[] = {IoOperation::write, IoOperation::sync, IoOperation::create,
                                          IoOperation::sync_directory};
      const IoOperation failing = kFailing[prng_.below(std::size(kFailing))];
      sync_may_fail_ |= failing == IoOperation::sync;
      world_.disk().faults().add({.operation = failing, .nth = 1 + prng_.below(6), .code = IoError::no_space});
    }
  }

  void create() {
    const std::string name = "t" + std::to_string(prng_.below(4));
    if (world_.image->find_topic(name) != nullptr) return;
    const bool persisted = prng_.chance(2, 3);
    trace_ += " +" + name;
    const auto partitions = static_cast<int32_t>(1 + prng_.below(2));
    world_.create_topic(name, partitions, {{"ottla.durability", persisted ? "persisted" : "replicated"}});
    for (int32_t partition = 0; partition < partitions; ++partition) {
      model_[{name, partition}] = Expected();
      model_[{name, partition}].persisted = persisted;
    }
  }

  void remove(const std::string& name) {
    trace_ += " -" + name;
    world_.delete_topic(name);
    std::erase_if(model_, [&](const auto& entry) { return entry.first.first == name; });
  }

  Replica* usable(const PartitionKey& key) {
    Replica* replica = world_.find(key.first, key.second);
    for (int turn = 0; turn < 1000 && replica != nullptr && !replica->ready() && world_.step(); ++turn) {
      replica = world_.find(key.first, key.second);
    }
    return replica != nullptr && replica->ready() ? replica : nullptr;
  }

  void append(const PartitionKey& key) {
    Replica* replica = usable(key);
    if (replica == nullptr) return;
    Expected& expected = model_[key];
    const bool again = expected.last.has_value() && prng_.chance(1, 6);
    if (!again) {
      const bool idempotent = prng_.chance(1, 2);
      log_testing::ProducerFields producer_fields;
      std::vector<std::string> values;
      for (uint64_t left = 1 + prng_.below(3); left > 0; --left) values.push_back("v" + std::to_string(next_value_++));
      if (idempotent) {
        producer_fields = {.id = ProducerId(expected.producer),
                           .epoch = ProducerEpoch(0),
                           .sequence = Sequence(expected.next_sequence)};
      }
      expected.last = {values, producer_fields};
    }
    const auto values = expected.last->first;
    const auto producer_fields = expected.last->second;
    if (again && producer_fields.id == kNoProducer) return;
    const auto appended = replica->append(
        {.batch = batch_of(values, producer_fields, world_.wall), .max_timestamp = world_.wall, .now = world_.wall});
    trace_ += appended.ok() ? (again ? " again" : " append") : " (append)";
    if (!appended.ok()) {
      // The batch was refused, and may still be there after a power cut. The client goes on as a new producer.
      for (size_t i = 0; i < values.size(); ++i) {
        expected.appended[replica->log_end().value() + static_cast<int64_t>(i)].insert(values[i]);
      }
      expected.last.reset();
      expected.next_sequence = 0;
      ++expected.producer;
      return;
    }
    if (producer_fields.id != kNoProducer) {
      expected.next_sequence = producer_fields.sequence.value() + static_cast<int32_t>(values.size());
    }
    int64_t offset = appended->first_offset.value();
    if (appended->duplicate) {
      for (const std::string& value : values) {
        const auto at = expected.present.find(offset++);
        if (at != expected.present.end() && at->second != value) violation_ = "a duplicate gets another batch's offset";
      }
      return;
    }
    for (const std::string& value : values) {
      expected.appended[offset].insert(value);
      expected.present[offset++] = value;
      ++counts_.appended;
    }
  }

  void delete_records(const PartitionKey& key) {
    Replica* replica = usable(key);
    if (replica == nullptr) return;
    Expected& expected = model_[key];
    const Offset to =
        replica->log_start() +
        static_cast<int64_t>(prng_.below(static_cast<uint64_t>(replica->high_watermark() - replica->log_start()) + 1));
    if (!replica->delete_records(to).ok()) return;
    trace_ += " delete";
    expected.deleted_to = std::max(expected.deleted_to, to);
  }

  // Everything that readers were shown is committed.
  void note() {
    if (!world_.running()) return;
    for (auto& [key, expected] : model_) {
      const TopicImage* topic = world_.image->find_topic(key.first);
      const Log* log = world_.replicas().logs().find(*topic, PartitionIndex(key.second));
      Replica* replica = log == nullptr ? nullptr : world_.replicas().find(log->number());
      if (replica == nullptr) continue;
      if (replica->high_watermark() > expected.committed_end) expected.committed_end = replica->high_watermark();
    }
  }

  void end_process(bool power_goes) {
    trace_ += power_goes ? " crash" : " kill";
    world_.disk().faults().clear();
    world_.disk().set_capacity(int64_t{1} << 40);
    for (const auto& disk : world_.disks) {
      if (!disk->has_power()) power_goes = true;
      disk->cut_power_after(UINT64_MAX);
    }
    if (power_goes) {
      ++counts_.crashes;
      sync_may_fail_ = false;
      world_.crash();
    } else {
      world_.kill();
    }
    started(power_goes);
  }

  // Compares what the start found with what was committed.
  void started(bool after_crash) {
    if (!world_.running()) {
      violation_ = "does not start: " + world_.refused();
      return;
    }
    for (auto& [key, expected] : model_) {
      if (!violation_.empty()) return;
      if (!prng_.chance(2, 3)) {
        // This partition is checked after a later start.
        expected.unchecked_crash |= after_crash;
        continue;
      }
      const bool crashed = std::exchange(expected.unchecked_crash, false) || after_crash;
      check(key, expected, crashed);
      if (is_powered()) continue;
      // The power failed during the check, which therefore says nothing. The next start is checked instead.
      expected.unchecked_crash = true;
      violation_.clear();
      return;
    }
  }

  void check(const PartitionKey& key, Expected& expected, bool after_crash) {
    const std::string at = key.first + "-" + std::to_string(key.second) + " ";
    Replica* replica = usable(key);
    for (int second = 0; second < 3 && replica == nullptr; ++second) {
      world_.pass(Duration::from_s(1));
      replica = usable(key);
    }
    if (replica == nullptr) {
      const Replica* there = world_.find(key.first, key.second);
      violation_ = at + "is not ready: " + (there == nullptr ? "not there" : there->failure_reason());
      return;
    }
    ++counts_.checked;
    const Values values = world_.values(*replica, replica->log_end());
    if (world_.read_error.has_value()) violation_ = at + "cannot be read";
    std::set<std::string_view> seen;
    int64_t next = replica->log_start().value();
    for (const auto& [offset, value] : values) {
      if (offset != next++) violation_ = at + "has a gap before " + std::to_string(offset);
      if (!expected.appended[offset].contains(value))
        violation_ = at + "has at " + std::to_string(offset) + " " + value;
      if (!seen.insert(value).second) violation_ = at + "has twice " + value;
    }
    if (next != replica->log_end().value()) violation_ = at + "ends before its end";
    if (replica->log_start() > expected.deleted_to) violation_ = at + "starts above what was deleted";
    const bool all = expected.persisted || !after_crash;
    if (all && replica->log_end() < expected.committed_end) {
      violation_ = at + "ends at " + std::to_string(replica->log_end().value()) + ", committed was " +
                   std::to_string(expected.committed_end.value());
    }
    for (const auto& [offset, value] : expected.present) {
      if (offset < replica->log_start().value()) continue;
      const auto found = values.find(offset);
      if (found == values.end()) {
        if (all && Offset(offset) < expected.committed_end) violation_ = at + "lost " + value;
      } else if (found->second != value && Offset(offset) < expected.committed_end && all) {
        violation_ = at + "changed " + value;
      }
    }
    if (all) counts_.committed += static_cast<uint64_t>(expected.committed_end.value());
    // The next check compares with what was found now.
    expected.present = values;
    expected.committed_end = std::min(expected.committed_end, replica->log_end());
    expected.deleted_to = std::max(expected.deleted_to, replica->log_start());
    // The producer does not know whether its last batch was kept. A new one begins where the log may have lost the
    // sequence.
    if (after_crash && !expected.persisted) {
      expected.last.reset();
      expected.next_sequence = 0;
      ++expected.producer;
    }
    if (expected.last.has_value() && !values_hold(values, expected.last->first)) {
      // The batch was lost before it was acknowledged, or was deleted since. A new producer goes on.
      expected.last.reset();
      expected.next_sequence = 0;
      ++expected.producer;
    }
  }

  static bool values_hold(const Values& values, const std::vector<std::string>& wanted) {
    for (const auto& [offset, value] : values) {
      if (value == wanted.front()) return true;
    }
    return false;
  }

  ReplicaWorld world_;
  Prng prng_;
  HistoryCounts& counts_;
  std::map<PartitionKey, Expected> model_;
  uint64_t next_value_ = 0;
  bool sync_may_fail_ =
      false;  // what a failed sync and then a kill leave cannot be predicted (see core/replication/raft's history)
  std::string trace_;
  std::string violation_;
};

}  // namespace

std::string run_random_history(uint64_t seed, int acts, HistoryCounts& counts) {
  const std::string wrong = History(seed, counts).run(acts);
  return wrong.empty() ? wrong : "seed " + std::to_string(seed) + ":" + wrong;
}

}  // namespace ottla::replica_testing
