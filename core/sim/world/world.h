// A world: one clock, one broker on a simulated machine or several that are one cluster, a network, and clients that
// exchange nothing but bytes with the brokers. Everything in it is a function of the seed, to the last byte.
// trace_hash() tells whether two runs were the same.
//
//   World world(seed);
//   world.machine().start();
//   SimClient& client = world.add_client();
//   client.client().admin().create_topic(...);
//   world.run_until([&] { return done; }, Duration::from_s(10));
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/client/client.h"
#include "core/sim/world/machine/sim_machine.h"

namespace ottla::sim {

class World;

// A client on a machine of its own, which never breaks. After using client(), call wakeup(), so that the client gets a
// turn. `on_turn` is called in every turn, after the client has taken what came in.
class SimClient {
 public:
  SimClient(World& world, uint64_t seed, const std::string& name, Client::Options options);
  ~SimClient();

  Client& client() { return client_; }
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] uint64_t turn_count() const { return turns_; }
  void wakeup();
  // Sends a request as ClientAdmin::call() does, and wakes the client. build(request, arena) fills in the request.
  template <class Request, class Response>
  void call(Duration timeout, std::function<void(Request&, wire::Arena&)> build,
            std::function<void(ErrorCode, const Response&)> done, wire::Version highest = wire::kVersionLast,
            ClientTarget to = {}) {
    client_.admin().call<Request, Response>(
        timeout,
        [build = std::move(build)](Request& request, wire::Arena& arena, wire::Version) { build(request, arena); },
        std::move(done), highest, std::move(to));
    wakeup();
  }
  std::function<void()> on_turn;
  // The client uses this principal for the connections that it opens from now on.
  Principal principal = Principal::anonymous();
  // Pauses the client: it reads nothing and sends nothing.
  void pause(Duration duration);
  void resume() { pause_until(Instant()); }  // before the time is up
  void drop_connections();                   // all
  void drop_connections_to(const SimMachine& machine);
  // Whether it has sent bytes that the machine's broker has yet to read.
  [[nodiscard]] bool has_unread_bytes(const SimMachine& machine) const;
  [[nodiscard]] uint64_t connection_count() const { return connected_count_; }  // that it has ever had
  struct RequestStats {
    uint64_t count = 0;
    BrokerId last = kNoBroker;  // the node that got the last one
  };
  [[nodiscard]] RequestStats requests(int16_t api_key) const {
    const auto found = requests_.find(api_key);
    return found == requests_.end() ? RequestStats() : found->second;
  }

 private:
  struct Connection {
    ClientConnectionId id;
    SimConnectionPtr socket;
    ClientEndpoint to;
    std::string unsent{};

    void stop_listening() const {
      socket->to_client.on_arrival = nullptr;
      socket->to_broker.on_writable = nullptr;
    }
  };
  void turn();
  void pause_until(Instant end);
  void connect(ClientConnectionId id, const ClientEndpoint& to);
  void drop_connections(const std::function<bool(const Connection&)>& which);
  void take(Connection& connection);

  World& world_;
  std::string name_;
  Prng prng_;
  std::map<int16_t, RequestStats> requests_;  // by api key
  Client client_;
  ClientEffects effects_;
  std::list<Connection> connections_;
  std::map<ClientConnectionId, ClientEndpoint> connecting_;  // to machines that are cut off
  std::vector<ClientConnectionId> refused_;
  std::vector<ClientConnectionId> connected_;
  uint64_t connected_count_ = 0;
  uint64_t turns_ = 0;
  std::optional<EventId> turn_event_;
  EventId timer_{};
  Instant paused_until_;
};

// As replica.selector.class. Each machine of a cluster is in a rack of its own: rack-1, rack-2 and so on.
inline constexpr const char* kRackAwareSelector = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

struct WorldOptions {
  SimMachine::Options machine{};
  SimPipe::Options network{};  // between clients and machines
  size_t machine_count = 1;    // several bootstrap a cluster together
  // So many of the last machines are only controllers, and the others only brokers. 0: all have both roles.
  size_t controller_count = 0;
  int64_t link_bytes_per_second = 0;                              // between machines; 0: no limit
  std::function<void(SimMachine::Options&)> customize = nullptr;  // called with each machine's copy of `machine`
  TraceSink trace = nullptr;                                      // gets one line for each event
  bool has_bucket = false;                                        // all machines share World::bucket()
};

class World {
 public:
  explicit World(uint64_t seed, WorldOptions options = {});

  SimClock& clock() { return clock_; }
  [[nodiscard]] const SimClock& clock() const { return clock_; }
  SimMachine& machine(size_t index = 0) { return *machines_[index]; }
  SimMachine& machine_of(BrokerId node) { return machine(index_of(node)); }
  [[nodiscard]] BrokerId id_of(size_t index) const { return machines_[index]->options().node; }
  [[nodiscard]] size_t machine_count() const { return machines_.size(); }
  [[nodiscard]] size_t broker_count() const { return options_.machine_count - options_.controller_count; }
  [[nodiscard]] bool is_broker(size_t index) const { return index < broker_count(); }
  [[nodiscard]] bool is_controller(size_t index) const { return options_.controller_count == 0 || !is_broker(index); }
  static size_t index_of(BrokerId node) { return static_cast<size_t>(node.value()) - 1; }
  SimLinks& links() { return links_; }
  SimBucket& bucket() { return bucket_; }
  [[nodiscard]] const SimTrace& trace() const { return trace_; }
  // Gives a machine of a cluster empty disks. It has no power. `recovery` is the id of the quorum's last forced
  // recovery, which a real node learns from the cluster that it joins.
  void replace_disks(size_t index, Offset recovery = Offset(0));
  Prng& prng() { return prng_; }
  [[nodiscard]] const WorldOptions& options() const { return options_; }

  SimClient& add_client(const std::string& name = "sim") { return add_client(name, addresses()); }
  // With these bootstrap servers.
  SimClient& add_client(const std::string& name, std::vector<ClientEndpoint> bootstrap);
  // With these options, except that its name is its client id.
  SimClient& add_configured_client(const std::string& name, Client::Options options);
  const std::list<SimClient>& clients() const { return clients_; }
  std::list<SimClient>& clients() { return clients_; }

  // Runs until `done`, or until the time is up. Returns whether it was done.
  bool run_until(const std::function<bool()>& done, Duration at_most);
  void run(Duration duration) {
    run_until([] { return false; }, duration);
  }
  [[nodiscard]] uint64_t trace_hash() const;

  // No bytes pass between the clients and this machine, and neither side is notified. Its links are not affected.
  void cut_clients(size_t index);
  void heal_clients();
  [[nodiscard]] bool is_cut_from_clients(const ClientEndpoint& address) const { return cut_.contains(address); }

  // Where clients find the brokers.
  [[nodiscard]] std::vector<ClientEndpoint> addresses() const;
  // Connects to the machine with this address. Null if there is none, or if its broker does not listen.
  SimConnectionPtr connect(const ClientEndpoint& to, const Principal& principal = Principal::anonymous());
  // Is called for each request that any client sends.
  std::function<void(BrokerId, const wire::Message&, const void* request, wire::Version)> on_request;
  // Is called for each new connection of a SimClient, before any byte is written to it.
  std::function<void(const SimClient& client, BrokerId node, const SimConnectionPtr& socket)> on_connection;
  // Is called between any two events, before the clock moves on. If it returns false, run_until() gives up at once.
  std::function<bool()> may_continue;

 private:
  void make_cluster();
  void format(SimMachine& machine, Offset recovery = Offset(0));

  WorldOptions options_;
  Prng prng_;
  SimClock clock_;
  SimTrace trace_;
  SimLinks links_;
  SimBucket bucket_;
  std::vector<std::unique_ptr<SimMachine>> machines_;
  uint8_t formatted_ = 0;  // data directories of the cluster
  std::set<ClientEndpoint> cut_;
  std::list<SimClient> clients_;
};

// Repeats an action, with random pauses, until it is stopped.
class PeriodicTask {
 public:
  PeriodicTask(World& world, Prng prng, Duration interval_min, Duration interval_max, std::function<void()> act);
  ~PeriodicTask() { stop(); }
  PeriodicTask(const PeriodicTask&) = delete;
  PeriodicTask& operator=(const PeriodicTask&) = delete;
  void stop() { clock_.cancel(next_); }

 private:
  void schedule_next();

  SimClock& clock_;
  Prng prng_;
  Duration interval_min_;
  Duration interval_max_;
  std::function<void()> act_;
  EventId next_{};
};

}  // namespace ottla::sim
