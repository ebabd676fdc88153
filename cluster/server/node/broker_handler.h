// Adapts the broker to a Host, and passes it the messages from other nodes.
#pragma once

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/server/node/delayed_syncs.h"
#include "cluster/transport/net/protocol_handler.h"
#include "cluster/transport/net/socket.h"
#include "cluster/transport/rpc/links.h"
#include "core/broker/cluster_search.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {

class BrokerHandler final : public ProtocolHandler, public PeerListener {
 public:
  BrokerHandler(Broker& broker, const SettingValues& settings, const Duration* sync_delay)
      : broker_(broker), settings_(settings), delayed_syncs_(sync_delay) {}

  // The broker gets the request in its host's next turn.
  void queue_registry_request(HttpCallId id, HttpRequest request, const ClientAddress& address) {
    registry_requests_.push_back({id, std::move(request), address});
  }
  void queue_abandoned_request(HttpCallId id) { abandoned_requests_.push_back(id); }
  void on_http_response(std::function<void(HttpCallId, HttpResponse)> callback) {
    on_http_response_ = std::move(callback);
  }
  [[nodiscard]] bool ready() const { return broker_.ready(); }

  void tick(Instant now, Timestamp wall_time) override {
    broker_.tick(now, wall_time);
    delayed_syncs_.complete_due(broker_, now);
  }
  [[nodiscard]] Instant next_deadline() const override {
    return std::min(broker_.next_deadline(), delayed_syncs_.next_deadline());
  }
  void client_accepted(ConnectionId connection, const ClientAddress& address) override {
    broker_.client_accepted(connection, address);
  }
  void client_opened(ConnectionId connection, ListenerId listener, const ClientAddress& address) override {
    broker_.client_opened(connection, listener, address);
  }
  std::span<uint8_t> receive_buffer(ConnectionId connection) override { return broker_.receive_buffer(connection); }
  void client_received(ConnectionId connection, size_t size) override { broker_.client_received(connection, size); }
  void client_sent(ConnectionId connection, size_t size) override { broker_.client_sent(connection, size); }
  bool client_half_closed(ConnectionId connection) override { return broker_.client_half_closed(connection); }
  void client_closed(ConnectionId connection) override { broker_.client_closed(connection); }
  void peer_opened(BrokerId peer, const Incarnation& incarnation) override { broker_.peer_opened(peer, incarnation); }
  void peer_closed(BrokerId peer, PeerCloseReason loss) override { broker_.peer_closed(peer, loss); }
  void peer_message(BrokerId from, PeerMessage message) override { broker_.peer_message(from, std::move(message)); }
  // Every port of a node accepts connections from other nodes. If the settings name listeners for that purpose, all
  // nodes use the same names.
  [[nodiscard]] std::string registered_address(BrokerId peer) const override {
    const BrokerImage* registered = broker_.image()->find_broker(peer);
    if (registered == nullptr || registered->listeners.empty()) return {};
    const ListenerImage* at = registered->listener(settings_.find(settings::kInterBrokerListenerName).value_or(""));
    SettingList names = settings_.get(settings::kControllerListenerNames);
    while (const auto name = names.next()) {
      if (const ListenerImage* controllers = registered->listener(*name)) at = controllers;
    }
    if (at == nullptr) at = &registered->listeners.front();
    return address_text(at->host, at->port);
  }
  [[nodiscard]] BrokerId quorum_leader() const override { return described_leader(broker_); }
  void on_foreign_node(const PeerNode& node, bool is_caller) override {
    broker_.on_foreign_node(node.id, node.address, is_caller);
  }
  void superseded_by(BrokerId peer, Offset later_recovery) override { broker_.superseded_by(peer, later_recovery); }
  void completed(JobId id, JobResult result) override {
    if (delayed_syncs_.applies_to(*result)) return delayed_syncs_.hold(id, std::move(result), monotonic_now());
    broker_.completed(id, std::move(result));
  }
  void take_effects(Effects& effects) override {
    for (QueuedRequest& each : registry_requests_)
      broker_.registry_request(each.id, std::move(each.request), kFirstClientListener, each.address);
    registry_requests_.clear();
    for (const HttpCallId id : abandoned_requests_) broker_.registry_request_abandoned(id);
    abandoned_requests_.clear();
    broker_.take_effects(effects);
    for (auto& [id, response] : effects.http_responses) on_http_response_(id, std::move(response));
  }
  void turn_ended(Instant now) override { broker_.turn_ended(now); }
  [[nodiscard]] LogSink& sink() const { return broker_.sink(); }

 private:
  static constexpr ListenerId kFirstClientListener{0};
  struct QueuedRequest {
    HttpCallId id;
    HttpRequest request;
    ClientAddress address;
  };

  Broker& broker_;
  const SettingValues& settings_;
  DelayedSyncs delayed_syncs_;
  std::vector<QueuedRequest> registry_requests_;
  std::vector<HttpCallId> abandoned_requests_;
  std::function<void(HttpCallId, HttpResponse)> on_http_response_;
};

}  // namespace ottla
