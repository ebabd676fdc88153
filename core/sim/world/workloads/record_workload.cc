// The record workload: producers, consumers, and clients that create topics and delete records.
#include <algorithm>
#include <list>
#include <optional>

#include "core/sim/world/workloads/partition_clients.h"
#include "core/sim/world/workloads/simulation_run.h"
#include "core/sim/world/workloads/transaction_requests.h"

namespace ottla::sim {

namespace {

constexpr const char* kPersisted = "persisted";
constexpr const char* kReplicated = "replicated";
constexpr const char* kRetentionCheck = "log.retention.check.interval.ms";

// An idempotent producer that behaves as if its responses were lost for seconds. So its retries come after retention,
// compaction and crashes. A consumer would read a batch that is stored again at a second offset.
class RetryingProducer {
 public:
  RetryingProducer(World& world, Invariants& invariants, uint32_t number, TopicPartition partition)
      : invariants_(invariants),
        number_(number),
        prng_(world.prng().fork()),
        client_(world.add_client("retrier-" + std::to_string(number))),
        fields_{.id = {}, .partition = std::move(partition)},
        task_(world, prng_.fork(), Duration::from_ms(20), Duration::from_ms(300), [this] { act(); }) {}

  void quiesce() { is_quiescing_ = true; }
  [[nodiscard]] bool idle() const { return is_settled_ && !is_in_flight_; }

 private:
  void act() {
    if (is_in_flight_ || (is_quiescing_ && is_settled_)) return;
    if (is_settled_ && (fields_.batch.empty() || prng_.chance(1, 30))) build_batch();
    is_in_flight_ = true;
    client_.call<wire::ProduceRequest, wire::ProduceResponse>(
        Duration::from_s(10),
        [this](wire::ProduceRequest& request, wire::Arena& arena) { fields_.fill(request, arena); },
        [this](ErrorCode error, const wire::ProduceResponse& response) {
          on_response(error == ErrorCode::none ? error_of(response) : error);
        },
        transaction_versions(false).produce, fields_.partition);
  }

  void build_batch() {
    BatchBuilder builder;
    BytesBuffer out;
    builder.start({.producer_id = ProducerId(kFirstId + number_),
                   .producer_epoch = ProducerEpoch(epoch_),
                   .base_sequence = Sequence(sequence_++)},
                  out);
    RecordToAppend record;
    record_ = invariants_.write(number_, fields_.partition, record);
    builder.append(record);
    fields_.batch = builder.finish().text();
    is_settled_ = false;
  }

  void on_response(ErrorCode error) {
    is_in_flight_ = false;
    if (is_retriable(error) || is_local(error)) return client_.client().admin().refresh_metadata();
    is_settled_ = true;
    if (error == ErrorCode::none) return;
    invariants_.delivered({.token = record_, .error = error, .may_be_stored = true});
    fields_.batch.clear();
    ++epoch_;
    sequence_ = 0;
  }

  static constexpr int64_t kFirstId = 1'000'000'000;  // above all that the cluster gives out

  Invariants& invariants_;
  const uint32_t number_;
  Prng prng_;
  SimClient& client_;
  TransactionRequestFields fields_;
  RecordNumber record_ = 0;
  int16_t epoch_ = 0;
  int32_t sequence_ = 0;
  bool is_settled_ = true;  // the batch has been stored or refused
  bool is_in_flight_ = false;
  bool is_quiescing_ = false;
  PeriodicTask task_;
};

class RecordWorkload : public SimulationRun {
 public:
  RecordWorkload(uint64_t seed, const RunOptions& options);

 private:
  [[nodiscard]] std::vector<PermanentTopic> permanent_topics();

  void begin() override;
  [[nodiscard]] uint64_t operations() const override;
  void quiesce() override;
  void check() override;
  void add_counts(RunOutcome& outcome) const override;

  // --- The final check
  void check_partition(SimClient& client, const TopicPartition& partition);
  void check_topics(SimClient& client);

  // Names of topics.
  static constexpr const char* kCompacted = "compacted";
  static constexpr const char* kExpiring = "expiring";

  std::list<VerifiableProducer> producers_;
  std::list<RetryingProducer> retriers_;
  std::list<VerifiableConsumer> consumers_;
  std::list<TopicLifecycleClient> topic_clients_;
  std::list<DeleteRecordsClient> deleters_;
  std::optional<ListOffsetsClient> list_offsets_client_;
  bool log_cleanup_ = false;  // with retention, compaction and deletions of records
};

RecordWorkload::RecordWorkload(uint64_t seed, const RunOptions& options)
    : SimulationRun(seed, options, [](const FaultPlan& plan, Prng& prng) {
        NodeSettings settings;
        if (prng.chance(1, 2) || plan.has(Fault::tiering)) {
          settings[kRetentionCheck] = std::to_string(prng.between(50, 500));
          settings["log.cleaner.backoff.ms"] = std::to_string(prng.between(0, 300));
        }
        if (prng.chance(1, 2))
          settings["producer.id.expiration.check.interval.ms"] = std::to_string(prng.between(20, 500));
        return settings;
      }) {
  log_cleanup_ = world_.options().machine.settings.contains(kRetentionCheck);
  if (prng_.chance(1, 3)) invariants_.backdate_records(Duration::from_s(int64_t{2} * 24 * 3600));
}

uint64_t RecordWorkload::operations() const {
  uint64_t sum = 0;
  for (const VerifiableProducer& producer : producers_) sum += producer.operation_count();
  for (const TopicLifecycleClient& topic_client : topic_clients_) sum += topic_client.operation_count();
  return sum;
}

void RecordWorkload::add_counts(RunOutcome& outcome) const {
  for (const TopicLifecycleClient& topic_client : topic_clients_)
    outcome.done["topics created"] += topic_client.created_count();
  for (const DeleteRecordsClient& deleter : deleters_) outcome.done["deletions"] += deleter.deletion_count();
}

// Every run has a topic of each durability. With log cleanup there is also one that is compacted, and one whose records
// expire. All records have timestamps within a second of the world's beginning, or older ones, so closed segments expire soon.
std::vector<RecordWorkload::PermanentTopic> RecordWorkload::permanent_topics() {
  std::vector<PermanentTopic> topics = {
      {.name = kPersisted, .policy = {}, .settings = {{"ottla.durability", "persisted"}}},
      {.name = kReplicated, .policy = {.persisted = false}, .settings = {{"ottla.durability", "replicated"}}}};
  if (!log_cleanup_) return topics;
  const std::string segment_ms = std::to_string(prng_.between(20, 300));
  const std::map<std::string, std::string> both = {
      {"ottla.durability", "persisted"},
      {"segment.ms", segment_ms},
      {"file.delete.delay.ms", std::to_string(prng_.between(0, 100))},
  };
  topics.push_back({.name = kCompacted,
                    .partition_count = 2,
                    .policy = {.compacted = true, .has_tombstones = true},
                    .settings = both});
  topics.back().settings["delete.retention.ms"] = std::to_string(prng_.between(0, 40 << prng_.below(6)));
  topics.back().settings["cleanup.policy"] = "compact";
  topics.back().settings["min.cleanable.dirty.ratio"] = "0.01";
  topics.push_back({.name = kExpiring, .partition_count = 2, .policy = {.expires = true}, .settings = both});
  // Most records would expire before their upload, so half of the runs with tiering limit the size instead.
  if (plan_.has(Fault::tiering) && prng_.chance(1, 2)) {
    topics.back().settings["retention.bytes"] = std::to_string(prng_.between(1, 20'000));
  } else {
    topics.back().settings["retention.ms"] = std::to_string(prng_.between(1, 1000));
  }
  return topics;
}

void RecordWorkload::begin() {
  create_topics(permanent_topics());
  if (violated()) return;
  const std::vector<TopicPartition> persisted = partitions_of(kPersisted);
  const std::vector<TopicPartition> replicated = partitions_of(kReplicated);
  uint32_t number = 0;
  ProducerOptions plain{.batch_size = size_t{1} << prng_.between(8, 13)};
  ProducerOptions lingering = plain;
  lingering.linger = Duration::from_ms(prng_.between(1, 10));
  lingering.compression = static_cast<CompressionType>(prng_.below(kCompressionTypeCount));
  ProducerOptions simple = plain;  // without idempotence: a lost batch is not sent again
  simple.idempotent = false;
  simple.retries_max = 0;
  // A leader that has followers may lose what only it has.
  simple.acks = prng_.chance(1, 2) && profile_.replication_factor == 1 && !plan_.has(Fault::reassignment) ? 1 : -1;
  // Quick producers have more requests in flight at each fault, and slow ones meet more faults.
  const Duration pause = Duration::from_ms(4 << prng_.below(4));
  producers_.emplace_back(world_, invariants_, number++, persisted, plain, pause).use_partitioner();
  producers_.emplace_back(world_, invariants_, number++, replicated, lingering, pause);
  producers_.emplace_back(world_, invariants_, number++, partitions_, simple, pause);
  FetcherOptions options{.partition_bytes_max = 1 << prng_.between(9, 16)};
  options.wait_max = Duration::from_ms(prng_.between(1, 500));
  options.sessions = prng_.chance(2, 3);
  consumers_.emplace_back(world_, invariants_, persisted, options);
  options.sessions = prng_.chance(2, 3);
  if (prng_.chance(1, 2)) {
    options.bytes_min = 2000;  // often more than there is, so that the broker waits for the whole wait_max
    options.wait_max = Duration::from_ms(prng_.between(1, 40));
  }
  options.rack = "rack-2";  // on several machines it reads from followers, too
  consumers_.emplace_back(world_, invariants_, partitions_, options);
  topic_clients_.emplace_back(world_, invariants_, number++).configure = [this](auto& settings) {
    if (plan_.has(Fault::tiering) && prng_.chance(1, 4)) enable_tiering(settings);
  };
  list_offsets_client_.emplace(world_, invariants_, partitions_);
  if (log_cleanup_) {
    std::vector<TopicPartition> kept = partitions_of(kCompacted);
    for (const TopicPartition& partition : partitions_of(kExpiring)) kept.push_back(partition);
    producers_.emplace_back(world_, invariants_, number++, kept, plain, pause);
    consumers_.emplace_back(world_, invariants_, kept, options);
    // Only one partition of each topic loses records. The others keep everything, so that everything can be checked.
    deleters_.emplace_back(world_, invariants_, std::vector{persisted.back(), replicated.back()});
    for (const TopicPartition& partition : {kept.front(), kept.back(), persisted.back()})
      retriers_.emplace_back(world_, invariants_, number++, partition);
  }
}

void RecordWorkload::quiesce() {
  for (VerifiableProducer& producer : producers_) producer.quiesce();
  for (RetryingProducer& retrier : retriers_) retrier.quiesce();
  for (VerifiableConsumer& consumer : consumers_) consumer.quiesce();
  for (TopicLifecycleClient& topic_client : topic_clients_) topic_client.quiesce();
  for (DeleteRecordsClient& deleter : deleters_) deleter.quiesce();
  wait([&] { return are_idle(producers_) && are_idle(retriers_) && are_idle(topic_clients_) && are_idle(deleters_); },
       "some requests get no response");
  // In some runs log cleanup finishes.
  if (log_cleanup_ && prng_.chance(1, 2) && !violated()) world_.run(Duration::from_ms(prng_.chance(1, 2) ? 6000 : 300));
}

// --- The final check: reads everything, and compares it with what was acknowledged

void RecordWorkload::check() {
  SimClient& client = world_.add_client("verifier");
  check_responses();
  check_topics(client);
  for (const TopicPartition& partition : invariants_.partitions()) {
    const bool permanent = std::find(partitions_.begin(), partitions_.end(), partition) != partitions_.end();
    if (permanent || topic_clients_.front().existing().contains(partition.topic)) check_partition(client, partition);
    if (violated()) return;
  }
}

void RecordWorkload::check_partition(SimClient& client, const TopicPartition& partition) {
  PartitionContents whole;
  // Retention may delete the first records of an expiring log while they are read.
  for (int attempt = 0; attempt < 20; ++attempt) {
    whole = read_all(world_, client, invariants_, partition, kWaitMax);
    if (whole.error != error_name(ErrorCode::offset_out_of_range)) break;
  }
  check_responses();
  if (!whole.error.empty()) return invariants_.report_violation(partition.text() + " cannot be read: " + whole.error);
  invariants_.check_final_state(partition, whole.start, whole.end, whole.content);
  for (const VerifiableConsumer& consumer : consumers_) {
    if (!consumer.reads(partition)) continue;
    const std::string what = "a reader does not get the last records of " + partition.text() + ", up to " +
                             std::to_string(whole.end.value());
    wait([&] { return consumer.has_read(partition, whole.end); }, what.c_str());
  }
}

// Checks that created topics exist, and deleted ones do not.
void RecordWorkload::check_topics(SimClient& client) {
  ClientMetadata& metadata = client.client().metadata();
  const auto& existing = topic_clients_.front().existing();
  const auto& deleted = topic_clients_.front().deleted();
  for (const std::string& topic : existing) metadata.add_topic(topic);
  for (const std::string& topic : deleted) metadata.add_topic(topic);
  client.wakeup();
  const auto known = [&](const std::string& topic) { return metadata.find(topic) != nullptr; };
  const auto are_all_known = [&] {
    return std::ranges::all_of(existing, known) && std::ranges::all_of(deleted, known);
  };
  if (!wait(are_all_known, "the metadata of some topics does not come")) return;
  for (const std::string& topic : existing) {
    if (metadata.find(topic)->error != ErrorCode::none)
      invariants_.report_violation("topic " + topic + " was created and is lost");
  }
  for (const std::string& topic : deleted) {
    if (metadata.find(topic)->error != ErrorCode::unknown_topic_or_partition)
      invariants_.report_violation("topic " + topic + " was deleted and still exists");
  }
}

}  // namespace

RunOutcome run_record_workload(uint64_t seed, const RunOptions& options) { return RecordWorkload(seed, options).run(); }

}  // namespace ottla::sim
