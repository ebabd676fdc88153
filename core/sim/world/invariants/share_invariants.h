// Checks the history of one share group: what its consumers acquired and acknowledged, and when.
//
//   1. Nothing is lost. Every record from the group's start on is accepted, rejected, acquired as often as the limit
//      allows, or gone from the log. With a dead-letter topic, a record that nobody accepted has a dead letter.
//   2. No fetch that is sent after an accept or a reject was confirmed returns that record.
//   3. A record's delivery counts rise strictly and stay within the limit, through any failover.
//   4. A record never has two live locks, unless its share-partition was loaded in between.
//   5. Under read_committed, no record of an aborted or open transaction is delivered.
//   6. No record returns before its back-off has ended, unless its share-partition was loaded in between.
//
// A reset begins the history of the records from its offset on anew. Where a log may lose committed records, an offset
// that two leaders have written may name two records, so only 1 holds for it.
//
// A broker acts at an unknown moment between a request and its response, and responses on different connections
// overtake each other. So the history is checked in the end, and only what no order of events explains is a violation.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/sim/world/invariants/transaction_invariants.h"

namespace ottla::sim {

class ShareInvariants {
 public:
  // The settings of the group and of its topic.
  struct Rules {
    int16_t delivery_limit = 5;
    Duration lock = Duration::from_s(1);
    Duration backoff{};
    Duration backoff_max{};
    bool read_committed = false;
    bool has_dead_letters = false;
    bool copies_records = false;  // into their dead letters
    bool may_truncate = false;    // the log may lose committed records
  };
  // From the sending of a request to its response or failure.
  struct Interval {
    Instant sent;
    Instant ended;
  };
  using SessionNumber = size_t;
  using AcquisitionNumber = size_t;
  struct Acquisition {
    TopicPartition partition;
    Offset offset;
    RecordNumber record;
    int16_t count;
    SessionNumber session;
    Interval fetch;
  };
  enum class Ack : int8_t { gap, accept, release, reject, renew };  // as on the wire
  enum class Outcome : uint8_t { confirmed, refused, unknown };
  struct DeadLetter {
    bool is_rejected = false;  // otherwise exhausted
    int64_t count = 0;
    std::optional<RecordNumber> record{};  // if it has a value
  };

  ShareInvariants(Invariants& invariants, TransactionInvariants& transactions, const Rules& rules)
      : invariants_(invariants), transactions_(transactions), rules_(rules) {}

  [[nodiscard]] const Rules& rules() const { return rules_; }

  // --- What clients see
  SessionNumber open_session();
  // The broker knew the session when it got a request that was sent at this time.
  void session_was_alive(SessionNumber session, Instant at) { sessions_[session] = at; }
  AcquisitionNumber acquired(const Acquisition& acquisition);
  // The fetch may have acquired records that its consumer never saw.
  void fetch_failed(const TopicPartition& partition, Instant at) { partitions_[partition].failures.push_back(at); }
  void acknowledged(AcquisitionNumber number, Ack ack, Interval request, Outcome outcome);
  // The interval covers all attempts, of which the last one was confirmed.
  void reset(const TopicPartition& partition, Offset start, Interval attempts);
  void dead_letter_found(const TopicPartition& partition, Offset offset, const DeadLetter& letter);

  // --- What only brokers know
  void loaded(Instant at) { loads_.push_back(at); }
  // Called after each turn of a leader. Its own records begin at `epoch_start`.
  void observe_log(const TopicPartition& partition, LeaderEpoch epoch, Offset epoch_start, Offset start, Offset end);
  void observe_deletion(const TopicPartition& partition, Offset end);

  // Checks invariants 2, 3, 4 and 6.
  void check_history();
  // Checks invariant 1 when the lag is 0. `content` has the records that every leader could deliver.
  void check_final_state(const TopicPartition& partition, const Invariants::Content& content);

  // Records that were acquired, and acknowledgements that were confirmed.
  [[nodiscard]] uint64_t operation_count() const { return attempts_.size() + confirmed_; }
  void count(const char* event) { ++counts_[event]; }
  [[nodiscard]] const std::map<std::string, uint64_t>& counts() const { return counts_; }

 private:
  // An acquisition, and what its consumer did with it.
  struct Attempt : Acquisition {
    Instant expires;                      // at the earliest
    Instant released = Instant::never();  // at the earliest
    Instant finished = Instant::never();  // when an accept or a reject was confirmed
    bool may_be_accepted = false;
    bool may_be_rejected = false;
  };
  struct History {
    std::vector<AcquisitionNumber> attempts;
    std::vector<DeadLetter> letters;
  };
  struct Reset {
    Offset start;
    Interval attempts;
  };
  struct Partition {
    std::map<Offset, History> offsets;
    std::vector<Reset> resets;
    // The times at which fetches have failed.
    std::vector<Instant> failures;
    std::map<LeaderEpoch, std::pair<Offset, Offset>> written;  // by the leader of each epoch: start and end
    Offset log_start{0};                                       // the highest of any leader
  };

  [[nodiscard]] bool is_rewritten(const Partition& partition, Offset offset) const;
  void check_pair(const Partition& partition, const Attempt& first, const Attempt& second);
  void check_redelivery(const Attempt& first, const Attempt& second);
  void check_finished(const TopicPartition& name, Offset offset, RecordNumber record);
  void check_letters(const TopicPartition& name, Offset offset, RecordNumber record);
  void report(const TopicPartition& partition, Offset offset, const std::string& what);

  Invariants& invariants_;
  TransactionInvariants& transactions_;
  const Rules rules_;
  std::vector<Attempt> attempts_;
  std::map<TopicPartition, Partition> partitions_;
  std::vector<Instant> sessions_;  // each was alive until then at least
  std::vector<Instant> loads_;     // ascending
  uint64_t confirmed_ = 0;
  std::map<std::string, uint64_t> counts_;
};

}  // namespace ottla::sim
