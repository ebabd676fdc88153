#include "core/sim/world/invariants/transaction_invariants.h"

#include <algorithm>

namespace ottla::sim {

TransactionNumber TransactionInvariants::begin(uint32_t producer, Offset input) {
  transactions_.push_back({.producer = producer, .input = input, .input_end = input});
  return transactions_.size() - 1;
}

void TransactionInvariants::record_write(TransactionNumber transaction, RecordNumber record,
                                         std::optional<Offset> input) {
  transactions_[transaction].records.push_back(record);
  records_[record] = {transaction, input};
}

void TransactionInvariants::record_outcome(TransactionNumber number, Status status, const std::string& how) {
  Transaction& transaction = transactions_[number];
  if (transaction.status == Status::open) transaction.status = status;
  if (transaction.status != status) {
    invariants_.report_violation("transaction " + std::to_string(number) + " was " +
                                 (transaction.status == Status::committed ? "committed" : "aborted") + ", but " + how);
  }
  if (status == Status::committed) {
    Offset& input = inputs_[transaction.producer];
    input = std::max(input, transaction.input_end);
  }
}

void TransactionInvariants::ended(TransactionNumber transaction, bool commit) {
  record_outcome(transaction, commit ? Status::committed : Status::aborted,
                 commit ? "its commit was acknowledged" : "its abort was acknowledged");
}

void TransactionInvariants::abandoned(TransactionNumber transaction) {
  if (!transactions_[transaction].commit_requested)
    record_outcome(transaction, Status::aborted, "its producer crashed without requesting a commit");
}

void TransactionInvariants::offset_fetched(uint32_t producer, Offset input) {
  // Only the last transaction can be in doubt, because each process begins with this call.
  for (TransactionNumber number = transactions_.size(); number-- > 0;) {
    const Transaction& transaction = transactions_[number];
    if (transaction.producer != producer) continue;
    if (transaction.status != Status::open || transaction.input_end == transaction.input) break;
    const bool committed = input == transaction.input_end;
    record_outcome(number, committed ? Status::committed : Status::aborted, "its offsets are not");
    break;
  }
  if (inputs_[producer] != input) {
    invariants_.report_violation("the group of producer " + std::to_string(producer) + " is at " +
                                 std::to_string(input.value()) + ", but it had committed " +
                                 std::to_string(inputs_[producer].value()));
  }
}

void TransactionInvariants::observe(const TopicPartition& partition, const Invariants::Content& content) {
  for (const auto& [offset, number] : content) {
    const auto record = records_.find(number);
    if (record == records_.end() || record->second.transaction) continue;
    return invariants_.report_violation("record " + std::to_string(number) + " was read from " + partition.text() +
                                        " at " + std::to_string(offset.value()) +
                                        ", although its producer had been replaced before it came");
  }
}

void TransactionInvariants::observe_committed(const TopicPartition& partition, const Invariants::Content& content) {
  observe(partition, content);
  for (const auto& [offset, number] : content) {
    const auto record = records_.find(number);
    if (record == records_.end() || !record->second.transaction) continue;
    const std::string what = "record " + std::to_string(number) + " was read as committed from " + partition.text() +
                             " at " + std::to_string(offset.value());
    const TransactionNumber transaction = *record->second.transaction;
    if (!transactions_[transaction].commit_requested)
      return invariants_.report_violation(what + ": nobody had asked to commit transaction " +
                                          std::to_string(transaction));
    record_outcome(transaction, Status::committed, what);
  }
}

void TransactionInvariants::check_final_state(const TopicPartition& partition, const Invariants::Content& content) {
  observe_committed(partition, content);
  for (const auto& [offset, number] : content) {
    const auto record = records_.find(number);
    if (record == records_.end() || !record->second.transaction) continue;
    const TransactionNumber transaction = *record->second.transaction;
    ++found_[transaction];
    if (record->second.input) ++output_[transactions_[transaction].producer][*record->second.input];
  }
}

void TransactionInvariants::check_output() {
  for (TransactionNumber number = 0; number < transactions_.size(); ++number) {
    const Transaction& transaction = transactions_[number];
    if (transaction.status != Status::committed || found_[number] == transaction.records.size()) continue;
    return invariants_.report_violation("transaction " + std::to_string(number) + " was committed, but only " +
                                        std::to_string(found_[number]) + " of its " +
                                        std::to_string(transaction.records.size()) + " records can be read");
  }
  for (const auto& [producer, input_end] : inputs_) {
    const auto& written = output_[producer];
    for (Offset input{0}; input < input_end; input = input + 1) {
      const auto found = written.find(input);
      const uint64_t times = found == written.end() ? 0 : found->second;
      if (times == 1) continue;
      return invariants_.report_violation("producer " + std::to_string(producer) + " has processed its input up to " +
                                          std::to_string(input_end.value()) + ", but the output for record " +
                                          std::to_string(input.value()) + " is there " + std::to_string(times) +
                                          " times");
    }
    if (!written.empty() && written.rbegin()->first >= input_end) {
      return invariants_.report_violation("producer " + std::to_string(producer) + " has processed its input up to " +
                                          std::to_string(input_end.value()) + ", but there is output for record " +
                                          std::to_string(written.rbegin()->first.value()));
    }
  }
}

uint64_t TransactionInvariants::count(Status status) const {
  return static_cast<uint64_t>(std::count_if(transactions_.begin(), transactions_.end(),
                                             [&](const Transaction& each) { return each.status == status; }));
}

}  // namespace ottla::sim
