// Routes requests between transaction coordinators and the leaders of partitions on other nodes. A coordinator has
// leaders write the markers that end a transaction. A leader checks with the coordinator before a transaction's first
// record (core/broker/coordinators/transaction_check.h). What concerns only this node is a direct call, as in a
// single-node cluster.
//
// Below transactions v2 a producer keeps its epoch from one transaction to the next. If a request for a marker were
// read when its transaction is complete, it would end half of the next one. So no such request may be in flight by
// then:
//
//   * A request for markers ends when it was answered, or when its link is gone. The coordinator never gives up
//     waiting.
//   * When a link is gone, the other end drops what came by it and still waits there, for example for a log to load.
//     Messages of one link are read in their order.
//   * The request names the leader epoch for which it is meant. A node that was the leader, and is again, may not have
//     noticed yet that an old link is gone.
//
// A request for a coordinator may end by a time-out. If it is read late, the coordinator compares the producer's
// epoch. If the response is late, the partition compares it with what it knows (effective_error(), VerificationGuard).
#pragma once

#include <memory>

#include "core/broker/coordinators/transaction_check.h"
#include "core/broker/peers/peer_requests.h"
#include "core/broker/runtime/broker_state.h"

namespace ottla {

class Markers;

class TransactionRouter final : public MarkerChannel {
 public:
  using CheckLocally = std::function<void(TransactionCheck, TransactionCheckCallback)>;

  // All arguments must outlive this object.
  TransactionRouter(const BrokerState& broker, PeerRequests& peers, Markers* markers);

  // Passes the checks that other nodes send to this function.
  void serve_checks(CheckLocally check_locally);

  void write_markers(const TransactionMarkers& markers, MarkerReplyPtr reply) override;
  // False: no other node has the coordinator, and nothing was sent.
  bool check(const TransactionCheck& check, const TransactionCheckCallback& checked);

 private:
  class CombinedResult;  // of partitions whose results come in parts

  // `on_result` gets an error for each of the partitions, even if the request fails.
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
