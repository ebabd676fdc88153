// This node's links to the others of its cluster. peer.capnp says how they work. core/broker/peers/peer_message.h says
// what the broker may expect of them: the messages of a channel arrive in order, or not at all.
//
// A link is opened when there is something to send. While it opens, messages wait. If a link ends, a new one is opened
// at once, to learn whether the other process is running: if its machine refuses the connection, the process has
// exited.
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

#include "cluster/transport/net/job_threads.h"
#include "cluster/transport/net/loop.h"
#include "cluster/transport/net/peer_transport.h"
#include "cluster/transport/rpc/peer_authenticator.h"
#include "core/broker/node_description.h"
#include "core/broker/peers/peer_message.h"
#include "core/foundation/base/log_sink.h"
#include "core/metadata/image.h"

namespace ottla {

class NetworkThreads;

// What the links have done since the process began.
struct LinkStats {
  struct Traffic {
    uint64_t messages = 0;
    uint64_t bytes = 0;
    void add(size_t size) { ++messages, bytes += size; }
  };
  size_t open = 0;
  uint64_t opened = 0;
  // The number of this node's attempts to connect that found the peer unreachable, or were rejected.
  uint64_t connects_failed = 0;
  uint64_t connects_rejected = 0;  // by this node
  Traffic control_sent;
  Traffic data_sent;
  Traffic control_received;
  Traffic data_received;
  uint64_t acks = 0;  // messages that the other node has acknowledged
  Duration ack_time;  // their round-trip times, summed up
};

// Receives the events of the links. It stands for the broker, which has most of these calls, too.
class PeerListener {
 public:
  virtual void peer_opened(BrokerId peer, const Incarnation& incarnation) = 0;
  virtual void peer_closed(BrokerId peer, PeerCloseReason loss) = 0;
  virtual void peer_message(BrokerId from, PeerMessage message) = 0;
  // The address with which a node is registered, "host:port"; empty if the metadata have none.
  [[nodiscard]] virtual std::string registered_address(BrokerId peer) const = 0;
  [[nodiscard]] virtual BrokerId quorum_leader() const = 0;
  // A link to a node of another cluster was refused. `is_caller`: that node takes this one for a member of its cluster.
  // Otherwise it runs at the address of a member of this cluster.
  virtual void on_foreign_node(const PeerNode& node, bool is_caller) = 0;
  virtual void superseded_by(BrokerId /*peer*/, Offset /*later_recovery*/) {}

 protected:
  ~PeerListener() = default;
};

// An event of a link that was not delivered yet. There is none before start().
struct PeerEvent {
  BrokerId peer;
  std::variant<Incarnation, PeerCloseReason, PeerMessage> what;
};

// This stands in the header because links within a process use it, too, and the library of the C interface must not
// need Cap'n Proto's RPC.
inline void dispatch_event(PeerEvent& event, PeerListener& listener) {
  if (const auto* opened = std::get_if<Incarnation>(&event.what)) {
    listener.peer_opened(event.peer, *opened);
  } else if (const auto* closed = std::get_if<PeerCloseReason>(&event.what)) {
    listener.peer_closed(event.peer, *closed);
  } else {
    listener.peer_message(event.peer, std::move(std::get<PeerMessage>(event.what)));
  }
}
inline void dispatch_events(std::deque<PeerEvent>& waiting, PeerListener* listener) {
  if (waiting.empty()) return;  // a new deque takes memory, even an empty one
  for (PeerEvent& event : std::exchange(waiting, {})) dispatch_event(event, *listener);
}

class Links : public PeerTransport {
 public:
  static constexpr Duration kConnectTimeout = Duration::from_s(1);
  // The arguments must outlive the links. A node's machine has `timeout` to accept a connection. Once it has, the
  // handshakes get several seconds more, because the node may be distant or starved.
  static std::unique_ptr<Links> make(Loop& loop, JobThreads& threads, LogSink& sink,
                                     Duration timeout = kConnectTimeout);

  // Sets the address of a node, "host:port". Nodes that have connected to this one, or that are in the
  // metadata, need none. Without one, a message is lost, and linked nodes are asked for the address.
  virtual void add(BrokerId node, std::string address) = 0;
  template <class T>
  using Callback = std::function<void(const Result<T, std::string>&)>;
  // Requests the description of the node at an address. The callback gets it, or an error message, in a bounded time.
  // The object may be destroyed before that.
  virtual void describe_node(const std::string& address, Callback<NodeDescription> callback) = 0;
  // Asks the node at an address for an id, if it is the controller. For a node that has none and cannot open links.
  virtual void allocate_id(const std::string& address, RegisterBroker broker,
                           Callback<ControllerResponse> callback) = 0;
  // Sets the description of this node. It has no links before start().
  virtual void set_self(PeerNode self) = 0;
  virtual void start(PeerNode self, PeerListener& listener) = 0;
  [[nodiscard]] virtual LinkStats counts() const { return {}; }

  // --- In a secure cluster. Nodes of one process need none of this.
  // From now on the authenticator checks each connection. It lives as long as the loop runs these links.
  virtual void set_authenticator(PeerAuthenticator&) {}
  // Busy data connections may move to these threads, which must outlive the links. Control connections never move.
  virtual void use_network_threads(NetworkThreads&) {}
  // Ends all connections to nodes that the authenticator does not know or accept any more.
  virtual void drop_former_members() {}
  virtual void send_certificate_request(const std::string& /*address*/, const CertificateRequest&,
                                        Callback<CertificateResponse>) {}
};

}  // namespace ottla
