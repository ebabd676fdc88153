// Carries all requests between this node and others, and their responses. A module sends a request with send(), and
// registers the handler for a kind of request with serve(). Each module decides for itself what to retry, and on which
// node.
//
// A request and its response belong to one link. When the link ends, its pending requests fail and its unsent messages
// are dropped. Later responses to requests that arrived over that link are dropped too. So nothing reaches the peer's
// next process, which reuses the same correlation ids.
//
// Callbacks and handlers may call this object. They are never called from inside send() or respond().
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "core/broker/peers/peer_message.h"
#include "core/foundation/base/result.h"

namespace ottla {

// After either kind of failure, the peer may still have executed the request.
enum class PeerFailure : uint8_t { timeout, lost };

// Identifies the sender of a request that this node serves.
struct Requester {
  BrokerId node = kNoBroker;
  uint64_t correlation_id = 0;
  // The timeout and the quorum epoch are copied from the request's PeerMessage.
  Duration timeout{};
  LeaderEpoch quorum_epoch = kNoLeaderEpoch;
  // The shared flag is cleared when the link that carried the request ends.
  std::shared_ptr<const bool> link{};

  [[nodiscard]] bool is_connected() const { return link != nullptr && *link; }
};

class PeerRequests {
 public:
  using Body = decltype(PeerMessage::what);
  template <class Response>
  using Outcome = Result<Response, PeerFailure>;

  // `now` must outlive this object.
  PeerRequests(BrokerId self, const Instant& now) : self_(self), now_(now) {}

  // --- Requests of this node

  // Sends a request, and returns the correlation id that was assigned to it. `to` may be this node. `done` is called
  // once with an Outcome<Response>.
  template <class Response, class Done>
  uint64_t send(BrokerId to, PeerMessage request, Done done) {
    return send(to, std::move(request), kind_of<Response>(), [done = std::move(done)](Outcome<Body> outcome) {
      if (!outcome.ok()) return done(Outcome<Response>(Failure(outcome.error())));
      done(Outcome<Response>(std::get<Response>(std::move(*outcome))));
    });
  }
  // Forgets a request without calling its callback. Like withdraw() and abort(), this does nothing if the request has
  // already ended.
  void cancel(uint64_t correlation_id) { (void)extract(correlation_id); }
  // Cancels a request, and sends the peer `notice` with the request's correlation id and a timeout of zero.
  void withdraw(uint64_t correlation_id, Body notice);
  // Fails the request at once with PeerFailure::lost.
  void abort(uint64_t correlation_id) { complete(correlation_id, Failure(PeerFailure::lost)); }

  // --- Requests of others

  // `handle` takes a const Requester& and a Request. A request without a handler is ignored.
  template <class Request, class Handle>
  void serve(Handle handle) {
    handlers_[kind_of<Request>()] = [handle = std::move(handle)](const Requester& requester, Body request) {
      handle(requester, std::get<Request>(std::move(request)));
    };
  }
  void respond(const Requester& to, Body response);
  // Sends `notice` to each node that has sent a request over its current link. The notice arrives after the earlier
  // responses on the same channel.
  void notify_requesters(const PeerMessage& notice);

  // --- For the broker

  void receive(BrokerId from, PeerMessage message);
  void peer_closed(BrokerId peer);
  void tick();
  [[nodiscard]] Instant next_deadline() const;
  // Delivers the messages that this node has sent to itself. Returns whether there were any.
  bool turn();
  // Drops all pending requests without calling their callbacks. The broker calls this when it is being destroyed.
  void drop_pending() { pending_.clear(), deadlines_.clear(); }
  // Appends the messages for other nodes to `messages`.
  void collect(std::vector<PeerEnvelope>& messages);

 private:
  using Callback = std::function<void(Outcome<Body>)>;
  struct Pending {
    BrokerId to = kNoBroker;
    size_t response_kind = 0;
    Instant deadline;
    Callback done;
  };

  template <class T>
  static size_t kind_of() {
    return Body(std::in_place_type<T>).index();
  }
  uint64_t send(BrokerId to, PeerMessage request, size_t response_kind, Callback done);
  void post(BrokerId to, PeerMessage message);
  std::optional<Pending> extract(uint64_t correlation_id);
  void complete(uint64_t correlation_id, Outcome<Body> outcome);

  const BrokerId self_;
  const Instant& now_;
  uint64_t last_correlation_id_ = 0;
  std::map<uint64_t, Pending> pending_;
  std::set<std::pair<Instant, uint64_t>> deadlines_;
  std::array<std::function<void(const Requester&, Body)>, std::variant_size_v<Body>> handlers_;
  // This has an entry for each open link over which a request has arrived.
  std::map<BrokerId, std::shared_ptr<bool>> links_;
  std::vector<PeerEnvelope> outgoing_;
  std::vector<PeerEnvelope> local_;
};

}  // namespace ottla
