#include "core/metadata/delta.h"

#include <algorithm>

#include "core/foundation/model/handles/tiering.h"
#include "core/foundation/model/limits/metadata.h"
#include "core/foundation/model/settings.h"
#include "core/metadata/client_quotas.h"
#include "core/metadata/remote_logs.h"
#include "core/protocol/record/batch_view.h"
#include "core/protocol/record/record_iterator.h"
#include "core/protocol/wire/codec.h"
#include "core/protocol/wire/records/metadata_security.h"
#include "core/protocol/wire/records/metadata_tiering.h"

namespace ottla {
namespace {

Failure<MetadataError> metadata_error(std::string text) { return Failure(MetadataError{std::move(text)}); }
Failure<MetadataError> metadata_error(Offset offset, const std::string& text) {
  return metadata_error("metadata log, offset " + std::to_string(offset.value()) + ": " + text);
}

MetadataResult<> decode_body(const wire::RecordEnvelope& record, wire::Arena& arena, auto& into) {
  const auto read = wire::decode(record.body, record.version, arena, into);
  if (!read.ok()) return metadata_error(read.error().text());
  return {};
}

// A new partition looks for equal sets in so many places of the table, to share them. A cluster with few brokers has
// few different sets, so nearly all of its partitions share. With a hundred brokers hardly two are equal.
constexpr size_t kSetsProbesMax = 4;
constexpr size_t kRemovalsPerWork = 4;    // partitions of a deleted topic
constexpr size_t kTopicsPerWork = 2'048;  // a delta copies the list of the maps' chunks

size_t hash_of_sets(const ReplicaSets& sets) {
  constexpr uint64_t kMultiplier = 0x9e3779b97f4a7c15;
  uint64_t hash = 0;
  for (const BrokerId broker : sets.brokers) hash = (hash + static_cast<uint32_t>(broker.value())) * kMultiplier;
  for (const uint16_t end : sets.list_ends) hash = (hash + end) * kMultiplier;
  for (const Uuid& directory : sets.directories) hash = (hash + directory.bytes.back()) * kMultiplier;
  return static_cast<size_t>(hash >> 40);
}

void append_list(ReplicaSets& sets, ReplicaSets::List which, wire::Array<int32_t> brokers) {
  for (const int32_t id : brokers) sets.brokers.emplace_back(id);
  sets.list_ends[which] = static_cast<uint16_t>(sets.brokers.size());
}
void append_list(ReplicaSets& sets, ReplicaSets::List which, const wire::Nullable<wire::Array<int32_t>>& changed,
                 std::span<const BrokerId> unchanged) {
  if (changed) return append_list(sets, which, *changed);
  sets.brokers.insert(sets.brokers.end(), unchanged.begin(), unchanged.end());
  sets.list_ends[which] = static_cast<uint16_t>(sets.brokers.size());
}

bool is_within_limit(const ReplicaSets& sets) { return sets.brokers.size() <= limits::kReplicasMax; }

std::vector<Uuid> sorted(wire::Array<Uuid> ids) {
  std::vector<Uuid> result(ids.begin(), ids.end());
  std::sort(result.begin(), result.end());
  return result;
}

bool is_equal(const PartitionImage& a, const PartitionImage& b) {
  return a.leader == b.leader && a.leader_epoch == b.leader_epoch && a.partition_epoch == b.partition_epoch &&
         a.recovering == b.recovering && a.on_disk == b.on_disk && a.is_pinned == b.is_pinned &&
         a.has_own_factor == b.has_own_factor && a.last_unclean_epoch == b.last_unclean_epoch && a.sets.equals(b.sets);
}

std::vector<PartitionIndex> changed_partitions(const TopicImage* before, const TopicImage& after) {
  std::vector<PartitionIndex> changed;
  for (size_t index = 0; index < after.partitions.size(); ++index) {
    const bool existing = before != nullptr && index < before->partitions.size();
    if (existing && is_equal(before->partitions[index], after.partitions[index])) continue;
    changed.emplace_back(static_cast<int32_t>(index));
  }
  return changed;
}

}  // namespace

MetadataDelta::MetadataDelta(ImagePtr before)
    : before_(std::move(before)), next_(std::make_shared<MetadataImage>(*before_)) {
  if (before_->transaction_ != nullptr) {
    transaction_ = std::make_shared<std::vector<Bytes>>(*before_->transaction_);
  }
}

MetadataDelta::~MetadataDelta() = default;

MetadataResult<> MetadataDelta::apply(Offset offset, LeaderEpoch epoch, BytesView record) {
  OTTLA_ASSERT(after_ == nullptr);
  if (offset < next_->end_) return {};
  work_ += kRecordWork;
  auto open = wire::parse_record_envelope(wire::RecordFamily::metadata, record);
  if (!open.ok()) return metadata_error(offset, "unreadable record: " + open.error().text());
  MetadataResult<> applied = transaction_ != nullptr ? in_transaction(*open, record) : apply_record(*open, record);
  if (!applied.ok()) return metadata_error(offset, std::string(open->message->name()) + ": " + applied.error().text);
  advance_to(offset + 1, epoch);
  return {};
}

// Calls `take` with each record of the data batches that end after `from`.
template <class Take>
MetadataResult<> MetadataDelta::for_each_record(BytesView batches, DecompressionScratch& scratch, Offset from,
                                                Take&& take) {
  while (!batches.empty()) {
    const auto batch = BatchView::first_of(batches);
    if (!batch.ok())
      return metadata_error(from, "unreadable batch: " + std::string(batch_error_name(batch.error().kind)));
    if (!batch->attributes().control() && batch->next_offset() > from) {
      RecordIterator records(*batch, scratch);
      RecordView record;
      for (;;) {
        const auto more = records.next(record);
        if (!more.ok())
          return metadata_error(from, "unreadable batch: " + std::string(batch_error_name(more.error().kind)));
        if (!*more) break;
        if (!record.value()) return metadata_error(record.offset(), "a record without a value");
        OTTLA_TRY_DONE(take(*batch, record));
      }
    }
    batches = batches.from(batch->size());
  }
  return {};
}

MetadataResult<> MetadataDelta::apply_batches(BytesView batches, DecompressionScratch& scratch) {
  OTTLA_TRY_DONE(for_each_record(batches, scratch, end(), [&](const BatchView& batch, const RecordView& record) {
    return apply(record.offset(), batch.leader_epoch(), *record.value());
  }));
  while (!batches.empty()) {
    const auto batch = BatchView::first_of(batches);
    OTTLA_ASSERT(batch.ok());
    if (batch->next_offset() > end()) advance_to(batch->next_offset(), batch->leader_epoch());
    batches = batches.from(batch->size());
  }
  return {};
}

MetadataResult<> MetadataDelta::apply_snapshot(BytesView batches, DecompressionScratch& scratch) {
  return for_each_record(batches, scratch, Offset(0), [&](const BatchView& batch, const RecordView& record) {
    return apply(end(), batch.leader_epoch(), *record.value());
  });
}

void MetadataDelta::advance_to(Offset end, LeaderEpoch epoch) {
  next_->end_ = std::max(next_->end_, end);
  next_->epoch_ = std::max(next_->epoch_, epoch);
}

MetadataResult<> MetadataDelta::replay(const wire::BeginTransactionRecord&) {
  transaction_ = std::make_shared<std::vector<Bytes>>();
  return {};
}

// Collects the records of a transaction, which are applied at its end.
MetadataResult<> MetadataDelta::in_transaction(const wire::RecordEnvelope& record, BytesView bytes) {
  const wire::Message& message = *record.message;
  if (&message == &wire::message_of<wire::BeginTransactionRecord>())
    return metadata_error("a transaction within a transaction");
  const bool aborts = &message == &wire::message_of<wire::AbortTransactionRecord>();
  const bool ends = &message == &wire::message_of<wire::EndTransactionRecord>();
  if (!aborts && !ends) {
    if (transaction_->size() >= limits::kMetadataTransactionMax)
      return metadata_error("a transaction of too many records");
    transaction_->push_back(Bytes::copy_of(bytes));
    return {};
  }
  const std::shared_ptr<const std::vector<Bytes>> gathered = std::move(transaction_);
  if (aborts) return {};
  for (const Bytes& each : *gathered) {
    auto open = wire::parse_record_envelope(wire::RecordFamily::metadata, each);
    if (!open.ok()) return metadata_error("unreadable record: " + open.error().text());
    OTTLA_TRY_DONE(apply_record(*open, each));
  }
  return {};
}

// Decodes the record as the struct for its type and applies it.
MetadataResult<> MetadataDelta::apply_record(const wire::RecordEnvelope& record, BytesView bytes) {
  const wire::Message& message = *record.message;
  bool found = false;
  MetadataResult<> result;
  arena_.reset();
  const auto take = [&]<class Record>(Record) {
    if (found || &message != &wire::message_of<Record>()) return;
    found = true;
    Record into;
    result = decode_body(record, arena_, into);
    if (result.ok()) result = replay(into);
  };
  take(wire::PartitionRecord());
  take(wire::PartitionChangeRecord());
  take(wire::TopicRecord());
  take(wire::RemoveTopicRecord());
  take(wire::ConfigRecord());
  take(wire::BrokerRegistrationChangeRecord());
  take(wire::RegisterBrokerRecord());
  take(wire::UnregisterBrokerRecord());
  take(wire::FenceBrokerRecord());
  take(wire::UnfenceBrokerRecord());
  take(wire::FeatureLevelRecord());
  take(wire::ProducerIdsRecord());
  take(wire::RemoteLogRecord());
  take(wire::ClearElrRecord());
  take(wire::NoOpRecord());
  take(wire::ZkMigrationStateRecord());
  take(wire::BeginTransactionRecord());
  if (found) return result;
  return store_opaque(record, bytes);
}

MetadataResult<ImagePtr> MetadataDelta::finish() {
  OTTLA_ASSERT(after_ == nullptr);
  OTTLA_TRY_DONE(finish_topics());
  finish_configs();
  finish_brokers();
  if (remote_logs_.has_value()) next_->remote_logs_ = std::move(*remote_logs_).finish();
  features_changed_ = features_ != nullptr;
  if (features_changed_) next_->features_ = features_;
  next_->transaction_ = std::move(transaction_);
  after_ = std::move(next_);
  return after_;
}

// --- Topics and partitions

MetadataDelta::TopicDelta* MetadataDelta::mutable_topic(const TopicId& id) {
  if (const size_t* place = topic_indexes_.find(id)) {
    return topics_[*place].now == nullptr ? nullptr : &topics_[*place];
  }
  const TopicImage* const* found = before_->by_id_.find(id);
  if (found == nullptr) return nullptr;
  TopicPtr before = before_->topic((*found)->name);
  auto now = std::make_shared<TopicImage>(*before);
  topic_indexes_[id] = topics_.size();
  topics_.push_back({std::move(before), std::move(now), {}});
  return &topics_.back();
}

ClusterCounts& MetadataDelta::mutable_counts() {
  if (counts_ == nullptr) next_->counts_ = counts_ = std::make_shared<ClusterCounts>(before_->counts());
  return *counts_;
}

ReplicaSets& MetadataDelta::empty_sets() {
  sets_.brokers.clear();
  sets_.directories.clear();
  return sets_;
}

SharedReplicaSets MetadataDelta::intern(const ReplicaSets& sets) {
  constexpr size_t kSize = std::tuple_size_v<MetadataImage::SetsList>;
  const size_t hash = hash_of_sets(sets);
  size_t place = hash + static_cast<size_t>(next_->end_.value()) % kSetsProbesMax;  // if all are taken
  for (size_t probe = 0; probe < kSetsProbesMax && next_->recent_sets_ != nullptr; ++probe) {
    const SharedReplicaSets& recent = (*next_->recent_sets_)[(hash + probe) % kSize];
    if (recent.is_null()) {
      place = hash + probe;
    } else if (recent.equals(sets)) {
      return recent;
    }
  }
  if (recent_sets_ == nullptr) {
    recent_sets_ = next_->recent_sets_ == nullptr ? std::make_shared<MetadataImage::SetsList>()
                                                  : std::make_shared<MetadataImage::SetsList>(*next_->recent_sets_);
    next_->recent_sets_ = recent_sets_;
  }
  return (*recent_sets_)[place % kSize] = SharedReplicaSets(sets);
}

void MetadataDelta::put_partition(TopicDelta& topic, size_t index, PartitionImage partition) {
  ClusterCounts& counts = mutable_counts();
  PartitionImage& stored = topic.now->partitions.edit(index);
  const bool is_new = stored.sets.is_null();
  if (is_new || !std::ranges::equal(stored.replicas(), partition.replicas()) ||
      !std::ranges::equal(stored.directories(), partition.directories())) {
    if (!is_new) counts.add_assignment(stored, -1);
    counts.add_assignment(partition, 1);
  }
  if (!is_new) {
    counts.add_state(stored, -1);
    topic.now->counts.add(stored, -1);
  }
  counts.add_state(partition, 1);
  topic.now->counts.add(partition, 1);
  stored = std::move(partition);
  topic.partitions.emplace_back(static_cast<int32_t>(index));
}

MetadataResult<> MetadataDelta::replay(const wire::TopicRecord& record) {
  const TopicId& id = record.topic_id;
  if (id.is_zero()) return metadata_error("a topic without an id");
  if (const TopicDelta* existing = mutable_topic(id); existing != nullptr || topic_indexes_.contains(id)) {
    return metadata_error("topic id " + id.text() + " for the second time");
  }
  auto topic = std::make_shared<TopicImage>();
  topic->name = record.name.view();
  topic->id = id;
  topic->default_replication_factor = record.ottla_default_replication_factor;
  topic_indexes_[id] = topics_.size();
  topics_.push_back({nullptr, std::move(topic), {}});
  return {};
}

MetadataResult<> MetadataDelta::replay(const wire::RemoveTopicRecord& record) {
  TopicDelta* topic = mutable_topic(record.topic_id);
  if (topic == nullptr) return metadata_error("no topic " + record.topic_id.text());
  // Its settings are deleted, too, so that a later topic with the same name does not get them.
  mutable_configs({ConfigResource::Type::topic, topic->now->name}).clear();
  for (const PartitionImage& partition : topic->now->partitions) {
    if (partition.sets.is_null()) continue;
    mutable_counts().add_state(partition, -1);
    mutable_counts().add_assignment(partition, -1);
  }
  work_ += static_cast<int64_t>(topic->now->partitions.size() / kRemovalsPerWork);
  retire_remote_logs(*topic->now);
  topic->now = nullptr;
  topic->partitions.clear();
  return {};
}

MetadataResult<> MetadataDelta::replay(const wire::PartitionRecord& record) {
  TopicDelta* topic = mutable_topic(record.topic_id);
  if (topic == nullptr) return metadata_error("no topic " + record.topic_id.text());
  // New partitions may come in any order, so there may be gaps until finish().
  const size_t next = topic->now->partitions.size() + limits::kPartitionsPerRequestMax;
  if (record.partition_id < 0 || record.partition_id >= limits::kPartitionsMax ||
      static_cast<size_t>(record.partition_id) > next) {
    return metadata_error("no such partition as " + std::to_string(record.partition_id));
  }
  if (!record.directories.empty() && record.directories.size() != record.replicas.size()) {
    return metadata_error("not a directory for each replica");
  }
  ReplicaSets& sets = empty_sets();
  append_list(sets, ReplicaSets::replicas, record.replicas);
  append_list(sets, ReplicaSets::isr, record.isr);
  append_list(sets, ReplicaSets::adding, record.adding_replicas);
  append_list(sets, ReplicaSets::removing, record.removing_replicas);
  append_list(sets, ReplicaSets::elr, record.eligible_leader_replicas.or_empty());
  append_list(sets, ReplicaSets::last_known_elr, record.last_known_elr.or_empty());
  sets.directories.assign(record.directories.begin(), record.directories.end());
  if (!is_within_limit(sets)) return metadata_error("too many replicas");

  const auto index = static_cast<size_t>(record.partition_id);
  PartitionList& partitions = topic->now->partitions;
  while (partitions.size() <= index) partitions.push_back({});  // finish() refuses remaining gaps
  PartitionImage partition;
  partition.sets = intern(sets);
  partition.leader = BrokerId(record.leader);
  partition.leader_epoch = LeaderEpoch(record.leader_epoch);
  partition.partition_epoch = record.partition_epoch;
  partition.recovering = record.leader_recovery_state != 0;
  partition.on_disk = record.ottla_on_disk;
  partition.is_pinned = record.ottla_is_pinned;
  partition.has_own_factor = record.ottla_has_own_factor;
  partition.last_unclean_epoch = LeaderEpoch(record.ottla_last_unclean_epoch);
  put_partition(*topic, index, std::move(partition));
  return {};
}

MetadataResult<> MetadataDelta::replay(const wire::PartitionChangeRecord& record) {
  TopicDelta* topic = mutable_topic(record.topic_id);
  if (topic == nullptr) return metadata_error("no topic " + record.topic_id.text());
  const auto index = static_cast<size_t>(record.partition_id);
  if (record.partition_id < 0 || index >= topic->now->partitions.size() ||
      topic->now->partitions[index].sets.is_null()) {
    return metadata_error("topic " + topic->now->name + " has no partition " + std::to_string(record.partition_id));
  }
  PartitionImage partition = topic->now->partitions[index];
  ReplicaSets& sets = empty_sets();
  append_list(sets, ReplicaSets::replicas, record.replicas, partition.replicas());
  append_list(sets, ReplicaSets::isr, record.isr, partition.isr());
  append_list(sets, ReplicaSets::adding, record.adding_replicas, partition.adding());
  append_list(sets, ReplicaSets::removing, record.removing_replicas, partition.removing());
  append_list(sets, ReplicaSets::elr, record.eligible_leader_replicas, partition.elr());
  append_list(sets, ReplicaSets::last_known_elr, record.last_known_elr, partition.last_known_elr());
  if (record.directories) {
    sets.directories.assign(record.directories->begin(), record.directories->end());
  } else {
    sets.directories.assign(partition.directories().begin(), partition.directories().end());
  }
  if (!is_within_limit(sets)) return metadata_error("too many replicas");
  if (!sets.directories.empty() && sets.directories.size() != sets.list(ReplicaSets::replicas).size()) {
    return metadata_error("not a directory for each replica");
  }
  partition.sets = intern(sets);
  constexpr int32_t kLeaderUnchanged = -2;
  if (record.leader != kLeaderUnchanged) {
    partition.leader = BrokerId(record.leader);
    ++partition.leader_epoch;
    if (record.leader_recovery_state > 0) partition.last_unclean_epoch = partition.leader_epoch;
  }
  if (record.leader_recovery_state >= 0) partition.recovering = record.leader_recovery_state != 0;
  if (record.ottla_on_disk >= 0) partition.on_disk = record.ottla_on_disk != 0;
  if (record.ottla_is_pinned >= 0) partition.is_pinned = record.ottla_is_pinned != 0;
  if (record.ottla_has_own_factor >= 0) partition.has_own_factor = record.ottla_has_own_factor != 0;
  ++partition.partition_epoch;
  put_partition(*topic, index, std::move(partition));
  return {};
}

// Removes the eligible leader replicas of one topic or of all.
MetadataResult<> MetadataDelta::replay(const wire::ClearElrRecord& record) {
  std::vector<TopicId> named;
  const auto wanted = [&](const TopicImage& topic) {
    return record.topic_name.empty() || topic.name == record.topic_name.view();
  };
  before_->by_name_.for_each([&](const TopicPtr& topic) {
    if (wanted(*topic)) named.push_back(topic->id);
    return true;
  });
  for (const TopicDelta& topic : topics_) {
    if (topic.before == nullptr && topic.now != nullptr && wanted(*topic.now)) named.push_back(topic.now->id);
  }
  bool found = false;
  for (const TopicId& id : named) {
    const TopicDelta* existing = mutable_topic(id);
    if (existing == nullptr) continue;  // deleted meanwhile
    found = true;
    for (size_t index = 0; index < existing->now->partitions.size(); ++index) {
      const PartitionImage& partition = existing->now->partitions[index];
      if (partition.sets.is_null()) continue;
      if (partition.elr().empty() && partition.last_known_elr().empty()) continue;
      wire::PartitionChangeRecord change;
      change.topic_id = id;
      change.partition_id = static_cast<int32_t>(index);
      change.eligible_leader_replicas = wire::empty;
      change.last_known_elr = wire::empty;
      OTTLA_TRY_DONE(replay(change));
    }
  }
  if (!found && !record.topic_name.empty()) return metadata_error("no topic " + std::string(record.topic_name.view()));
  return {};
}

MetadataResult<> MetadataDelta::finish_topics() {
  if (topics_.empty()) return {};
  if (counts_ != nullptr) counts_->prune();
  work_ += static_cast<int64_t>(topics_.size() + before_->topic_count() / kTopicsPerWork);
  decltype(MetadataImage::by_name_)::Editor by_name(before_->by_name_);
  decltype(MetadataImage::by_id_)::Editor by_id(before_->by_id_);
  // Deleted topics first, because a new topic can have the name of a deleted one.
  for (const TopicDelta& topic : topics_) {
    if (topic.now != nullptr || topic.before == nullptr) continue;
    by_id.erase(topic.before->id);
    by_name.erase(topic.before->name);
    next_->partition_count_ -= topic.before->partitions.size();
  }
  for (TopicDelta& topic : topics_) {
    if (topic.now == nullptr) {
      if (topic.before != nullptr) topic_changes_.push_back({std::move(topic.before), nullptr, {}});
      continue;
    }
    PartitionList& partitions = topic.now->partitions;
    const size_t first_new = topic.before == nullptr ? 0 : topic.before->partitions.size();
    for (size_t index = first_new; index < partitions.size(); ++index) {
      if (partitions[index].sets.is_null()) {
        return metadata_error("topic " + topic.now->name + " lacks partition " + std::to_string(index));
      }
    }
    if (topic.before == nullptr && by_name.find(topic.now->name) != nullptr) {
      return metadata_error("two topics named " + topic.now->name);
    }
    partitions.shrink_to_fit();
    topic.now->version = next_->end_;
    next_->partition_count_ += partitions.size();
    if (topic.before != nullptr) next_->partition_count_ -= topic.before->partitions.size();
    std::sort(topic.partitions.begin(), topic.partitions.end());
    topic.partitions.erase(std::unique(topic.partitions.begin(), topic.partitions.end()), topic.partitions.end());
    const TopicPtr after = std::move(topic.now);
    by_name.put(after);
    by_id.put(after.get());
    topic_changes_.push_back({std::move(topic.before), after, std::move(topic.partitions)});
  }
  next_->by_name_ = std::move(by_name).finish();
  next_->by_id_ = std::move(by_id).finish();
  return {};
}

// --- Brokers, settings, features, producer ids and opaque records

MetadataResult<BrokerImage*> MetadataDelta::mutable_broker(int32_t id, int64_t epoch) {
  const BrokerId broker(id);
  auto own = broker_changes_.find(broker);
  if (own == broker_changes_.end()) {
    const BrokerImage* before = before_->find_broker(broker);
    if (before == nullptr) return metadata_error("no broker " + std::to_string(id));
    own = broker_changes_.try_emplace(broker, std::make_shared<BrokerImage>(*before)).first;
  }
  if (own->second == nullptr) return metadata_error("no broker " + std::to_string(id));
  if (own->second->epoch != epoch) return metadata_error("broker " + std::to_string(id) + " has a different epoch");
  return own->second.get();
}

MetadataResult<> MetadataDelta::replay(const wire::RegisterBrokerRecord& record) {
  auto broker = std::make_shared<BrokerImage>();
  broker->id = BrokerId(record.broker_id);
  broker->incarnation = record.incarnation_id;
  broker->epoch = record.broker_epoch;
  if (record.rack) broker->rack = std::string(record.rack->view());
  for (const auto& point : record.end_points) {
    broker->listeners.push_back(
        {std::string(point.name.view()), std::string(point.host.view()), point.port, point.security_protocol});
  }
  for (const auto& feature : record.features) {
    broker->features.push_back(
        {std::string(feature.name.view()), feature.min_supported_version, feature.max_supported_version});
  }
  broker->directories = sorted(record.log_dirs);
  broker->admitted = record.ottla_admitted;
  broker->machine = record.ottla_machine.view();
  broker->cordoned = sorted(record.cordoned_log_dirs.or_empty());
  broker->full = sorted(record.ottla_full_log_dirs);
  broker->stalled = sorted(record.ottla_stalled_log_dirs);
  broker->restored = sorted(record.ottla_restored_log_dirs);
  broker->fenced = record.fenced;
  broker->shutting_down = record.in_controlled_shutdown;
  broker_changes_[broker->id] = std::move(broker);
  return {};
}

MetadataResult<> MetadataDelta::replay(const wire::UnregisterBrokerRecord& record) {
  OTTLA_TRY([[maybe_unused]] BrokerImage * broker, mutable_broker(record.broker_id, record.broker_epoch));
  broker_changes_[BrokerId(record.broker_id)] = nullptr;
  mutable_positions().erase(BrokerId(record.broker_id));
  return {};
}

JournalPositions& MetadataDelta::mutable_positions() {
  if (positions_ == nullptr) next_->positions_ = positions_ = std::make_shared<JournalPositions>(*before_->positions_);
  return *positions_;
}

MetadataResult<> MetadataDelta::replay(const wire::NoOpRecord& record) {
  for (const auto& broker : record.ottla_journal_positions) {
    std::vector<DirectoryPosition>& positions = mutable_positions()[BrokerId(broker.broker_id)];
    positions.clear();
    for (const auto& each : broker.positions)
      positions.push_back({each.directory_id, {each.broker_epoch, static_cast<uint64_t>(each.frame)}});
  }
  return {};
}

MetadataResult<> MetadataDelta::replay(const wire::FenceBrokerRecord& record) {
  OTTLA_TRY(BrokerImage * broker, mutable_broker(record.id, record.epoch));
  broker->fenced = true;
  return {};
}

MetadataResult<> MetadataDelta::replay(const wire::UnfenceBrokerRecord& record) {
  OTTLA_TRY(BrokerImage * broker, mutable_broker(record.id, record.epoch));
  broker->fenced = false;
  return {};
}

MetadataResult<> MetadataDelta::replay(const wire::BrokerRegistrationChangeRecord& record) {
  OTTLA_TRY(BrokerImage * broker, mutable_broker(record.broker_id, record.broker_epoch));
  if (record.fenced != 0) broker->fenced = record.fenced > 0;
  if (record.in_controlled_shutdown != 0) broker->shutting_down = record.in_controlled_shutdown > 0;
  if (!record.log_dirs.empty()) broker->directories = sorted(record.log_dirs);
  if (record.cordoned_log_dirs) broker->cordoned = sorted(*record.cordoned_log_dirs);
  return {};
}

void MetadataDelta::finish_brokers() {
  if (broker_changes_.empty()) return;
  auto brokers = std::make_shared<BrokerMap>(*before_->brokers_);
  for (const auto& [id, broker] : broker_changes_) {
    changed_brokers_.push_back(id);
    if (broker == nullptr) {
      brokers->erase(id);
    } else {
      (*brokers)[id] = broker;
    }
  }
  next_->brokers_ = std::move(brokers);
}

ConfigMap& MetadataDelta::mutable_configs(const ConfigResource& resource) {
  const auto [at, made] = configs_.try_emplace(resource);
  if (made) {
    const ConfigMap* before = before_->configs(resource);
    at->second = std::make_shared<MetadataImage::ResourceConfigs>();
    at->second->resource = resource;
    if (before != nullptr) at->second->values = *before;
  }
  return at->second->values;
}

MetadataResult<> MetadataDelta::replay(const wire::ConfigRecord& record) {
  const ConfigResource resource{static_cast<ConfigResource::Type>(record.resource_type),
                                std::string(record.resource_name.view())};
  ConfigMap& values = mutable_configs(resource);
  if (record.value) {
    values.insert_or_assign(std::string(record.name.view()), std::string(record.value->view()));
  } else if (const auto at = values.find(record.name.view()); at != values.end()) {
    values.erase(at);
  }
  const bool ends_tiering = resource.type == ConfigResource::Type::topic &&
                            record.name.view() == settings::kRemoteStorageEnable.name &&
                            parse_boolean(record.value.or_empty()) != true;
  if (!ends_tiering) return {};
  const TopicImage* known = before_->find_topic(resource.name);
  if (const TopicImage* topic = known == nullptr ? nullptr : current_topic(known->id)) retire_remote_logs(*topic);
  for (const TopicDelta& topic : topics_) {
    if (topic.before == nullptr && topic.now != nullptr && topic.now->name == resource.name)
      retire_remote_logs(*topic.now);
  }
  return {};
}

void MetadataDelta::finish_configs() {
  if (!configs_.empty()) {
    decltype(MetadataImage::configs_)::Editor configs(before_->configs_);
    for (const auto& [resource, changed] : configs_) {
      const ConfigMap* before = before_->configs(resource);
      const bool is_equal = before == nullptr ? changed->values.empty() : *before == changed->values;
      if (is_equal) continue;
      changed_configs_.push_back(resource);
      if (changed->values.empty()) {
        configs.erase({resource.type, resource.name});
      } else {
        configs.put(changed);
      }
    }
    next_->configs_ = std::move(configs).finish();
  }
  if (!opaque_.empty()) {
    acls_changed_ =
        std::ranges::any_of(opaque_, [](const auto& entry) { return entry.first.starts_with(kAclKeyPrefix); });
    credentials_changed_ =
        std::ranges::any_of(opaque_, [](const auto& entry) { return entry.first.starts_with(kCredentialKeyPrefix); });
    decltype(MetadataImage::opaque_)::Editor opaque(before_->opaque_);
    for (const auto& [key, record] : opaque_) {
      if (key.starts_with(kClientQuotaKeyPrefix)) {
        client_quotas_changed_ = true;
        if (record != nullptr) ++next_->client_quota_count_;
        if (!before_->opaque_record(key).empty()) --next_->client_quota_count_;
      }
      if (record == nullptr) {
        opaque.erase(key);
      } else {
        opaque.put(record);
      }
    }
    next_->opaque_ = std::move(opaque).finish();
  }
}

MetadataResult<> MetadataDelta::replay(const wire::FeatureLevelRecord& record) {
  if (features_ == nullptr) features_ = std::make_shared<FeatureMap>(*before_->features_);
  if (record.feature_level == 0) {
    if (const auto at = features_->find(record.name.view()); at != features_->end()) features_->erase(at);
  } else {
    features_->insert_or_assign(std::string(record.name.view()), record.feature_level);
  }
  return {};
}

MetadataResult<> MetadataDelta::replay(const wire::ProducerIdsRecord& record) {
  const ProducerId next(record.next_producer_id);
  if (next <= next_->next_producer_id_) return metadata_error("producer ids that were already allocated");
  next_->next_producer_id_ = next;
  return {};
}

// Stores an opaque record under its key. A later record with the same key replaces it.
MetadataResult<> MetadataDelta::store_opaque(const wire::RecordEnvelope& record, BytesView bytes) {
  const wire::Message& message = *record.message;
  bool found = false;
  MetadataResult<> result;
  std::string key;
  bool removes = false;
  const auto take = [&]<class Record>(Record into, auto key_of) {
    if (found || &message != &wire::message_of<Record>()) return;
    found = true;
    result = decode_body(record, arena_, into);
    if (result.ok()) key_of(into);
  };
  // One type of record stores an entry, and another one removes it.
  const auto take_pair = [&](auto stored, auto removal, auto key_of) {
    take(stored, [&](const auto& entry) { key = key_of(entry); });
    take(removal, [&](const auto& entry) {
      key = key_of(entry);
      removes = true;
    });
  };
  take_pair(wire::AccessControlEntryRecord(), wire::RemoveAccessControlEntryRecord(),
            [](const auto& entry) { return std::string(kAclKeyPrefix) + entry.id.text(); });
  take_pair(wire::UserScramCredentialRecord(), wire::RemoveUserScramCredentialRecord(),
            [](const auto& entry) { return credential_key(entry.mechanism, entry.name.view()); });
  take_pair(wire::DelegationTokenRecord(), wire::RemoveDelegationTokenRecord(),
            [](const auto& entry) { return "token " + std::string(entry.token_id.view()); });
  take_pair(wire::RegisterControllerRecord(), wire::UnregisterControllerRecord(),
            [](const auto& entry) { return "controller " + std::to_string(entry.controller_id); });
  take(wire::ClientQuotaRecord(), [&](const auto& entry) {
    const auto entity = read_quota_entity(entry.entity);
    if (entity.ok() && (entry.remove || entry.value > 0)) {
      key = entity->record_key(entry.key);
    } else {
      result = metadata_error("a client quota with an invalid entity or value");
    }
    removes = entry.remove;
  });
  if (!found) return metadata_error("a record that does not belong in an Ottla metadata log");
  if (!result.ok()) return result;
  if (removes) {
    opaque_[key] = nullptr;
  } else {
    opaque_[key] =
        std::make_shared<const MetadataImage::OpaqueRecord>(MetadataImage::OpaqueRecord{key, Bytes::copy_of(bytes)});
  }
  return {};
}

// --- Remote logs

MetadataDelta::RemoteLogsEditor& MetadataDelta::mutable_remote_logs() {
  if (!remote_logs_.has_value()) remote_logs_.emplace(before_->remote_logs_);
  return *remote_logs_;
}

const TopicImage* MetadataDelta::current_topic(const TopicId& id) const {
  const size_t* place = topic_indexes_.find(id);
  return place != nullptr ? topics_[*place].now.get() : before_->find_topic(id);
}

MetadataResult<> MetadataDelta::replay(const wire::RemoteLogRecord& record) {
  std::optional<RemoteLog> read = read_remote_log(record);
  if (!read.has_value() || (record.is_removed && !read->is_tombstone())) return metadata_error("an invalid remote log");
  const TopicImage* topic = current_topic(read->topic);
  if (!read->is_tombstone() && (topic == nullptr || topic->find(read->index) == nullptr))
    return metadata_error("no partition " + std::to_string(record.partition_id) + " of topic " + read->topic.text());
  const auto log = std::make_shared<const RemoteLog>(std::move(*read));
  if (record.is_removed) {
    mutable_remote_logs().erase(MetadataImage::ByRemoteLog::key(log));
  } else {
    mutable_remote_logs().put(log);
  }
  changed_remote_logs_.push_back(log);
  return {};
}

// No record is written for this, so that even a topic with very many partitions is deleted in one step. A folder that
// belongs to another cluster gets no tombstone, because nobody here may empty it.
void MetadataDelta::retire_remote_logs(const TopicImage& topic) {
  if (!remote_logs_.has_value() && before_->remote_logs_.empty()) return;
  RemoteLogsEditor& logs = mutable_remote_logs();
  for (size_t index = 0; index < topic.partitions.size(); ++index) {
    const MetadataImage::ByRemoteLog::Key key{false, topic.id, PartitionIndex(static_cast<int32_t>(index)), {}};
    const RemoteLogPtr* found = logs.find(key);
    if (found == nullptr) continue;
    const RemoteLogPtr log = *found;
    logs.erase(key);
    changed_remote_logs_.push_back(log);
    ++work_;
    if (log->is_read_only()) continue;
    auto tombstone = std::make_shared<RemoteLog>(*log);
    tombstone->state = RemoteLogState::deleted;
    logs.put(tombstone);
    changed_remote_logs_.push_back(std::move(tombstone));
  }
}

// --- The delta between two images

std::unique_ptr<MetadataDelta> MetadataDelta::between(const ImagePtr& before, const ImagePtr& after) {
  auto delta = std::make_unique<MetadataDelta>(before);
  delta->next_ = nullptr;
  delta->after_ = after;
  delta->shares_parts_ = false;
  delta->find_changes();
  return delta;
}

void MetadataDelta::find_changes() {
  before_->by_name_.for_each([&](const TopicPtr& topic) {
    if (after_->find_topic(topic->id) == nullptr) topic_changes_.push_back({topic, nullptr, {}});
    return true;
  });
  after_->by_name_.for_each([&](const TopicPtr& topic) {
    const TopicImage* old = before_->find_topic(topic->id);
    if (old == topic.get()) return true;
    std::vector<PartitionIndex> partitions = changed_partitions(old, *topic);
    if (old != nullptr && partitions.empty()) return true;
    topic_changes_.push_back({old == nullptr ? nullptr : before_->topic(old->name), topic, std::move(partitions)});
    return true;
  });
  std::map<BrokerId, bool> numbers;
  for (const auto& [id, broker] : before_->brokers()) numbers[id] = true;
  for (const auto& [id, broker] : after_->brokers()) numbers[id] = true;
  for (const auto& [id, present] : numbers) {
    const BrokerImage* old = before_->find_broker(id);
    const BrokerImage* now = after_->find_broker(id);
    if (old == nullptr || now == nullptr || *old != *now) changed_brokers_.push_back(id);
  }
  std::map<ConfigResource, bool> resources;
  before_->for_each_configs([&](const ConfigResource& resource, const ConfigMap&) { resources[resource] = true; });
  after_->for_each_configs([&](const ConfigResource& resource, const ConfigMap&) { resources[resource] = true; });
  for (const auto& [resource, present] : resources) {
    const ConfigMap* old = before_->configs(resource);
    const ConfigMap* now = after_->configs(resource);
    if (old == nullptr || now == nullptr || *old != *now) changed_configs_.push_back(resource);
  }
  for (const auto& [one, other] : {std::pair(before_.get(), after_.get()), std::pair(after_.get(), before_.get())}) {
    one->for_each_remote_log([&](const RemoteLogPtr& log) {
      const RemoteLogPtr* same = other->remote_logs_.find(MetadataImage::ByRemoteLog::key(log));
      if (same == nullptr || **same != *log) changed_remote_logs_.push_back(log);
      return true;
    });
  }
  acls_changed_ = credentials_changed_ = client_quotas_changed_ = true;  // not compared: a snapshot is rarely read
  features_changed_ = before_->features() != after_->features();
}

bool MetadataDelta::creates_partitions() const {
  return std::ranges::any_of(topics(), [](const TopicChange& change) {
    return change.before == nullptr || change.topic().partitions.size() > change.before->partitions.size();
  });
}

}  // namespace ottla
