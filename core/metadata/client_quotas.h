// The client quotas of an image: whom they are for, and which one applies to a client. The image keeps a
// ClientQuotaRecord for each value, so a change costs the same however many quotas there are.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "core/foundation/base/result.h"
#include "core/metadata/image.h"
#include "core/protocol/wire/arena.h"

namespace ottla {

enum class QuotaType : uint8_t { produce, fetch, request, mutation, connection };
inline constexpr std::array<QuotaType, 5> kQuotaTypes = {QuotaType::produce, QuotaType::fetch, QuotaType::request,
                                                         QuotaType::mutation, QuotaType::connection};
std::string_view quota_key(QuotaType type);  // "producer_byte_rate"
std::optional<QuotaType> find_quota_type(std::string_view key);

// Whom a quota is for: a user, a client id, both, or an address. It does not own its names.
struct QuotaEntity {
  using Name = std::optional<std::string_view>;  // nothing: the entity has no such part
  static constexpr std::string_view kDefault{};  // the name that stands for all others

  Name user{};
  Name client_id{};
  Name ip{};  // see canonical_ip_address()

  // The part of this type: "user", "client-id" or "ip". Null for another type.
  Name* part(std::string_view type);
  // The key of a quota's record in the image. The keys of one entity sort next to each other.
  [[nodiscard]] std::string record_key(std::string_view key) const;
  friend bool operator==(const QuotaEntity&, const QuotaEntity&) = default;
};

struct QuotaEntityType {
  std::string_view name;
  QuotaEntity::Name QuotaEntity::* part;
};
inline constexpr QuotaEntityType kQuotaEntityTypes[] = {
    {"user", &QuotaEntity::user}, {"client-id", &QuotaEntity::client_id}, {"ip", &QuotaEntity::ip}};

// Reads the entity of a message or a record. The error is a sentence for the client.
template <class Part>
Result<QuotaEntity, std::string_view> read_quota_entity(const wire::Array<Part>& parts) {
  const auto refuse = [](std::string_view why) { return Failure(why); };
  if (parts.empty()) return refuse("A quota needs a user, a client-id or an ip.");
  QuotaEntity entity;
  for (const Part& part : parts) {
    QuotaEntity::Name* name = entity.part(part.entity_type);
    if (name == nullptr) return refuse("Entity types are user, client-id and ip.");
    if (name->has_value()) return refuse("An entity type is named more than once.");
    if (part.entity_name && part.entity_name->empty()) return refuse("The name of an entity is empty.");
    *name = part.entity_name.or_empty().view();
  }
  if (entity.ip && parts.size() > 1)
    return refuse("Invalid quota entity combination: an ip cannot have a user or a client-id.");
  return entity;
}

template <class Part>
wire::Array<Part> quota_entity_parts(const QuotaEntity& entity, wire::Arena& arena) {
  const auto parts = arena.array<Part>(std::size(kQuotaEntityTypes));
  size_t count = 0;
  for (const QuotaEntityType& type : kQuotaEntityTypes) {
    const QuotaEntity::Name& name = entity.*type.part;
    if (!name) continue;
    parts[count] = {type.name, wire::null};
    if (*name != QuotaEntity::kDefault) parts[count].entity_name = *name;
    ++count;
  }
  return parts.first(count);
}

struct ClientQuota {
  QuotaEntity entity;
  std::string_view key;
  double value = 0;
};

// Visits all quotas, entity by entity. Their texts are valid as long as the image.
void for_each_client_quota(const MetadataImage& image, const std::function<void(const ClientQuota&)>& visit);

// The quota that applies to a client, which has either a user and a client id, or an address. The user decides first:
// its name comes before the default, and that before a quota without a user. Then the client id decides likewise.
std::optional<ClientQuota> match_client_quota(const MetadataImage& image, QuotaType type, const QuotaEntity& client);

}  // namespace ottla
