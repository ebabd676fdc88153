// Sends and receives the replication messages of this broker (replication_messages.h). It batches many partitions into
// few messages, and stays within the followers' flow control windows.
//
// The leader's side keeps no queue of batches for a follower. It queues the partitions that have something to send.
//
// A turn looks only at partitions and peers that have work, and does a bounded amount of it. Received messages, changed
// replicas and each of the two windows have a budget of their own. What is left continues in the next turn, in order.
#pragma once

#include <array>
#include <deque>
#include <map>
#include <vector>

#include "core/foundation/base/token_bucket.h"
#include "core/foundation/base/turn_budget.h"
#include "core/foundation/model/settings_values.h"
#include "core/replication/replica/image_applier.h"
#include "core/replication/replica/replication_messages.h"

namespace ottla {

class ReplicationTraffic {
 public:
  struct Options {
    // The maximum number of bytes in flight to a follower in each of its two flow control windows.
    size_t window_size = 0;
    // If consumers may fetch from followers, a new high watermark is sent to the followers without delay.
    bool fetch_from_follower = false;
    int64_t turn_work_max = kTurnWorkDefault;
  };

  // The arguments outlive this object.
  ReplicationTraffic(ReplicaContext& context, ReplicaTable& table, ImageApplier& applier, const SettingValues& node,
                     const Options& options);

  // Begins a turn, and continues with the messages that earlier turns have left.
  void tick();
  // Queues a replica that has changed, because it may have messages to send at the end of the turn.
  void changed(const Replica& replica);
  void receive(BrokerId from, const ReplicationMessage& message);
  // Drops the messages from and to this peer that are still queued. The caller tells the replicas.
  void peer_closed(BrokerId peer);

  // Appends the messages to send, at the end of a turn. `broker_epoch` is this broker's.
  void drain_messages(int64_t broker_epoch, std::vector<ReplicationEnvelope>& out);
  // When the next turn is due, for work that is left or a message that was delayed.
  [[nodiscard]] Instant next_deadline() const;
  // Returns the units of work (turn_budget.h) that were spent since tick().
  [[nodiscard]] int64_t work() const;
  // The total time for which the catch-up rate limit has held batches back.
  [[nodiscard]] Duration throttled_time() const { return throttled_time_; }

 private:
  struct Window {
    // The pointer refers to an entry of ReplicaContext::windows.
    SendWindow* bytes = nullptr;
    // The partitions that have something to send to the follower.
    std::deque<LogNumber> waiting;
    // The time at which the first queued partition has to be sent.
    Instant due = Instant::never();
    // True while the follower is listed in Sender::followers.
    bool is_listed = false;
  };
  struct Peer {
    std::array<Window, kReplicationWindowCount> windows;
    ReplicationResponse responses;
    // Up to `producers_size` bytes of producer state are in flight to the peer. They have arrived once the peer has
    // received `producers_end` bytes in total in its catch-up window.
    size_t producers_size = 0;
    uint64_t producers_end = 0;
    // The next fields are used when this broker follows the peer. They hold its requests, its progress, and the number
    // of bytes that it has received.
    ReplicationRequest requests;
    ReplicationProgress progress;
    std::array<uint64_t, kReplicationWindowCount> reported_received{};
    // True while the peer is listed in to_notify_.
    bool is_listed = false;
  };
  // Sends batches to all followers, either in their in-sync windows or in their catch-up windows.
  struct Sender {
    TurnBudget budget;
    // The followers that have waiting partitions, in round-robin order.
    std::deque<BrokerId> followers{};
    // The throttle enforces the catch-up rate limits.
    TokenBucket throttle{};
    // The time to send one MiB at the rate limits that applied when the throttle was last charged. If the limits are
    // raised, the remaining wait is shortened in proportion.
    Duration cost_of_mib{};
  };
  struct Received {
    BrokerId from;
    ReplicationMessage message;
    // The index of the message's first partition that has not been handled yet.
    size_t next = 0;
  };
  struct Changed {
    LogNumber log;
    size_t slot = 0;
  };
  // Bytes that this follower has received, but reports later to enforce follower.replication.throttled.rate.
  struct Withheld {
    BrokerId leader;
    size_t size = 0;
  };

  [[nodiscard]] Instant next_report() const;
  // Returns false if the budget runs out before the whole message is handled.
  bool handle(BrokerId from, const ReplicationMessage& message, size_t& next);
  void handle(BrokerId from, const ReplicationRequest& request, const ReplicationRequest::Partition& partition);
  void handle(BrokerId from, const ReplicationResponse& response, const ReplicationResponse::Partition& partition);
  void handle(BrokerId from, const ReplicationBatches& data, const ReplicationBatches::Partition& partition);
  void handle(BrokerId from, const ReplicationProgress& progress, const ReplicationProgress::Partition& partition);
  void on_bytes_received(BrokerId follower, const ReplicationProgress& progress);

  Peer& peer_of(BrokerId id);
  // Returns the peer, and queues it so that its requests, responses and progress are sent at the end of the turn.
  Peer& outbox_of(BrokerId id);
  void schedule(BrokerId follower, ReplicationWindow which, Window& window);
  void collect_messages(Replica& replica);
  // Returns the time at which this function has to be called again.
  Instant serve_followers(ReplicationWindow which, std::vector<ReplicationEnvelope>& out);
  void send_batches(BrokerId to, ReplicationWindow which, Window& window, std::vector<ReplicationEnvelope>& out);
  [[nodiscard]] bool may_send(const Sender& sender) const {
    return sender.budget.has_left() && sender.throttle.paid_until() <= context_.now;
  }
  static bool can_send(const Window& window) { return !window.waiting.empty() && !window.bytes->is_full(); }

  ReplicaContext& context_;
  ReplicaTable& table_;
  ImageApplier& applier_;
  const SettingValues& node_;
  const Options options_;
  std::map<BrokerId, Peer> peers_;
  TurnBudget receive_budget_;
  std::deque<Received> inbox_;
  TurnBudget collect_budget_;
  std::deque<Changed> changed_;
  // Each entry, indexed by Replica::slot(), holds the replica's number while the replica is in changed_.
  std::vector<LogNumber> queued_;
  std::vector<BrokerId> to_notify_;
  std::array<Sender, kReplicationWindowCount> senders_;
  std::deque<Withheld> withheld_;
  // Enforces follower.replication.throttled.rate. Received bytes count against it when they are reported to the leader.
  TokenBucket follower_throttle_;
  Instant send_at_ = Instant::never();
  Duration throttled_time_{};
  StreamNumber last_stream_;
};

}  // namespace ottla
