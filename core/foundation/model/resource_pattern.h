// The vocabulary of ACLs: resources, named exactly or by a prefix, and the operations on them. The numbers are
// Kafka's, as in requests and in the metadata log.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ottla {

enum class ResourceType : int8_t {
  unknown = 0,
  any = 1,
  topic = 2,
  group = 3,
  cluster = 4,
  transactional_id = 5,
  delegation_token = 6,
  user = 7
};

// `any` and `match` are for filters only. `any` selects all patterns, `match` those that cover the filter's name.
enum class PatternType : int8_t { unknown = 0, any = 1, match = 2, literal = 3, prefixed = 4 };

enum class AclOperation : int8_t {
  unknown = 0,
  any = 1,
  all = 2,
  read = 3,
  write = 4,
  create = 5,
  remove = 6,
  alter = 7,
  describe = 8,
  cluster_action = 9,
  describe_configs = 10,
  alter_configs = 11,
  idempotent_write = 12,
  create_tokens = 13,
  describe_tokens = 14,
  two_phase_commit = 15
};

enum class AclPermission : int8_t { unknown = 0, any = 1, deny = 2, allow = 3 };

// Kafka's names, as TRANSACTIONAL_ID; UNKNOWN for other numbers.
std::string_view resource_type_name(ResourceType type);
std::string_view pattern_type_name(PatternType type);
std::string_view acl_operation_name(AclOperation operation);
std::string_view acl_permission_name(AclPermission permission);

// The only resource of type cluster.
inline constexpr std::string_view kClusterResourceName = "kafka-cluster";
// As the name of a literal pattern it means all resources of the type.
inline constexpr std::string_view kAnyResourceName = "*";

// The resources that an ACL applies to.
struct ResourcePattern {
  ResourceType type = ResourceType::unknown;
  PatternType pattern = PatternType::literal;
  std::string name;

  // Whether the ACL applies to this resource.
  [[nodiscard]] bool covers(ResourceType resource, std::string_view resource_name) const;
  friend auto operator<=>(const ResourcePattern&, const ResourcePattern&) = default;
};

// Selects ACLs to list or to delete. Without a name it selects ACLs with any name.
struct ResourcePatternFilter {
  ResourceType type = ResourceType::any;
  PatternType pattern = PatternType::any;
  std::optional<std::string> name;

  [[nodiscard]] bool matches(const ResourcePattern& acl) const;
};

// Whether a permission for `granted` also allows `wanted`: those for read, write, delete and alter include describe.
// This is not for denials, which forbid only the operation that they name, or all.
bool operation_allows(AclOperation granted, AclOperation wanted);

}  // namespace ottla
