// Carries all requests between this node and others, and their responses. A module sends with send(), and names the
// handler for a kind of request with serve(). What is retried, and where, is the module's decision.
//
// A request and its response belong to one link. When the link ends, the request fails, what was not sent yet is
// dropped, and so is every later response to a request that came by it. So nothing reaches the peer's next process,
// which numbers its requests anew.
//
// Callbacks and handlers may call this object. None of them is called from inside send() or respond().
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

// After either of them the request may have been executed.
enum class PeerFailure : uint8_t { timeout, lost };

// The sender of a request that this node serves.
struct Requester {
  BrokerId node = kNoBroker;
  uint64_t correlation_id = 0;
  Duration timeout{};  // this and the next are as in PeerMessage
  LeaderEpoch quorum_epoch = kNoLeaderEpoch;
  std::shared_ptr<const bool> link{};  // whether the request's link is open

  [[nodiscard]] bool is_connected() const { return link != nullptr && *link; }
};

class PeerRequests {
 public:
  using Body = decltype(PeerMessage::what);
  template <class Response>
  using Outcome = Result<Response, PeerFailure>;

  // `now` outlives this object.
  PeerRequests(BrokerId self, const Instant& now) : self_(self), now_(now) {}

  // --- Requests of this node

  // Returns the correlation id, which it sets. `to` may be this node. `done` gets an Outcome<Response>, once.
  template <class Response, class Done>
  uint64_t send(BrokerId to, PeerMessage request, Done done) {
    return send(to, std::move(request), kind_of<Response>(), [done = std::move(done)](Outcome<Body> outcome) {
      if (!outcome.ok()) return done(Outcome<Response>(Failure(outcome.error())));
      done(Outcome<Response>(std::get<Response>(std::move(*outcome))));
    });
  }
  // These three do nothing for a request that has ended. After the first two its callback is not called.
  void cancel(uint64_t correlation_id) { (void)extract(correlation_id); }
  // The peer gets `notice` with the same correlation id, and with a timeout of zero.
  void withdraw(uint64_t correlation_id, Body notice);
  // The request fails as lost, at once.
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
  // To each node that has sent a request by its current link. It arrives after the responses of its channel.
  void notify_requesters(const PeerMessage& notice);

  // --- For the broker

  void receive(BrokerId from, PeerMessage message);
  void peer_closed(BrokerId peer);
  void tick();
  [[nodiscard]] Instant next_deadline() const;
  // Delivers what this node has sent to itself. Returns whether there was anything.
  bool turn();
  // The broker is being destroyed. No callback is called.
  void drop_pending() { pending_.clear(), deadlines_.clear(); }
  // Appends what has to be sent to other nodes.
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
  std::map<uint64_t, Pending> pending_;  // by correlation id
  std::set<std::pair<Instant, uint64_t>> deadlines_;
  std::array<std::function<void(const Requester&, Body)>, std::variant_size_v<Body>> handlers_;
  std::map<BrokerId, std::shared_ptr<bool>> links_;  // by which requests have come
  std::vector<PeerEnvelope> outgoing_;
  std::vector<PeerEnvelope> local_;
};

}  // namespace ottla
