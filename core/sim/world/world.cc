#include "core/sim/world/world.h"

#include <algorithm>

#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/local_clusters.h"
#include "core/replication/replica/data_directories.h"

namespace ottla::sim {

namespace {

Client::Options options_of(const std::string& name, Client::Options options, const World& world,
                           std::map<int16_t, SimClient::RequestStats>& requests) {
  const SimTrace& trace = world.trace();
  options.network.connection.client_id = name;
  options.network.on_request = [&world, &trace, &requests, name](BrokerId node, const wire::Message& message,
                                                                 const void* request, wire::Version version) {
    ++requests[message.key].count;
    requests[message.key].last = node;
    if (trace.on()) trace.record_request(name, node, message, request, version);
    if (world.on_request) world.on_request(node, message, request, version);
  };
  if (!trace.on()) return options;
  options.network.on_response = [&trace, name](BrokerId node, const ClientResponse& response) {
    trace.record_response(name, node, response);
  };
  return options;
}

}  // namespace

World::World(uint64_t seed, WorldOptions options)
    : options_(std::move(options)),
      prng_(seed),
      trace_(clock_, options_.trace),
      links_(clock_, seed ^ 0x11714, trace_),
      bucket_(clock_, seed ^ 0xb0c4e7) {
  if (options_.has_bucket) options_.machine.bucket = &bucket_;
  options_.machine.trace = &trace_;
  if (options_.machine_count > 1) {
    make_cluster();
  } else {
    if (options_.customize) options_.customize(options_.machine);
    machines_.push_back(std::make_unique<SimMachine>(clock_, prng_.next(), options_.machine));
  }
}

void World::make_cluster() {
  links_.set_bandwidth(options_.link_bytes_per_second);
  std::vector<BrokerId> voters;
  const size_t first_voter = options_.controller_count == 0 ? 0 : broker_count();
  for (size_t i = 1; i <= limits::process_voter_count(options_.machine_count - first_voter); ++i)
    voters.emplace_back(static_cast<int32_t>(first_voter + i));
  for (size_t i = 1; i <= options_.machine_count; ++i) {
    const BrokerId node(static_cast<int32_t>(i));
    SimMachine::Options machine = options_.machine;
    machine.node = node;
    machine.host += "-" + std::to_string(node.value());
    machine.voters = voters;
    machine.settings["broker.rack"] = "rack-" + std::to_string(node.value());
    if (options_.controller_count > 0) machine.roles = is_broker(i - 1) ? "broker" : "controller";
    if (options_.customize) options_.customize(machine);
    machine.clock_ahead = Duration::from_ms(prng_.between(0, 1'000'000));
    machines_.push_back(std::make_unique<SimMachine>(clock_, prng_.next(), std::move(machine), &links_));
    links_.add(node, *machines_.back());
    format(*machines_.back());
  }
}

// The data directories are formatted before the first start, so that all nodes know the cluster's id.
void World::format(SimMachine& machine, Offset recovery) {
  BytesBuffer bytes;
  encode_meta_properties({.cluster_id = Uuid{{0xc1}}.text(),
                          .node = machine.options().node,
                          .directory = Uuid{{0xd1, ++formatted_}},
                          .recovery = recovery},
                         bytes);
  OTTLA_ASSERT(replace_file(machine.disk(), kMetaPropertiesFile, bytes.view()).ok());
}

void World::replace_disks(size_t index, Offset recovery) {
  machine(index).replace_disks();
  format(machine(index), recovery);
}

std::vector<ClientEndpoint> World::addresses() const {
  std::vector<ClientEndpoint> all;
  for (const auto& machine : std::span(machines_).first(broker_count()))
    all.push_back({machine->options().host, machine->options().port});
  return all;
}

void World::cut_clients(size_t index) {
  trace_.record(machine(index).options().node, "is cut off from the clients");
  cut_.insert(addresses()[index]);
}

void World::heal_clients() {
  if (std::exchange(cut_, {}).empty()) return;
  trace_.record("the network", "lets the clients reach all nodes again");
  for (SimClient& client : clients_) client.wakeup();
}

SimClient& World::add_client(const std::string& name, std::vector<ClientEndpoint> bootstrap) {
  Client::Options options;
  options.network.bootstrap = std::move(bootstrap);
  options.network.connection.request_timeout = Duration::from_s(15);
  return add_configured_client(name, std::move(options));
}

SimClient& World::add_configured_client(const std::string& name, Client::Options options) {
  return clients_.emplace_back(*this, prng_.next(), name, std::move(options));
}

bool World::run_until(const std::function<bool()>& done, Duration at_most) {
  const Instant limit = clock_.now() + at_most;
  while (!done()) {
    if (may_continue && !may_continue()) return false;
    if (clock_.run_next(limit)) continue;
    clock_.run_until(limit);
    return done();
  }
  return true;
}

uint64_t World::trace_hash() const {
  TraceHash hash;
  for (const auto& machine : machines_) hash.add(machine->trace_hash());
  hash.add(clock_.now().ns());
  hash.add(clock_.run_count());
  return hash.value();
}

SimConnectionPtr World::connect(const ClientEndpoint& to, const Principal& principal) {
  const auto found = std::ranges::find_if(machines_, [&](const auto& machine) {
    return to == ClientEndpoint{machine->options().host, machine->options().port};
  });
  if (found == machines_.end()) return nullptr;
  auto socket = std::make_shared<SimConnection>(clock_, prng_, options_.network);
  return (*found)->accept(socket, principal) ? socket : nullptr;
}

SimClient::SimClient(World& world, uint64_t seed, const std::string& name, Client::Options options)
    : world_(world), name_(name), prng_(seed), client_(options_of(name, std::move(options), world, requests_)) {
  client_.tick(world_.clock().now());  // its deadlines count from now
}

SimClient::~SimClient() {
  drop_connections();
  if (turn_event_) world_.clock().cancel(*turn_event_);
  world_.clock().cancel(timer_);
}

void SimClient::wakeup() {
  if (turn_event_) return;
  const Instant at = std::max(paused_until_, world_.clock().now() + Duration::from_us(prng_.between(1, 50)));
  turn_event_ = world_.clock().at(at, [this] { turn(); });
}

void SimClient::pause(Duration duration) {
  if (world_.trace().on()) world_.trace().record(name_, "is paused " + pause_text(duration));
  pause_until(world_.clock().now() + duration);
}

void SimClient::pause_until(Instant end) {
  paused_until_ = end;
  if (turn_event_) world_.clock().cancel(*turn_event_);
  turn_event_.reset();
  wakeup();
}

void SimClient::drop_connections() {
  drop_connections([](const Connection&) { return true; });
}

void SimClient::drop_connections_to(const SimMachine& machine) {
  const ClientEndpoint address{machine.options().host, machine.options().port};
  drop_connections([&](const Connection& connection) { return connection.to == address; });
}

bool SimClient::has_unread_bytes(const SimMachine& machine) const {
  const ClientEndpoint address{machine.options().host, machine.options().port};
  return std::ranges::any_of(connections_, [&](const Connection& connection) {
    const SimPipe& pipe = connection.socket->to_broker;
    const bool has_bytes = !connection.unsent.empty() || pipe.in_flight_size() > 0 || !pipe.readable().empty();
    return connection.to == address && !connection.socket->lost && has_bytes;
  });
}

// The network loses the connections. Neither side gets anything that was in flight.
void SimClient::drop_connections(const std::function<bool(const Connection&)>& which) {
  connections_.remove_if([&](Connection& connection) {
    if (!which(connection)) return false;
    if (world_.trace().on()) world_.trace().record(name_, "loses its connection to " + connection.to.host);
    connection.socket->lost = true;
    connection.stop_listening();
    if (connection.socket->to_broker.on_arrival) connection.socket->to_broker.on_arrival();
    refused_.push_back(connection.id);
    return true;
  });
  wakeup();
}

void SimClient::connect(ClientConnectionId id, const ClientEndpoint& to) {
  if (world_.is_cut_from_clients(to)) return void(connecting_.emplace(id, to));
  const SimConnectionPtr socket = world_.connect(to, principal);
  if (socket == nullptr) {
    refused_.push_back(id);
    return wakeup();
  }
  connections_.push_back({id, socket, to});
  ++connected_count_;
  if (world_.on_connection) {
    const std::vector<ClientEndpoint> addresses = world_.addresses();
    const auto index = static_cast<size_t>(std::ranges::find(addresses, to) - addresses.begin());
    world_.on_connection(*this, world_.id_of(index), socket);
  }
  socket->to_client.on_arrival = [this] { wakeup(); };
  socket->to_broker.on_writable = [this] { wakeup(); };
  connected_.push_back(id);
  wakeup();
}

void SimClient::take(Connection& connection) {
  const Bytes bytes = Bytes::copy_of(connection.socket->to_client.readable());
  connection.socket->to_client.consume(bytes.size());
  if (!bytes.empty()) client_.network().received(connection.id, bytes);
}

void SimClient::turn() {
  turn_event_.reset();
  ++turns_;
  client_.tick(world_.clock().now());
  for (const ClientConnectionId id : std::exchange(refused_, {})) client_.network().disconnected(id);
  for (const ClientConnectionId id : std::exchange(connected_, {})) client_.network().connected(id);
  for (auto at = connections_.begin(); at != connections_.end();) {
    const bool is_cut = world_.is_cut_from_clients(at->to);
    if (!is_cut) take(*at);
    if (is_cut || (!at->socket->to_client.at_end() && !at->socket->lost)) {
      ++at;
      continue;
    }
    const ClientConnectionId id = at->id;
    at->stop_listening();
    at->socket->to_broker.end();
    at = connections_.erase(at);
    client_.network().disconnected(id);
  }
  // The bytes that came in may have finished something. The client's owner must be notified now, because there may be
  // no other turn.
  client_.tick(world_.clock().now());
  if (on_turn) on_turn();
  client_.tick(world_.clock().now());
  client_.take_effects(effects_);
  for (const auto& [id, endpoint] : std::exchange(connecting_, {})) connect(id, endpoint);
  for (const auto& [id, endpoint] : effects_.connect) connect(id, endpoint);
  for (auto& [id, bytes] : effects_.outputs) {
    for (Connection& connection : connections_) {
      if (connection.id == id) connection.unsent += bytes.view().text();
    }
  }
  for (const ClientConnectionId id : effects_.close) {
    connecting_.erase(id);
    connections_.remove_if([&](Connection& connection) {
      if (connection.id != id) return false;
      connection.stop_listening();
      connection.socket->to_broker.end();
      return true;
    });
  }
  for (Connection& connection : connections_) {
    if (world_.is_cut_from_clients(connection.to)) continue;
    connection.unsent.erase(0, connection.socket->to_broker.write(BytesView::of(connection.unsent)));
  }
  world_.clock().cancel(timer_);
  const Instant next = client_.next_deadline();
  if (next != Instant::never()) {
    timer_ = world_.clock().at(std::max(next, world_.clock().now() + Duration::from_us(1)), [this] { wakeup(); });
  }
}

PeriodicTask::PeriodicTask(World& world, Prng prng, Duration interval_min, Duration interval_max,
                           std::function<void()> act)
    : clock_(world.clock()),
      prng_(prng),
      interval_min_(interval_min),
      interval_max_(interval_max),
      act_(std::move(act)) {
  schedule_next();
}

void PeriodicTask::schedule_next() {
  next_ = clock_.after(Duration::from_ns(prng_.between(interval_min_.ns(), interval_max_.ns())), [this] {
    schedule_next();
    act_();
  });
}

}  // namespace ottla::sim
