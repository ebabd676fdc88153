// A client's connections to the brokers of one cluster. It connects on demand, and reconnects after a failure with
// exponential backoff. There are no sockets here: the host carries out take_effects(), and reports what happened.
//
// Brokers are named by their ids. The addresses of the bootstrap list have negative ids, because their real ones are
// not known yet.
//
//   if (network.ready(broker)) network.send(broker, request, version, [&](const ClientResponse& response) { ... });
//
// A handler is called exactly once, from inside received(), disconnected() or tick(). It may send requests.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/client/network/connection.h"
#include "core/foundation/base/backoff.h"
#include "core/foundation/model/ids.h"

namespace ottla {

// Names one connection, from the attempt to connect on. Ids are never used twice.
using ClientConnectionId = StrongId<struct ClientConnectionIdTag, uint64_t>;

// A client may have several connections to a broker, one for each channel. A broker handles the requests of a
// connection in order, so a delayed request blocks all that follow.
using ClientChannel = StrongId<struct ClientChannelTag, int32_t>;
inline constexpr ClientChannel kDefaultChannel{0};
inline constexpr ClientChannel kGroupChannel{1};  // for heartbeats and commits, which must not wait for a fetch

struct ClientEndpoint {
  std::string host;
  uint16_t port = 0;
  friend auto operator<=>(const ClientEndpoint&, const ClientEndpoint&) = default;
};

// What a client asks its host to do.
struct ClientEffects {
  std::vector<std::pair<ClientConnectionId, ClientEndpoint>> connect;  // the host calls connected() or disconnected()
  std::vector<std::pair<ClientConnectionId, Bytes>> outputs;
  std::vector<ClientConnectionId> close;  // the host does not call disconnected() for these

  void clear() {
    connect.clear();
    outputs.clear();
    close.clear();
  }
};

class ClientNetwork {
 public:
  using Handler = std::function<void(const ClientResponse&)>;

  // How the host encrypts connections. Here everything is plain text.
  struct Encryption {
    // Certificates, perhaps with a private key: in PEM, or in a file of PEM or PKCS12.
    struct Store {
      std::string pem{};
      std::string file{};
      std::string password{};
    };
    Store truststore{};  // empty: the system's
    Store keystore{};    // for mutual TLS
    std::optional<std::string> key_password{};
    bool checks_name = true;     // hostname verification
    bool enable_tls_1_2 = true;  // the versions of TLS
    bool enable_tls_1_3 = true;
    std::vector<std::string> cipher_suites{};  // empty: the defaults
  };
  struct Options {
    std::vector<ClientEndpoint> bootstrap;
    std::optional<Encryption> encryption{};
    ClientConnection::Options connection{};
    Duration connect_timeout = Duration::from_s(10);
    Duration backoff_min = Duration::from_ms(50);
    Duration backoff_max = Duration::from_s(1);
    Duration retry_backoff = Duration::from_ms(50);  // after a failed admin request, or one to a coordinator
    std::optional<Duration> idle_max{};              // a connection without requests is closed after this time
    // The buffer sizes of the host's sockets. With -1, the operating system chooses them.
    int32_t send_buffer_size = -1;
    int32_t receive_buffer_size = -1;
    // For tracing.
    std::function<void(BrokerId, const wire::Message&, const void* request, wire::Version)> on_request{};
    std::function<void(BrokerId, const ClientResponse&)> on_response{};
  };

  explicit ClientNetwork(Options options);
  ClientNetwork(const ClientNetwork&) = delete;
  ClientNetwork& operator=(const ClientNetwork&) = delete;

  void tick(Instant now);
  void update_time(Instant now) { now_ = std::max(now_, now); }
  [[nodiscard]] Instant next_deadline() const;
  [[nodiscard]] Instant now() const { return now_; }

  void connected(ClientConnectionId id);
  void received(ClientConnectionId id, BytesView bytes);
  void disconnected(ClientConnectionId id);
  void take_effects(ClientEffects& effects);

  // Takes the brokers' addresses from the metadata. Connections to brokers that moved or have gone are closed.
  void set_brokers(const std::map<BrokerId, ClientEndpoint>& brokers);
  // Takes the address of one broker, which some other response has named.
  void add_broker(BrokerId broker, const ClientEndpoint& endpoint);

  // The id of the broker's connection on this channel. It can be used in place of the broker's id.
  [[nodiscard]] static BrokerId on_channel(BrokerId broker, ClientChannel channel);
  // A private channel. Closing it ends its connections; requests in flight get the error `transport`.
  ClientChannel open_channel();
  void close_channel(ClientChannel channel);

  // Whether requests can be sent to the broker now. If it is not connected, this call makes it connect. A broker is not ready during the throttle time of its last response.
  bool ready(BrokerId broker);
  // Like ready(), but also accepts a broker that is throttling this client, or with which the client is
  // re-authenticating.
  bool is_reachable(BrokerId broker);
  // Any ready broker, in round-robin order. An unresponsive one is returned only if no other can be reached. If none is
  // ready, it connects to one and returns kNoBroker.
  BrokerId any_ready_broker();
  [[nodiscard]] bool is_unresponsive(BrokerId broker) const;
  [[nodiscard]] bool any_unresponsive() const;
  [[nodiscard]] size_t in_flight_count(BrokerId broker) const;
  [[nodiscard]] std::optional<wire::Version> version_for(BrokerId broker, const wire::Message& request,
                                                         wire::Version highest = wire::kVersionLast) const;
  template <wire::WireMessage M>
  [[nodiscard]] std::optional<wire::Version> version_for(BrokerId broker,
                                                         wire::Version highest = wire::kVersionLast) const {
    return version_for(broker, wire::message_of<M>(), highest);
  }

  // The finalized level of a feature, as reported by the connected brokers; otherwise 0.
  [[nodiscard]] int16_t finalized(std::string_view feature) const;

  [[nodiscard]] const Options& options() const { return options_; }
  [[nodiscard]] const std::optional<Encryption>& encryption() const { return options_.encryption; }
  [[nodiscard]] const std::optional<ClientCredentials>& credentials() const { return options_.connection.credentials; }
  // Why authentication with a broker failed; empty if it has not.
  [[nodiscard]] const std::string& authentication_error() const { return authentication_error_; }
  // Whether the client still waits for the response of its token endpoint.
  [[nodiscard]] bool awaits_token() const;
  // How many connections have failed. After a failure, cached leaders and coordinators may be stale.
  [[nodiscard]] uint64_t failed_count() const { return failed_; }
  // The number of malformed responses.
  [[nodiscard]] uint64_t malformed_count() const { return malformed_; }

  // Sends a request to a broker that is ready. Returns false, and does not call the handler, if the request cannot be
  // encoded in this version. Without a handler no response is expected. `extra_timeout` is how much longer than usual
  // the response may take.
  template <wire::WireMessage M>
  bool send(BrokerId broker, const M& request, wire::Version version, Handler handler, Duration extra_timeout = {}) {
    return send(broker, wire::message_of<M>(), &request, version, std::move(handler), extra_timeout);
  }
  bool send(BrokerId broker, const wire::Message& message, const void* request, wire::Version version, Handler handler,
            Duration extra_timeout = {});

 private:
  enum class State : uint8_t { idle, connecting, open };
  struct Node {
    ClientEndpoint endpoint;
    State state = State::idle;
    ClientConnectionId id;
    std::unique_ptr<ClientConnection> connection;
    std::deque<Handler> handlers;  // in the order of the requests in flight
    Backoff backoff;
    Instant retry_at;
    Instant connect_started_at;  // the attempt to connect
    Instant last_used_at;
  };

  [[nodiscard]] const Node* node(BrokerId broker) const;
  Node* node_of(ClientConnectionId id);
  [[nodiscard]] static Instant unresponsive_at(const Node& node);
  [[nodiscard]] Instant idle_at(const Node& node) const;
  [[nodiscard]] bool is_throttled(const Node& node) const {
    return node.state == State::open && node.connection->throttled_until() > now_;
  }
  void initiate_connect(Node& node);
  void dispatch_responses(Node& node);
  void drop(Node& node);  // ends the connection, with a backoff before the next attempt
  // Like drop(), but also counts a failure.
  void fail(Node& node);
  void close_connection(Node& node);  // closes it, if there is one
  void close_failed_connections();

  Options options_;
  Instant now_;
  std::map<BrokerId, Node> nodes_;  // connections of other channels have ids above all brokers
  std::set<ClientChannel> channels_{kDefaultChannel, kGroupChannel};
  ClientEffects effects_;
  uint64_t next_id_ = 1;
  uint64_t failed_ = 0;
  std::string authentication_error_;
  uint64_t malformed_ = 0;
  std::optional<BrokerId> last_tried_;  // by any_ready_broker(), when it had to connect
  BrokerId last_any_ = kNoBroker;       // that any_ready_broker() has returned
};

}  // namespace ottla
