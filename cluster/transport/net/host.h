// Drives one ProtocolHandler on a loop, with its listeners, its clients' sockets and its jobs. All bytes that enter or
// leave a broker pass through here, and nothing here knows what they mean.
//
// In each turn the host
//
//   1. passes the handler the time, the jobs that finished and the clients that connected
//   2. sends waiting bytes to sockets that are writable again
//   3. reads into the handler's buffers, a portion from each connection, so that a fast client does not delay the others
//   4. carries out the handler's effects: it begins jobs and sends outputs as far as the system takes them
//
// The host keeps whatever the system does not take yet. The handler limits how much that becomes: it is notified of
// what was sent, and stops reading from clients that do not read. A connection that the handler closes ends when
// everything is sent, or after kCloseTimeout.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "cluster/transport/net/client_socket.h"
#include "cluster/transport/net/connection_quotas.h"
#include "cluster/transport/net/job_threads.h"
#include "cluster/transport/net/listener.h"
#include "cluster/transport/net/loop.h"
#include "cluster/transport/net/network_threads.h"
#include "cluster/transport/net/peer_transport.h"
#include "cluster/transport/net/protocol_handler.h"
#include "core/foundation/base/log_rate_limiter.h"
#include "core/foundation/base/log_sink.h"

namespace ottla {

struct HostStats {
  size_t connections = 0;
  uint64_t accepted = 0;
  uint64_t rejected = 0;       // their address or their listener had too many connections
  uint64_t accept_failed = 0;  // for lack of descriptors or memory
  // The bytes that were sent to clients, by whether they passed through this process.
  uint64_t zero_copy_size = 0;
  uint64_t copied_size = 0;
  uint64_t turns = 0;
  Duration loop_busy_time;
};

class Host final : public EventHandler, private ClientSocket::Owner {
 public:
  static constexpr Duration kCloseTimeout = Duration::from_s(10);

  // The arguments must outlive the host. `settings` may be null: then there are no limits on connections.
  Host(Loop& loop, ProtocolHandler& handler, JobThreads& threads, const SettingValues* settings, LogSink& sink);
  ~Host() override;

  // Accepts clients from a listening socket (socket.h).
  void listen(ListenerId id, std::string name, FileDescriptor socket, const SocketOptions& options,
              ListenerSecurity security = {});
  // Bounds max.connections by the descriptors that clients may have.
  void limit_clients(size_t count) { quotas_.limit_total(static_cast<int64_t>(count)); }
  // Nodes can still connect to this listener when clients have all their descriptors.
  void reserve_for_nodes(std::string listener) { quotas_.reserve_for(std::move(listener)); }
  void stop_listening() { listeners_.clear(); }
  // Stops listening, but keeps the ports open, so that another host can take over the sockets.
  std::vector<FileDescriptor> release_listeners();
  // From now on, every listener also accepts connections from other nodes. The transport must outlive the host.
  void connect_peers(PeerTransport& peers) { peers_ = &peers; }
  // From now on, busy TLS connections may move to these threads. They must outlive the host.
  void use_network_threads(NetworkThreads& threads) { network_threads_ = &threads; }
  // From now on, the jobs that use a bucket run on these threads. They must outlive the host.
  void use_bucket_threads(JobThreads& threads);

  // Gives the handler a turn soon. Call it after a call to the handler between turns.
  void request_turn() { turn_requested_ = true; }
  // Gives the handler a turn after everything that is sent. A handler that stops waits for its last responses to be
  // sent.
  void drain() { draining_ = turn_requested_ = true; }
  // A paused host gives its handler no turns, as if its process were stopped. What others send waits in their sockets.
  void pause() { paused_ = true; }
  void resume() {
    paused_ = false;
    turn_requested_ = true;
  }
  [[nodiscard]] bool paused() const { return paused_; }
  [[nodiscard]] HostStats counts() const;
  // The addresses of open connections that have got a certificate of this issuer. Both lists are cut at
  // limits::kListedClientsMax.
  [[nodiscard]] std::vector<std::string> clients_of_issuer(const std::string& issuer) const;
  // The addresses whose TLS handshakes have failed since then.
  [[nodiscard]] std::vector<std::string> clients_with_failed_handshakes(Instant since) const;

  void turn(Instant now) override;
  [[nodiscard]] bool wants_turn() const override;
  [[nodiscard]] Instant next_deadline() const override;
  [[nodiscard]] bool has_handshakes() const override { return !handshaking_.empty() && !paused_; }

 private:
  // Limits for one turn: bytes read from and sent to one connection, and connections accepted from one listener.
  static constexpr size_t kReadMax = size_t{256} * 1024;
  static constexpr size_t kSendMax = size_t{4} * 1024 * 1024;
  static constexpr int kAcceptMax = 64;
  // Connections that are served in one turn, and the bytes that they may move together. The others come first in the
  // next turn.
  static constexpr size_t kServedMax = 512;
  static constexpr size_t kServedSizeMax = size_t{16} * 1024 * 1024;
  static constexpr Duration kAcceptRetry = Duration::from_ms(100);
  // A handshake costs as much as a hundred small requests. So handshakes get only a part of each turn, after the
  // established connections.
  static constexpr Duration kHandshakeTimePerTurn = Duration::from_ms(2);

  using Connections = std::unordered_map<uint64_t, std::unique_ptr<ClientSocket>>;

  void became_ready(ClientSocket& connection) override { schedule(connection); }
  void schedule(ClientSocket& connection);
  void run_handshakes();
  void allow_offloading(ClientSocket& connection);
  void drop(ClientSocket& connection);
  void finish_jobs(JobThreads::Submitter& submitter);
  void accept_clients(Listener& listener, Instant now);
  void open(Listener& listener, AcceptedSocket accepted, Instant now, bool is_over_quota);
  void serve(ClientSocket& connection);
  bool try_hand_off_to_peer_transport(ClientSocket& connection);
  void choose_tls_or_plain_text(ClientSocket& connection);
  bool read_from(ClientSocket& connection);
  bool send_to(ClientSocket& connection);
  void apply_effects(Instant now);
  ClientSocket* find(ConnectionId id);
  void remove_connection(ClientSocket& connection);
  void count_closed(ListenerId listener, const std::string& address);
  void close_expired(Instant now);

  Loop& loop_;
  ProtocolHandler& handler_;
  LogSink& sink_;
  PeerTransport* peers_ = nullptr;
  NetworkThreads* network_threads_ = nullptr;
  ConnectionQuotas quotas_;
  JobThreads::Submitter submitter_;
  std::optional<JobThreads::Submitter> bucket_submitter_;
  JobThreads::Submitter::Finished finished_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  std::unordered_map<uint32_t, std::string> listener_names_;  // also of listeners that are closed
  Connections connections_;
  std::vector<ConnectionId> scheduled_;   // connections with work
  std::vector<ConnectionId> serving_;     // the connections served in this turn
  std::vector<ConnectionId> touched_;     // connections with new outputs
  std::deque<ConnectionId> handshaking_;  // connections whose handshake can continue
  // Connections that are closing, each with its deadline, in order of time.
  std::vector<std::pair<Instant, ConnectionId>> closing_;
  LogRateLimiter rejection_log_;
  LogRateLimiter address_limit_log_;
  LogRateLimiter close_log_;
  std::deque<std::pair<Instant, std::string>> failed_handshakes_;  // the last one of each address, in order of time
  Effects effects_;
  HostStats counts_;
  uint64_t next_id_ = 1;
  size_t served_size_ = 0;  // bytes read and sent in this turn
  bool turn_requested_ = true;
  bool draining_ = false;
  bool paused_ = false;
};

}  // namespace ottla
