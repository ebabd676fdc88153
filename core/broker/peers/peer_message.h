// What brokers say to each other. A message is a value without pointers into either side: the simulator passes it on as
// it is, and cluster/rpc will translate it.
//
// A question has a number, which its sender chooses, and the time for which its sender waits. The answer has the same
// number. What the metadata quorum and the replicas of partitions say (core/raft/messages.h,
// core/replica/replication_messages.h) has neither, because whoever hears nothing asks again. Questions about a
// transaction are asked in parts if it has many partitions, so that votes need not wait behind them.
//
// The host carries messages over a link between two processes: in order, or not at all. When a link ends, everything on
// its way is lost, and nothing of it may arrive after the next link has opened.
#pragma once

#include <cstdint>
#include <variant>
#include <vector>

#include "core/base/time.h"
#include "core/broker/coordinators/transaction_check.h"
#include "core/controller/channel.h"
#include "core/raft/messages.h"
#include "core/replica/replication_messages.h"
#include "core/transaction/marker_channel.h"

namespace ottla {

// A transaction's coordinator has the leader of these partitions write down how it ended.
struct WriteMarkersRequest {
  TransactionMarkers markers;
  std::vector<LeaderEpoch> leader_epochs;  // of each partition; a leader in another epoch refuses
};

struct PeerMessage {
  uint64_t correlation_id = 0;  // 0: neither a question nor an answer
  Duration timeout{};           // of a question; 0: its sender waits as long as the link is open
  // Of a question for the controller: the leadership of the quorum that it is meant for; the answer repeats it.
  // kNoLeaderEpoch: any.
  LeaderEpoch quorum_epoch = kNoLeaderEpoch;
  // A TransactionCheckResult answers both a TransactionCheck and WriteMarkersRequest.
  std::variant<QuorumMessage, ControllerRequest, ControllerResponse, TransactionCheck, WriteMarkersRequest,
               TransactionCheckResult, ReplicationMessage>
      what;
};

struct PeerEnvelope {
  BrokerId to = kNoBroker;
  PeerMessage message;
};

enum class PeerLoss : uint8_t {
  link,     // the link has ended; the process may live
  process,  // and it takes no new one, so it has ended too, as far as one can tell
};

}  // namespace ottla
