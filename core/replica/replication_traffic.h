// Sends and receives the replication messages of this broker (replication_messages.h). It batches many partitions into
// few messages, and stays within the followers' flow control windows.
//
// The leader's side keeps no batches for a follower. It queues the partitions that have something to send.
#pragma once

#include <array>
#include <map>
#include <vector>

#include "core/replica/replica.h"
#include "core/replica/replication_messages.h"

namespace ottla {

class ReplicationTraffic {
 public:
  class ReplicaLookup {
   public:
    virtual ~ReplicaLookup() = default;
    virtual Replica* find(LogNumber number) = 0;
    // Only if it is in use.
    virtual Replica* find(const TopicId& topic, PartitionIndex index) = 0;
  };

  ReplicationTraffic(ReplicaLookup& replicas, ReplicaContext& context) : replicas_(replicas), context_(context) {}

  // The replica has changed, so it may have messages to send at the end of the turn.
  void changed(LogNumber number) { changed_.push_back(number); }
  void receive(BrokerId from, const ReplicationMessage& message, Timestamp wall);
  // Messages in flight are lost. The owner notifies the replicas.
  void peer_closed(BrokerId peer) { peers_.erase(peer); }

  // Appends the messages to send, at the end of a turn. `broker_epoch` is this broker's.
  void drain_messages(int64_t broker_epoch, std::vector<ReplicationEnvelope>& out);
  // When drain_messages() has to send a message that was delayed.
  [[nodiscard]] Instant next_deadline() const;

 private:
  struct Window {
    uint64_t sent = 0;  // bytes to this follower, and how many of them it has received
    uint64_t received = 0;
    std::vector<LogNumber> waiting;  // partitions that have something to send to it
    Instant due = Instant::never();  // when the first of them is due
  };
  struct Peer {
    std::array<Window, kReplicationWindowCount> windows;
    ReplicationResponse responses;
    // To a leader: this broker's requests and progress, with the number of bytes that it has received.
    ReplicationRequest requests;
    ReplicationProgress progress;
    std::array<uint64_t, kReplicationWindowCount> reported_received{};
  };

  void on_message(BrokerId from, const ReplicationRequest& request);
  void on_message(BrokerId from, const ReplicationResponse& on_response);
  void on_message(BrokerId from, const ReplicationBatches& data);
  void on_message(BrokerId from, const ReplicationProgress& progress);

  void gather(Replica& replica);
  void send_batches(BrokerId to, Peer& peer, ReplicationWindow which, std::vector<ReplicationEnvelope>& out);

  ReplicaLookup& replicas_;
  ReplicaContext& context_;
  std::map<BrokerId, Peer> peers_;
  std::vector<LogNumber> changed_;
  StreamNumber last_stream_;
  Timestamp wall_;
};

}  // namespace ottla
