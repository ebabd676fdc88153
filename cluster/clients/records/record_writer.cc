#include "cluster/clients/records/record_writer.h"

#include <algorithm>
#include <utility>

#include "core/foundation/os/posix_clock.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/32_describe_configs.h"

namespace ottla {
namespace {

constexpr Duration kCreationWait = Duration::from_s(10);
constexpr int8_t kBrokerResource = 4;
// One refresh is not enough to find a new partition: it may be in flight already, or come from a broker that lags.
constexpr int kPartitionLookupRefreshes = 5;

ClientError queue_full_error(std::string_view why) { return {ErrorCode::queue_full, std::string(why)}; }

std::string with_cause(std::string text, const std::string& cause) {
  return cause.empty() ? std::move(text) : text + ". " + cause;
}

ClientError record_size_error(size_t size, const ProducerOptions& options) {
  const std::string limit =
      size > Producer::kRunSizeMax
          ? "this client sends at most " + std::to_string(Producer::kRunSizeMax) + ", regardless of max.request.size"
          : "max.request.size allows " + std::to_string(options.request_size_max);
  return {ErrorCode::message_too_large, "the record takes " + std::to_string(size) + " bytes, and " + limit};
}

ProducerOptions options_of(const ClientSettings& settings, std::string transactional_id) {
  ProducerOptions options = settings.producer();
  if (!transactional_id.empty()) {
    options.transactions = {.id = std::move(transactional_id), .timeout = settings.transaction_timeout()};
    if (settings.is_set("retry.backoff.ms") || options.retry_backoff < options.transactions->retry_backoff)
      options.transactions->retry_backoff = options.retry_backoff;
  }
  return options;
}

}  // namespace

RecordWriter::RecordWriter(std::shared_ptr<SharedClient> client, const ClientSettings& settings,
                           std::shared_ptr<EventQueue> queue, std::string transactional_id)
    : client_(std::move(client)),
      queue_(std::move(queue)),
      options_(options_of(settings, std::move(transactional_id))),
      block_max_(settings.block_max()),
      prng_(static_cast<uint64_t>(monotonic_now().ns())) {
  const SharedClient::Locked locked = client_->lock();
  producer_ = &locked->add_producer(options_);
  network_ = &locked->network();
  metadata_ = &locked->metadata();
  admin_ = &locked->admin();
  locked.add_observer(*this);
}

RecordWriter::~RecordWriter() {
  const SharedClient::Locked locked = client_->lock();
  locked.remove_observer(*this);
  *is_alive_ = false;
  producer_->abort_batches(ErrorCode::closed);
  producer_->cancel_end_transaction(ErrorCode::closed);
  if (init_tag_) queue_->add(*std::exchange(init_tag_, std::nullopt), ErrorCode::closed, {});
  for (const auto& [queue, tag] : std::exchange(waiters_, {})) queue->add(tag, ErrorCode::closed, {});
  on_turn();
  locked->remove(*producer_);
}

void RecordWriter::on_turn() {
  producer_->take_deliveries(deliveries_);
  queue_->add(deliveries_);
  if (options_.transactions && !failed_) {
    const auto failed = std::ranges::find_if(deliveries_, [](const Delivery& delivery) {
      return delivery.error != ErrorCode::none && delivery.error != ErrorCode::transaction_abortable;
    });
    if (failed != deliveries_.end()) failed_ = *failed;
  }
  for (const auto& [waiter, error, may_have_committed] : std::exchange(ended_, {})) {
    std::string text = transaction_error_text(error);
    if (may_have_committed) text = with_cause("the transaction may or may not have been committed", text);
    waiter.first->add(waiter.second, error, std::move(text), may_have_committed);
  }
  if (init_tag_ && (producer_->is_ready() || producer_->fatal_error() != ErrorCode::none)) {
    queue_->add(*std::exchange(init_tag_, std::nullopt), producer_->fatal_error(),
                transaction_error_text(producer_->fatal_error()));
  }
  if (std::exchange(seen_failure_count_, metadata_->failure_count()) != metadata_->failure_count())
    create_deleted_topics();
  if (!waiters_.empty() && !blocked_topic_.empty()) metadata_->need_topic(blocked_topic_);
  if (!waiters_.empty() && can_retry_send()) {
    for (const auto& [queue, tag] : std::exchange(waiters_, {})) queue->add(tag, ErrorCode::none, {});
  }
}

// --- Transactions

std::string RecordWriter::transaction_error_text(ErrorCode error) const {
  if (error == ErrorCode::none) return {};
  if (failed_ && failed_->error == error) return *failed_->reason;
  if (failed_ && error == ErrorCode::transaction_abortable) {
    return "an earlier record of this transaction has failed, so abort the transaction: " +
           std::string(error_name(failed_->error)) + ": " + *failed_->reason;
  }
  const std::string_view id = options_.transactions ? options_.transactions->id : std::string_view();
  const bool is_about_group = error == ErrorCode::group_authorization_failed;
  return explain_denial(*network_, error, std::string(error_info(error).description),
                        {.operation = is_about_group ? "read" : "", .transactional_id = id});
}

Result<void, ClientError> RecordWriter::notify_initialized(uint64_t tag) {
  if (queue_->reserve() == 0) return Failure(queue_full_error(EventQueue::kFullText));
  const SharedClient::Locked client = client_->lock();
  init_tag_ = tag;
  client.wake();
  return {};
}

Result<void, ClientError> RecordWriter::begin_transaction() {
  const SharedClient::Locked client = client_->lock();
  const ErrorCode error = producer_->begin_transaction();
  if (error == ErrorCode::none) {
    failed_.reset();
    return {};
  }
  return Failure(ClientError{error, error == ErrorCode::invalid_state
                                        ? "the last transaction is still open; commit or abort it first"
                                        : transaction_error_text(error)});
}

std::optional<ClientError> RecordWriter::record_failure() {
  const SharedClient::Locked client = client_->lock();
  on_turn();
  if (!failed_ || is_retriable(failed_->error)) return std::nullopt;
  return ClientError{failed_->error, std::string("an earlier record of this transaction ") +
                                         (failed_->may_be_stored ? "has failed" : "was not stored") +
                                         ", so abort the transaction: " + *failed_->reason};
}

Result<void, ClientError> RecordWriter::add_offsets(GroupReader& reader) {
  OTTLA_TRY(GroupReader::TransactionOffsets unacked, reader.offsets_for_transaction());
  const SharedClient::Locked client = client_->lock();
  for (const auto& [partition, next] : unacked.offsets) OTTLA_TRY_DONE(stage_offset(reader.group(), partition, next));
  if (!unacked.offsets.empty()) offsets_.group_metadata = std::move(unacked.group_metadata);
  return {};
}

Result<void, ClientError> RecordWriter::add_offset(const std::string& group, const TopicPartition& partition,
                                                   Offset next) {
  const SharedClient::Locked client = client_->lock();
  if (!producer_->is_in_transaction())
    return Failure(ClientError{ErrorCode::invalid_state, "offsets can be sent only in a transaction; begin one first"});
  return stage_offset(group, partition, {next});
}

Result<void, ClientError> RecordWriter::stage_offset(const std::string& group, const TopicPartition& partition,
                                                     OffsetAndEpoch next) {
  if (!offsets_.offsets.empty() && offsets_.group != group) {
    return Failure(ClientError{ErrorCode::invalid_state, "this transaction already has offsets of group " +
                                                             offsets_.group +
                                                             "; a transaction can include only one group"});
  }
  offsets_.group = group;
  offsets_.offsets[partition] = next;
  return {};
}

Result<void, ClientError> RecordWriter::end_transaction(bool commit, uint64_t tag) {
  if (queue_->reserve() == 0) return Failure(queue_full_error(EventQueue::kFullText));
  end_transaction(commit, Waiter(queue_, tag));
  return {};
}

void RecordWriter::end_transaction(bool commit, Waiter waiter) {
  const SharedClient::Locked client = client_->lock();
  producer_->end_transaction(commit, std::exchange(offsets_, {}), monotonic_now() + block_max_,
                             [this, commit, waiter = std::move(waiter)](ErrorCode error) {
                               // A producer that is being closed still sends the requests of a commit that has begun.
                               const bool is_in_doubt =
                                   error == ErrorCode::closed ||
                                   (error != ErrorCode::invalid_state && producer_->may_have_committed());
                               ended_.push_back({waiter, error, commit && is_in_doubt});
                             });
  client.wake();
}

// --- Records

Instant RecordWriter::LazyDeadline::deadline() {
  if (!deadline_) deadline_ = monotonic_now() + wait_;
  return *deadline_;
}

Result<void, ClientError> RecordWriter::send(std::string_view topic, std::optional<PartitionIndex> partition,
                                             std::span<const RecordToAppend> records, uint64_t first_tag, Duration wait,
                                             size_t& taken, std::span<const int32_t> partitions) {
  taken = 0;
  const size_t granted = queue_->reserve(records.size());
  LazyDeadline deadline(wait);
  Result<void, ClientError> sent;
  SharedClient::Locked client = client_->lock();
  auto at = topics_.find(topic);
  if (at == topics_.end()) {
    TopicState topic_state{.partitioner = Partitioner(options_.partitioning, options_.batch_size)};
    at = topics_.emplace(topic, std::move(topic_state)).first;
  }
  const ClientTopic* known = nullptr;  // must be looked up after the lock was released
  while (taken < granted) {
    const std::span<const int32_t> own = partitions.empty() ? partitions : partitions.subspan(taken);
    const auto wanted = own.empty() || own.front() < 0 ? partition : std::optional(PartitionIndex(own.front()));
    Producer::Run run = first_run(records.subspan(taken, granted - taken), wanted.has_value(), own);
    run.has_more = records.size() > 1;
    sent = send(client, *at, known, wanted, run, first_tag + taken, deadline);
    if (!sent.ok()) break;
    taken += run.records.size();
  }
  queue_->release(granted - taken);
  if (!sent.ok() && sent.error().code == ErrorCode::queue_full) blocked_topic_ = topic;
  if (flushing_count_ > 0) producer_->flush();
  if (producer_->wants_tick()) client.wake();
  if (taken == granted && granted < records.size()) return Failure(queue_full_error(EventQueue::kFullText));
  return sent;
}

// Small records without a key go to one partition together. A run is a small part of a batch, so that batches still get
// full.
Producer::Run RecordWriter::first_run(std::span<const RecordToAppend> records, bool has_partition,
                                      std::span<const int32_t> partitions) const {
  const auto is_unkeyed = [&](const RecordToAppend& record) {
    return has_partition || options_.partitioning == Partitioning::ignore_keys ||
           (options_.partitioning != Partitioning::round_robin && !record.key);
  };
  const size_t run_size_max =
      is_unkeyed(records.front()) ? std::min(options_.batch_size, options_.request_size_max) / 4 : 0;
  size_t size = BatchBuilder::record_size_max(records.front());
  size_t count = 1;
  for (; size < run_size_max && count < records.size() && is_unkeyed(records[count]); ++count) {
    if (!partitions.empty() && partitions[count] != partitions.front()) break;
    const size_t next = BatchBuilder::record_size_max(records[count]);
    if (size + next > run_size_max) break;
    size += next;
  }
  return {records.first(count), size};
}

Result<void, ClientError> RecordWriter::send(SharedClient::Locked& client, TopicStates::value_type& topic_state,
                                             const ClientTopic*& known, std::optional<PartitionIndex> partition,
                                             const Producer::Run& run, uint64_t tag, LazyDeadline& deadline) {
  const size_t size = run.size_max;
  if (size > std::min(options_.request_size_max, Producer::kRunSizeMax))
    return Failure(record_size_error(size, options_));
  while (true) {
    if (known == nullptr) {
      OTTLA_TRY(known, find_partitions(client, topic_state, deadline));
    }
    if (partition && partition->value() >= std::ssize(known->partitions) &&
        look_for_partition(client, topic_state.second.lookup, known->partitions.size())) {
      known = nullptr;
      if (client.await_activity(deadline.deadline())) continue;
      return Failure(
          queue_full_error("there is no metadata yet for " + TopicPartition{topic_state.first, *partition}.text()));
    }
    OTTLA_TRY(const TopicPartition* const chosen, choose(topic_state, *known, partition, run.records.front(), size));
    const ErrorCode error = producer_->append(*chosen, run, tag);
    if (error == ErrorCode::none) return {};
    if (error != ErrorCode::queue_full) {
      return Failure(
          ClientError{error, error == ErrorCode::invalid_state
                                 ? "a transactional producer accepts records only in a transaction; begin one first"
                                 : transaction_error_text(error)});
    }
    known = nullptr;
    if (producer_->wants_tick()) client.wake();
    if (!client.await_activity(deadline.deadline())) {
      return Failure(queue_full_error(
          with_cause("buffer.memory is full of records that are not acknowledged yet", producer_->last_error_text())));
    }
  }
}

void RecordWriter::notify_writable(Waiter waiter) {
  const SharedClient::Locked client = client_->lock();
  waiters_.push_back(std::move(waiter));
  on_turn();
}

// Mirrors the conditions on which send() and find_partitions() block.
bool RecordWriter::can_retry_send() const {
  if (blocked_topic_.empty()) return true;
  const ClientTopic* known = metadata_->find(blocked_topic_);
  if (known == nullptr) return false;
  const auto topic_state = topics_.find(blocked_topic_);
  if (topic_state != topics_.end() && metadata_->refresh_count() < topic_state->second.lookup.awaited_refresh)
    return false;
  if (!known->partitions.empty()) return producer_->has_buffer_space();
  if (known->error != ErrorCode::unknown_topic_or_partition || topic_state == topics_.end())
    return !is_retriable(known->error);
  return topic_state->second.creation == AutoCreation::none ||
         (topic_state->second.creation == AutoCreation::responded &&
          monotonic_now() >= topic_state->second.creation_deadline);
}

void RecordWriter::flush() {
  const SharedClient::Locked client = client_->lock();
  producer_->flush();
  client.wake();
}

bool RecordWriter::await_flush(Instant deadline) {
  SharedClient::Locked client = client_->lock();
  producer_->flush();
  client.wake();
  ++flushing_count_;
  while (!producer_->idle() && monotonic_now() < deadline) (void)client.await_activity(deadline);
  --flushing_count_;
  on_turn();
  return producer_->idle();
}

std::string RecordWriter::with_last_error(std::string text) { return with_cause(std::move(text), last_error_text({})); }

std::string RecordWriter::last_error_text(std::string_view topic) {
  const SharedClient::Locked client = client_->lock();
  return producer_->last_error_text(topic);
}

Result<const TopicPartition*, ClientError> RecordWriter::choose(TopicStates::value_type& topic,
                                                                const ClientTopic& known,
                                                                std::optional<PartitionIndex> wanted,
                                                                const RecordToAppend& record, size_t record_size) {
  TopicState& topic_state = topic.second;
  const size_t partition_count = known.partitions.size();
  if (wanted.has_value() && (wanted->value() < 0 || static_cast<size_t>(wanted->value()) >= partition_count)) {
    return Failure(ClientError{ErrorCode::unknown_topic_or_partition,
                               "topic " + topic.first + " has no partition " + std::to_string(wanted->value()) +
                                   "; it has " + std::to_string(partition_count) + ", numbered from 0"});
  }
  const PartitionIndex chosen =
      wanted ? *wanted : topic_state.partitioner.choose(known.partitions, record.key, record_size, prng_);
  for (size_t next = topic_state.partitions.size(); next <= static_cast<size_t>(chosen.value()); ++next) {
    topic_state.partitions.push_back({topic.first, PartitionIndex(static_cast<int32_t>(next))});
  }
  return &topic_state.partitions[static_cast<size_t>(chosen.value())];
}

Result<const ClientTopic*, ClientError> RecordWriter::find_partitions(SharedClient::Locked& client,
                                                                      TopicStates::value_type& topic,
                                                                      LazyDeadline& deadline) {
  auto& [name, topic_state] = topic;
  while (true) {
    const ClientTopic* known = client->metadata().find(name);
    if (known != nullptr && !known->partitions.empty()) {
      topic_state.creation = AutoCreation::none;  // for the time after a deletion
      return known;
    }
    if (known != nullptr && known->error == ErrorCode::unknown_topic_or_partition) {
      if (topic_state.creation == AutoCreation::collides) {
        topic_state.creation = AutoCreation::none;
        client->metadata().forget_topic(name);
        return Failure(ClientError{ErrorCode::invalid_topic_exception,
                                   "the cluster refuses to create topic " + name +
                                       ": another topic's name differs from it only in '.' and '_', or only in case on "
                                       "a file system that ignores case"});
      }
      const bool is_forbidden = topic_state.creation == AutoCreation::forbidden;
      if (is_forbidden ||
          (topic_state.creation == AutoCreation::responded && monotonic_now() >= topic_state.creation_deadline)) {
        topic_state.creation = AutoCreation::none;
        client->metadata().forget_topic(name);
        const char* why = is_forbidden ? "this user may not create it" : "the cluster does not auto-create topics";
        std::string text = "there is no topic " + name + ", and " + why + "; create it first";
        if (is_forbidden) text = client.explain({ErrorCode::topic_authorization_failed, text}, {"create", name}).text;
        return Failure(ClientError{ErrorCode::unknown_topic_or_partition, text});
      }
      if (topic_state.creation == AutoCreation::none) create(name);
    }
    client->update_time(monotonic_now());  // a cached error may be stale by now
    if (const ErrorCode error = client->metadata().topic_error(name); error != ErrorCode::none) {
      return Failure(client.explain({error, "topic " + name + ": " + std::string(error_info(error).description)},
                                    {"write", name}));
    }
    client->metadata().need_topic(name);
    if (!client.await_turn(deadline.deadline())) {
      return Failure(queue_full_error("there is no metadata yet for topic " + name));
    }
  }
}

bool RecordWriter::look_for_partition(SharedClient::Locked& client, PartitionLookup& lookup, size_t partition_count) {
  ClientMetadata& metadata = client->metadata();
  if (lookup.partition_count != partition_count) lookup = {partition_count, kPartitionLookupRefreshes};
  if (metadata.refresh_count() < lookup.awaited_refresh) return true;
  if (lookup.refreshes_left == 0) {
    lookup = {};
    return false;
  }
  --lookup.refreshes_left;
  lookup.awaited_refresh = metadata.refresh_count() + 1;
  metadata.refresh();
  client.wake();
  return true;
}

// Sends a Metadata request that auto-creates the topic, if the cluster allows that.
void RecordWriter::create(const std::string& topic) {
  TopicState& topic_state = topics_.find(topic)->second;
  topic_state.creation = AutoCreation::requested;
  topic_state.creation_deadline = monotonic_now() + kCreationWait;
  admin_->call<wire::MetadataRequest, wire::MetadataResponse>(
      kCreationWait,
      [topic](wire::MetadataRequest& request, wire::Arena& arena, wire::Version) {
        const auto topics = arena.array<wire::MetadataRequest::Topic>(1);
        topics[0].name = arena.copy(topic);
        request.topics = topics;
        request.allow_auto_topic_creation = true;
      },
      [this, topic, is_alive = is_alive_](ErrorCode error, const wire::MetadataResponse& response) {
        if (!*is_alive) return;
        const auto found = topics_.find(topic);
        if (found == topics_.end()) return;
        const bool has_topic = error == ErrorCode::none && response.topics.size() == 1;
        const ErrorCode topic_error = has_topic ? error_from_wire(response.topics[0].error_code) : ErrorCode::none;
        found->second.creation = topic_error == ErrorCode::unknown_topic_or_partition   ? AutoCreation::responded
                                 : topic_error == ErrorCode::topic_authorization_failed ? AutoCreation::forbidden
                                 : topic_error == ErrorCode::invalid_topic_exception    ? AutoCreation::collides
                                                                                        : AutoCreation::none;
        metadata_->refresh();
      });
  const auto& brokers = metadata_->brokers();
  if (!brokers.empty()) request_auto_create_setting(brokers.begin()->first, topic);
}

// A send with stale metadata has buffered its record for a topic that is gone. Kafka's producers create it again, too.
void RecordWriter::create_deleted_topics() {
  if (options_.transactions) return;  // whoever has deleted the topic may have fenced this producer
  for (const auto& [name, topic_state] : topics_) {
    const ClientTopic* known = metadata_->find(name);
    if (known == nullptr || known->error != ErrorCode::unknown_topic_or_partition) continue;
    const auto has_records = [&](const TopicPartition& partition) { return producer_->has_batches(partition); };
    if (topic_state.creation == AutoCreation::none && std::ranges::any_of(topic_state.partitions, has_records))
      create(name);
  }
}

// Kafka returns UNKNOWN_TOPIC_OR_PARTITION both while it creates a topic and when it will not.
// auto.create.topics.enable distinguishes the two.
void RecordWriter::request_auto_create_setting(BrokerId broker, const std::string& topic) {
  using Request = wire::DescribeConfigsRequest;
  using Response = wire::DescribeConfigsResponse;
  admin_->call<Request, Response>(
      kCreationWait,
      [broker](Request& request, wire::Arena& arena, wire::Version) {
        const auto resources = arena.array<Request::Resource>(1);
        const auto keys = arena.array<wire::String>(1);
        keys[0] = "auto.create.topics.enable";
        resources[0].resource_type = kBrokerResource;
        resources[0].resource_name = arena.copy(std::to_string(broker.value()));
        resources[0].configuration_keys = keys;
        request.resources = resources;
      },
      [this, topic, is_alive = is_alive_](ErrorCode, const Response& response) {
        if (!*is_alive) return;
        const auto found = topics_.find(topic);
        if (found == topics_.end() || response.results.size() != 1) return;
        for (const Response::Config& config : response.results[0].configs) {
          if (config.value.or_empty().view() == "false") found->second.creation_deadline = Instant();
        }
      },
      wire::kVersionLast, broker);
}

}  // namespace ottla
