// Lets a Host drive the broker, and the links tell it what other nodes say.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "cluster/net/protocol_handler.h"
#include "cluster/net/socket.h"
#include "cluster/rpc/links.h"
#include "core/model/settings_handles.h"

namespace ottla {

class BrokerHandler final : public ProtocolHandler, public PeerListener {
 public:
  using Claimed = std::function<void(const PeerNode& stranger)>;
  // `claimed` hears of nodes of other clusters that take this one for theirs.
  BrokerHandler(Broker& broker, const SettingValues& settings, Claimed claimed)
      : broker_(broker), settings_(settings), claimed_(std::move(claimed)) {}

  void tick(Instant now, Timestamp wall) override { broker_.tick(now, wall); }
  [[nodiscard]] Instant next_deadline() const override { return broker_.next_deadline(); }
  void client_arrived(ConnectionId connection, const ClientAddress& address) override {
    broker_.client_arrived(connection, address);
  }
  void client_opened(ConnectionId connection, ListenerId listener, const ClientAddress& address) override {
    const std::string& name = address.certified_name;
    broker_.client_opened(connection, listener, address,
                          name.empty() ? Principal::anonymous() : Principal{"User", name});
  }
  std::span<uint8_t> receive_buffer(ConnectionId connection) override { return broker_.receive_buffer(connection); }
  void client_received(ConnectionId connection, size_t size) override { broker_.client_received(connection, size); }
  void client_sent(ConnectionId connection, size_t size) override { broker_.client_sent(connection, size); }
  void client_closed(ConnectionId connection) override { broker_.client_closed(connection); }
  void peer_opened(BrokerId peer, const Incarnation& incarnation) override { broker_.peer_opened(peer, incarnation); }
  void peer_closed(BrokerId peer, PeerLoss loss) override { broker_.peer_closed(peer, loss); }
  void peer_message(BrokerId from, PeerMessage message) override { broker_.peer_message(from, std::move(message)); }
  // Every port of a node takes calls of others. If the nodes have names for listeners that are meant for that, they
  // have the same ones.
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
  [[nodiscard]] BrokerId quorum_leader() const override { return broker_.quorum().leader; }
  void on_foreign_node(const PeerNode& stranger) override { claimed_(stranger); }
  void completed(JobId id, JobResult result) override { broker_.completed(id, std::move(result)); }
  void take_effects(Effects& effects) override { broker_.take_effects(effects); }
  void turn_ended(Instant now) override { broker_.turn_ended(now); }

 private:
  Broker& broker_;
  const SettingValues& settings_;
  Claimed claimed_;
};

}  // namespace ottla
