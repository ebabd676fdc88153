// Descriptions of transactions: those that coordinators know, and hanging ones that only partitions know. They are
// built from Kafka's requests only, so they work with Kafka's brokers, too.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/admin/cluster_description.h"

namespace ottla::cli {

struct TransactionDescription {
  std::string id;
  std::string state;  // in lower case, as "ongoing" or "completecommit"
  int64_t producer = -1;
  int16_t epoch = -1;
  int64_t timeout_ms = 0;
  int64_t began_ms = -1;                   // since 1970; -1: none is open
  std::vector<TopicPartition> partitions;  // of the open transaction

  [[nodiscard]] bool is_open() const { return !partitions.empty(); }
};

// A producer that has a transaction open in a partition, as the partition's leader reports it.
struct OpenProducer {
  TopicPartition partition;
  int64_t producer = -1;
  int16_t epoch = -1;
  int32_t coordinator_epoch = -1;
  Offset first;         // of the transaction's records
  int64_t last_ms = 0;  // when it wrote its last record
};

struct TransactionList {
  std::vector<TransactionDescription> transactions;  // in the order of their ids
  MissingNodes missing;
};
TransactionList fetch_transactions(ClusterClient& client);
// Throws a CommandError if there is no such id.
TransactionDescription fetch_transaction(ClusterClient& client, const std::string& id);

// The producers with open transactions in these partitions. Partitions without a leader are left out.
std::vector<OpenProducer> fetch_open_producers(ClusterClient& client, const std::vector<TopicPartition>& partitions);
// Open transactions that no coordinator knows, so that nobody will end them. Consumers with read_committed wait there
// for ever. Throws a CommandError if a coordinator cannot be reached.
std::vector<OpenProducer> find_hanging(ClusterClient& client);

}  // namespace ottla::cli
