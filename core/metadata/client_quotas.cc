#include "core/metadata/client_quotas.h"

#include <vector>

#include "core/foundation/model/handles/quotas.h"
#include "core/foundation/model/limits/quotas.h"
#include "core/metadata/opaque_record.h"
#include "core/protocol/wire/records/metadata_settings.h"

namespace ottla {
namespace {

// The image has taken only records with a valid entity.
ClientQuota read_client_quota(BytesView bytes, wire::Arena& arena) {
  const auto record = read_opaque_record<wire::ClientQuotaRecord>(bytes, arena);
  return {.entity = read_quota_entity(record.entity).value(), .key = record.key.view(), .value = record.value};
}

// What a quota may have in place of a client's name, in the order of precedence.
std::vector<QuotaEntity::Name> matching_names(QuotaEntity::Name name) {
  if (!name) return {std::nullopt};
  if (name->size() > limits::kQuotaNameSizeMax) return {QuotaEntity::kDefault, std::nullopt};
  return {name, QuotaEntity::kDefault, std::nullopt};
}

}  // namespace

std::string_view quota_key(QuotaType type) {
  switch (type) {
    case QuotaType::produce: return settings::kProducerByteRate.name;
    case QuotaType::fetch: return settings::kConsumerByteRate.name;
    case QuotaType::request: return settings::kRequestPercentage.name;
    case QuotaType::mutation: return settings::kControllerMutationRate.name;
    case QuotaType::connection: return settings::kConnectionCreationRate.name;
  }
  OTTLA_UNREACHABLE("a quota of another type");
}

std::optional<QuotaType> find_quota_type(std::string_view key) {
  for (const QuotaType type : kQuotaTypes) {
    if (quota_key(type) == key) return type;
  }
  return std::nullopt;
}

QuotaEntity::Name* QuotaEntity::part(std::string_view type) {
  for (const QuotaEntityType& known : kQuotaEntityTypes) {
    if (known.name == type) return &(this->*known.part);
  }
  return nullptr;
}

// Each name follows its size, so that no client id can spell the key of another entity.
std::string QuotaEntity::record_key(std::string_view key) const {
  std::string text(kClientQuotaKeyPrefix);
  for (const QuotaEntityType& type : kQuotaEntityTypes) {
    if (const Name& name = this->*type.part) text.append(std::to_string(name->size())).append(":").append(*name);
    text += ',';
  }
  text += key;
  return text;
}

void for_each_client_quota(const MetadataImage& image, const std::function<void(const ClientQuota&)>& visit) {
  wire::Arena arena;
  const auto read = [&](BytesView bytes) {
    visit(read_client_quota(bytes, arena));
    arena.reset();
  };
  image.for_each_opaque_record(read, kClientQuotaKeyPrefix);
}

std::optional<ClientQuota> match_client_quota(const MetadataImage& image, QuotaType type, const QuotaEntity& client) {
  const auto client_ids = matching_names(client.client_id);
  const auto ips = matching_names(client.ip);
  wire::Arena arena;
  for (const QuotaEntity::Name& user : matching_names(client.user)) {
    for (const QuotaEntity::Name& client_id : client_ids) {
      for (const QuotaEntity::Name& ip : ips) {
        const BytesView record = image.opaque_record(QuotaEntity{user, client_id, ip}.record_key(quota_key(type)));
        if (!record.empty()) return read_client_quota(record, arena);
      }
    }
  }
  return std::nullopt;
}

}  // namespace ottla
