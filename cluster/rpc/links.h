// This node's links to the others of its cluster. peer.capnp says how they work. core/broker/peers/peer_message.h says
// what the broker may expect of them: messages arrive in order, or not at all.
//
// A link is opened when there is something to say. While it opens, messages wait. If a link ends, a new one is opened
// at once, to learn whether the other process lives: when its machine refuses the connection, it does not.
//
// The loop runs the links, and the Host of the broker calls them as its PeerTransport.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "cluster/net/job_threads.h"
#include "cluster/net/loop.h"
#include "cluster/net/peer_transport.h"
#include "cluster/rpc/peer_authenticator.h"
#include "core/base/log_sink.h"
#include "core/broker/peers/peer_message.h"
#include "core/metadata/image.h"

namespace ottla {

// A node as it introduces itself to others.
struct PeerNode {
  std::string cluster;  // cluster.id; empty while it belongs to none
  BrokerId id = kNoBroker;
  Incarnation incarnation;
  uint16_t first_version = 1;  // of peer.capnp's protocol
  uint16_t last_version = 1;
  std::vector<std::string> features;
  std::string address;  // "host:port", where it takes calls; empty: nowhere

  friend bool operator==(const PeerNode&, const PeerNode&) = default;
};

// What a node says to somebody who asks.
struct NodeDescription {
  PeerNode node;
  std::map<BrokerId, std::string> others;  // to which it has links, with their addresses
  BrokerId leader = kNoBroker;             // of the metadata quorum. If there is one, the cluster was founded
};

// What the links have done since the process began.
struct LinkCounts {
  struct Traffic {
    uint64_t messages = 0;
    uint64_t bytes = 0;
    void add(size_t size) { ++messages, bytes += size; }
  };
  size_t open = 0;
  uint64_t opened = 0;
  uint64_t connects_failed = 0;   // of this node: nobody was there, or refused
  uint64_t connects_rejected = 0;  // by this node
  Traffic control_sent;
  Traffic data_sent;
  Traffic control_received;
  Traffic data_received;
  uint64_t arrivals = 0;  // messages of which the other node has said that they arrived
  Duration ack_time;  // until this node heard that, summed up
};

// Hears what comes from other nodes: the broker, which has most of these calls, too.
class PeerListener {
 public:
  virtual void peer_opened(BrokerId peer, const Incarnation& incarnation) = 0;
  virtual void peer_closed(BrokerId peer, PeerLoss loss) = 0;
  virtual void peer_message(BrokerId from, PeerMessage message) = 0;
  // Where the metadata say that a node takes calls, "host:port"; empty if they do not.
  [[nodiscard]] virtual std::string registered_address(BrokerId peer) const = 0;
  [[nodiscard]] virtual BrokerId quorum_leader() const = 0;
  // A node of another cluster wants a link, because it takes this node for one of its own cluster. It was refused.
  virtual void on_foreign_node(const PeerNode& stranger) = 0;

 protected:
  ~PeerListener() = default;
};

// What came from another node and was not told yet. There is none before somebody listens.
struct PeerEvent {
  BrokerId peer;
  std::variant<Incarnation, PeerLoss, PeerMessage> what;
};

// This stands in the header because links within a process use it, too, and the library of the C interface must not
// need Cap'n Proto's RPC.
inline void tell(std::deque<PeerEvent>& waiting, PeerListener* listener) {
  if (waiting.empty()) return;  // a new deque takes memory, even an empty one
  std::deque<PeerEvent> news = std::exchange(waiting, {});
  for (PeerEvent& one : news) {
    if (const auto* opened = std::get_if<Incarnation>(&one.what)) {
      listener->peer_opened(one.peer, *opened);
    } else if (const auto* closed = std::get_if<PeerLoss>(&one.what)) {
      listener->peer_closed(one.peer, *closed);
    } else {
      listener->peer_message(one.peer, std::move(std::get<PeerMessage>(one.what)));
    }
  }
}

class Links : public PeerTransport {
 public:
  static constexpr Duration kPatience = Duration::from_s(1);
  // The arguments must outlive the links. A node has `patience` to open a link.
  static std::unique_ptr<Links> make(Loop& loop, JobThreads& threads, LogSink& sink, Duration patience = kPatience);

  // Sets the address at which a node is called, "host:port". Nodes that have called this one, or that are in the
  // metadata, need none.
  virtual void add(BrokerId node, std::string address) = 0;
  template <class T>
  using Answered = std::function<void(const Result<T, std::string>&)>;
  // Asks who takes calls at an address. The answer is there within `patience`, if only a sentence that says why there
  // is none. The object may be destroyed before that.
  virtual void ask(const std::string& address, Answered<NodeDescription> answered) = 0;
  // Asks the node at an address for an id, if it is the controller. For a node that has none and cannot open links.
  virtual void enroll(const std::string& address, RegisterBroker broker, Answered<ControllerResponse> answered) = 0;
  // What this node says when it is asked. It has no links before start().
  virtual void set_self(PeerNode self) = 0;
  virtual void start(PeerNode self, PeerListener& listener) = 0;
  [[nodiscard]] virtual LinkCounts counts() const { return {}; }

  // --- In a secure cluster. Nodes of one process need none of this.
  // From now on the guard is asked about each connection. It lives as long as the loop runs these links.
  virtual void set_authenticator(PeerAuthenticator&) {}
  // Ends all connections to nodes that the guard does not know any more.
  virtual void drop_former_members() {}
  // NOLINTNEXTLINE(performance-unnecessary-value-param): links that run errands keep the callback
  virtual void send_certificate_request(const std::string& /*address*/, const CertificateRequest&, Answered<CertificateResponse>) {}
};

}  // namespace ottla
