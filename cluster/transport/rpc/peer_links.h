// The links over TCP. links.h has the contract, and peer.capnp the protocol.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "cluster/transport/rpc/links.h"
#include "cluster/transport/rpc/peer_connection.h"
#include "core/foundation/base/backoff.h"
#include "core/foundation/base/prng.h"

namespace ottla {

class PeerLinks final : public Links, private EventHandler, private PeerConnection::Owner {
 public:
  PeerLinks(Loop& loop, JobThreads& threads, LogSink& sink, Duration timeout);
  ~PeerLinks() override;

  // --- Links
  void add(BrokerId node, std::string address) override;
  void set_self(PeerNode self) override { self_ = std::move(self); }
  void start(PeerNode self, PeerListener& listener) override;
  void describe_node(const std::string& address, Callback<NodeDescription> callback) override;
  void allocate_id(const std::string& address, RegisterBroker broker, Callback<ControllerResponse> callback) override;

  [[nodiscard]] LinkStats counts() const override;
  void set_authenticator(PeerAuthenticator& authenticator) override { authenticator_ = &authenticator; }
  void use_network_threads(NetworkThreads& threads) override { network_threads_ = &threads; }
  void drop_former_members() override;
  void send_certificate_request(const std::string& address, const CertificateRequest& certificate_request,
                                Callback<CertificateResponse> callback) override;

  // --- PeerTransport
  void take(AcceptedSocket connection) override;
  [[nodiscard]] bool authenticates_peers() const override { return authenticator_ != nullptr; }
  [[nodiscard]] bool has_events() const override { return !events_.empty(); }
  void deliver_events() override;
  void send(std::vector<PeerEnvelope>& messages) override;

 private:
  // How long this node's attempt blocks the peer's, unless the peer's machine has accepted it.
  static constexpr Duration kOwnConnectPriority = Duration::from_ms(200);
  // For the handshakes of one connection and the response to its first call. With TCP and TLS these are three round trips.
  static constexpr Duration kHandshakeTimeout = Duration::from_s(5);
  // Then an unresponsive machine's connections break. A saturated network may drop several probes in a row.
  static constexpr Duration kKeepaliveTimeout = Duration::from_s(7);
  // A saturated network may drop large packets for longer. The control connection notices a machine that is gone.
  static constexpr Duration kDataTimeout = Duration::from_s(30);
  // A turn spends at most this much time on the handshakes of inbound connections.
  static constexpr Duration kHandshakeTimePerTurn = Duration::from_ms(2);
  static constexpr Duration kTimeoutGrace = Duration::from_ms(200);
  static constexpr Duration kBackoffMin =
      Duration::from_ms(20);  // between attempts to connect; jitter takes up to half off
  static constexpr Duration kBackoffMax = Duration::from_ms(500);
  static constexpr Duration kAskInterval = Duration::from_ms(200);  // between requests for unknown addresses
  static constexpr Duration kTrimInterval = Duration::from_s(1);
  static constexpr size_t kDescribedPeersMax = 100;  // in a NodeDescription

  // When a connection that is being opened is given up.
  struct OpenDeadline {
    Instant at = Instant::never();
    bool awaits_accept = false;  // the handshakes get their own time once the other machine has accepted

    // `connection` is null while the address is looked up.
    bool has_passed(PeerConnection* connection, Instant now);
  };
  struct OutOfOrder {
    PeerMessage message;
    size_t size;
  };
  struct Link {
    uint64_t number = 0;  // by which the callee knows it
    bool is_outbound = false;
    Instant began;  // when and where this node connected; unset for an inbound link
    SocketAddress address;
    Incarnation incarnation;
    PeerConnection* control = nullptr;
    PeerConnection* data = nullptr;
    OpenDeadline open_deadline;
    uint64_t last_sent = 0;                       // the number of the last request or response
    uint64_t last_delivered = 0;                  // and of the last one that was delivered
    std::map<uint64_t, OutOfOrder> out_of_order;  // those that have overtaken others, by number
    std::vector<OutOfOrder> early;                // messages without a number that came before the link was open
    // The total size of the messages in out_of_order and early.
    size_t out_of_order_size = 0;

    [[nodiscard]] bool has(const PeerConnection& connection) const {
      return &connection == control || &connection == data;
    }
  };
  struct Peer {
    BrokerId id = kNoBroker;
    std::string address;
    std::string advertised_address;    // which the node sent when it connected; others may be unable to look it up
    std::string registered_address;    // which the metadata had when the last attempt failed
    size_t address_index = 0;          // in addresses(), of the one that the next attempt uses
    std::unique_ptr<Link> link;        // open
    std::unique_ptr<Link> next;        // being opened, by either node
    std::vector<PeerMessage> waiting;  // until a link is open
    bool wants_link = false;           // an attempt is under way, or starts at `connect_at`
    Instant connect_deadline;          // no attempt begins later
    Instant connect_at;
    // The number of addresses that were tried since a link was wanted.
    size_t tried_count = 0;
    bool is_refused = false;   // by the machine at one of them
    Backoff backoff;           // before the next attempt
    std::string refusal;       // why the node refused the last attempt, if it did
    std::string last_warning;  // the last that was logged

    // The different ones of the three. Any of them may be out of date, so they are tried in turn.
    [[nodiscard]] std::vector<std::string> addresses() const;
    [[nodiscard]] std::string current_address() const;
  };
  // A connection without a link.
  bool has_valid_proof(PeerConnection& connection, TlsSession::Side of, const std::string& proof);
  struct UnlinkedConnection {
    OpenDeadline deadline;
    std::function<void(std::string)> failed;  // set while a request of this node awaits its response
    std::string from{};                       // the address of an inbound connection that is not authenticated yet
    // Sends a request that needs the TLS session. The other end may have any certificate then.
    std::function<void(PeerConnection&)> on_handshake = nullptr;
  };
  using OnResolved = std::function<void(const Result<SocketAddress, NetError>&)>;
  struct Lookup {
    std::string address;
    std::deque<OnResolved> waiting;
  };

  // Whether the address that a node has sent is well-formed.
  static bool is_address(std::string_view text);

  // --- EventHandler
  void turn(Instant now) override;
  [[nodiscard]] bool wants_turn() const override;
  [[nodiscard]] Instant next_deadline() const override;
  [[nodiscard]] bool has_handshakes() const override;  // inbound ones

  // --- Outbound links
  void resolve_address(const std::string& text, OnResolved on_resolved);
  void begin_lookup();
  void want_link(Peer& peer, Instant now);
  void ask_for_addresses(Instant now);
  void start_connect(Peer& peer, Instant now);
  void connect(Peer& peer, const SocketAddress& address);
  void on_open_response(PeerConnection& control, peer::OpenResponse::Reader response);
  void on_connect_failed(Peer& peer, bool is_refused, bool retriable);
  void give_up(Peer& peer, PeerCloseReason loss);
  void warn_once(Peer& peer, std::string_view what, std::string_view why);

  // --- Requests without a link
  void connect_unlinked(const std::string& address, std::function<void(PeerConnection&)> send_request,
                        std::function<void(std::string)> failed, Duration timeout);
  void close_unlinked(PeerConnection& connection, const std::string& why);
  void on_describe(PeerConnection& connection, peer::PeerService::DescribeResults::Builder self) override;
  kj::Promise<void> on_allocate_id(PeerConnection& connection, AllocateIdContext context) override;
  kj::Promise<PeerMessage> register_new_node(PeerMessage message);
  void respond_to_new_node(PeerMessage response);

  // --- Authentication in a secure cluster
  void continue_handshakes();
  void reject(PeerConnection& connection, const std::string& why);
  // Why the other end cannot be this node; empty if it is, or if the cluster is not secure.
  [[nodiscard]] std::string identity_error(const PeerConnection& connection, const PeerNode& claimed) const;
  kj::Promise<void> on_certificate_request(PeerConnection& connection, RequestCertificateContext context) override;

  // --- Inbound links
  void evict_unlinked();
  void on_open(PeerConnection& control, OpenContext context) override;
  void on_open_data(PeerConnection& data, OpenDataContext context) override;
  [[nodiscard]] std::string compatibility_error(const PeerNode& other, BrokerId wanted) const;

  // --- Connections
  PeerConnection& open_connection(FileDescriptor socket, PeerStream::Side side);
  void on_work(PeerConnection& connection) override;
  void flush_connections(Instant now);
  void close(PeerConnection* connection);
  void close(std::unique_ptr<Link> link);
  void on_closed(PeerConnection& connection) override;
  void on_pending_link_failed(Peer& peer, bool is_refused, bool retriable);
  void link_opened(Peer& peer);
  void link_ended(Peer& peer);
  void close_superseded_link(Peer& peer);

  // --- Messages
  [[nodiscard]] bool has_undelivered_loss(BrokerId peer) const;
  void send_over_link(Peer& peer, const PeerMessage& message);
  void send_one_way(Link& link, const PeerMessage& message);
  void on_message(PeerConnection& connection, uint64_t number, peer::Message::Reader received) override;
  void on_one_way_message(PeerConnection& connection, const Bytes& received) override;
  // `message` is empty if it is malformed, or does not belong on this connection.
  void accept_message(PeerConnection& connection, uint64_t number, std::optional<PeerMessage> message, size_t size);
  void on_ack(Duration took) override;
  void deliver_in_order(Peer& peer);

  Loop& loop_;
  const Duration timeout_;
  LogSink& sink_;
  JobThreads::Submitter submitter_;  // looks up names
  JobThreads::Submitter::Finished finished_;
  // The first one runs. The others wait, because the disks need the same threads, and each lookup may take seconds.
  std::deque<Lookup> lookups_;
  PeerNode self_;
  PeerListener* listener_ = nullptr;
  PeerAuthenticator* authenticator_ = nullptr;  // null: the cluster is not secure
  NetworkThreads* network_threads_ = nullptr;
  Prng prng_;         // for the backoff
  BlockPool blocks_;  // for what the connections receive
  Instant next_trim_;
  // The time of the next ask_for_addresses(). It is never() while a request is in flight.
  Instant ask_at_;
  size_t ask_count_ = 0;
  std::map<BrokerId, Peer> peers_;
  // A turn looks only at these. Both may list some that have no work any more.
  std::set<BrokerId> connecting_;  // peers that want a link, or whose link is being opened
  std::vector<PeerConnection*> busy_;
  std::map<uint64_t, std::unique_ptr<PeerConnection>> connections_;
  std::vector<uint64_t> closed_;                     // to be destroyed in the next turn, when no call of theirs runs
  std::map<uint64_t, UnlinkedConnection> unlinked_;  // by the number of the connection
  std::map<uint64_t, kj::Own<kj::PromiseFulfiller<PeerMessage>>>
      id_requests_;  // new nodes that wait for an id, by correlation id
  uint64_t last_number_ = 0;
  std::vector<PeerEvent> events_;
  std::vector<PeerEvent> delivering_;
  // The batches of the one-way message that is being written.
  std::vector<Bytes> batches_;
  LinkStats counts_;
};

}  // namespace ottla
