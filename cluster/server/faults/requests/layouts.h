// Where a request lists its groups, topics and partitions, and where its response answers for each.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "core/foundation/base/uuid.h"
#include "core/metadata/image.h"
#include "core/protocol/wire/registry.h"

namespace ottla::intercept {

// The APIs that need more than their layout.
inline constexpr int16_t kProduce = 0;
inline constexpr int16_t kFetch = 1;
inline constexpr int16_t kMetadata = 3;
inline constexpr int16_t kShareFetch = 78;
inline constexpr int16_t kShareAcknowledge = 79;

// What the elements of an array are. A `resource` has settings, and may be a topic or a group.
enum class Entity : uint8_t { other, group, topic, partition, resource };

// An array of the request, and the array of the response that has an entry for each of its elements.
struct Level {
  Entity entity = Entity::other;
  std::string_view request{};   // empty: the layout has no more levels
  std::string_view response{};  // empty: there is no such array
};
inline constexpr size_t kLevelsMax = 3;

// Arrays inside each other. A layout holds for the versions that have its first array.
struct Layout {
  std::string_view api;
  Level levels[kLevelsMax];
};

// An API without a layout has one error code for the whole request.
std::span<const Layout> layouts_of(const wire::ApiInfo& api);
// Whether requests of this API can name a group, a topic or a partition.
bool can_name(const wire::ApiInfo& api, Entity entity);

// What identifies an element, in the request and in the response.
struct Key {
  std::string_view name{};  // a topic that the image knows has it also where the message has only its id
  Uuid topic_id{};
  int64_t number = 0;  // a partition's index, a resource's type, or a producer's id
  wire::View quota_entity{};
};
Key read_key(const wire::Field& array, const void* element, wire::Version version, const MetadataImage& image);
void write_key(const wire::Schema& schema, void* entry, wire::Version version, const Key& key);
// False if the entries of a response are told apart by their positions.
bool has_key(const wire::Schema& schema, wire::Version version);

}  // namespace ottla::intercept
