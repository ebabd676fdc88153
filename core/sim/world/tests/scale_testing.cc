#include "core/sim/world/tests/scale_testing.h"

#include <malloc.h>

#include <algorithm>
#include <ctime>
#include <deque>
#include <functional>
#include <map>
#include <memory>

#include "core/broker/broker.h"
#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/settings_load.h"
#include "core/protocol/wire/codec.h"
#include "core/protocol/wire/messages/19_create_topics.h"
#include "core/replication/raft/metadata_log.h"
#include "core/replication/replica/data_directories.h"
#include "core/sim/seeded_entropy.h"
#include "core/sim/sim_clock.h"
#include "core/sim/sim_disk.h"
#include "core/sim/sim_log.h"

namespace ottla::sim {
namespace scale {
namespace {

constexpr int32_t kControllerCount = 3;  // the nodes 1 to 3; the real brokers come next
constexpr int32_t kRealCount = 6;
constexpr size_t kTopicSize = 1'000;
constexpr Duration kLatency = Duration::from_us(200);
constexpr Duration kJobStepMin = Duration::from_us(200);
constexpr Duration kPollInterval = Duration::from_ms(250);  // half a heartbeat interval
constexpr Duration kAftermath = Duration::from_s(2);        // in which the turns still count for a phase

Duration thread_time() {
  timespec time{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return Duration::from_s(time.tv_sec) + Duration::from_ns(time.tv_nsec);
}

size_t allocated_size() {
  const auto info = mallinfo2();
  return info.uordblks + info.hblkhd;
}

Uuid id_of(uint8_t kind, BrokerId node) {
  return Uuid{{kind, static_cast<uint8_t>(node.value() >> 8), static_cast<uint8_t>(node.value())}};
}

struct RealNode {
  explicit RealNode(BrokerId node)
      : id(node),
        disk(static_cast<uint64_t>(node.value()), disk_options()),
        entropy(static_cast<uint64_t>(node.value())) {}

  static SimDiskOptions disk_options() {
    SimDiskOptions options;
    options.write_back_per_mille = 0;
    return options;
  }
  [[nodiscard]] bool is_controller() const { return id.value() <= kControllerCount; }

  BrokerId id;
  SimDisk disk;
  SeededEntropy entropy;
  SimLog log{nullptr, 20};
  SettingValues settings{SettingScope::node, SettingProfile::node};
  std::unique_ptr<Broker> broker;  // null: it is dead
  std::vector<std::function<void(Broker&)>> events;
  std::map<JobId, JobResult> jobs;
  std::optional<EventId> next_turn;
  Instant busy_until;
};

struct LightBroker {
  BrokerId id;
  BrokerId controller = kNoBroker;
  LeaderEpoch quorum_epoch = kNoLeaderEpoch;
  LogPosition log{};
  uint64_t stream = 0;
  int64_t epoch = -1;
  uint64_t poll_count = 0;
};

class Cluster {
 public:
  explicit Cluster(const ScaleOptions& options) : options_(options) {}

  ScaleReport run() {
    const bool is_done = start() && run_phase("creation", [&] { return create(); }) &&
                         run_phase("broker death", [&] { return kill_broker(); }) &&
                         run_phase("controller death", [&] { return kill_controller(); });
    if (!is_done) return report_;
    report_.controller_memory_size = destroy(*controller());
    report_.broker_memory_size = destroy(real(BrokerId(kRealCount)));
    return report_;
  }

 private:
  // --- The phases

  bool start() {
    for (int32_t id = 1; id <= kRealCount; ++id) {
      if (!start(real_.emplace_back(BrokerId(id)))) return false;
    }
    for (size_t count = kRealCount - kControllerCount; count < options_.broker_count; ++count) {
      LightBroker& light =
          light_.emplace_back(LightBroker{.id = BrokerId(kControllerCount + 1 + static_cast<int32_t>(count))});
      clock_.after(Duration::from_ns(kPollInterval.ns() * static_cast<int64_t>(count) /
                                     static_cast<int64_t>(options_.broker_count)),
                   [this, &light] { poll(light); });
    }
    for (RealNode& node : real_) {
      for (const RealNode& peer : real_) {
        if (&peer != &node) node.broker->peer_opened(peer.id, peer.broker->incarnation());
      }
    }
    return wait_for_all("all brokers are unfenced",
                        [&](const MetadataImage& image) { return unfenced_count(image) == options_.broker_count; });
  }

  bool run_phase(const char* name, const std::function<bool()>& body) {
    phase_ = {.name = name};
    const Instant began = clock_.now();
    if (!body()) return false;
    phase_.duration = clock_.now() - began;
    clock_.run_until(clock_.now() + kAftermath);
    report_.phases.push_back(phase_);
    return true;
  }

  bool create() {
    for (size_t count = 0; count < options_.partition_count; count += options_.partitions_per_request) {
      if (!create_topics(std::min(options_.partitions_per_request, options_.partition_count - count))) return false;
    }
    return wait_for_all("all partitions are known", [&](const MetadataImage& image) {
      return image.partition_count() == options_.partition_count;
    });
  }

  bool kill_broker() {
    const BrokerId dead(kControllerCount + 1);
    kill(real(dead));
    return wait_for_all("all partitions have leaders", [&](const MetadataImage& image) {
      return image.find_broker(dead)->fenced && image.counts().of(dead).leaders == 0 &&
             image.counts().partitions().leaderless == 0;
    });
  }

  bool kill_controller() {
    const Instant began = clock_.now();
    kill(*controller());
    if (!create_topics(1)) return false;
    report_.new_controller_time = clock_.now() - began;
    return wait_for_all("the new topic is known, and no other broker is fenced", [&](const MetadataImage& image) {
      return image.partition_count() == options_.partition_count + 1 &&
             unfenced_count(image) == options_.broker_count - 1;
    });
  }

  // As a broker forwards a client's request.
  bool create_topics(size_t partition_count) {
    std::deque<std::string> names;
    std::vector<wire::CreateTopicsRequest::Topic> topics;
    for (size_t count = 0; count < partition_count; count += kTopicSize) {
      auto& topic = topics.emplace_back();
      topic.name = std::string_view(names.emplace_back("topic-" + std::to_string(topic_count_++)));
      topic.num_partitions = static_cast<int32_t>(std::min(kTopicSize, partition_count - count));
      topic.replication_factor = 3;
    }
    wire::CreateTopicsRequest request;
    request.topics = topics;
    BytesBuffer body;
    OTTLA_ASSERT(wire::encode(request, 4, body).ok());
    ForwardedRequest forwarded;
    forwarded.api_key = wire::CreateTopicsRequest::kApi.key;
    forwarded.api_version = 4;
    forwarded.body = body.freeze();
    forwarded.timeout_ms = 60'000;
    const LightBroker& sender = light_.front();
    do {
      creation_.reset();
      const auto knows_controller = [&] { return controller() != nullptr && controller()->id == sender.controller; };
      if (!wait_for("a controller is found", knows_controller)) return false;
      send(sender.id, sender.controller, {.correlation_id = 1, .what = ControllerRequest{forwarded}});
      if (!wait_for("CreateTopics has a response", [&] { return creation_.has_value(); })) return false;
    } while (creation_->error == ErrorCode::not_controller);
    wire::Arena arena;
    wire::CreateTopicsResponse response;
    if (!wire::decode(creation_->body, 4, arena, response).ok()) return fail("CreateTopics: " + creation_->message);
    for (const auto& topic : response.topics) {
      if (topic.error_code != 0) return fail("CreateTopics: " + std::string(topic.error_message.or_empty().view()));
    }
    return true;
  }

  static size_t unfenced_count(const MetadataImage& image) {
    return static_cast<size_t>(
        std::ranges::count_if(image.brokers(), [](const auto& each) { return !each.second->fenced; }));
  }

  bool fail(const std::string& why) {
    report_.error = why;
    for (const RealNode& node : real_)
      report_.error += "\nnode " + std::to_string(node.id.value()) + ":\n" + node.log.text();
    return false;
  }

  bool wait_for(const std::string& what, const std::function<bool()>& is_done) {
    const Instant limit = clock_.now() + Duration::from_s(120);
    while (!is_done()) {
      if (!clock_.run_next(limit)) return fail("gave up waiting until " + what);
    }
    return true;
  }

  bool wait_for_all(const std::string& what, const std::function<bool(const MetadataImage&)>& holds) {
    return wait_for(what, [&] {
      return std::ranges::all_of(
          real_, [&](const RealNode& node) { return node.broker == nullptr || holds(*node.broker->image()); });
    });
  }

  // --- The real nodes

  RealNode& real(BrokerId id) { return real_[static_cast<size_t>(id.value() - 1)]; }

  RealNode* controller() {
    for (RealNode& node : real_) {
      if (node.broker != nullptr && node.broker->quorum().leader == node.id) return &node;
    }
    return nullptr;
  }

  bool start(RealNode& node) {
    // The light brokers replicate nothing, and must stay in the ISRs all the same.
    const std::vector<Property> properties = {{"node.id", std::to_string(node.id.value()), 0},
                                              {"process.roles", node.is_controller() ? "controller" : "broker", 0},
                                              {"log.dirs", "sim", 0},
                                              {"listeners", "PLAINTEXT://127.0.0.1:9092", 0},
                                              {"replica.lag.time.max.ms", "3600000", 0},
                                              {"ottla.replica.stall.timeout.ms", "3600000", 0}};
    const SettingReport settings = load_settings(node.settings, properties);
    if (!settings.ok()) return fail(settings.errors.front().text);
    BytesBuffer owner;
    encode_meta_properties({.cluster_id = Uuid{{0xc1}}.text(), .node = node.id, .directory = id_of(0xd1, node.id)},
                           owner);
    OTTLA_ASSERT(replace_file(node.disk, kMetaPropertiesFile, owner.view()).ok());
    node.log.set_min_level(LogLevel::info);
    BrokerOptions options;
    options.settings = &node.settings;
    options.disks = {&node.disk};
    options.listeners = {{.name = "PLAINTEXT", .advertised_host = "sim", .advertised_port = 9092}};
    options.sink = &node.log;
    options.entropy = &node.entropy;
    options.voters = {BrokerId(1), BrokerId(2), BrokerId(3)};
    options.turn_work_max = options_.turn_work_max;
    auto started = Broker::start(options, clock_.now(), wall_.at(clock_.now()));
    if (!started.ok()) return fail(started.error().text);
    node.broker = std::move(started).value();
    wake(node, clock_.now());
    return true;
  }

  void kill(RealNode& dead) {
    destroy(dead);
    for (RealNode& node : real_) {
      notify(node, clock_.now() + kLatency,
             [id = dead.id](Broker& broker) { broker.peer_closed(id, PeerCloseReason::process); });
    }
  }

  // Returns the memory that the broker had.
  static size_t destroy(RealNode& node) {
    node.jobs.clear();
    node.events.clear();
    const size_t before = allocated_size();
    node.broker.reset();
    malloc_trim(0);  // or the allocator would merge the free blocks in another node's turn
    return before - std::min(before, allocated_size());
  }

  void notify(RealNode& node, Instant at, std::function<void(Broker&)> event) {
    clock_.at(at, [this, &node, event = std::move(event)]() mutable {
      if (node.broker == nullptr) return;
      node.events.push_back(std::move(event));
      wake(node, clock_.now());
    });
  }

  void wake(RealNode& node, Instant at) {
    at = std::max({at, node.busy_until, clock_.now()});
    if (node.next_turn && node.next_turn->at <= at) return;
    if (node.next_turn) clock_.cancel(*node.next_turn);
    node.next_turn = clock_.at(at, [this, &node] { turn(node); });
  }

  void turn(RealNode& node) {
    node.next_turn.reset();
    if (node.broker == nullptr) return;
    const Duration began = thread_time();
    node.broker->tick(clock_.now(), wall_.at(clock_.now()));
    for (auto& event : std::exchange(node.events, {})) event(*node.broker);
    node.broker->take_effects(effects_);
    const Instant next = node.broker->next_deadline();
    const Duration used = thread_time() - began;
    const int64_t work = node.broker->turn_work();
    ScaleReport::LongestTurn& longest = node.is_controller() ? phase_.controller : phase_.broker;
    longest = {.work = std::max(longest.work, work), .processor_time = std::max(longest.processor_time, used)};
    node.busy_until = clock_.now() + (options_.uses_processor_time ? used : Duration::from_us(1 + work));
    for (PeerEnvelope& envelope : effects_.messages)
      send(node.id, envelope.to, std::move(envelope.message), node.busy_until);
    for (auto& [id, job] : effects_.jobs) {
      node.jobs.emplace(id, std::move(job));
      clock_.at(node.busy_until, [this, &node, job_id = id] { step(node, job_id); });
    }
    effects_.clear();
    if (next != Instant::never()) wake(node, next);
  }

  // Each job has a thread of its own.
  void step(RealNode& node, JobId id) {
    if (node.broker == nullptr) return;
    const Duration began = thread_time();
    const Job::Step result = node.jobs.at(id)->step();
    const Instant end =
        clock_.now() + kJobStepMin + (options_.uses_processor_time ? thread_time() - began : Duration());
    if (result == Job::Step::more) {
      clock_.at(end, [this, &node, id] { step(node, id); });
    } else {
      notify(node, end,
             [&node, id](Broker& broker) { broker.completed(id, std::move(node.jobs.extract(id).mapped())); });
    }
  }

  void send(BrokerId from, BrokerId to, PeerMessage message, Instant leaves = Instant()) {
    const Instant arrives = std::max(leaves, clock_.now()) + kLatency;
    if (to.value() <= kRealCount) {
      return notify(real(to), arrives, [from, sent = std::move(message)](Broker& broker) mutable {
        broker.peer_message(from, std::move(sent));
      });
    }
    if (std::holds_alternative<ReplicationMessage>(message.what)) return;
    LightBroker& light = light_[static_cast<size_t>(to.value() - kRealCount - 1)];
    clock_.at(arrives, [this, &light, from, sent = std::move(message)] { receive(light, from, sent); });
  }

  // --- The light brokers

  // A real observer asks the voters for a lost leader about as often.
  void poll(LightBroker& light) {
    clock_.after(kPollInterval, [this, &light] { poll(light); });
    const RealNode* leader = controller();
    if (leader == nullptr) return;
    const bool is_new =
        std::exchange(light.quorum_epoch, leader->broker->quorum().epoch) != leader->broker->quorum().epoch;
    light.controller = leader->id;
    if (is_new || light.stream == 0) request_stream(light);
    if (++light.poll_count % 2 != 0 && !is_new) return;
    ControllerRequest request{BrokerHeartbeat{.id = light.id, .epoch = light.epoch, .metadata_end = light.log.end}};
    if (light.epoch < 0) {
      RegisterBroker registration;
      registration.id = light.id;
      registration.incarnation = id_of(0x1c, light.id);
      registration.listeners = {{"PLAINTEXT", "sim", 9092, 0}};
      registration.directories = {id_of(0xd1, light.id)};
      request.what = std::move(registration);
    }
    send(light.id, light.controller, {.correlation_id = 2, .what = std::move(request)});
  }

  void request_stream(LightBroker& light) {
    light.stream = 0;
    const StreamRequest request{
        .epoch = light.quorum_epoch, .node = {light.id, id_of(0xd1, light.id)}, .may_vote = false, .log = light.log};
    send(light.id, light.controller, {.what = QuorumMessage(request)});
  }

  void receive(LightBroker& light, BrokerId from, const PeerMessage& message) {
    if (const auto* response = std::get_if<ControllerResponse>(&message.what)) {
      if (message.correlation_id == 1) creation_ = *response;
      if (const auto* registered = std::get_if<BrokerRegistered>(&response->what)) light.epoch = registered->epoch;
    }
    const auto* quorum = std::get_if<QuorumMessage>(&message.what);
    if (quorum == nullptr || from != light.controller) return;
    if (const auto* response = std::get_if<StreamResponse>(quorum)) {
      light.stream = response->stream;
      if (response->snapshot) {
        light.log = {.epoch = response->snapshot->epoch, .end = response->snapshot->end};
      } else if (!response->matches) {
        light.log = {.epoch = response->epoch_end.epoch, .end = response->epoch_end.end_offset};
      }
    }
    const auto* append = std::get_if<AppendEntriesRequest>(quorum);
    if (append == nullptr || append->stream != light.stream) return;
    if (append->start != light.log.end) return request_stream(light);
    if (!append->batches.empty())
      light.log = {.epoch = append->epoch, .end = *raft::next_offset_after(append->batches)};
    const AppendEntriesResponse progress{
        .epoch = append->epoch, .stream = light.stream, .log_end = light.log.end, .synced_end = light.log.end};
    send(light.id, from, {.what = QuorumMessage(progress)});
  }

  const ScaleOptions options_;
  std::deque<RealNode> real_;
  std::deque<LightBroker> light_;
  SimClock clock_;  // after the nodes, because its messages may refer to their files
  SimWallClock wall_;
  Effects effects_;
  size_t topic_count_ = 0;
  std::optional<ControllerResponse> creation_;
  ScaleReport::Phase phase_;
  ScaleReport report_;
};

}  // namespace
}  // namespace scale

ScaleReport run_scale(const ScaleOptions& options) { return scale::Cluster(options).run(); }

}  // namespace ottla::sim
