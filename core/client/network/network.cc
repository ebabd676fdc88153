#include "core/client/network/network.h"

#include <algorithm>

namespace ottla {
namespace {

constexpr int32_t kChannelIdRange = 1 << 24;
constexpr BrokerId kBrokersEnd(kChannelIdRange);
constexpr ClientChannel kChannelsEnd(INT32_MAX / kChannelIdRange);

BrokerId without_channel(BrokerId id) { return id < kBrokersEnd ? id : BrokerId(id.value() % kChannelIdRange); }

}  // namespace

BrokerId ClientNetwork::on_channel(BrokerId broker, ClientChannel channel) {
  return broker < BrokerId(0) || broker >= kBrokersEnd ? broker
                                                       : BrokerId(broker.value() + channel.value() * kChannelIdRange);
}

ClientChannel ClientNetwork::open_channel() {
  ClientChannel channel(0);
  while (channels_.contains(channel)) channel = ClientChannel(channel.value() + 1);
  if (channel >= kChannelsEnd) return kDefaultChannel;
  channels_.insert(channel);
  return channel;
}

void ClientNetwork::close_channel(ClientChannel channel) {
  if (channel <= kGroupChannel) return;
  const auto first = nodes_.lower_bound(on_channel(BrokerId(0), channel));
  const auto end = nodes_.lower_bound(on_channel(BrokerId(0), ClientChannel(channel.value() + 1)));
  for (auto at = first; at != end; ++at) close_connection(at->second);
  nodes_.erase(first, end);
  channels_.erase(channel);
}

ClientNetwork::ClientNetwork(Options options) : options_(std::move(options)) {
  int32_t number = -1;
  for (const ClientEndpoint& endpoint : options_.bootstrap) nodes_[BrokerId(--number)].endpoint = endpoint;
}

void ClientNetwork::tick(Instant now) {
  now_ = now;
  close_failed_connections();
  if (!options_.idle_max) return;
  for (auto& [broker, node] : nodes_) {
    if (idle_at(node) <= now_) close_connection(node);
  }
}

Instant ClientNetwork::idle_at(const Node& node) const {
  const bool is_unused =
      node.state == State::open && node.connection->ready() && node.connection->in_flight_count() == 0;
  if (!options_.idle_max || !is_unused) return Instant::never();
  return std::max(node.last_used_at, node.connection->throttled_until()) + *options_.idle_max;
}

// Drops connections that are broken or could not be made in time.
void ClientNetwork::close_failed_connections() {
  for (auto& [broker, node] : nodes_) {
    if (node.state == State::connecting && node.connect_started_at + options_.connect_timeout <= now_) {
      effects_.close.push_back(node.id);
      fail(node);
    }
    if (node.state != State::open) continue;
    node.connection->tick(now_);
    if (!node.connection->broken()) continue;
    effects_.close.push_back(node.id);
    fail(node);
  }
}

Instant ClientNetwork::next_deadline() const {
  Instant next = Instant::never();
  for (const auto& [broker, node] : nodes_) {
    if (const Instant unresponsive = unresponsive_at(node); unresponsive > now_) next = std::min(next, unresponsive);
    if (node.state == State::connecting) next = std::min(next, node.connect_started_at + options_.connect_timeout);
    if (node.state == State::open) next = std::min({next, node.connection->next_deadline(), idle_at(node)});
    if (is_throttled(node)) next = std::min(next, node.connection->throttled_until());
    if (node.state == State::idle && node.retry_at > now_) next = std::min(next, node.retry_at);
  }
  return next;
}

void ClientNetwork::connected(ClientConnectionId id) {
  Node* node = node_of(id);
  if (node == nullptr || node->state != State::connecting) return;
  node->state = State::open;
  node->connection->opened(now_);
}

void ClientNetwork::received(ClientConnectionId id, BytesView bytes) {
  Node* node = node_of(id);
  if (node == nullptr || node->state != State::open) return;
  node->last_used_at = now_;
  node->connection->received(bytes, now_);
  dispatch_responses(*node);
  close_failed_connections();
}

void ClientNetwork::disconnected(ClientConnectionId id) {
  if (Node* node = node_of(id)) fail(*node);
}

void ClientNetwork::take_effects(ClientEffects& effects) {
  for (auto& [broker, node] : nodes_) {
    if (node.state != State::open) continue;
    Bytes output = node.connection->take_output();
    if (!output.empty()) effects_.outputs.emplace_back(node.id, std::move(output));
  }
  effects.clear();
  std::swap(effects, effects_);
}

void ClientNetwork::set_brokers(const std::map<BrokerId, ClientEndpoint>& brokers) {
  for (auto& [broker, node] : nodes_) {
    if (broker >= kNoBroker && !brokers.contains(without_channel(broker))) close_connection(node);
  }
  for (const auto& [broker, endpoint] : brokers) add_broker(broker, endpoint);
}

void ClientNetwork::add_broker(BrokerId broker, const ClientEndpoint& endpoint) {
  nodes_.try_emplace(broker);
  for (auto& [id, node] : nodes_) {
    if (without_channel(id) != broker) continue;
    if (node.endpoint != endpoint) close_connection(node);
    node.endpoint = endpoint;
  }
}

void ClientNetwork::close_connection(Node& node) {
  if (node.state == State::idle) return;
  effects_.close.push_back(node.id);
  drop(node);
}

const ClientNetwork::Node* ClientNetwork::node(BrokerId broker) const {
  const auto found = nodes_.find(broker);
  return found == nodes_.end() ? nullptr : &found->second;
}

ClientNetwork::Node* ClientNetwork::node_of(ClientConnectionId id) {
  for (auto& [broker, node] : nodes_) {
    if (node.state != State::idle && node.id == id) return &node;
  }
  return nullptr;
}

bool ClientNetwork::ready(BrokerId broker) {
  auto found = nodes_.find(broker);
  if (found == nodes_.end()) {
    const auto home = nodes_.find(without_channel(broker));
    if (home == nodes_.end()) return false;
    found = nodes_.try_emplace(broker).first;
    found->second.endpoint = home->second.endpoint;
  }
  Node& node = found->second;
  if (node.state == State::idle && node.retry_at <= now_) initiate_connect(node);
  return node.state == State::open && node.connection->ready() && !is_throttled(node);
}

bool ClientNetwork::is_reachable(BrokerId broker) {
  if (ready(broker)) return true;
  const Node* found = node(broker);
  return found != nullptr && found->state == State::open &&
         (is_throttled(*found) || found->connection->is_reauthenticating());
}

bool ClientNetwork::awaits_token() const {
  return credentials() && credentials()->tokens != nullptr && credentials()->tokens->current().token.empty();
}

Instant ClientNetwork::unresponsive_at(const Node& node) {
  if (node.state == State::idle) return Instant::never();
  return node.state == State::connecting ? node.connect_started_at + kUnresponsiveAfter
                                         : node.connection->unresponsive_at();
}

bool ClientNetwork::is_unresponsive(BrokerId broker) const {
  const Node* found = node(broker);
  return found != nullptr && unresponsive_at(*found) <= now_;
}

bool ClientNetwork::any_unresponsive() const {
  return std::ranges::any_of(nodes_, [&](const auto& entry) { return unresponsive_at(entry.second) <= now_; });
}

BrokerId ClientNetwork::any_ready_broker() {
  bool is_connecting = false;
  std::optional<BrokerId> first;      // that is ready
  BrokerId unresponsive = kNoBroker;  // the last resort
  const auto end = nodes_.lower_bound(kBrokersEnd);
  // From the back, so that brokers with a known id come before addresses of the bootstrap list.
  for (auto at = std::make_reverse_iterator(end); at != nodes_.rend() && (!first || at->first > kNoBroker); ++at) {
    const Node& node = at->second;
    if (is_throttled(node)) continue;
    const bool ready = node.state == State::open && node.connection->ready();
    if (unresponsive_at(node) <= now_) {
      if (ready) unresponsive = at->first;
      continue;
    }
    is_connecting |= node.state != State::idle;
    if (!ready) continue;
    if (!first) first = at->first;
    if (at->first >= last_any_) continue;
    first = at->first;
    break;
  }
  if (first) return last_any_ = *first;
  if (is_connecting) return kNoBroker;
  // It continues after the broker that it tried last. Otherwise it might retry a dead broker for ever.
  const auto next = last_tried_ ? nodes_.upper_bound(*last_tried_) : nodes_.begin();
  for (auto at = next; at != end; ++at) {
    if (at->second.state != State::idle || at->second.retry_at > now_) continue;
    last_tried_ = at->first;
    initiate_connect(at->second);
    return kNoBroker;
  }
  last_tried_.reset();
  return unresponsive;
}

size_t ClientNetwork::in_flight_count(BrokerId broker) const {
  const Node* found = node(broker);
  return found == nullptr || found->connection == nullptr ? 0 : found->connection->in_flight_count();
}

std::optional<wire::Version> ClientNetwork::version_for(BrokerId broker, const wire::Message& request,
                                                        wire::Version highest) const {
  const Node* found = node(broker);
  if (found == nullptr || found->state != State::open) return std::nullopt;
  return found->connection->version_for(request, highest);
}

int16_t ClientNetwork::finalized(std::string_view feature) const {
  int16_t level = 0;
  for (const auto& [broker, node] : nodes_) {
    if (node.state == State::open) level = std::max(level, node.connection->finalized(feature));
  }
  return level;
}

bool ClientNetwork::send(BrokerId broker, const wire::Message& message, const void* request, wire::Version version,
                         Handler handler, Duration extra_timeout) {
  const auto found = nodes_.find(broker);
  OTTLA_ASSERT(found != nodes_.end() && found->second.state == State::open, broker.value());
  Node& node = found->second;
  const bool expects_response = handler != nullptr;
  if (!node.connection->send(message, request, version, now_, options_.connection.request_timeout + extra_timeout,
                             expects_response))
    return false;
  node.last_used_at = now_;
  broker = without_channel(broker);
  if (options_.on_request) options_.on_request(broker, message, request, version);
  if (expects_response && options_.on_response) {
    handler = [this, broker, then = std::move(handler)](const ClientResponse& response) {
      options_.on_response(broker, response);
      then(response);
    };
  }
  if (expects_response) node.handlers.push_back(std::move(handler));
  return true;
}

void ClientNetwork::initiate_connect(Node& node) {
  node.id = ClientConnectionId(next_id_++);
  node.state = State::connecting;
  node.connect_started_at = now_;
  node.connection = std::make_unique<ClientConnection>(options_.connection);
  effects_.connect.emplace_back(node.id, node.endpoint);
}

void ClientNetwork::dispatch_responses(Node& node) {
  ClientResponse response;
  while (node.connection != nullptr && node.connection->take_response(response)) {
    if (response.error == ErrorCode::none) {
      node.backoff.reset();
      authentication_error_.clear();  // a later outage is not a wrong password
    }
    if (response.error == ErrorCode::malformed) ++malformed_;
    const Handler handler = std::move(node.handlers.front());
    node.handlers.pop_front();
    handler(response);
  }
}

void ClientNetwork::fail(Node& node) {
  ++failed_;
  drop(node);
}

void ClientNetwork::drop(Node& node) {
  if (!node.connection->authentication_error().empty()) authentication_error_ = node.connection->authentication_error();
  node.connection->closed();
  node.state = State::idle;
  node.retry_at = now_ + node.backoff.next(options_.backoff_min, options_.backoff_max);
  dispatch_responses(node);
}

}  // namespace ottla
