// Carries what the replicas of this broker say to those on others (messages.h). It gathers what concerns many
// partitions into few messages, and keeps to the windows that followers grant.
//
// The leader's side keeps no batches for a follower. Partitions of which a follower lacks something wait for their
// turn.
#pragma once

#include <array>
#include <map>
#include <vector>

#include "core/replica/replication_messages.h"
#include "core/replica/replica.h"

namespace ottla {

class ReplicationTraffic {
 public:
  class Finder {
   public:
    virtual ~Finder() = default;
    virtual Replica* find(LogNumber number) = 0;
    // Only if it is in use.
    virtual Replica* find(const TopicId& topic, PartitionIndex index) = 0;
  };

  ReplicationTraffic(Finder& replicas, ReplicaContext& context) : replicas_(replicas), context_(context) {}

  // Something of this replica has moved, and others may have to hear of it at the end of the turn.
  void changed(LogNumber number) { changed_.push_back(number); }
  void receive(BrokerId from, const ReplicationMessage& message, Timestamp wall);
  // What was on its way is lost. The owner tells the replicas.
  void peer_closed(BrokerId peer) { peers_.erase(peer); }

  // Appends what has to be said, at the end of a turn. `broker_epoch`: this broker's registration.
  void drain_messages(int64_t broker_epoch, std::vector<ReplicationEnvelope>& out);
  // When drain_messages() has something to say that could wait.
  [[nodiscard]] Instant next_deadline() const;

 private:
  struct Window {
    uint64_t sent = 0;  // bytes to this follower, and how many of them it has taken
    uint64_t received = 0;
    std::vector<LogNumber> waiting;  // partitions of which it must be sent something
    Instant due = Instant::never();  // when the first of them has to be
  };
  struct Peer {
    std::array<Window, kReplicationWindowCount> windows;
    ReplicationResponse responses;
    // For a leader: what this broker asks and tells, and how many bytes it has taken.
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

  Finder& replicas_;
  ReplicaContext& context_;
  std::map<BrokerId, Peer> peers_;
  std::vector<LogNumber> changed_;
  StreamNumber last_stream_;
  Timestamp wall_;
};

}  // namespace ottla
