// AlterClientQuotas: sets and removes quotas. All changes of one entity are made, or none. As in Kafka, whatever is
// wrong with an entity or a value is INVALID_REQUEST.
#include <map>
#include <set>

#include "core/foundation/base/ip_address.h"
#include "core/foundation/model/limits/quotas.h"
#include "core/metadata/client_quotas.h"
#include "core/replication/controller/operations/operations.h"

namespace ottla::operations {
namespace {

using QuotaRequest = wire::AlterClientQuotasRequest;
using QuotaResponse = wire::AlterClientQuotasResponse;

// The error is a sentence for the client.
Result<QuotaEntity, std::string> canonical_entity(const Operation& operation, const QuotaRequest::Entry& entry) {
  const auto read = read_quota_entity(entry.entity);
  if (!read.ok()) return Failure(std::string(read.error()));
  for (const auto& part : entry.entity) {
    if (part.entity_name.or_empty().size() <= limits::kQuotaNameSizeMax) continue;
    return Failure("An entity name can have at most " + std::to_string(limits::kQuotaNameSizeMax) + " bytes.");
  }
  QuotaEntity entity = *read;
  if (!entity.ip || entity.ip == QuotaEntity::kDefault) return entity;
  const auto address = canonical_ip_address(*entity.ip);
  if (!address)
    return Failure(std::string(*entity.ip) + " is not a valid IP; ip expects an address such as 10.0.0.7 or ::1.");
  entity.ip = operation.text(*address).view();
  return entity;
}

ApiError check_quota_value(const QuotaRequest::Op& change) {
  const Setting& row = *find_setting(SettingScope::quota, change.key);
  const bool is_whole = row.type != SettingType::float64;
  const double highest = is_whole ? static_cast<double>(row.maximum) : row.highest;
  if (change.value > 0 && change.value <= highest &&
      (!is_whole || static_cast<double>(static_cast<uint64_t>(change.value)) == change.value)) {
    return {};
  }
  std::string why = std::string(row.name) + ": expects a " + (is_whole ? "whole " : "") + "number above 0";
  if (change.value > highest)
    why += " and up to " + std::to_string(is_whole ? row.maximum : static_cast<int64_t>(highest));
  why += ", not ";
  JsonWriter(why).number(change.value);
  return {ErrorCode::invalid_request, why + "."};
}

ApiError check_quota_changes(const QuotaEntity& entity, const QuotaRequest::Entry& entry) {
  const auto fits = [&](QuotaType type) { return (type == QuotaType::connection) == entity.ip.has_value(); };
  std::set<QuotaType> seen;
  for (const QuotaRequest::Op& change : entry.ops) {
    const std::string key(change.key.view().substr(0, limits::kQuotaNameSizeMax));
    const auto type = find_quota_type(key);
    if (!type || !fits(*type)) {
      std::string why = std::string(entity.ip ? "An ip" : "A user or client-id") + " has no quota " + key + ", only";
      for (const QuotaType other : kQuotaTypes) {
        if (fits(other)) why.append(" ").append(quota_key(other)).append(",");
      }
      why.back() = '.';
      return {ErrorCode::invalid_request, why};
    }
    if (!seen.insert(*type).second) return {ErrorCode::invalid_request, key + " is changed more than once."};
    if (change.remove) continue;
    if (ApiError error = check_quota_value(change)) return error;
  }
  return {};
}

// `count` is the number of quotas after the records so far.
ApiError change_quotas(Operation& operation, const QuotaEntity& entity, const QuotaRequest::Entry& entry,
                       size_t& count) {
  if (ApiError error = check_quota_changes(entity, entry)) return error;
  const size_t records_before = operation.records.size();
  const auto parts = quota_entity_parts<wire::ClientQuotaRecord::EntityPart>(entity, operation.arena);
  size_t count_after = count;
  for (const QuotaRequest::Op& change : entry.ops) {
    const bool exists = !operation.image.opaque_record(entity.record_key(change.key)).empty();
    if (change.remove && !exists) continue;
    if (change.remove) --count_after;
    if (!exists) ++count_after;
    operation.records.add(wire::ClientQuotaRecord{parts, change.key, change.remove ? 0 : change.value, change.remove});
  }
  if (count_after > limits::kClientQuotasMax) {
    operation.records.truncate(records_before);
    return {ErrorCode::policy_violation, "A cluster can have at most " + std::to_string(limits::kClientQuotasMax) +
                                             " quotas. A default can replace many."};
  }
  count = count_after;
  return {};
}

}  // namespace

QuotaResponse alter_client_quotas(Operation& operation, const QuotaRequest& request) {
  const bool is_allowed = operation.authorize(AclOperation::alter_configs, ResourceType::cluster, kClusterResourceName);
  std::map<std::string, size_t> mentions;
  for (const QuotaRequest::Entry& entry : request.entries) {
    if (const auto entity = canonical_entity(operation, entry); entity.ok()) ++mentions[entity->record_key({})];
  }
  size_t count = operation.image.client_quota_count();
  const auto alter = [&](const QuotaRequest::Entry& entry) -> ApiError {
    if (!is_allowed)
      return {ErrorCode::cluster_authorization_failed,
              "Cluster authorization failed. This needs ALTER_CONFIGS on the cluster."};
    const auto entity = canonical_entity(operation, entry);
    if (!entity.ok()) return {ErrorCode::invalid_request, entity.error()};
    if (mentions[entity->record_key({})] > 1)
      return {ErrorCode::invalid_request, "The entity is named more than once."};
    return change_quotas(operation, *entity, entry, count);
  };
  const auto results = operation.arena.array<QuotaResponse::Entry>(request.entries.size());
  for (size_t i = 0; i < results.size(); ++i) {
    results[i].entity = request.entries[i].entity;
    alter(request.entries[i]).write_to(results[i], operation);
  }
  if (request.validate_only) operation.records.truncate(0);
  QuotaResponse response;
  response.entries = results;
  return response;
}

}  // namespace ottla::operations
