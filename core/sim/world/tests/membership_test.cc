// Five nodes with empty disks find their cluster, while they are killed, lose power and cannot reach each other.
#include <gtest/gtest.h>

#include <deque>

#include "core/broker/cluster_search.h"
#include "core/foundation/base/tests/environment_testing.h"
#include "core/sim/world/machine/sim_machine.h"
#include "core/sim/world/tests/seeds_testing.h"

namespace ottla::sim {
namespace {

class Founding {
 public:
  // How the first three nodes are configured. The other two join, and have no ids.
  enum Setup : uint8_t { voters_with_ids, voters_by_address, first_alone, setup_count };

  explicit Founding(uint64_t seed) : prng_(seed), setup_(static_cast<Setup>(seed % setup_count)), entropy_(seed) {
    for (size_t at = 0; at < kNodeCount; ++at) {
      const BrokerId id = has_configured_id(at) ? BrokerId(static_cast<int32_t>(at) + 1) : kNoBroker;
      Node& node = nodes_.emplace_back();
      node.machine = std::make_unique<SimMachine>(
          clock_, prng_.next(), SimMachine::Options{.host = address_of(at), .node = id, .trace = &trace_}, &links_);
      if (id != kNoBroker) links_.add(id, *node.machine);
      start_after(at, prng_.between(0, 500));
    }
    links_.on_send = [this](BrokerId to, const PeerMessage& message) {
      const auto waiting = registrations_.find(message.correlation_id);
      if (to != kNoBroker || waiting == registrations_.end()) return;
      waiting->second(std::get<ControllerResponse>(message.what));
      registrations_.erase(waiting);
    };
  }

  // Returns the violation, if there is one.
  std::string run() {
    for (int64_t count = prng_.between(0, 30); count > 0 && violation_.empty(); --count) {
      clock_.run_until(clock_.now() + Duration::from_us(prng_.between(0, prng_.chance(1, 2) ? 20'000 : 1'000'000)));
      inject_fault();
    }
    loses_requests_ = false;
    const Instant deadline = clock_.now() + Duration::from_s(60);
    while (violation_.empty() && !is_one_cluster()) {
      if (!clock_.run_next(deadline)) return "the nodes do not become one cluster";
    }
    return violation_;
  }

 private:
  static constexpr size_t kNodeCount = 5;
  static constexpr Duration kRequestTimeout = Duration::from_s(1);
  struct Node {
    std::unique_ptr<SimMachine> machine;
    std::shared_ptr<ClusterSearch> search;  // while its process runs without a broker
    bool has_bootstrapped = false;
  };

  static std::string address_of(size_t node) { return "sim-" + std::to_string(node); }
  [[nodiscard]] bool has_configured_id(size_t node) const { return node < (setup_ == first_alone ? 1U : 3U); }

  [[nodiscard]] bool is_one_cluster() const {
    return std::ranges::all_of(nodes_, [](const Node& node) { return node.machine->ready(); }) && voter_count() == 3;
  }
  [[nodiscard]] size_t voter_count() const {
    return std::ranges::count_if(
        nodes_, [](const Node& node) { return node.machine->ready() && node.machine->broker().quorum().is_voter; });
  }

  void inject_fault() {
    const size_t at = prng_.chance(1, 3) ? 0 : prng_.below(kNodeCount);
    Node& node = nodes_[at];
    if (prng_.chance(1, 5)) loses_requests_ = !loses_requests_;
    if (node.search == nullptr && !node.machine->running()) return;
    // Initial voters survive the loss of the first disk at any moment.
    const bool loses_disk = at == 0 && !has_lost_disk_ && (setup_ != first_alone || is_one_cluster());
    node.has_bootstrapped |= node.machine->ready();
    node.search = nullptr;
    loses_disk || prng_.chance(1, 2) ? node.machine->cut_power() : node.machine->kill();
    if (loses_disk) node.machine->replace_disks();
    has_lost_disk_ |= loses_disk;
    // The cluster may get another name if no other disk has this one.
    if (loses_disk && !has_spread_) cluster_id_.clear();
    start_after(at, prng_.between(0, 300) + (loses_disk ? kRequestTimeout.ms() : 0));
  }

  void start_after(size_t at, int64_t ms) {
    clock_.after(Duration::from_ms(ms), [this, at] { start(at); });
  }

  void start(size_t at) {
    Node& node = nodes_[at];
    const std::optional<DirectoryOwner> owner = Broker::find_meta_properties({&node.machine->disk()}).value();
    ClusterSearch::Options options{.self = {}, .entropy = &entropy_, .sink = &node.machine->log()};
    options.self.cluster = owner.has_value() ? owner->cluster_id : "";
    options.self.id = has_configured_id(at) ? node.machine->options().node : owner ? owner->node : kNoBroker;
    options.self.incarnation = Uuid::random(entropy_);
    options.self.address = address_of(at);
    options.has_metadata = has_metadata_records(node.machine->disk());
    options.joins = !has_configured_id(at) || (setup_ == first_alone && node.has_bootstrapped);
    for (size_t voter = 0; voter < 3 && (options.joins || setup_ != first_alone); ++voter) {
      const bool has_id = !options.joins && setup_ == voters_with_ids;
      options.contacts.push_back({has_id ? BrokerId(static_cast<int32_t>(voter) + 1) : kNoBroker, address_of(voter)});
    }
    node.search = std::make_shared<ClusterSearch>(std::move(options));
    turn(at, node.search);
  }

  // The events of a process end with it.
  void later(size_t at, Duration delay, std::function<void(ClusterSearch&)> event) {
    clock_.after(delay, [this, at, search = nodes_[at].search, event = std::move(event)] {
      if (search == nullptr || nodes_[at].search != search) return;
      event(*search);
      turn(at, search);
    });
  }

  void turn(size_t at, const std::shared_ptr<ClusterSearch> search) {
    search->tick(clock_.now());
    for (const ClusterSearch::Request& request : search->take_requests()) send(at, request);
    if (search->outcome().has_value()) return start_broker(at, *search->outcome());
    if (std::exchange(deadlines_[at], search->next_deadline()) != search->next_deadline())
      later(at, search->next_deadline() - clock_.now(), [](ClusterSearch&) {});
  }

  void send(size_t at, const ClusterSearch::Request& request) {
    const auto to = static_cast<size_t>(request.address.back() - '0');
    const auto latency = [this] { return Duration::from_us(prng_.between(20, prng_.chance(1, 10) ? 400'000 : 500)); };
    const auto is_lost = [this] { return loses_requests_ && prng_.chance(1, 2); };
    if (request.kind == ClusterSearch::Request::Kind::describe) {
      return later(at, latency(), [=, this](ClusterSearch&) {
        const auto response = is_lost() ? Failure(std::string("does not answer")) : describe(to);
        later(at, latency(), [=](ClusterSearch& search) { search.on_description(request.contact, response); });
      });
    }
    const auto response = std::make_shared<Result<ControllerResponse, std::string>>(Failure(std::string("no answer")));
    registrations_[++last_request_] = [response, lost = is_lost()](const ControllerResponse& received) {
      if (!lost) *response = received;
    };
    RegisterBroker broker;
    broker.incarnation = nodes_[at].search->self().incarnation;
    broker.listeners = {{.name = "PLAINTEXT", .host = address_of(at), .port = 9092}};
    const PeerMessage message{.correlation_id = last_request_, .what = ControllerRequest{.what = broker}};
    nodes_[to].machine->notify([message](Broker& controller) { controller.peer_message(kNoBroker, message); });
    later(at, latency() + Duration::from_ms(20), [=](ClusterSearch& search) { search.on_registration(*response); });
  }

  // A node that joins accepts no connections before its broker runs.
  Result<NodeDescription, std::string> describe(size_t at) {
    const Node& node = nodes_[at];
    NodeDescription description;
    if (node.search != nullptr && has_configured_id(at) && setup_ != first_alone) {
      description.node = node.search->self();
      return description;
    }
    if (!node.machine->running()) return Failure(std::string("Connection refused"));
    const Broker& broker = node.machine->broker();
    description.node.cluster = broker.cluster_id();
    description.node.id = node.machine->options().node;
    description.node.incarnation = broker.incarnation();
    description.leader = described_leader(broker);
    for (size_t other = 0; other < kNodeCount; ++other) {
      const BrokerId id = nodes_[other].machine->options().node;
      if (other != at && links_.has_link(description.node.id, id)) description.others[id] = address_of(other);
    }
    return description;
  }

  void start_broker(size_t at, const Result<FoundCluster, StartError>& outcome) {
    Node& node = nodes_[at];
    node.search = nullptr;
    if (!outcome.ok()) return void(violation_ = address_of(at) + " gives up: " + outcome.error().text);
    for (const Node& other : nodes_) {
      if (other.machine->running() && other.machine->options().node == outcome->self.id)
        return void(violation_ = "two nodes have the id " + std::to_string(outcome->self.id.value()));
    }
    node.machine->set_cluster(*outcome);
    if (!node.machine->start()) return void(violation_ = node.machine->start_error());
    const std::string& id = node.machine->broker().cluster_id();
    has_spread_ |= at > 0;
    if (!cluster_id_.empty() && id != cluster_id_) violation_ = address_of(at) + " runs in a second cluster";
    cluster_id_ = id;
  }

  Prng prng_;
  const Setup setup_;
  SeededEntropy entropy_;
  SimClock clock_;
  SimTrace trace_{clock_, trace_from_environment()};
  SimLinks links_{clock_, prng_.next(), trace_};
  std::deque<Node> nodes_;
  std::map<size_t, Instant> deadlines_;
  std::map<uint64_t, std::function<void(const ControllerResponse&)>> registrations_;
  uint64_t last_request_ = 0;
  bool loses_requests_ = false;
  bool has_lost_disk_ = false;
  std::string cluster_id_;
  bool has_spread_ = false;
  std::string violation_;
};

TEST(Membership, nodes_become_one_cluster_in_any_seed) {
  const uint64_t first = first_seed();
  for (uint64_t seed = first; seed < first + seed_count(300); ++seed) ASSERT_EQ(Founding(seed).run(), "") << seed;
}

}  // namespace
}  // namespace ottla::sim
