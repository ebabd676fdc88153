// Summaries of the messages between nodes.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <tuple>

#include "core/broker/peers/peer_message.h"
#include "core/sim/lab/recording/message_summary.h"

namespace ottla::sim {

// A response does not repeat what it is about, so this must see every message, in the order of sending.
class NodeMessages {
 public:
  NodeMessages(LabWorld& world, Recording& recording) : world_(world), recording_(recording) {}

  MessageSummary summarize(BrokerId from, BrokerId to, const PeerMessage& message);

 private:
  // What a leader has sent to a follower, and what that has reported.
  struct Stream {
    std::deque<NumberedRecord> unconfirmed;
    Offset high_watermark{};
    ReplicaEnds reported{};
  };
  struct MetadataStream {
    // The end of the last batches that were shown as a message, and not just counted as a pulse.
    Offset shown_end{};
    Offset synced_end{};
  };

  MessageSummary read(const QuorumMessage& message);
  MessageSummary read(const AppendEntriesRequest& request);
  MessageSummary read(const AppendEntriesResponse& response);
  MessageSummary read(const ControllerRequest& request);
  MessageSummary read(const ReplicationMessage& message);
  MessageSummary read(const ReplicationRequest& request);
  MessageSummary read(const ReplicationResponse& response);
  MessageSummary read(const ReplicationBatches& message);
  MessageSummary read(const ReplicationProgress& progress);
  MessageSummary response_to(uint64_t correlation_id, ErrorCode error);
  [[nodiscard]] std::string name_of(const ReplicationStream& stream) const;

  LabWorld& world_;
  Recording& recording_;
  // The sender and the receiver of the current message.
  BrokerId from_;
  BrokerId to_;
  std::map<std::tuple<BrokerId, BrokerId, std::string>, Stream> streams_;        // by leader, follower and partition
  std::map<std::pair<BrokerId, BrokerId>, MetadataStream> metadata_streams_;     // by controller and follower
  std::map<std::tuple<BrokerId, BrokerId, uint64_t>, MessageSummary> requests_;  // that are no pulses
};

}  // namespace ottla::sim
