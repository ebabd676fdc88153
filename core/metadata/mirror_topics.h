// A mirror topic has the setting ottla.mirror.source. It takes only the batches of a copier (docs/internals/mirror.md).
//
// The setting's value is also a fencing token. A copier sends the value that it knows with each change: of records,
// settings, partitions and the offsets of groups. The change is refused if the topic has another value, or none. So a
// copier that was paused cannot delete records or rewind groups after a promotion.
#pragma once

#include <string_view>

#include "core/foundation/model/errors.h"
#include "core/foundation/model/handles/topics.h"
#include "core/metadata/image.h"

namespace ottla {

// Empty if the topic is no mirror.
inline std::string_view mirror_source_of(const MetadataImage& image, std::string_view topic) {
  const ConfigMap* configs = image.configs(ConfigResource::Type::topic, topic);
  if (configs == nullptr) return {};
  const auto found = configs->find(settings::kMirrorSource.name);
  return found == configs->end() ? std::string_view() : found->second;
}

// `claimed` is empty in the requests of other clients.
inline bool is_fenced_copier(const MetadataImage& image, std::string_view topic, std::string_view claimed) {
  return !claimed.empty() && claimed != mirror_source_of(image, topic);
}

// For a fenced copier, and for all other writers of a mirror topic.
inline constexpr ErrorCode kMirrorRefusal = ErrorCode::policy_violation;
inline constexpr std::string_view kFencedCopierMessage =
    "The topic's ottla.mirror.source is not the one that the request names. The topic may have been promoted.";

}  // namespace ottla
