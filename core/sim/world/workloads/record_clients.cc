#include "core/sim/world/workloads/record_clients.h"

namespace ottla::sim {

namespace {

constexpr size_t kPendingGroupsMax = 200;  // groups of records that a producer may wait for

}  // namespace

VerifiableProducer::VerifiableProducer(World& world, Invariants& invariants, uint32_t number,
                                       std::vector<TopicPartition> partitions, const ProducerOptions& options,
                                       Duration pause_max)
    : clock_(world.clock()),
      invariants_(invariants),
      number_(number),
      partitions_(std::move(partitions)),
      prng_(world.prng().fork()),
      options_(options),
      client_(world.add_client("writer-" + std::to_string(number))),
      producer_(&client_.client().add_producer(options)),
      task_(world, prng_.fork(), Duration::from_us(200), pause_max, [this] { act(); }) {
  client_.on_turn = [this] { poll(); };
}

void VerifiableProducer::act() {
  if (groups_.size() >= kPendingGroupsMax || clock_.now() < idle_until_ || !may_write()) return;
  if (prng_.chance(1, 100)) idle_until_ = clock_.now() + Duration::from_ms(prng_.between(10, 300));
  // Now and then the producer restarts, with a new producer id that the broker does not know.
  if (producer_->idle() && groups_.empty() && prng_.chance(1, 8)) producer_ = &client_.client().add_producer(options_);
  const TopicPartition& partition = prng_.pick(std::span(partitions_));
  const ClientTopic* topic = partitioner_ ? client_.client().metadata().find(partition.topic) : nullptr;
  if (partitioner_ && (topic == nullptr || topic->partitions.empty())) return;
  const size_t count = 1 + prng_.below(prng_.chance(1, 10) ? 20 : 4);
  groups_.emplace(append(partition, topic), Group{count});
  for (size_t i = 1; i < count; ++i) append(partition, topic);
  client_.wakeup();
}

void VerifiableProducer::use_partitioner() {
  partitioner_.emplace(options_.partitioning, options_.batch_size);
  client_.client().metadata().add_topic(partitions_.front().topic);
}

RecordNumber VerifiableProducer::append(const TopicPartition& partition, const ClientTopic* topic) {
  RecordToAppend record;
  RecordNumber number = 0;
  TopicPartition chosen = partition;
  if (topic == nullptr) {
    number = invariants_.write(number_, partition, record);
  } else {
    const auto choose = [&](std::optional<BytesView> key) {
      return partitioner_->choose(topic->partitions, key, 100, prng_);
    };
    number = invariants_.write(number_, partition.topic, choose, record, chosen);
  }
  const ErrorCode error = producer_->append(chosen, record, number);
  OTTLA_ASSERT(error == ErrorCode::none);
  return number;
}

void VerifiableProducer::poll() {
  producer_->take_deliveries(deliveries_);
  for (const Delivery& delivery : deliveries_) {
    invariants_.delivered(delivery);
    auto at = groups_.upper_bound(delivery.token);
    OTTLA_ASSERT(at != groups_.begin());
    --at;
    at->second.failed |= delivery.error != ErrorCode::none;
    if (--at->second.left > 0) continue;
    if (!at->second.failed) ++operations_;
    groups_.erase(at);
  }
}

VerifiableConsumer::VerifiableConsumer(World& world, Invariants& invariants, std::vector<TopicPartition> partitions,
                                       const FetcherOptions& options)
    : invariants_(invariants),
      partitions_(std::move(partitions)),
      prng_(world.prng().fork()),
      client_(world.add_client("reader")),
      fetcher_(client_.client().add_fetcher(options)),
      task_(world, prng_.fork(), Duration::from_ms(20), Duration::from_ms(400), [this] { act(); }) {
  client_.on_turn = [this] { poll(); };
  for (const TopicPartition& partition : partitions_) fetcher_.assign(partition, Offset(0));
  client_.wakeup();
}

void VerifiableConsumer::act() {
  const TopicPartition& partition = prng_.pick(std::span(partitions_));
  const auto position = fetcher_.position(partition);
  if (!position || position->value() == 0) return;
  const int64_t back =
      prng_.chance(1, 20) ? position->value() : prng_.between(0, std::min<int64_t>(position->value(), 30));
  fetcher_.assign(partition, *position - back);
  client_.wakeup();
}

void VerifiableConsumer::poll() {
  CompletedFetch fetched;
  while (fetcher_.take(fetched)) {
    const Invariants::Content content = invariants_.observe(fetched);
    if (on_seen) on_seen(fetched.partition, content);
  }
}

TopicLifecycleClient::TopicLifecycleClient(World& world, Invariants& invariants, uint32_t number)
    : invariants_(invariants),
      number_(number),
      prng_(world.prng().fork()),
      client_(world.add_client("topics")),
      may_be_fenced_(world.machine_count() > 1),
      task_(world, prng_.fork(), Duration::from_ms(2), Duration::from_ms(60), [this] { act(); }) {
  client_.on_turn = [this] { poll(); };
}

void TopicLifecycleClient::act() {
  if (state_ == State::idle && !quiescing_) create();
}

void TopicLifecycleClient::create() {
  state_ = State::creating;
  topic_ = "short-" + std::to_string(topics_++);
  partition_count_ = static_cast<int32_t>(1 + prng_.below(3));
  const bool persisted = prng_.chance(1, 2);
  invariants_.add_topic(topic_, {.persisted = persisted});
  NewTopic topic{.name = topic_, .partition_count = partition_count_, .settings = {}};
  topic.settings["ottla.durability"] = persisted ? "persisted" : "replicated";
  configure(topic.settings);
  client_.client().admin().create_topic(std::move(topic), Duration::from_s(10), [this](const TopicOutcome& outcome) {
    // An earlier attempt may have created the topic although its response had a retriable error: a controller whose log
    // fails does not know whether its records commit. The topic exists now, and that counts as an acknowledgement.
    const bool created_before = outcome.error == ErrorCode::topic_already_exists && outcome.attempts > 1;
    if (outcome.error == ErrorCode::none || created_before) {
      ++operations_;
      ++created_;
      existing_.insert(topic_);
      return produce();
    }
    // Unless the topic was refused, nobody knows whether it exists.
    state_ = State::idle;
    if (may_be_fenced_ && outcome.error == ErrorCode::invalid_replication_factor &&
        invariants_.exempt(Exemption::too_few_brokers))
      return;
    if ((is_retriable(outcome.error) || is_local(outcome.error)) &&
        invariants_.exempt(Exemption::admin_outcome_unknown))
      return;
    invariants_.report_violation("topic " + topic_ + " was refused: " + std::string(error_name(outcome.error)) + " " +
                                 outcome.message);
  });
  client_.wakeup();
}

// Writes to every partition right after the creation, with several batches in flight.
void TopicLifecycleClient::produce() {
  state_ = State::producing;
  producer_ = &client_.client().add_producer({.batch_size = 400});
  for (int32_t index = 0; index < partition_count_; ++index) {
    for (int i = 0; i < 6; ++i) {
      const TopicPartition partition{topic_, PartitionIndex(index)};
      RecordToAppend record;
      const RecordNumber number = invariants_.write(number_, partition, record);
      const ErrorCode error = producer_->append(partition, record, number);
      OTTLA_ASSERT(error == ErrorCode::none);
    }
  }
  client_.wakeup();
}

void TopicLifecycleClient::poll() {
  if (producer_ == nullptr) return;
  producer_->take_deliveries(deliveries_);
  for (const Delivery& delivery : deliveries_) invariants_.delivered(delivery);
  if (state_ == State::producing && producer_->idle()) {
    ++operations_;
    if (prng_.chance(1, 3)) {
      state_ = State::idle;  // the topic stays, and is checked in the end
    } else {
      remove();
    }
  }
}

void TopicLifecycleClient::remove() {
  state_ = State::deleting;
  existing_.erase(topic_);
  client_.client().metadata().remove_topic(topic_);
  client_.client().admin().delete_topic(topic_, Duration::from_s(10), [this](const TopicOutcome& outcome) {
    state_ = State::idle;
    invariants_.topic_deleted(topic_);
    if (outcome.error != ErrorCode::none && invariants_.exempt(Exemption::admin_outcome_unknown)) return;
    ++operations_;
    deleted_.insert(topic_);
  });
  client_.wakeup();
}

DeleteRecordsClient::DeleteRecordsClient(World& world, Invariants& invariants, std::vector<TopicPartition> partitions)
    : invariants_(invariants),
      partitions_(std::move(partitions)),
      prng_(world.prng().fork()),
      client_(world.add_client("delete")),
      task_(world, prng_.fork(), Duration::from_ms(5), Duration::from_ms(200), [this] { act(); }) {}

void DeleteRecordsClient::act() {
  if (in_flight_) return;
  const TopicPartition& partition = prng_.pick(std::span(partitions_));
  const Offset end = invariants_.observed_end_offset(partition);
  if (end == Offset(0)) return;
  const Offset target(prng_.between(0, end.value()));
  invariants_.delete_requested(partition, target);
  in_flight_ = true;
  losses_ = invariants_.loss_count(partition);
  client_.client().admin().delete_records(
      partition, target, Duration::from_s(10),
      [this, partition, target](const OffsetOutcome& outcome) { on_response(partition, target, outcome); });
  client_.wakeup();
}

void DeleteRecordsClient::on_response(const TopicPartition& partition, Offset target, const OffsetOutcome& outcome) {
  in_flight_ = false;
  if (outcome.error == ErrorCode::none) {
    ++deletions_;
    if (outcome.offset < target)
      invariants_.report_violation(partition.text() + ": fewer records were deleted than requested");
    invariants_.log_start_reported(partition, outcome.offset);
    return;
  }
  // A power cut may have taken the last records since, and other records may have come before this response.
  if (outcome.error == ErrorCode::offset_out_of_range && invariants_.loss_count(partition) != losses_ &&
      invariants_.exempt(Exemption::refused_after_lost_tail))
    return;
  if (is_retriable(outcome.error) || is_local(outcome.error)) return;
  invariants_.report_violation(partition.text() + ": deleting up to " + std::to_string(target.value()) +
                               " was refused, " + std::string(error_name(outcome.error)));
}

PartitionContents read_all(World& world, SimClient& client, Invariants& invariants, const TopicPartition& partition,
                           Duration at_most, bool read_committed) {
  Invariants::Content content;
  PartitionContents whole = fetch_all(world, client, partition, at_most, read_committed,
                                      [&](const CompletedFetch& fetched) { invariants.read(fetched, content); });
  whole.content = std::move(content);
  return whole;
}

PartitionContents fetch_all(World& world, SimClient& client, const TopicPartition& partition, Duration at_most,
                            bool read_committed, const std::function<void(const CompletedFetch&)>& read) {
  PartitionContents whole;
  // A timeout counts from the client's last tick, and this client may have been idle for longer.
  client.client().update_time(world.clock().now());
  ClientAdmin& admin = client.client().admin();
  std::optional<OffsetOutcome> first;
  std::optional<OffsetOutcome> last;
  admin.list_offset(partition, kOffsetEarliest, at_most, [&](const OffsetOutcome& outcome) { first = outcome; });
  admin.list_offset(partition, kOffsetLatest, at_most, [&](const OffsetOutcome& outcome) { last = outcome; });
  client.wakeup();
  world.run_until([&] { return first && last; }, at_most + Duration::from_s(30));
  OTTLA_ASSERT(first && last);  // the client completes every call before its deadline
  for (const auto& outcome : {*first, *last}) {
    if (outcome.error == ErrorCode::none) continue;
    whole.error = "its offsets cannot be looked up: " + std::string(error_name(outcome.error));
    return whole;
  }
  whole.start = first->offset;
  whole.end = last->offset;
  Fetcher& fetcher = client.client().add_fetcher({.read_committed = read_committed, .reset = std::nullopt});
  bool done = whole.start == whole.end;
  client.on_turn = [&] {
    CompletedFetch fetched;
    while (fetcher.take(fetched)) {
      if (fetched.error != ErrorCode::none) whole.error = error_name(fetched.error);
      read(fetched);
    }
    done |= fetcher.position(partition) >= whole.end;
  };
  fetcher.assign(partition, whole.start);
  client.wakeup();
  world.run_until([&] { return done || !whole.error.empty(); }, at_most);
  if (!done && whole.error.empty())
    whole.error = "no records come from offset " + std::to_string(fetcher.position(partition)->value()) + " on";
  client.on_turn = nullptr;
  fetcher.remove(partition);
  return whole;
}

}  // namespace ottla::sim
