// Caches the encoded bytes of large topics for Metadata responses. Responses refer to the cached bytes, so the clients
// of a large cluster share the memory and cost the event loop little time.
//
// A topic's bytes depend on its image, the API version, the client's listener, and the brokers' registrations and
// liveness. An entry is found only while all of these are unchanged. The cache does not check whether a client may see
// the topic.
#pragma once

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "core/broker/control/node_liveness.h"
#include "core/broker/runtime/listener.h"
#include "core/foundation/base/bytes.h"
#include "core/foundation/base/hash_map.h"
#include "core/foundation/base/turn_budget.h"
#include "core/foundation/model/limits/metadata.h"
#include "core/metadata/delta.h"

namespace ottla {

class MetadataCache {
 public:
  // The encoded topics for one listener and one API version.
  class View {
   public:
    // Returns null if the topic is not cached, or has changed since it was cached.
    [[nodiscard]] const Bytes* find(const TopicImage& topic) const;

   private:
    friend class MetadataCache;
    struct Entry {
      Offset version;
      Bytes bytes;
    };
    void erase(const TopicId& topic);
    void clear();

    // The brokers for which the entries were encoded, and whether each broker was up.
    std::vector<std::pair<std::shared_ptr<const BrokerImage>, bool>> brokers_;
    HashMap<TopicId, Entry> entries_;
    size_t size_ = 0;
  };

  explicit MetadataCache(size_t size_max = limits::kMetadataCacheSizeMax) : size_max_(size_max) {}

  // Returns the cached topics for this API version and listener, after dropping them if the brokers have changed. The
  // view lives as long as the cache.
  View& view(int16_t version, ListenerId listener, const MetadataImage& image, const NodeLiveness& liveness,
             Instant now);
  // Caches a topic's bytes. If the cache is full, the entries for other listeners and API versions are dropped. If that
  // is not enough, the topic is not cached.
  void put(View& view, const TopicImage& topic, const Bytes& bytes);
  // Removes the topics that have changed from the cache.
  void apply(const MetadataDelta& delta);

  // Returns the total size of the cached bytes.
  [[nodiscard]] size_t size() const;

  // All Metadata responses of a turn share this work budget.
  TurnBudget budget;

 private:
  size_t size_max_;
  std::map<std::pair<int16_t, ListenerId>, View> views_;
};

}  // namespace ottla
