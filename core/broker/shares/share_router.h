// Routes the requests of share-partition leaders. Loads and saves go to the group's coordinator, and dead letters go to
// the leader of the dead-letter partition. A request for this node itself is a direct call. The loads and saves of one
// turn are batched into common messages.
//
// A request is retried, at a new coordinator or leader if necessary, until it succeeds, is refused, or has taken
// offsets.commit.timeout.ms. After REQUEST_TIMED_OUT it may or may not have taken effect.
//
// Each callback is called once, from turn(), and may call the router. None is called when the broker is destroyed.
#pragma once

#include <functional>
#include <map>
#include <utility>
#include <variant>
#include <vector>

#include "core/broker/peers/peer_requests.h"
#include "core/broker/runtime/broker_state.h"

namespace ottla {

class ShareRequests;

struct LoadedShareState {
  // UNKNOWN_TOPIC_OR_PARTITION means that the group has no state for the partition. FENCED_LEADER_EPOCH means that a
  // newer leader has loaded the state.
  ErrorCode error = ErrorCode::none;
  ShareToken token = kNoShareToken;
  ShareSnapshot snapshot{};
};

class ShareRouter {
 public:
  using LoadCallback = std::function<void(LoadedShareState)>;
  using WriteCallback = std::function<void(ErrorCode)>;

  // All arguments must outlive this object. `local` serves the requests for this node.
  ShareRouter(const BrokerState& broker, PeerRequests& peers, ShareRequests* local);

  // Loads a share-partition's state, and fences every earlier load. The callback gets the state once the fencing is
  // committed.
  void load(const SharePartitionKey& key, LeaderEpoch leader_epoch, LoadCallback loaded);
  // Saves a snapshot, and returns its encoded size. The callback reports success once the snapshot is committed, or
  // FENCED_STATE_EPOCH if the token is no longer valid. The sequence starts at 1 after a load, and increases with each
  // save.
  size_t save(const SharePartitionKey& key, ShareToken token, int64_t sequence, const ShareSnapshot& snapshot,
              WriteCallback saved);
  // Writes a batch of dead letters, and reports success once it is committed, as with acks=all. The batch may be
  // written more than once. The caller must have checked that the topic accepts dead letters. The errors are those of
  // Produce. The audit log also sends its batches this way.
  void write_dead_letters(TopicId topic, PartitionIndex partition, Bytes batch, WriteCallback written);

  // Sends the requests that are due, and calls the callbacks of those that have ended. Returns true if anything
  // happened.
  bool turn();
  [[nodiscard]] Instant next_deadline() const;
  // Rechecks the destinations of pending requests, because coordinators and leaders may have changed.
  void on_new_image() { check_at_ = broker_.now; }
  // Requests of other nodes are ignored from now on.
  void stop() { is_stopped_ = true; }

 private:
  using Callback = std::variant<LoadCallback, WriteCallback>;
  struct Request {
    // The request goes to the leader of this topic and partition.
    TopicId topic{};
    PartitionIndex partition{0};
    std::variant<ShareStateRequest, DeadLettersRequest> what{};
    // There is one callback for each outcome in the response.
    std::vector<Callback> callbacks{};
    Instant deadline{};
    // --- The last attempt
    // The correlation id is set only if the attempt went to another node.
    uint64_t correlation_id = 0;
    LeaderEpoch leader_epoch = kNoLeaderEpoch;
    Instant retry_at{};
  };

  void add_operation(ShareStateRequest::Operation operation, Callback callback);
  [[nodiscard]] const PartitionImage* destination_of(const Request& request) const;
  void send(Request attempt);
  void check_pending();
  void retry_later(Request& request);
  void on_response(uint64_t attempt, ShareResponse response);
  void fail(Request& request, ErrorCode error);
  static void call(const Callback& callback, const ShareResponse::Outcome& outcome);

  const BrokerState& broker_;
  PeerRequests& peers_;
  ShareRequests* const local_;
  const Duration timeout_;
  std::vector<Request> unsent_;
  // The pending requests are keyed by the number of their last attempt.
  std::map<uint64_t, Request> pending_;
  std::vector<std::pair<Callback, ShareResponse::Outcome>> finished_;
  // The next check is no later than the earliest retry.
  Instant check_at_ = Instant::never();
  uint64_t last_attempt_ = 0;
  bool is_stopped_ = false;
};

}  // namespace ottla
