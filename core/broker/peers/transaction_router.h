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

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "core/broker/peers/peer_message.h"
#include "core/broker/services.h"

namespace ottla {

class TransactionRouter final : public MarkerChannel {
 public:
  // The services outlive the route and must be complete before the first call.
  explicit TransactionRouter(Services& services) : services_(services) {}

  void tick();
  [[nodiscard]] Instant next_deadline() const { return due_.empty() ? Instant::never() : due_.front().first; }

  void write_markers(const TransactionMarkers& markers, MarkerReplyPtr reply) override;
  // False: no other node has the coordinator, and nothing was sent.
  bool check(const TransactionCheck& check, const TransactionCheckCallback& checked);

  // A request or a response of another node.
  void receive(BrokerId from, PeerMessage message);
  void peer_closed(BrokerId peer);
  // The broker is being destroyed. No callback is called.
  void drop_pending() { pending_.clear(); }
  // Appends what has to be sent to other nodes.
  void collect(std::vector<PeerEnvelope>& messages);

 private:
  struct PendingRequest {
    BrokerId sent_to = kNoBroker;
    size_t partition_count = 0;
    TransactionCheckCallback on_result;
  };
  class PendingResponse;  // to another node's request
  class SplitCheck;       // of a check that is too large for one request

  void send(BrokerId node, Duration timeout, decltype(PeerMessage::what) what, PendingRequest pending);
  void send_markers(BrokerId leader, WriteMarkersRequest request, const std::shared_ptr<MarkerReply>& shared_reply);
  void take(uint64_t correlation_id, TransactionCheckResult result);
  void write(const WriteMarkersRequest& request, const std::shared_ptr<PendingResponse>& response);
  void look_up(TransactionCheck check, const std::shared_ptr<PendingResponse>& response);
  [[nodiscard]] const PartitionImage* find(const TopicPartition& partition) const;

  Services& services_;
  uint64_t last_correlation_id_ = 0;
  std::map<uint64_t, PendingRequest> pending_;       // of this node, by correlation id
  std::deque<std::pair<Instant, uint64_t>> due_;     // of those that end by a time-out
  std::map<BrokerId, std::shared_ptr<bool>> links_;  // on which others have sent requests; false once the link is gone
  std::vector<PeerEnvelope> outgoing_;
};

}  // namespace ottla
