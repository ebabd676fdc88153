#include "core/metadata/image.h"

#include <algorithm>

#include "core/foundation/model/handles/tiering.h"
#include "core/foundation/model/settings.h"

namespace ottla {

const PartitionImage* TopicImage::find(PartitionIndex index) const {
  if (index.value() < 0 || static_cast<size_t>(index.value()) >= partitions.size()) return nullptr;
  return &partitions[static_cast<size_t>(index.value())];
}

const ListenerImage* BrokerImage::listener(std::string_view wanted) const {
  const auto at =
      std::find_if(listeners.begin(), listeners.end(), [&](const ListenerImage& l) { return l.name == wanted; });
  return at == listeners.end() ? nullptr : &*at;
}

ImagePtr MetadataImage::empty() { return std::make_shared<const MetadataImage>(); }

const TopicImage* MetadataImage::find_topic(std::string_view name) const {
  const TopicPtr* found = by_name_.find(name);
  return found == nullptr ? nullptr : found->get();
}

const TopicImage* MetadataImage::find_topic(const TopicId& id) const {
  const TopicImage* const* found = by_id_.find(id);
  return found == nullptr ? nullptr : *found;
}

TopicPtr MetadataImage::topic(std::string_view name) const {
  const TopicPtr* found = by_name_.find(name);
  return found == nullptr ? nullptr : *found;
}

const BrokerImage* MetadataImage::find_broker(BrokerId id) const {
  const auto at = brokers_->find(id);
  return at == brokers_->end() ? nullptr : at->second.get();
}

const ConfigMap* MetadataImage::configs(ConfigResource::Type type, std::string_view name) const {
  const ResourceConfigsPtr* found = configs_.find({type, name});
  return found == nullptr ? nullptr : &(*found)->values;
}

std::vector<ConfigResource> MetadataImage::config_resources(ConfigResource::Type type) const {
  std::vector<ConfigResource> found;
  const ByResource::Key from{type, {}};
  configs_.for_each(
      [&](const ResourceConfigsPtr& configs) {
        if (configs->resource.type != type) return false;
        found.push_back(configs->resource);
        return true;
      },
      &from);
  return found;
}

bool MetadataImage::is_tiered(const TopicImage& topic) const {
  const ConfigMap* values = configs(ConfigResource::Type::topic, topic.name);
  const auto found =
      values == nullptr ? ConfigMap::const_iterator() : values->find(settings::kRemoteStorageEnable.name);
  return values != nullptr && found != values->end() && parse_boolean(found->second) == true;
}

RemoteLogPtr MetadataImage::remote_log(const TopicId& topic, PartitionIndex index) const {
  const RemoteLogPtr* found = remote_logs_.empty() ? nullptr : remote_logs_.find({false, topic, index, {}});
  return found == nullptr ? nullptr : *found;
}

RemoteLogPtr MetadataImage::tombstone(const TopicId& topic, const RemoteFolder& folder) const {
  const RemoteLogPtr* found = remote_logs_.find({true, topic, folder.index, folder.id});
  return found == nullptr ? nullptr : *found;
}

int16_t MetadataImage::feature(std::string_view name) const {
  const auto at = features_->find(name);
  return at == features_->end() ? int16_t{0} : at->second;
}

std::string credential_key(int8_t mechanism, std::string_view user) {
  return std::string(kCredentialKeyPrefix) + std::to_string(mechanism) + " " + std::string(user);
}

BytesView MetadataImage::opaque_record(std::string_view key) const {
  const OpaqueRecordPtr* found = opaque_.find(key);
  return found == nullptr ? BytesView() : (*found)->record.view();
}

}  // namespace ottla
