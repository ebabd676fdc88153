// The links between the machines of a world. Two nodes have one link at a time, opened by the first that has a message
// to send. The messages of each channel arrive in order, some time after they were sent, or not at all.
//
//   links.cut(a, b);        // nothing that a sends reaches b, and neither is notified
//   links.delay(a, b, d);   // what a sends waits until d has passed
//   links.drop(a, b);       // the link ends, and both are notified
//   links.refuse(b, true);  // b takes no new link, though it runs
//
// A node learns that a process has ended when its link ends and a new one is refused. From a machine without power it
// receives nothing, until a timeout expires or the machine is back.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "core/broker/peers/peer_message.h"
#include "core/foundation/base/prng.h"
#include "core/sim/sim_clock.h"
#include "core/sim/world/sim_trace.h"

namespace ottla::sim {

class SimMachine;

// The message as the trace shows it.
std::string text_of(const PeerMessage& message);

class SimLinks {
 public:
  SimLinks(SimClock& clock, uint64_t seed, const SimTrace& trace) : clock_(clock), prng_(seed), trace_(trace) {}
  SimLinks(const SimLinks&) = delete;
  SimLinks& operator=(const SimLinks&) = delete;

  void add(BrokerId node, SimMachine& machine) { machines_[node] = &machine; }

  // --- For the machines
  void send(BrokerId from, PeerEnvelope envelope);
  // With `closes_links`, the system closes the links of the process. A machine without power cannot do that.
  void process_ended(BrokerId node, bool closes_links);

  // --- Faults
  void cut(BrokerId from, BrokerId to);
  void heal(BrokerId from, BrokerId to);
  void delay(BrokerId from, BrokerId to, Duration duration);
  // Each message between the two takes so much longer from now on, in both directions.
  void set_latency(BrokerId first, BrokerId second, Duration added);
  void drop(BrokerId first, BrokerId second);
  void refuse(BrokerId node, bool refuses);
  void heal_all();
  // One message in so many takes a hundred times as long; 0: none does.
  void set_slow_one_in(uint32_t count) { slow_one_in_ = count; }
  // Limits the bandwidth of each channel in each direction. With 0 there is no limit.
  void set_bandwidth(int64_t bytes_per_second) { bytes_per_second_ = bytes_per_second; }
  // --- For observers. They must not call a machine, drop a link or send; they can schedule an event for that.
  std::function<void(BrokerId to, const PeerMessage& message)> on_send;
  // Called once for a message that is about to be delivered. If it returns true, the events that are due now run first.
  std::function<bool(BrokerId from, BrokerId to, const PeerMessage& message)> on_arrival;
  // These two follow each message by its number. It is `due` when it would arrive if nothing held it up.
  std::function<void(uint64_t number, BrokerId from, BrokerId to, const PeerMessage& message, Instant due)>
      on_departure;
  std::function<void(uint64_t number, bool has_arrived)> on_end;

  [[nodiscard]] bool has_link(BrokerId node, BrokerId peer) const;  // as `node` sees it
  [[nodiscard]] Duration added_latency(BrokerId first, BrokerId second) const;
  [[nodiscard]] uint64_t delivered_count() const { return delivered_; }

 private:
  static constexpr Duration kConnectTimeout = Duration::from_s(1);
  static constexpr Duration kSendTimeout = Duration::from_s(3);  // after which a system gives up a connection

  struct Packet {
    uint64_t link = 0;
    Instant arrives;
    std::optional<PeerMessage> message;  // none: the end of the link
    bool was_observed = false;
    // The number by which observers identify the packet's message.
    uint64_t number = 0;
  };
  struct Endpoint {
    BrokerId node = kNoBroker;
    uint64_t link = 0;  // that its process has; 0: none
    std::deque<Packet> sent;
    Instant blocked_since = Instant::never();
    Instant delayed_until{};
    std::optional<EventId> delivery{};
  };
  struct NodePair {
    uint64_t link = 0;  // the latest
    Endpoint* initiator = nullptr;
    Instant connecting_since;
    Duration added_latency;
    std::array<Endpoint, 2> ends;
    Endpoint& other(const Endpoint& end) { return &end == ends.data() ? ends[1] : ends[0]; }
  };

  NodePair& pair_of(BrokerId first, BrokerId second);
  static Endpoint& end_of(NodePair& pair, BrokerId node) {
    return pair.ends[0].node == node ? pair.ends[0] : pair.ends[1];
  }
  SimMachine& machine(const Endpoint& end) { return *machines_.at(end.node); }
  Duration latency(const NodePair& pair);
  Duration retry_delay() { return Duration::from_ms(prng_.between(10, 100)); }  // before something is sent again
  [[nodiscard]] bool is_cut(const Endpoint& from, const Endpoint& to) const {
    return cuts_.contains({from.node, to.node});
  }

  void open(NodePair& pair, Endpoint& from);
  void try_connect(NodePair& pair, uint64_t link);
  void deliver_later(NodePair& pair, Endpoint& from);
  void deliver(NodePair& pair, Endpoint& from);
  // The process at this end loses its link. Then it tries to open another one, to learn whether the peer is alive.
  void close(NodePair& pair, Endpoint& end, bool reconnects);
  void time_out(NodePair& pair, Endpoint& end);
  // The other process has lost this link without closing it. A link carries heartbeats, so this end times out, even if
  // it has nothing to send.
  void time_out_later(NodePair& pair, Endpoint& end);
  // Returns whether there was anything to forget.
  bool discard_packets(Endpoint& end, uint64_t up_to) { return discard_packets(end, 0, up_to); }
  bool discard_packets(Endpoint& end, uint64_t first_link, uint64_t last_link);

  SimClock& clock_;
  Prng prng_;
  const SimTrace& trace_;
  std::map<BrokerId, SimMachine*> machines_;
  std::map<std::pair<BrokerId, BrokerId>, NodePair> pairs_;
  std::set<std::pair<BrokerId, BrokerId>> cuts_;  // from, to
  std::set<BrokerId> refusing_;
  uint64_t sent_ = 0;
  uint64_t delivered_ = 0;
  int64_t bytes_per_second_ = 0;
  uint32_t slow_one_in_ = 200;
};

}  // namespace ottla::sim
