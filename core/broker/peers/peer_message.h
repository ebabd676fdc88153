// The messages between nodes. A message is a value without pointers into either side: the simulator passes it on as
// it is, and cluster/transport/rpc serializes it.
//
// A request has a timeout and a correlation id, which its sender chooses. The response has the same id. Raft and
// replication messages (core/replication/raft/messages.h, core/replication/replica/replication_messages.h) have
// neither, because their senders retry on their own. A request about a transaction with many partitions is split, so
// that votes need not wait behind it.
//
// The host carries messages over a link between two processes. The messages of one channel arrive in order or not at
// all. When a link ends, all messages in flight are lost, and none of them may arrive after the next link has opened.
#pragma once

#include <cstdint>
#include <variant>
#include <vector>

#include "core/broker/peers/end_offsets_messages.h"
#include "core/broker/peers/fencing_messages.h"
#include "core/broker/peers/leader_messages.h"
#include "core/broker/peers/registry_messages.h"
#include "core/broker/peers/self_check_messages.h"
#include "core/coordinators/transaction/marker_channel.h"
#include "core/foundation/base/time.h"
#include "core/replication/controller/channel.h"
#include "core/replication/raft/messages.h"
#include "core/replication/replica/replication_messages.h"

namespace ottla {

// A partition's leader checks a transaction with its coordinator (core/broker/transactions/transaction_check.h).
struct TransactionCheck {
  std::string id;
  ProducerIdAndEpoch producer;
  // With transactions v2, the coordinator adds the partitions instead of only verifying them.
  bool adds = false;
  std::vector<TopicPartition> partitions;
};
struct TransactionCheckResult {
  // There is one error code per partition of the request.
  std::vector<ErrorCode> errors;
  // This is the epoch of the coordinator that responded, or kNoLeaderEpoch if none was reached.
  LeaderEpoch coordinator_epoch = kNoLeaderEpoch;
};

// A transaction's coordinator asks the leader of these partitions to write the markers.
struct WriteMarkersRequest {
  TransactionMarkers markers;
  // There is one leader epoch per partition. A leader in a different epoch refuses to write the marker.
  std::vector<LeaderEpoch> leader_epochs;
};

struct PeerMessage {
  // The id is 0 if the message is neither a request nor a response.
  uint64_t correlation_id = 0;
  // A request with a timeout of 0 waits for as long as the link is open.
  Duration timeout{};
  // A request for the controller names the quorum epoch that it is meant for, and the response repeats it.
  // kNoLeaderEpoch matches any epoch.
  LeaderEpoch quorum_epoch = kNoLeaderEpoch;
  // A TransactionCheckResult is the response to both a TransactionCheck and WriteMarkersRequest.
  std::variant<QuorumMessage, ControllerRequest, ControllerResponse, TransactionCheck, WriteMarkersRequest,
               TransactionCheckResult, ReplicationMessage, RegistryRequest, RegistryResponse, EndOffsetsRequest,
               EndOffsetsResponse, ShareStateRequest, InternalProduceRequest, LeaderResponse, FencingRequest,
               FencingResponse, ConditionsRequest, ConditionsResponse, DigestRequest, DigestResponse>
      what;
};

// A message may overtake those of another channel. So votes and heartbeats never wait behind batches or large requests.
enum class PeerChannel : uint8_t {
  // The quorum channel also carries broker heartbeats and their responses.
  quorum,
  requests,
  replication,
};

inline PeerChannel channel_of(const PeerMessage& message) {
  if (std::holds_alternative<ReplicationMessage>(message.what)) return PeerChannel::replication;
  const auto* request = std::get_if<ControllerRequest>(&message.what);
  const auto* response = std::get_if<ControllerResponse>(&message.what);
  const bool is_heartbeat = (request != nullptr && std::holds_alternative<BrokerHeartbeat>(request->what)) ||
                            (response != nullptr && std::holds_alternative<HeartbeatResult>(response->what));
  return is_heartbeat || std::holds_alternative<QuorumMessage>(message.what) ? PeerChannel::quorum
                                                                             : PeerChannel::requests;
}

struct PeerEnvelope {
  BrokerId to = kNoBroker;
  PeerMessage message;
};

enum class PeerCloseReason : uint8_t {
  // The link has ended, but the peer's process may still be alive.
  link,
  // The link has ended and the peer accepts no new one, so its process has probably exited.
  process,
};

}  // namespace ottla
