// DescribeClientQuotas, versions 0 to 1: the quotas of this broker's image whose entities match a filter.
#include "core/protocol/wire/messages/48_describe_client_quotas.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/connection/request_context.h"
#include "core/foundation/base/ip_address.h"
#include "core/metadata/client_quotas.h"

namespace ottla::api::describe_client_quotas {
namespace {

using Request = wire::DescribeClientQuotasRequest;
using Response = wire::DescribeClientQuotasResponse;

enum MatchType : int8_t { exact, only_default, any };

struct FilterError {
  ErrorCode error = ErrorCode::none;
  std::string_view why;
};

class Filter {
 public:
  FilterError read(const Request& request, wire::Arena& arena) {
    is_strict_ = request.strict;
    for (const Request::Component& component : request.components) {
      QuotaEntity::Name* part = required_.part(component.entity_type);
      if (component.entity_type.empty()) return {ErrorCode::invalid_request, "An entity type is empty."};
      if (part == nullptr) return {ErrorCode::unsupported_version, "Entity types are user, client-id and ip."};
      if (part->has_value()) return {ErrorCode::invalid_request, "An entity type is named more than once."};
      if (component.match_type < exact || component.match_type > any)
        return {ErrorCode::invalid_request, "Match types are 0, 1 and 2."};
      if ((component.match_type == exact) == component.match.is_null())
        return {ErrorCode::invalid_request, "A name must be given for exact matches, and only for those."};
      *part = component.match.or_empty().view();
      if (component.match_type != any) *names_.part(component.entity_type) = *part;
      has_empty_name_ |= component.match_type == exact && component.match->empty();
    }
    if (required_.ip && request.components.size() > 1)
      return {ErrorCode::invalid_request,
              "Invalid entity filter component combination: a filter with an ip cannot have other components."};
    if (const auto address = canonical_ip_address(names_.ip.value_or(""))) names_.ip = arena.copy(*address).view();
    return {};
  }

  [[nodiscard]] bool matches(const QuotaEntity& entity) const {
    return !has_empty_name_ && std::ranges::all_of(kQuotaEntityTypes, [&](const QuotaEntityType& type) {
      const QuotaEntity::Name& name = entity.*type.part;
      if (names_.*type.part) return name == names_.*type.part;
      return required_.*type.part ? name.has_value() : !is_strict_ || !name;
    });
  }

 private:
  // A matching quota entity must have each component (user, client id or address) that is set here.
  QuotaEntity required_;
  // For each component that is set here, a matching quota entity must have exactly this name.
  QuotaEntity names_;
  // A strict filter rejects quota entities that have components which the filter does not name.
  bool is_strict_ = false;
  // A filter with an empty name matches nothing, because no entity has an empty name.
  bool has_empty_name_ = false;
};

std::vector<Response::Entry> find_entries(const MetadataImage& image, const Filter& filter, wire::Arena& arena) {
  std::vector<ClientQuota> quotas;
  for_each_client_quota(image, [&](const ClientQuota& quota) {
    if (filter.matches(quota.entity)) quotas.push_back(quota);
  });
  const auto values = arena.array<Response::Value>(quotas.size());
  std::vector<Response::Entry> entries;
  for (size_t first = 0, end = 0; first < quotas.size(); first = end) {
    const QuotaEntity& entity = quotas[first].entity;
    for (; end < quotas.size() && quotas[end].entity == entity; ++end)
      values[end] = {quotas[end].key, quotas[end].value};
    entries.push_back({quota_entity_parts<Response::EntityPart>(entity, arena), values.subspan(first, end - first)});
  }
  return entries;
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DescribeClientQuotasRequest& request) {
  Response response;
  Filter filter;
  const bool allowed = RequestAuthorizer(services, *context).cluster(AclOperation::describe_configs);
  const FilterError refusal =
      allowed ? filter.read(request, context->arena())
              : FilterError{ErrorCode::cluster_authorization_failed,
                            "Cluster authorization failed. This needs DESCRIBE_CONFIGS on the cluster."};
  if (refusal.error != ErrorCode::none) {
    response.error_code = static_cast<int16_t>(refusal.error);
    response.error_message = refusal.why;
    response.entries = wire::null;
    return context->respond(response);
  }
  const std::vector<Response::Entry> entries = find_entries(*services.image, filter, context->arena());
  services.budget.spend(static_cast<int64_t>(services.image->client_quota_count()));
  response.error_message = wire::null;
  response.entries = entries;
  context->respond(response);
}

}  // namespace ottla::api::describe_client_quotas
