// Caches the encoded bytes of the large topics in Metadata responses. A response refers to these bytes, so the clients
// of a large cluster cost the loop little, and share the memory.
//
// The bytes of a topic depend on its image, on the version of the API, on the client's listener, and on the brokers'
// registrations and liveness. An entry is found only while all of these are the same. Whether a client may see the
// topic is not decided here.
#pragma once

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "core/broker/effects.h"
#include "core/broker/peers/node_liveness.h"
#include "core/foundation/base/hash_map.h"
#include "core/foundation/base/turn_budget.h"
#include "core/foundation/model/limits.h"
#include "core/metadata/delta.h"

namespace ottla {

class MetadataCache {
 public:
  // The topics as the clients of one listener get them in one version.
  class View {
   public:
    // Null if the topic has changed since it was put.
    [[nodiscard]] const Bytes* find(const TopicImage& topic) const;

   private:
    friend class MetadataCache;
    struct Entry {
      Offset version;
      Bytes bytes;
    };
    void erase(const TopicId& topic);
    void clear();

    std::vector<std::pair<std::shared_ptr<const BrokerImage>, bool>> brokers_;  // and whether each was up
    HashMap<TopicId, Entry> entries_;
    size_t size_ = 0;
  };

  explicit MetadataCache(size_t size_max = limits::kMetadataCacheSizeMax) : size_max_(size_max) {}

  // Returns a view that is correct for this image at this time. The object lives as long as the cache.
  View& view(int16_t version, ListenerId listener, const MetadataImage& image, const NodeLiveness& liveness,
             Instant now);
  // If the cache is full, the other views are emptied. If that is not enough, the topic is not kept.
  void put(View& view, const TopicImage& topic, const Bytes& bytes);
  // Frees the topics that have changed.
  void apply(const MetadataDelta& delta);

  [[nodiscard]] size_t size() const;  // of all bytes

  TurnBudget budget;  // of all Metadata responses together

 private:
  size_t size_max_;
  std::map<std::pair<int16_t, ListenerId>, View> views_;
};

}  // namespace ottla
