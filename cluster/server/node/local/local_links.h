// Links between nodes that share a process and a loop. They pass messages on as they are, without sockets.
//
// Two nodes have a link as long as both run. When one stops, the others are notified at once, as after a killed
// process. Its undelivered messages are lost then.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "cluster/server/node/local/delayed_batches.h"
#include "cluster/transport/rpc/links.h"

namespace ottla {

class LocalLinks;

// What the links of a cluster share: which nodes run now, which links are cut, and which followers are slow.
class LocalNetwork {
 public:
  // Both nodes lose their link, and none can be opened until it heals. Each reaches all others as before.
  void cut(BrokerId node, BrokerId other);
  void heal(BrokerId node, BrokerId other);
  [[nodiscard]] bool is_cut(BrokerId node, BrokerId other) const { return cuts_.contains(std::minmax(node, other)); }
  [[nodiscard]] bool has_cuts() const { return !cuts_.empty(); }

  // The records of partitions reach this follower so much later, also those that are on their way. Delays add up.
  void add_replication_delay(BrokerId follower, Duration delay) { delays_[follower] = delay_of(follower) + delay; }
  void remove_replication_delay(BrokerId follower, Duration delay) { delays_[follower] = delay_of(follower) - delay; }

 private:
  friend class LocalLinks;
  [[nodiscard]] Duration delay_of(BrokerId node) const {
    return delays_.contains(node) ? delays_.at(node) : Duration();
  }

  std::map<BrokerId, Duration> delays_;
  std::map<BrokerId, LocalLinks*> running_;
  std::set<std::pair<BrokerId, BrokerId>> cuts_;  // the lower id first
};

class LocalLinks final : public Links {
 public:
  // Both arguments must outlive the links. All nodes of a cluster have the same network.
  LocalLinks(LocalNetwork& network, LogSink& sink) : network_(network), sink_(sink) {}
  // Notifies the other nodes that this one has stopped.
  ~LocalLinks() override;

  // --- Links. The nodes know each other, and need no addresses.
  void add(BrokerId, std::string) override {}
  void describe_node(const std::string&, Callback<NodeDescription>) override {}
  void allocate_id(const std::string&, RegisterBroker, Callback<ControllerResponse>) override {}
  void set_self(PeerNode) override {}
  void start(PeerNode self, PeerListener& listener) override;

  // --- PeerTransport
  void take(AcceptedSocket connection) override;
  [[nodiscard]] bool has_events() const override { return !events_.empty(); }
  [[nodiscard]] Instant next_delivery() const override;
  void deliver_events() override;
  void send(std::vector<PeerEnvelope>& messages) override;

 private:
  friend class LocalNetwork;
  // The link to this node has closed, and its undelivered messages are lost.
  void lose(BrokerId peer, PeerCloseReason loss);
  void receive(BrokerId from, PeerMessage&& message);

  LocalNetwork& network_;
  LogSink& sink_;
  PeerNode self_;
  PeerListener* listener_ = nullptr;
  std::deque<PeerEvent> events_;
  DelayedBatches delayed_;
};

}  // namespace ottla
