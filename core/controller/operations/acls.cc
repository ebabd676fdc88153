// CreateAcls and DeleteAcls. To create an ACL that exists is no error, and changes nothing.
#include <algorithm>
#include <set>

#include "core/access/authorizer.h"
#include "core/controller/operations/operations.h"
#include "core/model/limits.h"
#include "core/wire/records/metadata_security.h"

namespace ottla::operations {
namespace {

ApiError invalid(std::string message) { return {ErrorCode::invalid_request, std::move(message)}; }

ApiError read(const wire::CreateAclsRequest::Creation& requested, StandardAcl& rule) {
  rule.resource = {static_cast<ResourceType>(requested.resource_type),
                   static_cast<PatternType>(requested.resource_pattern_type),
                   std::string(requested.resource_name.view())};
  rule.host = requested.host.view();
  rule.operation = static_cast<AclOperation>(requested.operation);
  rule.permission = static_cast<AclPermission>(requested.permission_type);
  const auto principal = Principal::parse(requested.principal.view());
  if (!principal) return invalid("The principal must be written as User:name.");
  rule.principal = *principal;
  if (operations_on(rule.resource.type).empty()) return invalid("An ACL needs a type of resource.");
  if (rule.resource.pattern != PatternType::literal && rule.resource.pattern != PatternType::prefixed)
    return invalid("An ACL names its resource exactly or by a prefix.");
  if (rule.resource.name.empty()) return invalid("An ACL needs the name of a resource.");
  if (rule.resource.type == ResourceType::cluster && rule.resource.name != kClusterResourceName)
    return invalid("The only resource of type CLUSTER is " + std::string(kClusterResourceName) + ".");
  if (rule.host.empty()) return invalid("An ACL needs an address, or * for all.");
  if (acl_operation_name(rule.operation) == "UNKNOWN" || rule.operation == AclOperation::any)
    return invalid("An ACL needs an operation.");
  if (rule.permission != AclPermission::allow && rule.permission != AclPermission::deny)
    return invalid("An ACL allows or denies.");
  return {};
}

wire::AccessControlEntryRecord record_of(const StandardAcl& rule, std::string_view principal) {
  wire::AccessControlEntryRecord record;
  record.id = rule.id;
  record.resource_type = static_cast<int8_t>(rule.resource.type);
  record.resource_name = std::string_view(rule.resource.name);
  record.pattern_type = static_cast<int8_t>(rule.resource.pattern);
  record.principal = principal;
  record.host = std::string_view(rule.host);
  record.operation = static_cast<int8_t>(rule.operation);
  record.permission_type = static_cast<int8_t>(rule.permission);
  return record;
}

void fill_result(wire::DeleteAclsResponse::MatchingAcl& result, const StandardAcl& rule, const Operation& operation) {
  result.error_message = wire::null;
  result.resource_type = static_cast<int8_t>(rule.resource.type);
  result.resource_name = operation.text(rule.resource.name);
  result.pattern_type = static_cast<int8_t>(rule.resource.pattern);
  result.principal = operation.text(rule.principal.text());
  result.host = operation.text(rule.host);
  result.operation = static_cast<int8_t>(rule.operation);
  result.permission_type = static_cast<int8_t>(rule.permission);
}

}  // namespace

wire::CreateAclsResponse create_acls(Operation& operation, const wire::CreateAclsRequest& request) {
  std::vector<StandardAcl> existing = read_acls(operation.image);
  const auto results = operation.arena.array<wire::CreateAclsResponse::CreationResult>(request.creations.size());
  for (size_t i = 0; i < results.size(); ++i) {
    StandardAcl rule;
    ApiError refusal = read(request.creations[i], rule);
    const bool exists = std::ranges::any_of(existing, [&](const StandardAcl& other) { return other.is_equivalent(rule); });
    if (!refusal && !exists && existing.size() >= limits::kAclsMax)
      refusal = {ErrorCode::policy_violation, "There are " + std::to_string(existing.size()) + " ACLs already."};
    refusal.write_to(results[i], operation);
    if (refusal || exists) continue;
    rule.id = Uuid::random(operation.entropy);
    operation.records.add(record_of(rule, rule.principal.text()));
    existing.push_back(std::move(rule));
  }
  wire::CreateAclsResponse response;
  response.results = results;
  return response;
}

wire::DeleteAclsResponse delete_acls(Operation& operation, const wire::DeleteAclsRequest& request) {
  using Response = wire::DeleteAclsResponse;
  const std::vector<StandardAcl> existing = read_acls(operation.image);
  std::set<Uuid> removed;  // two filters may select the same ACL
  const auto results = operation.arena.array<Response::FilterResult>(request.filters.size());
  for (size_t i = 0; i < results.size(); ++i) {
    results[i].error_message = wire::null;
    const StandardAclFilter filter = read_filter(request.filters[i]);
    std::vector<const StandardAcl*> matching;
    for (const StandardAcl& rule : existing) {
      if (filter.matches(rule)) matching.push_back(&rule);
    }
    const auto result = operation.arena.array<Response::MatchingAcl>(matching.size());
    for (size_t k = 0; k < result.size(); ++k) {
      fill_result(result[k], *matching[k], operation);
      if (!removed.insert(matching[k]->id).second) continue;
      wire::RemoveAccessControlEntryRecord record;
      record.id = matching[k]->id;
      operation.records.add(record);
    }
    results[i].matching_acls = result;
  }
  Response response;
  response.filter_results = results;
  return response;
}

}  // namespace ottla::operations
