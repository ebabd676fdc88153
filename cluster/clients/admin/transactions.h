// Transactions: those that coordinators know, and hanging ones that only partitions know.
#pragma once

#include <string>
#include <vector>

#include "cluster/clients/admin/topics.h"

namespace ottla::admin {

struct TransactionDescription {
  std::string id;
  std::string state;  // in lower case, as "ongoing" or "completecommit"
  int64_t producer = -1;
  int16_t epoch = -1;
  int64_t timeout_ms = 0;
  int64_t began_ms = -1;  // since 1970; -1: none is open
  // The partitions that the open transaction includes.
  std::vector<TopicPartition> partitions;

  [[nodiscard]] bool is_open() const { return !partitions.empty(); }
  [[nodiscard]] Fields fields() const;
};

// A producer that has a transaction open in a partition, as the partition's leader reports it.
struct OpenProducer {
  TopicPartition partition;
  int64_t producer = -1;
  int16_t epoch = -1;
  int32_t coordinator_epoch = -1;
  Offset first;  // the offset of the transaction's first record

  [[nodiscard]] Fields fields() const;  // those of a transaction that has no id and the state "hanging"
};

struct TransactionList {
  std::vector<TransactionDescription> transactions;  // sorted by id
  MissingNodes missing;

  [[nodiscard]] Fields fields() const { return Fields{{"transactions", transactions}} + missing.fields(); }
};
// It is retried while the list is incomplete, as fetch_groups() is.
Future<TransactionList> fetch_transactions(Admin admin);
// Like fetch_transactions(), but lists the committed transactions that still lack some of their markers.
Future<TransactionList> fetch_committing_transactions(Admin admin);
// Fails if there is no such id.
Future<TransactionDescription> fetch_transaction(Admin admin, std::string id);
// Fences the producer of this id, and aborts its open transaction. Fails if there is no such id.
Future<Done> fence_producer(Admin admin, std::string id);
// Like fence_producer(), but fails if no transaction is open.
Future<Done> abort_transaction(Admin admin, std::string id);

// The producers with open transactions in these partitions, or in all. Partitions without a leader are left out.
Future<std::vector<OpenProducer>> fetch_open_producers(Admin admin, std::vector<TopicPartition> partitions);
// Finds open transactions that no coordinator knows about. They never end, so read_committed consumers block on them
// forever. Fails if a coordinator cannot be reached.
Future<std::vector<OpenProducer>> find_hanging(Admin admin);
// Aborts the hanging transactions of a partition such as "orders-0". Fails if it has none.
Future<Done> abort_hanging_in(Admin admin, std::string partition);

}  // namespace ottla::admin
