#include "core/broker/control/metadata_cache.h"

namespace ottla {

const Bytes* MetadataCache::View::find(const TopicImage& topic) const {
  const Entry* entry = entries_.find(topic.id);
  return entry != nullptr && entry->version == topic.version ? &entry->bytes : nullptr;
}

void MetadataCache::View::erase(const TopicId& topic) {
  if (const Entry* entry = entries_.find(topic)) size_ -= entry->bytes.size();
  entries_.erase(topic);
}

void MetadataCache::View::clear() {
  entries_.clear();
  size_ = 0;
}

MetadataCache::View& MetadataCache::view(int16_t version, ListenerId listener, const MetadataImage& image,
                                         const NodeLiveness& liveness, Instant now) {
  decltype(View::brokers_) brokers;
  brokers.reserve(image.brokers().size());
  for (const auto& [id, broker] : image.brokers()) brokers.emplace_back(broker, liveness.is_up(*broker, now));
  View& found = views_[{version, listener}];
  if (found.brokers_ != brokers) found.clear();
  found.brokers_ = std::move(brokers);
  return found;
}

void MetadataCache::put(View& view, const TopicImage& topic, const Bytes& bytes) {
  view.erase(topic.id);
  if (view.size_ + bytes.size() > size_max_) return;
  if (size() + bytes.size() > size_max_) {
    for (auto& [key, other] : views_) {
      if (&other != &view) other.clear();
    }
  }
  view.entries_[topic.id] = {.version = topic.version, .bytes = bytes};
  view.size_ += bytes.size();
}

void MetadataCache::apply(const MetadataDelta& delta) {
  for (auto& [key, view] : views_) {
    for (const TopicChange& change : delta.topics()) view.erase(change.topic().id);
  }
}

size_t MetadataCache::size() const {
  size_t size = 0;
  for (const auto& [key, view] : views_) size += view.size_;
  return size;
}

}  // namespace ottla
