// Fills in requests about transactions, each for one partition or group, and reads the error out of their responses.
#pragma once

#include <string>
#include <type_traits>

#include "core/client/admin.h"
#include "core/foundation/model/errors.h"
#include "core/protocol/wire/arena.h"
#include "core/protocol/wire/messages/00_produce.h"
#include "core/protocol/wire/messages/24_add_partitions_to_txn.h"
#include "core/protocol/wire/messages/25_add_offsets_to_txn.h"
#include "core/protocol/wire/messages/26_end_txn.h"
#include "core/protocol/wire/messages/28_txn_offset_commit.h"
#include "core/replication/state_machine/coordinator_shard.h"

namespace ottla::sim {

// The highest versions that a producer uses: they decide whether it uses transactions v2.
struct TransactionVersions {
  wire::Version produce;
  wire::Version commit_offsets;
  wire::Version end;
};
constexpr TransactionVersions transaction_versions(bool v2) {
  return v2 ? TransactionVersions{12, 5, 5} : TransactionVersions{11, 4, 4};
}
inline constexpr wire::Version kAddPartitionsClientMaxVersion = 3;  // only brokers use later versions

// The values that go into the requests. A request points into them, so they must outlive it.
struct TransactionRequestFields {
  std::string id;  // the transactional id; empty for a batch outside of transactions
  ProducerIdAndEpoch producer = {};
  TopicPartition partition = {};
  std::string group = {};
  Offset offset{0};
  std::string batch = {};
  bool commit = false;

  // Who gets a request with these values.
  template <class Request>
  [[nodiscard]] ClientTarget target() const {
    if constexpr (std::is_same_v<Request, wire::ProduceRequest>) return partition;
    if constexpr (std::is_same_v<Request, wire::TxnOffsetCommitRequest>) return CoordinatorKey::of_group(group);
    return CoordinatorKey::of_transactions(id);
  }
  void fill(wire::ProduceRequest& request, wire::Arena& arena) const;
  void fill(wire::AddPartitionsToTxnRequest& request, wire::Arena& arena) const;
  void fill(wire::AddOffsetsToTxnRequest& request, wire::Arena& arena) const;
  void fill(wire::TxnOffsetCommitRequest& request, wire::Arena& arena) const;
  void fill(wire::EndTxnRequest& request, wire::Arena& arena) const;
};

ErrorCode error_of(const wire::ProduceResponse& response);
ErrorCode error_of(const wire::AddPartitionsToTxnResponse& response);
ErrorCode error_of(const wire::AddOffsetsToTxnResponse& response);
ErrorCode error_of(const wire::TxnOffsetCommitResponse& response);
ErrorCode error_of(const wire::EndTxnResponse& response);

}  // namespace ottla::sim
