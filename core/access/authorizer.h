// The ACLs of a cluster, and the authorizer. It decides in the same order as Kafka's StandardAuthorizer:
//
//   1. a super user may do everything
//   2. an ACL that denies the operation wins over all that allow it
//   3. an ACL that allows it, or an operation that implies it: whoever may read a topic may describe it
//   4. otherwise it is denied, unless the resource has no ACL and allow.everyone.if.no.acl.found is true
//
// An ACL may name its resource exactly, by a prefix, or by "*".
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/foundation/base/uuid.h"
#include "core/foundation/model/principal.h"
#include "core/foundation/model/resource_pattern.h"
#include "core/foundation/model/settings_values.h"
#include "core/metadata/image.h"
#include "core/protocol/wire/types.h"

namespace ottla {

struct StandardAcl {
  Uuid id;
  ResourcePattern resource;
  Principal principal;  // "User:*" is everybody, and "Group:billing" whoever has a token with that group
  std::string host;     // "*" is every address
  AclOperation operation = AclOperation::unknown;
  AclPermission permission = AclPermission::unknown;

  [[nodiscard]] std::string text() const;  // "DENY WRITE on TOPIC orders for User:alice from *"
};

// Selects ACLs to list or to delete.
struct StandardAclFilter {
  ResourcePatternFilter resource;
  std::optional<std::string> principal;
  std::optional<std::string> host;
  AclOperation operation = AclOperation::any;
  AclPermission permission = AclPermission::any;
  [[nodiscard]] bool matches(const StandardAcl& acl) const;
};

// Reads the filter of DescribeAcls or DeleteAcls, which have the same members.
template <class Request>
StandardAclFilter read_filter(const Request& request) {
  const auto text = [](const wire::Nullable<wire::String>& part) {
    return part.is_null() ? std::nullopt : std::optional(std::string(part->view()));
  };
  return {.resource = {static_cast<ResourceType>(request.resource_type_filter),
                       static_cast<PatternType>(request.pattern_type_filter), text(request.resource_name_filter)},
          .principal = text(request.principal_filter),
          .host = text(request.host_filter),
          .operation = static_cast<AclOperation>(request.operation),
          .permission = static_cast<AclPermission>(request.permission_type)};
}

std::vector<StandardAcl> read_acls(const MetadataImage& image);

class Authorizer {
 public:
  // The principal and the address of the client to authorize.
  struct Client {
    const Principal& principal;
    std::string_view host;
  };
  struct Decision {
    bool allowed = false;
    const StandardAcl* by = nullptr;  // the ACL that decides; null: a super user, or there is none
  };

  // Only these ACLs: nobody is a super user.
  explicit Authorizer(const std::vector<StandardAcl>& acls);
  // The ACLs of the image. Unless the cluster is secure (core/metadata/features.h), super.users and
  // allow.everyone.if.no.acl.found are the node's.
  Authorizer(const MetadataImage& image, const SettingValues& node);
  // Whether ACLs are enforced: in a secure cluster, and where the settings ask for them (authorizer.class.name).
  static bool is_enabled(const MetadataImage& image, const SettingValues& node);

  [[nodiscard]] Decision authorize(const Client& client, AclOperation operation, ResourceType type,
                                   std::string_view name) const;
  // Whether the operation may be allowed on some resource of this type. An idempotent producer needs no more to get an
  // id.
  [[nodiscard]] bool authorize_by_resource_type(const Client& client, AclOperation operation, ResourceType type) const;
  // The authorized operations on a resource, as a bit field.
  [[nodiscard]] int32_t authorized_operations(const Client& client, ResourceType type, std::string_view name) const;

 private:
  using Key = std::pair<ResourceType, std::string>;
  struct KeyLess {
    using is_transparent = void;
    template <class A, class B>
    bool operator()(const A& a, const B& b) const {
      return std::pair(a.first, std::string_view(a.second)) < std::pair(b.first, std::string_view(b.second));
    }
  };
  using AclMap = std::map<Key, std::vector<StandardAcl>, KeyLess>;

  [[nodiscard]] bool is_super_user(const Principal& principal) const;
  // Calls visit(acl) for the ACLs of a resource until it returns false.
  template <class Visit>
  void for_each_of(ResourceType type, std::string_view name, Visit&& visit) const;

  AclMap exact_;
  AclMap prefixed_;
  std::set<size_t> prefix_sizes_;
  std::vector<Principal> super_users_;
  bool allow_if_no_acl_ = false;
};

// The operations that make sense for a resource of this type, as Kafka lists them.
std::span<const AclOperation> operations_on(ResourceType type);

}  // namespace ottla
