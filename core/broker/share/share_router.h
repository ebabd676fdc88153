// Carries the requests of share-partitions' leaders: loads and saves to the group's coordinator, and dead letters to
// the leader of their partition. What concerns only this node is a direct call. The loads and saves of one turn share
// messages.
//
// A request is repeated, also at a new coordinator or leader, until it succeeds, is refused, or has taken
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
  // UNKNOWN_TOPIC_OR_PARTITION: the group has no such state. FENCED_LEADER_EPOCH: a newer leader has loaded it.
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

  // Fences every earlier load, and returns the state when that is committed.
  void load(const SharePartitionKey& key, LeaderEpoch leader_epoch, LoadCallback loaded);
  // Succeeds when the snapshot is committed. The sequence starts at 1 after a load and rises with each save.
  // FENCED_STATE_EPOCH: the token is void. Returns the size of the encoded snapshot.
  size_t save(const SharePartitionKey& key, ShareToken token, int64_t sequence, const ShareSnapshot& snapshot,
              WriteCallback saved);
  // Succeeds when the batch is committed, as with acks=all. It may be written more than once. The caller has checked
  // that the topic takes dead letters. The errors are those of Produce. The audit log sends its batches this way, too.
  void write_dead_letters(TopicId topic, PartitionIndex partition, Bytes batch, WriteCallback written);

  // Sends what is due, and calls the callbacks of what has ended. True if anything happened.
  bool turn();
  [[nodiscard]] Instant next_deadline() const;
  // Coordinators and leaders may have changed.
  void on_new_image() { check_at_ = broker_.now; }
  // Requests of other nodes are ignored from now on.
  void stop() { is_stopped_ = true; }

 private:
  using Callback = std::variant<LoadCallback, WriteCallback>;
  struct Request {
    TopicId topic{};  // the leader of this partition serves the request
    PartitionIndex partition{0};
    std::variant<ShareStateRequest, DeadLettersRequest> what{};
    std::vector<Callback> callbacks{};  // one for each outcome
    Instant deadline{};
    // --- The last attempt
    uint64_t correlation_id = 0;  // if it went to another node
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
  std::map<uint64_t, Request> pending_;  // by the number of the last attempt
  std::vector<std::pair<Callback, ShareResponse::Outcome>> finished_;
  Instant check_at_ = Instant::never();  // no later than the first retry
  uint64_t last_attempt_ = 0;
  bool is_stopped_ = false;
};

}  // namespace ottla
