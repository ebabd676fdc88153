// The transaction workload: producers of both versions of the protocol, and consumers with read_uncommitted and
// read_committed.
#include <algorithm>
#include <list>

#include "core/broker/partitions/coordinator_shards.h"
#include "core/coordinators/transaction/transaction_records.h"
#include "core/foundation/model/topic_name.h"
#include "core/metadata/features.h"
#include "core/protocol/wire/messages/22_init_producer_id.h"
#include "core/protocol/wire/messages/57_update_features.h"
#include "core/sim/world/workloads/raw_transactional_producer.h"
#include "core/sim/world/workloads/simulation_run.h"
#include "core/sim/world/workloads/transaction_client.h"

namespace ottla::sim {
namespace {

constexpr const char* kInput = "input";
constexpr const char* kOutput = "output";
constexpr const char* kOther = "other";
constexpr int32_t kInputCount = 2;
constexpr uint32_t kProducerCount = 4;
constexpr const char* kAdministrator = "__admin_client";  // the client id that may write to internal topics

class TransactionWorkload : public SimulationRun {
 public:
  TransactionWorkload(uint64_t seed, const RunOptions& options);

 private:
  void begin() override;
  [[nodiscard]] uint64_t operations() const override;
  void quiesce() override;
  void check() override;
  void add_counts(RunOutcome& outcome) const override;

  void choose_version(int16_t version);
  void exhaust_epochs(const std::string& id);
  void add_producers(bool v2);
  void add_consumers();

  SimClient& admin_;
  TransactionInvariants transactions_;
  std::list<VerifiableProducer> input_producers_;  // write what the producers read
  std::list<RawTransactionalProducer> producers_;
  std::list<TransactionClient> clients_;
  std::list<VerifiableConsumer> consumers_;
  uint64_t compacted_ = 0;  // partitions of the coordinators' topics
};

TransactionWorkload::TransactionWorkload(uint64_t seed, const RunOptions& options)
    : SimulationRun(seed, options,
                    [](const FaultPlan&, Prng& prng) {
                      NodeSettings settings;
                      settings["transaction.state.log.num.partitions"] = std::to_string(prng.between(1, 3));
                      settings["offsets.topic.num.partitions"] = std::to_string(prng.between(1, 3));
                      if (prng.chance(2, 3)) enable_frequent_compaction(settings, prng);
                      return settings;
                    }),
      admin_(world_.add_client(kAdministrator)),
      transactions_(invariants_) {}

uint64_t TransactionWorkload::operations() const {
  uint64_t sum = 0;
  for (const RawTransactionalProducer& producer : producers_) sum += producer.operation_count();
  for (const TransactionClient& client : clients_) sum += client.operation_count();
  return sum;
}

void TransactionWorkload::add_counts(RunOutcome& outcome) const {
  outcome.done["transactions committed"] = transactions_.committed_count();
  outcome.done["aborted"] = transactions_.aborted_count();
  for (const TransactionClient& client : clients_) {
    outcome.done["transactions of our client"] += client.operation_count();
  }
  outcome.done["coordinators' partitions compacted"] = compacted_;
  for (const RawTransactionalProducer& producer : producers_) {
    outcome.done["late requests refused"] += producer.zombie_response_count();
    outcome.done["empty transactions"] += producer.empty_count();
    outcome.done["new producer ids"] += producer.new_id_count();
  }
}

void TransactionWorkload::choose_version(int16_t version) {
  request_until<wire::UpdateFeaturesRequest, wire::UpdateFeaturesResponse>(
      admin_,
      [version](wire::UpdateFeaturesRequest& request, wire::Arena& arena) {
        const auto update = arena.array<wire::UpdateFeaturesRequest::FeatureUpdate>(1);
        update[0].feature = kTransactionVersion;
        update[0].max_version_level = version;
        request.feature_updates = update;
      },
      [](const wire::UpdateFeaturesResponse& response) { return response.error_code == 0; },
      "the version of transactions is not set");
}

// Leaves the id's producer only some epochs, so that it soon gets a new producer id. With v2 that takes 32,766
// transactions otherwise. The record is written as an administrator's tool would write it.
void TransactionWorkload::exhaust_epochs(const std::string& id) {
  Transaction last{.timeout = Duration::from_s(60)};
  last.epoch = ProducerEpoch(static_cast<int16_t>(INT16_MAX - 1 - prng_.between(1, 20)));
  request_until<wire::InitProducerIdRequest, wire::InitProducerIdResponse>(
      admin_, [](wire::InitProducerIdRequest& request, wire::Arena&) { request.transactional_id = wire::null; },
      [&](const wire::InitProducerIdResponse& response) {
        last.producer = ProducerId(response.producer_id);
        return response.error_code == 0;
      },
      "there is no producer id");
  if (violated()) return;
  CoordinatorRecords records;
  add_transaction(records, id, last, 0);
  BatchBuilder builder;
  BytesBuffer out;
  builder.start({}, out);
  const Timestamp now = world_.machine().wall_clock().at(world_.clock().now());
  builder.append({.timestamp = now, .key = records[0].key, .value = records[0].value});
  const size_t partition_count =
      world_.machine().broker().image()->find_topic(kTransactionStateTopic)->partitions.size();
  TransactionRequestFields fields;
  fields.partition = {std::string(kTransactionStateTopic), coordinating_partition(id, partition_count)};
  fields.batch = builder.finish().text();
  request_until<wire::ProduceRequest, wire::ProduceResponse>(
      admin_, [&](wire::ProduceRequest& request, wire::Arena& arena) { fields.fill(request, arena); },
      [](const wire::ProduceResponse& response) { return error_of(response) == ErrorCode::none; },
      "__transaction_state takes no record", transaction_versions(false).produce, fields.partition);
}

void TransactionWorkload::begin() {
  const Invariants::TopicPolicy marked{.transactional = true};
  const std::map<std::string, std::string> settings{{"ottla.durability", "persisted"}};
  create_topics({{.name = kInput, .partition_count = kInputCount, .policy = {}, .settings = settings},
                 {.name = kOutput, .partition_count = 3, .policy = marked, .settings = settings},
                 {.name = kOther, .partition_count = 1, .policy = marked, .settings = settings}});
  const bool v2 = prng_.chance(2, 3);
  if (v2 && !violated()) choose_version(kTransactionsV2);
  if (!violated()) create_coordinator_topics();
  // Producers go by the version that brokers advertise, so every node has to know it.
  if (is_cluster()) wait([&] { return monitor_.disagreement().empty(); }, "the nodes do not agree");
  for (uint32_t number = 1; number <= kProducerCount && !violated(); ++number) {
    if (prng_.chance(1, 2)) exhaust_epochs(RawTransactionalProducer::transactional_id(number));
  }
  if (violated()) return;
  input_producers_.emplace_back(world_, invariants_, 0, partitions_of(kInput), ProducerOptions{.batch_size = 1024},
                                Duration::from_ms(40));
  add_producers(v2);
  add_consumers();
}

// The first producers process an input, and every second one has a short timeout. Where the cluster knows v2, some
// producers still use the older version.
void TransactionWorkload::add_producers(bool v2) {
  std::vector<TopicPartition> output = partitions_of(kOutput);
  output.push_back(partitions_of(kOther).front());
  for (uint32_t i = 0; i < kProducerCount; ++i) {
    const bool may_time_out = i % 2 == 1;
    RawTransactionalProducer::Options options{.number = i + 1, .v2 = v2 && prng_.chance(2, 3)};
    options.may_time_out = may_time_out;
    options.timeout = may_time_out ? Duration::from_ms(prng_.between(50, 3000)) : Duration::from_s(900);
    if (i < kInputCount) options.input = partitions_of(kInput)[i];
    options.output = output;
    producers_.emplace_back(world_, invariants_, transactions_, std::move(options));
  }
  clients_.emplace_back(world_, invariants_, transactions_, kProducerCount + 1, std::move(output));
}

void TransactionWorkload::add_consumers() {
  FetcherOptions options{.partition_bytes_max = 1 << prng_.between(9, 16)};
  options.wait_max = Duration::from_ms(prng_.between(1, 500));
  consumers_.emplace_back(world_, invariants_, partitions_, options).on_seen =
      [this](const TopicPartition& partition, const Invariants::Content& content) {
        transactions_.observe(partition, content);
      };
  options.read_committed = true;
  options.sessions = prng_.chance(2, 3);
  consumers_.emplace_back(world_, invariants_, partitions_, options).on_seen =
      [this](const TopicPartition& partition, const Invariants::Content& content) {
        transactions_.observe_committed(partition, content);
      };
}

void TransactionWorkload::quiesce() {
  for (VerifiableProducer& input_producer : input_producers_) input_producer.quiesce();
  for (VerifiableConsumer& consumer : consumers_) consumer.quiesce();
  for (RawTransactionalProducer& producer : producers_) producer.quiesce();
  for (TransactionClient& client : clients_) client.quiesce();
  wait([&] { return are_idle(input_producers_) && are_idle(producers_) && are_idle(clients_); },
       "some transactions do not end");
}

void TransactionWorkload::check() {
  compacted_ = compacted_count(kTransactionStateTopic) + compacted_count(kOffsetsTopic);
  SimClient& client = world_.add_client("verifier");
  for (const TopicPartition& partition : partitions_) {
    // Consumers with read_committed reach the end once no transaction is open. That may take the timeout of a producer
    // that crashed.
    const PartitionContents committed = read_all(world_, client, invariants_, partition, kWaitMax, true);
    if (!committed.error.empty())
      return invariants_.report_violation("a reader of committed records does not reach the end of " +
                                          partition.text() + ": " + committed.error);
    transactions_.check_final_state(partition, committed.content);
    const PartitionContents whole = read_all(world_, client, invariants_, partition, kWaitMax);
    if (!whole.error.empty()) return invariants_.report_violation(partition.text() + " cannot be read: " + whole.error);
    transactions_.observe(partition, whole.content);
    invariants_.check_final_state(partition, whole.start, whole.end, whole.content);
    for (const VerifiableConsumer& consumer : consumers_) {
      const std::string what = "a reader does not get the last records of " + partition.text() + ", up to " +
                               std::to_string(whole.end.value());
      if (!wait([&] { return consumer.has_read(partition, whole.end); }, what.c_str())) return;
    }
  }
  transactions_.check_output();
}

}  // namespace

RunOutcome run_transaction_workload(uint64_t seed, const RunOptions& options) {
  return TransactionWorkload(seed, options).run();
}

}  // namespace ottla::sim
