#include "cluster/clients/admin/quotas.h"

#include <algorithm>

#include "core/protocol/wire/messages/48_describe_client_quotas.h"
#include "core/protocol/wire/messages/49_alter_client_quotas.h"

namespace ottla::admin {
namespace {

wire::Nullable<wire::String> name_or_null(const std::optional<std::string>& name) {
  if (!name) return wire::null;
  return std::string_view(*name);
}

// Quotas are doubles on the wire, but most are whole numbers, and people expect to see those.
Json quota_json(double value) {
  const auto whole = value > 0 && value < 1e18 ? static_cast<int64_t>(value) : 0;
  return static_cast<double>(whole) == value ? Json(whole) : Json(value);
}

std::vector<QuotaInfo> read_quotas(const wire::DescribeClientQuotasResponse& response) {
  check_code(response.error_code, "", response.error_message);
  std::vector<QuotaInfo> all;
  for (const auto& entry : response.entries.or_empty()) {
    QuotaInfo& quotas = all.emplace_back();
    for (const auto& part : entry.entity) {
      std::optional<std::string>& name = quotas.owner[std::string(part.entity_type.view())];
      if (part.entity_name) name = part.entity_name->view();
    }
    for (const auto& quota : entry.values) quotas.values[std::string(quota.key.view())] = quota.value;
  }
  std::ranges::sort(all, {}, &QuotaInfo::owner);
  return all;
}

}  // namespace

std::string owner_text(const QuotaOwner& owner) {
  std::string text;
  for (const auto& [type, name] : owner)
    text.append(text.empty() ? "" : " with ").append(name ? type + " " + *name : "the default " + type);
  return text;
}

std::string quota_text(double value) { return to_json(quota_json(value)); }

Fields QuotaInfo::fields() const {
  Fields quotas;
  for (const auto& [key, value] : values) quotas.add(key, value ? quota_json(*value) : Json());
  return {{"entity", owner}, {"quotas", quotas}};
}

Future<std::vector<QuotaInfo>> fetch_quotas(Admin admin, QuotaOwner filter) {
  using Request = wire::DescribeClientQuotasRequest;
  const auto build = [filter = std::move(filter)](Request& request, wire::Arena& arena) {
    constexpr int8_t kExact = 0;
    constexpr int8_t kDefault = 1;
    const auto components = arena.array<Request::Component>(filter.size());
    auto next = components.begin();
    for (const auto& [type, name] : filter)
      *next++ = {std::string_view(type), name ? kExact : kDefault, name_or_null(name)};
    request.components = components;
  };
  return admin.send<Request, wire::DescribeClientQuotasResponse>({}, build, read_quotas);
}

Future<QuotaInfo> change_quotas(Admin admin, QuotaInfo changes) {
  using Request = wire::AlterClientQuotasRequest;
  using Response = wire::AlterClientQuotasResponse;
  const auto build = [changes](Request& request, wire::Arena& arena) {
    const auto parts = arena.array<Request::EntityPart>(changes.owner.size());
    auto part = parts.begin();
    for (const auto& [type, name] : changes.owner) *part++ = {std::string_view(type), name_or_null(name)};
    const auto ops = arena.array<Request::Op>(changes.values.size());
    auto op = ops.begin();
    for (const auto& [key, value] : changes.values) *op++ = {std::string_view(key), value.value_or(0), !value};
    add_only(request.entries, arena) = {parts, ops};
  };
  return admin.send<Request, Response>({.is_change = true}, build, [changes](const Response& response) {
    const std::string about = owner_text(changes.owner);
    const auto& result = only_result(response.entries, about);
    check_code(result.error_code, about, result.error_message);
    return changes;
  });
}

}  // namespace ottla::admin
