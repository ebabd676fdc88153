// Applies records of the metadata log to an image. A delta takes records one after another and makes the next image,
// which shares everything unchanged with the image before. Then it reports what changed.
//
//   MetadataDelta delta(image);
//   OTTLA_TRY_DONE(delta.apply_batches(batches, scratch));   // or record by record
//   OTTLA_TRY(image, delta.finish());
//   for (const TopicChange& change : delta.topics()) ...
//
// A record that cannot be right is an error, for instance when its type or its topic is unknown. The node no longer
// knows the state of the cluster then and must stop. After an error the delta cannot be used.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/hash_map.h"
#include "core/foundation/base/result.h"
#include "core/metadata/image.h"
#include "core/protocol/record/decompression_scratch.h"
#include "core/protocol/wire/arena.h"
#include "core/protocol/wire/internal_records.h"
#include "core/protocol/wire/records/metadata_log.h"
#include "core/protocol/wire/records/metadata_nodes.h"
#include "core/protocol/wire/records/metadata_settings.h"
#include "core/protocol/wire/records/metadata_topics.h"

namespace ottla {

namespace wire {
struct RemoteLogRecord;
}

struct MetadataError {
  std::string text;  // readable: which record, and what is wrong with it
};
template <class T = void>
using MetadataResult = Result<T, MetadataError>;

// A topic that was created, deleted or whose partitions changed. A topic that was deleted and created again has two of
// these, because its id is another one.
struct TopicChange {
  TopicPtr before;                         // null: created
  TopicPtr after;                          // null: deleted
  std::vector<PartitionIndex> partitions;  // new or changed ones, ascending; none when the topic was deleted

  [[nodiscard]] const TopicImage& topic() const { return after != nullptr ? *after : *before; }
};

class MetadataDelta {
 public:
  explicit MetadataDelta(ImagePtr before);
  ~MetadataDelta();
  MetadataDelta(const MetadataDelta&) = delete;
  MetadataDelta& operator=(const MetadataDelta&) = delete;

  // Applies the value of one record. Offsets must rise; records below end() are known already and skipped.
  MetadataResult<> apply(Offset offset, LeaderEpoch epoch, BytesView record);
  // Applies whole batches of the log, in order. Control batches only move end().
  MetadataResult<> apply_batches(BytesView batches, DecompressionScratch& scratch);
  // Applies batches of a snapshot. Their offsets mean nothing, so advance_to() must follow with the snapshot's end.
  MetadataResult<> apply_snapshot(BytesView batches, DecompressionScratch& scratch);
  // Moves end() to `end`, after a snapshot or past offsets without records.
  void advance_to(Offset end, LeaderEpoch epoch);

  [[nodiscard]] Offset end() const {
    if (after_ != nullptr) return after_->end_;
    return next_->end_;
  }

  // Makes the image. Call it once, after the last record.
  MetadataResult<ImagePtr> finish();

  // A finished delta from one image to another, without the records between them: for a snapshot that was loaded. Parts
  // that the images share cost almost nothing.
  static std::unique_ptr<MetadataDelta> between(const ImagePtr& before, const ImagePtr& after);

  // The changes; valid after finish().
  [[nodiscard]] const ImagePtr& before() const { return before_; }
  [[nodiscard]] const ImagePtr& after() const { return after_; }
  [[nodiscard]] std::span<const TopicChange> topics() const { return topic_changes_; }        // in the order of the log
  [[nodiscard]] std::span<const BrokerId> brokers() const { return changed_brokers_; }        // ascending
  [[nodiscard]] std::span<const ConfigResource> configs() const { return changed_configs_; }  // ascending
  // The remote logs and tombstones that were added, changed or removed. Only their identity is meaningful, and one may
  // be listed twice.
  [[nodiscard]] std::span<const RemoteLogPtr> remote_logs() const { return changed_remote_logs_; }
  [[nodiscard]] bool features_changed() const { return features_changed_; }
  [[nodiscard]] bool creates_partitions() const;
  [[nodiscard]] bool acls_changed() const { return acls_changed_; }
  [[nodiscard]] bool credentials_changed() const { return credentials_changed_; }
  [[nodiscard]] bool client_quotas_changed() const { return client_quotas_changed_; }

  // What the records have cost so far, in the units of core/foundation/base/turn_budget.h.
  static constexpr int64_t kRecordWork = 2;
  [[nodiscard]] int64_t work() const { return work_; }
  // False for a delta from between(): its images may have nothing in common.
  [[nodiscard]] bool shares_parts() const { return shares_parts_; }

 private:
  struct TopicDelta {
    TopicPtr before;
    std::shared_ptr<TopicImage> now;  // null: deleted
    std::vector<PartitionIndex> partitions;
  };
  using RemoteLogsEditor = decltype(MetadataImage::remote_logs_)::Editor;
  using ConfigsEditor = std::map<ConfigResource, std::shared_ptr<MetadataImage::ResourceConfigs>>;

  template <class Take>
  static MetadataResult<> for_each_record(BytesView batches, DecompressionScratch& scratch, Offset from, Take&& take);
  MetadataResult<> apply_record(const wire::RecordEnvelope& record, BytesView bytes);
  MetadataResult<> in_transaction(const wire::RecordEnvelope& record, BytesView bytes);
  MetadataResult<> replay(const wire::NoOpRecord& record);
  static MetadataResult<> replay(const wire::ZkMigrationStateRecord&) { return {}; }
  MetadataResult<> replay(const wire::BeginTransactionRecord&);
  MetadataResult<> replay(const wire::TopicRecord& record);
  MetadataResult<> replay(const wire::RemoveTopicRecord& record);
  MetadataResult<> replay(const wire::PartitionRecord& record);
  MetadataResult<> replay(const wire::PartitionChangeRecord& record);
  MetadataResult<> replay(const wire::ClearElrRecord& record);
  MetadataResult<> replay(const wire::RegisterBrokerRecord& record);
  MetadataResult<> replay(const wire::UnregisterBrokerRecord& record);
  MetadataResult<> replay(const wire::FenceBrokerRecord& record);
  MetadataResult<> replay(const wire::UnfenceBrokerRecord& record);
  MetadataResult<> replay(const wire::BrokerRegistrationChangeRecord& record);
  MetadataResult<> replay(const wire::ConfigRecord& record);
  MetadataResult<> replay(const wire::FeatureLevelRecord& record);
  MetadataResult<> replay(const wire::ProducerIdsRecord& record);
  MetadataResult<> replay(const wire::RemoteLogRecord& record);

  TopicDelta* mutable_topic(const TopicId& id);  // null: the topic does not exist
  ClusterCounts& mutable_counts();
  JournalPositions& mutable_positions();
  ReplicaSets& empty_sets();
  SharedReplicaSets intern(const ReplicaSets& sets);
  void put_partition(TopicDelta& topic, size_t index, PartitionImage partition);
  MetadataResult<BrokerImage*> mutable_broker(int32_t id, int64_t epoch);
  ConfigMap& mutable_configs(const ConfigResource& resource);
  RemoteLogsEditor& mutable_remote_logs();
  [[nodiscard]] const TopicImage* current_topic(const TopicId& id) const;
  void retire_remote_logs(const TopicImage& topic);
  MetadataResult<> store_opaque(const wire::RecordEnvelope& record, BytesView bytes);

  MetadataResult<> finish_topics();
  void find_changes();
  void finish_configs();
  void finish_brokers();

  ImagePtr before_;
  ImagePtr after_;
  std::shared_ptr<MetadataImage> next_;  // becomes after_
  wire::Arena arena_;                    // for the record that is being applied

  std::vector<TopicDelta> topics_;  // in the order of the log
  HashMap<TopicId, size_t> topic_indexes_;
  std::map<BrokerId, std::shared_ptr<BrokerImage>> broker_changes_;  // only changed brokers; null: removed
  std::shared_ptr<FeatureMap> features_;                             // null: unchanged
  ConfigsEditor configs_;
  std::optional<RemoteLogsEditor> remote_logs_;
  std::map<std::string, MetadataImage::OpaqueRecordPtr> opaque_;  // null: removed
  std::shared_ptr<std::vector<Bytes>> transaction_;
  // The next image's list of replica sets, its counts and its journal positions, while they can still change.
  std::shared_ptr<MetadataImage::SetsList> recent_sets_;
  std::shared_ptr<ClusterCounts> counts_;
  std::shared_ptr<JournalPositions> positions_;
  // The replica sets of the record that is being applied.
  ReplicaSets sets_;
  int64_t work_ = 0;
  bool shares_parts_ = true;
  bool features_changed_ = false;
  bool acls_changed_ = false;
  bool credentials_changed_ = false;
  bool client_quotas_changed_ = false;

  std::vector<TopicChange> topic_changes_;
  std::vector<BrokerId> changed_brokers_;
  std::vector<ConfigResource> changed_configs_;
  std::vector<RemoteLogPtr> changed_remote_logs_;
};

}  // namespace ottla
