#include "core/access/authorizer.h"

#include <algorithm>

#include "core/access/credentials.h"
#include "core/foundation/base/split.h"
#include "core/foundation/model/handles/security.h"
#include "core/metadata/features.h"
#include "core/metadata/opaque_record.h"
#include "core/protocol/wire/records/metadata_security.h"

namespace ottla {
namespace {

constexpr std::string_view kAnyHost = "*";

bool applies(const StandardAcl& acl, const Authorizer::Client& client) {
  const bool matches_principal = client.principal.matches(acl.principal) || acl.principal == Principal::everyone();
  return matches_principal && (acl.host == kAnyHost || acl.host == client.host);
}

bool denies(const StandardAcl& acl, AclOperation operation) {
  return acl.permission == AclPermission::deny && (acl.operation == operation || acl.operation == AclOperation::all);
}
bool allows(const StandardAcl& acl, AclOperation operation) {
  return acl.permission == AclPermission::allow && operation_allows(acl.operation, operation);
}

}  // namespace

std::string StandardAcl::text() const {
  return std::string(acl_permission_name(permission)) + " " + std::string(acl_operation_name(operation)) + " on " +
         std::string(resource_type_name(resource.type)) + " " + resource.name +
         (resource.pattern == PatternType::prefixed ? "... for " : " for ") + principal.text() + " from " + host;
}

bool StandardAclFilter::matches(const StandardAcl& acl) const {
  return resource.matches(acl.resource) && (!principal || *principal == acl.principal.text()) &&
         (!host || *host == acl.host) && (operation == AclOperation::any || operation == acl.operation) &&
         (permission == AclPermission::any || permission == acl.permission);
}

std::vector<StandardAcl> read_acls(const MetadataImage& image) {
  std::vector<StandardAcl> acls;
  wire::Arena arena;
  image.for_each_opaque_record(
      [&](BytesView bytes) {
        const auto record = read_opaque_record<wire::AccessControlEntryRecord>(bytes, arena);
        // A principal that cannot be parsed matches nobody.
        acls.push_back(
            {.id = record.id,
             .resource = {static_cast<ResourceType>(record.resource_type),
                          static_cast<PatternType>(record.pattern_type), std::string(record.resource_name.view())},
             .principal = Principal::parse(record.principal.view()).value_or(Principal()),
             .host = std::string(record.host.view()),
             .operation = static_cast<AclOperation>(record.operation),
             .permission = static_cast<AclPermission>(record.permission_type)});
        arena.reset();
      },
      kAclKeyPrefix);
  return acls;
}

bool Authorizer::is_enabled(const MetadataImage& image, const SettingValues& node) {
  return image.feature(kSecure) != 0 || !node.get(settings::kAuthorizerClassName).empty();
}

Authorizer::Authorizer(const std::vector<StandardAcl>& acls) {
  for (const StandardAcl& acl : acls) {
    const bool is_prefix = acl.resource.pattern == PatternType::prefixed;
    if (is_prefix) prefix_sizes_.insert(acl.resource.name.size());
    (is_prefix ? prefixed_ : exact_)[{acl.resource.type, acl.resource.name}].push_back(acl);
  }
}

Authorizer::Authorizer(const MetadataImage& image, const SettingValues& node) : Authorizer(read_acls(image)) {
  if (image.feature(kSecure) != 0) {
    super_users_.push_back({"User", std::string(kAdmin)});
    return;
  }
  allow_if_no_acl_ = node.get(settings::kAllowEveryoneIfNoAclFound);
  // Kafka separates them by semicolons, because names may have commas.
  std::string_view rest = node.get(settings::kSuperUsers);
  while (!rest.empty()) {
    if (const auto user = Principal::parse(take_token(rest, ';'))) super_users_.push_back(*user);
  }
}

bool Authorizer::is_super_user(const Principal& principal) const {
  return std::ranges::any_of(super_users_, [&](const Principal& user) { return principal.matches(user); });
}

template <class Visit>
void Authorizer::for_each_of(ResourceType type, std::string_view name, Visit&& visit) const {
  const auto visit_all = [&](const AclMap& acls, std::string_view key) {
    const auto found = acls.find(std::pair(type, key));
    return found == acls.end() || std::ranges::all_of(found->second, visit);
  };
  if (!visit_all(exact_, name) || (name != kAnyResourceName && !visit_all(exact_, kAnyResourceName))) return;
  for (const size_t size : prefix_sizes_) {
    if (size > name.size() || !visit_all(prefixed_, name.substr(0, size))) return;
  }
}

Authorizer::Decision Authorizer::authorize(const Client& client, AclOperation operation, ResourceType type,
                                           std::string_view name) const {
  if (is_super_user(client.principal)) return {.allowed = true};
  const StandardAcl* allowing = nullptr;
  const StandardAcl* denying = nullptr;
  bool has_acls = false;
  for_each_of(type, name, [&](const StandardAcl& acl) {
    has_acls = true;
    if (!applies(acl, client)) return true;
    if (denies(acl, operation)) denying = &acl;
    if (allowing == nullptr && allows(acl, operation)) allowing = &acl;
    return denying == nullptr;
  });
  if (denying != nullptr) return {.allowed = false, .by = denying};
  if (allowing != nullptr) return {.allowed = true, .by = allowing};
  return {.allowed = !has_acls && allow_if_no_acl_};
}

bool Authorizer::authorize_by_resource_type(const Client& client, AclOperation operation, ResourceType type) const {
  if (is_super_user(client.principal)) return true;
  // There is always a name without ACLs, unless one denies them all.
  if (allow_if_no_acl_) {
    const Decision decision = authorize(client, operation, type, kAnyResourceName);
    return decision.allowed || decision.by == nullptr;
  }
  // An allowed name counts unless an ACL denies it, too. With a prefix, a denial counts that covers all of it.
  const auto is_open = [&](const AclMap& acls) {
    return std::ranges::any_of(acls, [&](const auto& entry) {
      if (entry.first.first != type) return false;
      const bool is_allowed = std::ranges::any_of(
          entry.second, [&](const StandardAcl& acl) { return applies(acl, client) && allows(acl, operation); });
      if (!is_allowed) return false;
      const auto& name = entry.first.second;
      if (&acls == &exact_ && name != kAnyResourceName) return authorize(client, operation, type, name).allowed;
      bool is_denied = false;
      const auto look = [&](const StandardAcl& acl) {
        const bool covers = acl.resource.pattern == PatternType::prefixed || acl.resource.name == kAnyResourceName;
        is_denied |= covers && applies(acl, client) && denies(acl, operation);
        return !is_denied;
      };
      for_each_of(type, name == kAnyResourceName ? std::string_view() : std::string_view(name), look);
      return !is_denied;
    });
  };
  return is_open(exact_) || is_open(prefixed_);
}

int32_t Authorizer::authorized_operations(const Client& client, ResourceType type, std::string_view name) const {
  int32_t bits = 0;
  for (const AclOperation operation : operations_on(type)) {
    if (authorize(client, operation, type, name).allowed) bits |= 1 << static_cast<int>(operation);
  }
  return bits;
}

std::span<const AclOperation> operations_on(ResourceType type) {
  using enum AclOperation;
  static constexpr AclOperation kOnTopic[] = {read,  write,    create,           remove,
                                              alter, describe, describe_configs, alter_configs};
  static constexpr AclOperation kOnGroup[] = {read, remove, describe, describe_configs, alter_configs};
  static constexpr AclOperation kOnCluster[] = {create,           alter,         describe,        cluster_action,
                                                describe_configs, alter_configs, idempotent_write};
  static constexpr AclOperation kOnTransactionalId[] = {write, describe, two_phase_commit};
  static constexpr AclOperation kOnToken[] = {describe};
  static constexpr AclOperation kOnUser[] = {create_tokens, describe_tokens};
  switch (type) {
    case ResourceType::topic: return kOnTopic;
    case ResourceType::group: return kOnGroup;
    case ResourceType::cluster: return kOnCluster;
    case ResourceType::transactional_id: return kOnTransactionalId;
    case ResourceType::delegation_token: return kOnToken;
    case ResourceType::user: return kOnUser;
    case ResourceType::unknown:
    case ResourceType::any: break;
  }
  return {};
}

}  // namespace ottla
