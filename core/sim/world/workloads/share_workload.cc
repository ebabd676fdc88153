// The share workload: consumers of one share group work through one topic. The seed chooses the group's settings, and
// what else happens to the topic's log. A run has few records and many faults, so that a test can afford many seeds.
#include <algorithm>
#include <list>

#include "core/broker/runtime/metrics.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/base/parse_integer.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/wire/messages/44_incremental_alter_configs.h"
#include "core/replication/replica/replica.h"
#include "core/sim/world/workloads/share_admin_client.h"
#include "core/sim/world/workloads/share_consumer.h"
#include "core/sim/world/workloads/simulation_run.h"
#include "core/sim/world/workloads/transaction_client.h"

namespace ottla::sim {
namespace {

class ShareWorkload : public SimulationRun {
 public:
  ShareWorkload(uint64_t seed, const RunOptions& options);

 private:
  using Settings = std::map<std::string, std::string>;
  enum class LogKind : uint8_t { persisted, replicated, transactional, compacted, expiring, unclean };
  enum class Resource : int8_t { topic = 2, group = 32 };
  static constexpr const char* kGroup = "workers";
  static constexpr const char* kJobs = "jobs";
  static constexpr const char* kLetters = "dlq.jobs";
  static constexpr const char* kTakesLetters = "errors.deadletterqueue.group.enable";

  void begin() override;
  [[nodiscard]] uint64_t operations() const override { return shares_.operation_count(); }
  void stop_own_faults() override { own_faults_.clear(); }
  void quiesce() override;
  void check() override;
  void add_counts(RunOutcome& outcome) const override;
  [[nodiscard]] Duration cluster_fault_interval_max() const override { return Duration::from_s(3); }

  static LogKind kind_of(uint64_t seed, const FaultPlan& plan);
  static Settings draw_settings(LogKind kind, Prng& prng);
  ShareInvariants::Rules draw_rules();
  PermanentTopic jobs_topic();
  [[nodiscard]] Settings group_settings() const;
  void configure(Resource type, const char* name, const Settings& settings);
  void add_producers();
  void observe(size_t node);
  void disturb_link();
  void force_unclean_election();
  bool wait_until_caught_up();
  Invariants::Content read_jobs(const TopicPartition& partition);
  void read_letters(const TopicPartition& partition);
  void read_letter(const RecordView& record);

  const LogKind kind_;
  // The folder and the local start of each partition's last leader with tiering.
  std::map<TopicPartition, std::pair<RemoteFolder, Offset>> local_starts_;
  const bool refuses_letters_;  // the dead-letter topic is misconfigured until the faults end
  SimClient& client_;
  TransactionInvariants transactions_;
  ShareInvariants shares_;
  std::vector<TopicPartition> jobs_;
  std::vector<std::pair<Incarnation, uint64_t>> loads_;  // by node: how many its process has completed
  std::optional<VerifiableProducer> producer_;
  std::list<TransactionClient> transaction_clients_;
  std::optional<DeleteRecordsClient> deleter_;
  std::optional<ShareAdminClient> admin_;
  std::list<RawShareConsumer> consumers_;
  std::list<PeriodicTask> own_faults_;
};

ShareWorkload::ShareWorkload(uint64_t seed, const RunOptions& options)
    : SimulationRun(seed, options,
                    [seed](const FaultPlan& plan, Prng& prng) { return draw_settings(kind_of(seed, plan), prng); }),
      kind_(kind_of(seed, plan_)),
      refuses_letters_(prng_.chance(1, 8)),
      client_(world_.add_client("verifier")),
      transactions_(invariants_),
      shares_(invariants_, transactions_, draw_rules()),
      loads_(world_.machine_count()) {
  for (size_t node = 0; node < world_.machine_count(); ++node) {
    std::function<void()>& on_turn = world_.machine(node).on_turn;
    on_turn = [this, node, others = on_turn] {
      others();
      observe(node);
    };
  }
}

// --- What the seed chooses

ShareWorkload::LogKind ShareWorkload::kind_of(uint64_t seed, const FaultPlan& plan) {
  if (plan.has(Fault::unclean_election)) return LogKind::unclean;
  return static_cast<LogKind>(Prng(seed ^ 0x10c).below(5));
}

ShareWorkload::Settings ShareWorkload::draw_settings(LogKind kind, Prng& prng) {
  Settings settings{{"log.roll.ms", "604800000"}};  // the default
  if (kind == LogKind::compacted || prng.chance(1, 4)) enable_frequent_compaction(settings, prng);
  if (kind == LogKind::expiring) settings["log.retention.check.interval.ms"] = std::to_string(prng.between(50, 500));
  if (kind == LogKind::unclean) settings["replica.lag.time.max.ms"] = "50";
  if (prng.chance(1, 2)) settings["offsets.commit.timeout.ms"] = std::to_string(prng.between(300, 1'000));
  settings["offsets.topic.num.partitions"] = "1";
  settings["transaction.state.log.num.partitions"] = "1";
  settings["group.share.min.record.lock.duration.ms"] = "1000";
  return settings;
}

ShareInvariants::Rules ShareWorkload::draw_rules() {
  return {.delivery_limit = static_cast<int16_t>(prng_.between(2, 5)),
          .backoff = Duration::from_ms(prng_.chance(1, 2) ? prng_.between(5, 100) : 0),
          .backoff_max = Duration::from_ms(prng_.between(100, 300)),
          .read_committed = prng_.chance(3, 4),
          .has_dead_letters = refuses_letters_ || prng_.chance(5, 6),
          .copies_records = prng_.chance(2, 3),
          .may_truncate = kind_ == LogKind::replicated || kind_ == LogKind::unclean};
}

ShareWorkload::PermanentTopic ShareWorkload::jobs_topic() {
  const bool persisted = !shares_.rules().may_truncate;
  PermanentTopic topic{.name = kJobs,
                       .partition_count = static_cast<int32_t>(prng_.between(1, 2)),
                       .policy = {.persisted = persisted,
                                  .compacted = kind_ == LogKind::compacted,
                                  .expires = kind_ == LogKind::expiring,
                                  .transactional = kind_ == LogKind::transactional,
                                  .unclean = kind_ == LogKind::unclean},
                       .settings = {{"ottla.durability", persisted ? "persisted" : "replicated"}}};
  if (topic.policy.compacted || topic.policy.expires || prng_.chance(1, 3))
    topic.settings["segment.ms"] = std::to_string(prng_.between(20, 80));
  if (topic.policy.compacted) topic.settings["cleanup.policy"] = "compact";
  if (topic.policy.expires) topic.settings["retention.bytes"] = std::to_string(prng_.between(1, 20'000));
  if (topic.policy.unclean) {
    topic.replication_factor = 2;
    topic.settings.insert({{"min.insync.replicas", "1"}, {"unclean.leader.election.enable", "true"}});
  }
  return topic;
}

ShareWorkload::Settings ShareWorkload::group_settings() const {
  const ShareInvariants::Rules& rules = shares_.rules();
  Settings settings{{"share.auto.offset.reset", "earliest"},
                    {"share.delivery.count.limit", std::to_string(rules.delivery_limit)},
                    {"share.record.lock.duration.ms", std::to_string(rules.lock.ms())},
                    {"ottla.share.retry.backoff.ms", std::to_string(rules.backoff.ms())},
                    {"ottla.share.retry.backoff.max.ms", std::to_string(rules.backoff_max.ms())}};
  // Dead letters that cannot be written would take all of so few places.
  if (!refuses_letters_) settings["share.partition.max.record.locks"] = "100";
  if (rules.read_committed) settings["share.isolation.level"] = "read_committed";
  if (rules.has_dead_letters) settings["errors.deadletterqueue.topic.name"] = kLetters;
  if (rules.copies_records) settings["errors.deadletterqueue.copy.record.enable"] = "true";
  return settings;
}

// --- The run

void ShareWorkload::configure(Resource type, const char* name, const Settings& settings) {
  using Request = wire::IncrementalAlterConfigsRequest;
  request_until<Request, wire::IncrementalAlterConfigsResponse>(
      client_,
      [&](Request& request, wire::Arena& arena) {
        const auto configs = arena.array<Request::Config>(settings.size());
        size_t at = 0;
        for (const auto& [key, value] : settings) configs[at++] = {.name = arena.copy(key), .value = arena.copy(value)};
        request.resources = arena.single<Request::Resource>({static_cast<int8_t>(type), name, configs});
      },
      [&](const wire::IncrementalAlterConfigsResponse& response) {
        const auto& result = response.responses[0];
        if (error_from_wire(result.error_code) == ErrorCode::invalid_config)
          invariants_.report_violation(std::string(result.error_message.or_empty().view()));
        return result.error_code == 0;
      },
      "the settings are not changed");
}

void ShareWorkload::begin() {
  create_topics({jobs_topic(),
                 {.name = kLetters,
                  .partition_count = 1,
                  .policy = {},
                  .settings = {{"ottla.durability", "persisted"}, {kTakesLetters, "true"}},
                  .may_be_tiered = false}});
  jobs_ = partitions_of(kJobs);
  create_coordinator_topics();
  configure(Resource::group, kGroup, group_settings());
  if (refuses_letters_) configure(Resource::topic, kLetters, {{kTakesLetters, "false"}});
  // A leader that lacks the group's settings would start at the end of the log.
  if (!wait([&] { return monitor_.disagreement().empty(); }, "the nodes do not agree")) return;
  add_producers();
  if (kind_ == LogKind::expiring && prng_.chance(1, 2)) deleter_.emplace(world_, invariants_, jobs_);
  admin_.emplace(world_, invariants_, shares_, kGroup, jobs_, prng_.chance(1, 3) ? 1 + prng_.below(2) : 0);
  for (size_t at = 0, count = jobs_.size() + 1 + prng_.below(2); at < count; ++at)
    consumers_.emplace_back(world_, invariants_, shares_, kGroup, "worker-" + std::to_string(at),
                            jobs_[at % jobs_.size()]);
  if (plan_.has(Fault::dropped_link))
    own_faults_.emplace_back(world_, prng_.fork(), Duration::from_ms(10), Duration::from_s(1),
                             [this] { disturb_link(); });
  if (kind_ == LogKind::unclean) {
    own_faults_.emplace_back(world_, prng_.fork(), Duration::from_ms(10), Duration::from_ms(800),
                             [this] { force_unclean_election(); });
  }
}

// The producers stay a little ahead of the consumers. Otherwise each outage would leave a backlog that takes longer
// than the rest of the run.
void ShareWorkload::add_producers() {
  const auto may_write = [this, lead = 20 + prng_.below(100)] {
    const auto trickle = static_cast<uint64_t>((world_.clock().now() - Instant()).ms() / 50);
    return invariants_.written_count() < lead + std::min(operations(), kOperationsMin) / 2 + trickle;
  };
  ProducerOptions options{.batch_size = size_t{1} << prng_.between(9, 14)};
  options.linger = Duration::from_ms(prng_.between(0, 30));
  if (prng_.chance(1, 3)) options.compression = static_cast<CompressionType>(prng_.below(kCompressionTypeCount));
  producer_.emplace(world_, invariants_, 0, jobs_, options, Duration::from_ms(prng_.between(3, 30))).may_write =
      may_write;
  for (uint32_t number = 1; kind_ == LogKind::transactional && number <= 2; ++number)
    transaction_clients_.emplace_back(world_, invariants_, transactions_, number, jobs_).may_write = may_write;
}

// Tells the checker what excuses a redelivery or a missing record.
void ShareWorkload::observe(size_t node) {
  const Broker& broker = world_.machine(node).broker();
  const std::pair loads(broker.incarnation(), broker.metrics().share_loads());
  if (std::exchange(loads_[node], loads) != loads && loads.second > 0) shares_.loaded(world_.clock().now());
  const TopicImage* topic = broker.image() == nullptr ? nullptr : broker.image()->find_topic(kJobs);
  if (topic == nullptr) return;
  for (const TopicPartition& partition : jobs_) {
    // Turning tiering off makes the last leader's local start the log start, even if that leader is down.
    const RemoteLogPtr remote = monitor_.newest_image()->remote_log(topic->id, partition.partition);
    auto& [folder, local_start] = local_starts_[partition];
    if (remote == nullptr || remote->folder != folder) shares_.observe_deletion(partition, local_start);
    const Replica* replica = broker.replica(*topic, partition.partition);
    if (replica == nullptr || !replica->ready() || !replica->is_leader()) continue;
    if (replica->remote() != nullptr) local_starts_[partition] = {replica->remote()->folder, replica->local_start()};
    const auto& epochs = replica->log().epochs();
    const LeaderEpoch epoch = replica->leader_epoch();
    const Offset epoch_start = epochs.latest() == epoch ? epochs.lines().back().start_offset : replica->log_end();
    shares_.observe_log(partition, epoch, epoch_start, replica->log_start(), replica->log_end());
  }
}

// Delays or loses the messages of a moment, among which are saves, dead letters and the responses to them.
void ShareWorkload::disturb_link() {
  const size_t count = world_.machine_count();
  const size_t node = prng_.below(count);
  const BrokerId from = world_.id_of(node);
  const BrokerId to = world_.id_of((node + 1 + prng_.below(count - 1)) % count);
  const Duration duration = Duration::from_ms(prng_.between(5, 100));
  world_.links().delay(from, to, duration + Duration::from_us(1));
  if (prng_.chance(1, 2)) world_.clock().after(duration, [this, from, to] { world_.links().drop(from, to); });
}

// The follower falls out of the ISR, the leader goes on alone, and then it is killed.
void ShareWorkload::force_unclean_election() {
  const PartitionImage& partition = *monitor_.find(prng_.pick(std::span(jobs_)));
  if (partition.isr().size() < 2 || partition.leader == kNoBroker) return;
  const BrokerId leader = partition.leader;
  const BrokerId follower = partition.isr()[partition.isr()[0] == leader ? 1 : 0];
  const Duration duration = Duration::from_ms(prng_.between(150, 500));
  world_.links().delay(leader, follower, duration + Duration::from_us(1));
  world_.clock().after(duration, [this, leader, follower] {
    if (own_faults_.empty()) return;
    ++faults_.counts()[Fault::unclean_election];
    world_.links().drop(leader, follower);
    faults_.crash(World::index_of(leader), Fault::kill);
  });
}

void ShareWorkload::quiesce() {
  producer_->quiesce();
  for (TransactionClient& client : transaction_clients_) client.quiesce();
  if (deleter_) deleter_->quiesce();
  for (RawShareConsumer& consumer : consumers_) consumer.quiesce();
  admin_->quiesce();
  if (refuses_letters_) {
    configure(Resource::topic, kLetters, {{kTakesLetters, "true"}});
    shares_.count("dead-letter topics repaired");
  }
  wait([&] { return producer_->idle() && are_idle(transaction_clients_); }, "some requests get no response");
  // The last fault would cure a share-partition that is stuck. So in most runs the group has to finish before it.
  if (prng_.chance(2, 3)) wait_until_caught_up();
}

bool ShareWorkload::wait_until_caught_up() {
  const Instant since = world_.clock().now();
  return wait([&] { return admin_->is_caught_up(since); }, "the lag does not reach 0");
}

// --- The final check

void ShareWorkload::check() {
  std::map<TopicPartition, Invariants::Content> contents;
  for (const TopicPartition& partition : jobs_) contents[partition] = read_jobs(partition);
  if (!wait_until_caught_up()) return;
  const Instant end = world_.clock().now();
  for (const RawShareConsumer& consumer : consumers_)
    wait([&] { return consumer.has_reported(end); }, "a share consumer gets no response");
  read_letters(partitions_of(kLetters).front());
  shares_.check_history();
  for (const auto& [partition, content] : contents) shares_.check_final_state(partition, content);
  if (compacted_count(kJobs) > 0) shares_.count("queues compacted");
  if (compacted_count(kOffsetsTopic) > 0) shares_.count("coordinators' partitions compacted");
}

// The records that the group must have finished.
Invariants::Content ShareWorkload::read_jobs(const TopicPartition& partition) {
  PartitionContents whole;
  do {  // retention may delete the first records while they are read
    whole = read_all(world_, client_, invariants_, partition, kWaitMax, shares_.rules().read_committed);
  } while (kind_ == LogKind::expiring && whole.error == error_name(ErrorCode::offset_out_of_range));
  if (!whole.error.empty()) invariants_.report_violation(partition.text() + " cannot be read: " + whole.error);
  if (kind_ != LogKind::compacted) return whole.content;
  // Each replica compacts by itself. So an earlier leader may have lacked any record but the newest of its key.
  std::set<std::string> keys;
  Invariants::Content newest;
  for (auto at = whole.content.rbegin(); at != whole.content.rend(); ++at) {
    if (keys.insert(Invariants::key_of({.compacted = true}, at->second)).second) newest.insert(*at);
  }
  if (newest.size() < whole.content.size()) invariants_.exempt(Exemption::superseded_record);
  return newest;
}

void ShareWorkload::read_letters(const TopicPartition& partition) {
  DecompressionScratch scratch;
  const auto read = [&](const CompletedFetch& fetched) {
    if (!for_each_record(fetched, scratch, [&](const BatchView&, const RecordView& record) {
           read_letter(record);
         }).ok())
      invariants_.report_violation("a batch of dead letters is malformed");
  };
  const std::string error = fetch_all(world_, client_, partition, kWaitMax, false, read).error;
  if (!error.empty()) invariants_.report_violation(partition.text() + " cannot be read: " + error);
}

void ShareWorkload::read_letter(const RecordView& record) {
  const auto text = [&](const std::string& name) {
    for (const HeaderView header : record.headers()) {
      if (header.key.text() == "__dlq.errors." + name && header.value) return header.value->text();
    }
    return std::string_view();
  };
  const auto number = [&](const std::string& name) { return parse_integer<int32_t>(text(name)).value_or(-1); };
  ShareInvariants::DeadLetter letter{text("message") == "Offset rejected by client.", number("delivery.count")};
  if (record.has_value() && record.value()->size() >= sizeof(RecordNumber))
    letter.record = load_be<RecordNumber>(record.value()->data());
  shares_.dead_letter_found({std::string(text("topic")), PartitionIndex(number("partition"))}, Offset(number("offset")),
                            letter);
}

void ShareWorkload::add_counts(RunOutcome& outcome) const {
  outcome.done.insert(shares_.counts().begin(), shares_.counts().end());
  if (shares_.rules().read_committed) outcome.done["aborted transactions skipped"] = transactions_.aborted_count();
  if (kind_ == LogKind::unclean)
    outcome.done["offsets reused after an unclean election"] =
        outcome.done["offsets delivered again with another record"];
}

}  // namespace

RunOutcome run_share_workload(uint64_t seed, const RunOptions& options) { return ShareWorkload(seed, options).run(); }

}  // namespace ottla::sim
