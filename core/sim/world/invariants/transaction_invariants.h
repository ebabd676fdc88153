// Checks the outcomes of transactions that producers received against what read_committed consumers and groups see.
// (Invariants checks the records themselves: that each is whole, in its place, and there once.)
//
//   * a record is read as committed only after its producer requested the commit; never when the transaction was
//     aborted, nor when its producer had been replaced before it came;
//   * a transaction is committed in all its partitions or in none, and so are the offsets that it commits for a group;
//   * in the end everything committed can be read, and a producer that processes an input has written exactly one
//     record for each input record.
//
// A producer that crashes while it waits for a commit does not know what became of it. The group's offset decides, or
// the first of its records that is read as committed; everything seen later must agree.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "core/sim/world/invariants/invariants.h"

namespace ottla::sim {

using TransactionNumber = uint64_t;

class TransactionInvariants {
 public:
  explicit TransactionInvariants(Invariants& invariants) : invariants_(invariants) {}

  // A producer begins its next transaction. `input` is its offset in its input partition.
  TransactionNumber begin(uint32_t producer, Offset input);
  // Called before the record is sent. `input` is the offset of the record that it was made of.
  void record_write(TransactionNumber transaction, RecordNumber record, std::optional<Offset> input);
  // A record of a producer that was replaced already.
  void record_zombie_write(RecordNumber record) { records_[record] = {}; }
  void record_pending_offset(TransactionNumber transaction, Offset input_end) {
    transactions_[transaction].input_end = input_end;
  }
  [[nodiscard]] Offset input_end(TransactionNumber transaction) const { return transactions_[transaction].input_end; }
  void request_commit(TransactionNumber transaction) { transactions_[transaction].commit_requested = true; }
  void ended(TransactionNumber transaction, bool commit);
  // Its producer crashed. Unless it had requested the commit, the transaction must be aborted.
  void abandoned(TransactionNumber transaction);

  // The offset that the group of a new process has. No open transaction may change it any more.
  void offset_fetched(uint32_t producer, Offset input);
  // What a read_uncommitted consumer got, and a read_committed one.
  void observe(const TopicPartition& partition, const Invariants::Content& content);
  void observe_committed(const TopicPartition& partition, const Invariants::Content& content);
  // The whole partition, as a read_committed consumer gets it. check_output() follows once every partition was
  // given.
  void check_final_state(const TopicPartition& partition, const Invariants::Content& content);
  void check_output();

  [[nodiscard]] uint64_t committed_count() const { return count(Status::committed); }
  [[nodiscard]] uint64_t aborted_count() const { return count(Status::aborted); }

 private:
  enum class Status : uint8_t { open, committed, aborted };
  struct Transaction {
    uint32_t producer;
    Offset input;      // the group's offset before it
    Offset input_end;  // the group's offset if it is committed
    bool commit_requested = false;
    Status status = Status::open;
    std::vector<RecordNumber> records = {};
  };
  struct Record {
    std::optional<TransactionNumber> transaction;  // none if it was written too late
    std::optional<Offset> input;
  };

  [[nodiscard]] uint64_t count(Status status) const;
  void record_outcome(TransactionNumber number, Status status, const std::string& how);

  Invariants& invariants_;
  std::vector<Transaction> transactions_;
  std::map<RecordNumber, Record> records_;
  std::map<uint32_t, Offset> inputs_;                      // by producer: the group's offset by all known commits
  std::map<uint32_t, std::map<Offset, uint64_t>> output_;  // by producer and input: records found in the end
  std::map<TransactionNumber, uint64_t> found_;            // records found in the end
};

}  // namespace ottla::sim
