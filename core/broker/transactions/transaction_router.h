// Routes requests between transaction coordinators and partition leaders on other nodes. A coordinator asks the leaders
// to write the markers that end a transaction. A leader checks with the coordinator before a transaction's first record
// (core/broker/transactions/transaction_check.h). A request for this node itself is a direct call, as in a single-node
// cluster.
//
// Before transactions v2, a producer keeps its epoch from one transaction to the next. If a marker request were handled
// after its transaction had completed, it would end half of the next one. These rules ensure that no such request is
// still in flight by then:
//
//   * A marker request ends only when it gets a response or its link closes. The coordinator never gives up waiting.
//   * When a link closes, the receiver drops the requests from that link that are still waiting, for example for a log
//     to load. The messages of one link are read in order.
//   * The request names the leader epoch for which it is meant. A node that has become the leader again may not have
//     noticed yet that an old link has closed.
//
// A request to a coordinator may time out. If the request arrives late, the coordinator checks the producer's epoch. If
// the response arrives late, the leader checks it against the partition's producer state (effective_error(),
// VerificationGuard).
#pragma once

#include <memory>

#include "core/broker/peers/peer_requests.h"
#include "core/broker/runtime/broker_state.h"
#include "core/broker/transactions/transaction_check.h"

namespace ottla {

class Markers;

class TransactionRouter final : public MarkerChannel {
 public:
  using CheckLocally = std::function<void(TransactionCheck, TransactionCheckCallback)>;

  // All arguments must outlive this object.
  TransactionRouter(const BrokerState& broker, PeerRequests& peers, Markers* markers);

  // Registers the function that handles the transaction checks from other nodes.
  void serve_checks(CheckLocally check_locally);

  void write_markers(const TransactionMarkers& markers, MarkerReplyPtr reply) override;
  // Sends the check to the coordinator's node. Returns false and sends nothing unless the coordinator is on another
  // node.
  bool check(const TransactionCheck& check, const TransactionCheckCallback& checked);

 private:
  // Collects the results for a list of partitions that arrive in several parts.
  class CombinedResult;

  // Sends a request to another node. `on_result` gets an error code for each partition, even if the request fails.
  void send(BrokerId node, PeerMessage request, size_t partition_count, TransactionCheckCallback on_result);
  void send_markers(BrokerId leader, WriteMarkersRequest request, const std::shared_ptr<MarkerReply>& shared_reply);
  void write(const Requester& coordinator, const WriteMarkersRequest& request);
  void look_up(const Requester& leader, TransactionCheck check);

  const BrokerState& broker_;
  PeerRequests& peers_;
  Markers* const markers_;
  CheckLocally check_locally_;
};

}  // namespace ottla
