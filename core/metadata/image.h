// The state of the cluster at one offset of the metadata log: topics, brokers, settings, features. Images are immutable
// and shared. An ImagePtr can be kept and read on any thread. The next image shares everything unchanged with this one.
//
// Only a MetadataDelta (delta.h) makes images, each from the one before. So nodes that read the same records have equal
// images, and dump() gives the same text on all of them.
//
// Pointers and spans into an image are valid as long as the image lives.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/uuid.h"
#include "core/foundation/model/ids.h"
#include "core/foundation/model/journal_position.h"
#include "core/foundation/model/remote_log.h"
#include "core/metadata/partition_image.h"
#include "core/metadata/shared_map.h"

namespace ottla {

using Incarnation = Uuid;  // a broker gets a new one at every start

struct TopicImage {
  std::string name;
  TopicId id;
  bool default_replication_factor = false;  // created without a factor, so it grows when brokers join
  // By index, without gaps.
  PartitionList partitions;
  PartitionCounts counts;
  // The end of the image in which this object was made. It tells two states of a topic apart, on this node only.
  Offset version{0};
  [[nodiscard]] const PartitionImage* find(PartitionIndex index) const;
};
using TopicPtr = std::shared_ptr<const TopicImage>;

struct ListenerImage {
  std::string name;
  std::string host;
  uint16_t port = 0;
  int16_t security_protocol = 0;  // 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL
  friend bool operator==(const ListenerImage&, const ListenerImage&) = default;
};

// The levels of a feature that a broker supports.
struct FeatureRange {
  std::string name;
  int16_t first = 0;
  int16_t last = 0;
  friend bool operator==(const FeatureRange&, const FeatureRange&) = default;
};

struct BrokerImage {
  BrokerId id = kNoBroker;
  Incarnation incarnation;
  int64_t epoch = -1;  // the offset of its registration
  // Its epoch when it came to a secure cluster by invitation; 0 if it did not. Its certificate has this number, which
  // distinguishes it from an earlier node with the same id.
  int64_t admitted = 0;
  std::optional<std::string> rack;
  std::string machine;  // brokers with the same one fail together; empty: it has a machine to itself
  std::vector<ListenerImage> listeners;
  std::vector<FeatureRange> features;
  std::vector<Uuid> directories;  // sorted
  std::vector<Uuid> cordoned;     // the directories that get no new replicas; sorted
  std::vector<Uuid> full;         // the directories that have only their reserve left; sorted
  std::vector<Uuid> stalled;      // the directories whose syncs hang; sorted
  std::vector<Uuid> restored;     // the directories that were older copies when this incarnation started; sorted
  bool fenced = true;
  bool shutting_down = false;
  [[nodiscard]] const ListenerImage* listener(std::string_view name) const;
  friend bool operator==(const BrokerImage&, const BrokerImage&) = default;
};
using BrokerMap = std::map<BrokerId, std::shared_ptr<const BrokerImage>>;

using JournalPositions = std::map<BrokerId, std::vector<DirectoryPosition>>;

// A resource that has settings. The types are those of Kafka's CONFIG records. The broker "" stands for all brokers.
struct ConfigResource {
  enum class Type : int8_t { topic = 2, broker = 4, client_metrics = 16, group = 32 };
  Type type;
  std::string name;
  friend auto operator<=>(const ConfigResource&, const ConfigResource&) = default;
};
using ConfigMap = std::map<std::string, std::string, std::less<>>;
using FeatureMap = std::map<std::string, int16_t, std::less<>>;

// The feature that decides the versions of metadata records.
inline constexpr std::string_view kMetadataVersion = "metadata.version";

// The key prefixes of the opaque records (see MetadataImage::OpaqueRecord) that other modules read.
inline constexpr std::string_view kCredentialKeyPrefix = "scram ";
inline constexpr std::string_view kAclKeyPrefix = "acl ";
inline constexpr std::string_view kClientQuotaKeyPrefix = "quota ";
std::string credential_key(int8_t mechanism, std::string_view user);

class MetadataImage;
using ImagePtr = std::shared_ptr<const MetadataImage>;

class MetadataImage {
 public:
  // Before the first record.
  static ImagePtr empty();

  // The image has all records below end(). epoch() is the epoch of the last record.
  [[nodiscard]] Offset end() const { return end_; }
  [[nodiscard]] LeaderEpoch epoch() const { return epoch_; }

  [[nodiscard]] const TopicImage* find_topic(std::string_view name) const;
  [[nodiscard]] const TopicImage* find_topic(const TopicId& id) const;
  // `topic` is a name or a TopicId. Null if there is no such topic or partition.
  [[nodiscard]] const PartitionImage* find_partition(const auto& topic, PartitionIndex index) const {
    const TopicImage* found = find_topic(topic);
    return found == nullptr ? nullptr : found->find(index);
  }
  [[nodiscard]] TopicPtr topic(std::string_view name) const;  // for callers that keep it
  [[nodiscard]] size_t topic_count() const { return by_name_.size(); }
  [[nodiscard]] size_t partition_count() const { return partition_count_; }
  [[nodiscard]] const ClusterCounts& counts() const { return *counts_; }
  // Visits topics in the order of their names, beginning at `from`. `visit` takes a const TopicImage& and returns
  // whether to continue.
  template <class Visit>
  void for_each_topic(Visit&& visit, std::string_view from = {}) const {
    by_name_.for_each([&](const TopicPtr& topic) { return visit(*topic); }, &from);
  }

  [[nodiscard]] const BrokerImage* find_broker(BrokerId id) const;
  [[nodiscard]] const BrokerMap& brokers() const { return *brokers_; }
  // They change every second, so they are no part of BrokerImage.
  [[nodiscard]] const JournalPositions& journal_positions() const { return *positions_; }

  // The settings of the resource; null when it has none.
  [[nodiscard]] const ConfigMap* configs(ConfigResource::Type type, std::string_view name) const;
  [[nodiscard]] const ConfigMap* configs(const ConfigResource& resource) const {
    return configs(resource.type, resource.name);
  }
  // The resources that have settings, by name.
  [[nodiscard]] std::vector<ConfigResource> config_resources(ConfigResource::Type type) const;

  // Visits them in the order of types and names. `visit` takes a const ConfigResource& and a const ConfigMap&.
  template <class Visit>
  void for_each_configs(Visit&& visit) const {
    configs_.for_each([&](const ResourceConfigsPtr& configs) {
      visit(configs->resource, configs->values);
      return true;
    });
  }

  // Whether the topic has remote.storage.enable. Only such a topic's partitions have remote logs.
  [[nodiscard]] bool is_tiered(const TopicImage& topic) const;
  // Null until a leader of the tiered partition has created it.
  [[nodiscard]] RemoteLogPtr remote_log(const TopicId& topic, PartitionIndex index) const;
  // A remote log becomes a tombstone when its topic is deleted or stops being tiered. Null if there is no such one.
  [[nodiscard]] RemoteLogPtr tombstone(const TopicId& topic, const RemoteFolder& folder) const;
  // Visits the remote logs of partitions and then the tombstones, or only the tombstones from a
  // given one on.
  // `visit` takes a const RemoteLogPtr& and returns whether to continue.
  template <class Visit>
  void for_each_remote_log(Visit&& visit) const {
    remote_logs_.for_each(visit);
  }
  template <class Visit>
  void for_each_tombstone(Visit&& visit, const RemoteLogPtr& from = nullptr) const {
    const ByRemoteLog::Key first = from != nullptr ? ByRemoteLog::key(from) : ByRemoteLog::Key{true, {}, {}, {}};
    remote_logs_.for_each(visit, &first);
  }

  // Finalized levels by feature; metadata.version is one of them.
  [[nodiscard]] const FeatureMap& features() const { return *features_; }
  [[nodiscard]] int16_t feature(std::string_view name) const;  // 0: not finalized

  [[nodiscard]] ProducerId next_producer_id() const { return next_producer_id_; }

  // Whether the log is inside a transaction. Its records do not count before its end, so no snapshot can be taken here.
  [[nodiscard]] bool in_transaction() const { return transaction_ != nullptr; }

  // Visits the opaque records (see OpaqueRecord below), or those whose keys begin with `keys`. `visit` takes a
  // BytesView.
  template <class Visit>
  void for_each_opaque_record(Visit&& visit, std::string_view keys = {}) const {
    opaque_.for_each(
        [&](const OpaqueRecordPtr& opaque) {
          if (!opaque->key.starts_with(keys)) return false;
          visit(opaque->record.view());
          return true;
        },
        &keys);
  }
  // One of them; empty if there is none.
  [[nodiscard]] BytesView opaque_record(std::string_view key) const;
  [[nodiscard]] size_t client_quota_count() const { return client_quota_count_; }  // see client_quotas.h

  [[nodiscard]] std::string dump() const;  // for tests and people; equal images give equal texts

 private:
  friend class MetadataDelta;

  struct ByName {
    using Key = std::string_view;
    static Key key(const TopicPtr& topic) { return topic->name; }
  };
  // The pointers are to topics that by_name_ of the same image owns.
  struct ById {
    using Key = TopicId;
    static Key key(const TopicImage* topic) { return topic->id; }
  };
  struct ResourceConfigs {
    ConfigResource resource;
    ConfigMap values;
  };
  using ResourceConfigsPtr = std::shared_ptr<const ResourceConfigs>;
  struct ByResource {
    using Key = std::pair<ConfigResource::Type, std::string_view>;
    static Key key(const ResourceConfigsPtr& configs) { return {configs->resource.type, configs->resource.name}; }
  };
  // Records that the image keeps as they are: access control entries, SCRAM credentials, delegation tokens, client
  // quotas, controllers' registrations. It only knows when one replaces or removes another. Snapshots repeat them
  // unchanged.
  struct OpaqueRecord {
    std::string key;  // the kind of record, then what it is about
    Bytes record;
  };
  using OpaqueRecordPtr = std::shared_ptr<const OpaqueRecord>;
  struct ByOpaqueKey {
    using Key = std::string_view;
    static Key key(const OpaqueRecordPtr& opaque) { return opaque->key; }
  };
  // A partition has one remote log, and a tombstone for each time that its tiering was turned off.
  struct ByRemoteLog {
    using Key = std::tuple<bool, TopicId, PartitionIndex, Uuid>;
    static Key key(const RemoteLogPtr& log) {
      return {log->is_tombstone(), log->topic, log->index, log->is_tombstone() ? log->folder.id : Uuid()};
    }
  };
  using SetsList = std::array<SharedReplicaSets, 256>;  // by hash

  Offset end_{0};
  LeaderEpoch epoch_{0};
  SharedMap<TopicPtr, ByName> by_name_;
  SharedMap<const TopicImage*, ById> by_id_;
  size_t partition_count_ = 0;
  std::shared_ptr<const ClusterCounts> counts_ = std::make_shared<const ClusterCounts>();
  std::shared_ptr<const BrokerMap> brokers_ = std::make_shared<const BrokerMap>();
  std::shared_ptr<const JournalPositions> positions_ = std::make_shared<const JournalPositions>();
  std::shared_ptr<const FeatureMap> features_ = std::make_shared<const FeatureMap>();
  SharedMap<ResourceConfigsPtr, ByResource> configs_;
  ProducerId next_producer_id_{0};
  SharedMap<OpaqueRecordPtr, ByOpaqueKey> opaque_;
  size_t client_quota_count_ = 0;
  SharedMap<RemoteLogPtr, ByRemoteLog> remote_logs_;
  std::shared_ptr<const std::vector<Bytes>>
      transaction_;                              // the records of the running transaction; null when there is none
  std::shared_ptr<const SetsList> recent_sets_;  // sets that new partitions may share; not part of the state
};

}  // namespace ottla
