// CreateAcls and DeleteAcls. To create an ACL that exists is no error, and changes nothing.
#include <map>
#include <set>

#include "core/access/authorizer.h"
#include "core/foundation/base/hash_map.h"
#include "core/foundation/model/limits/metadata.h"
#include "core/protocol/wire/records/metadata_security.h"
#include "core/replication/controller/operations/operations.h"

namespace ottla::operations {
namespace {

ApiError invalid(std::string message) { return {ErrorCode::invalid_request, std::move(message)}; }

ApiError read(const wire::CreateAclsRequest::Creation& requested, StandardAcl& acl) {
  acl.resource = {static_cast<ResourceType>(requested.resource_type),
                  static_cast<PatternType>(requested.resource_pattern_type),
                  std::string(requested.resource_name.view())};
  acl.host = requested.host.view();
  acl.operation = static_cast<AclOperation>(requested.operation);
  acl.permission = static_cast<AclPermission>(requested.permission_type);
  const auto principal = Principal::parse(requested.principal.view());
  if (!principal) return invalid("The principal must be written as User:name.");
  acl.principal = *principal;
  if (operations_on(acl.resource.type).empty()) return invalid("An ACL needs a resource type.");
  if (acl.resource.pattern != PatternType::literal && acl.resource.pattern != PatternType::prefixed)
    return invalid("An ACL's pattern type must be literal or prefixed.");
  if (acl.resource.name.empty()) return invalid("An ACL needs a resource name.");
  if (acl.resource.type == ResourceType::cluster && acl.resource.name != kClusterResourceName)
    return invalid("The only resource of type CLUSTER is " + std::string(kClusterResourceName) + ".");
  if (acl.host.empty()) return invalid("An ACL needs an address, or * for all.");
  if (acl_operation_name(acl.operation) == "UNKNOWN" || acl.operation == AclOperation::any)
    return invalid("An ACL needs an operation.");
  if (acl.permission != AclPermission::allow && acl.permission != AclPermission::deny)
    return invalid("An ACL's permission type must be allow or deny.");
  return {};
}

wire::AccessControlEntryRecord record_of(const StandardAcl& acl, std::string_view principal) {
  wire::AccessControlEntryRecord record;
  record.id = acl.id;
  record.resource_type = static_cast<int8_t>(acl.resource.type);
  record.resource_name = std::string_view(acl.resource.name);
  record.pattern_type = static_cast<int8_t>(acl.resource.pattern);
  record.principal = principal;
  record.host = std::string_view(acl.host);
  record.operation = static_cast<int8_t>(acl.operation);
  record.permission_type = static_cast<int8_t>(acl.permission);
  return record;
}

// Equal for ACLs that differ only in their ids.
std::string identity_of(const StandardAcl& acl) {
  std::string identity{static_cast<char>(acl.resource.type), static_cast<char>(acl.resource.pattern),
                       static_cast<char>(acl.operation), static_cast<char>(acl.permission)};
  for (const std::string* text : {&acl.resource.name, &acl.principal.type, &acl.principal.name, &acl.host})
    identity.append(std::to_string(text->size())).append(":").append(*text);
  return identity;
}

void fill_result(wire::DeleteAclsResponse::MatchingAcl& result, const StandardAcl& acl, const Operation& operation) {
  result.error_message = wire::null;
  result.resource_type = static_cast<int8_t>(acl.resource.type);
  result.resource_name = operation.text(acl.resource.name);
  result.pattern_type = static_cast<int8_t>(acl.resource.pattern);
  result.principal = operation.text(acl.principal.text());
  result.host = operation.text(acl.host);
  result.operation = static_cast<int8_t>(acl.operation);
  result.permission_type = static_cast<int8_t>(acl.permission);
}

}  // namespace

wire::CreateAclsResponse create_acls(Operation& operation, const wire::CreateAclsRequest& request) {
  HashSet<std::string> existing;
  for (const StandardAcl& acl : read_acls(operation.image)) existing.insert(identity_of(acl));
  const auto results = operation.arena.array<wire::CreateAclsResponse::CreationResult>(request.creations.size());
  for (size_t i = 0; i < results.size(); ++i) {
    StandardAcl acl;
    ApiError error = read(request.creations[i], acl);
    const std::string identity = identity_of(acl);
    const bool exists = existing.contains(identity);
    if (!error && !exists && existing.size() >= limits::kAclsMax)
      error = {ErrorCode::policy_violation, "There are already " + std::to_string(existing.size()) + " ACLs."};
    error.write_to(results[i], operation);
    if (error || exists) continue;
    acl.id = Uuid::random(operation.entropy);
    operation.records.add(record_of(acl, acl.principal.text()));
    existing.insert(identity);
  }
  wire::CreateAclsResponse response;
  response.results = results;
  return response;
}

wire::DeleteAclsResponse delete_acls(Operation& operation, const wire::DeleteAclsRequest& request) {
  using Response = wire::DeleteAclsResponse;
  const std::vector<StandardAcl> existing = read_acls(operation.image);
  std::vector<const StandardAcl*> all;
  std::map<std::string_view, std::vector<const StandardAcl*>> by_name;
  for (const StandardAcl& acl : existing) by_name[acl.resource.name].push_back(all.emplace_back(&acl));
  size_t work = 0;
  std::set<Uuid> removed;  // two filters may select the same ACL
  const auto results = operation.arena.array<Response::FilterResult>(request.filters.size());
  for (size_t i = 0; i < results.size(); ++i) {
    results[i].error_message = wire::null;
    if (work > limits::kAclFilterWorkMax) {
      results[i].error_code = static_cast<int16_t>(ErrorCode::policy_violation);
      results[i].error_message = "Too many filters; send this one again.";
      continue;
    }
    const auto& name = request.filters[i].resource_name_filter;
    const bool is_exact = name && request.filters[i].pattern_type_filter != static_cast<int8_t>(PatternType::match);
    const StandardAclFilter filter = read_filter(request.filters[i]);
    std::vector<const StandardAcl*> matching;
    for (const StandardAcl* acl : is_exact ? by_name[name->view()] : all) {
      ++work;
      if (filter.matches(*acl)) matching.push_back(acl);
    }
    const auto result = operation.arena.array<Response::MatchingAcl>(matching.size());
    for (size_t k = 0; k < result.size(); ++k) {
      fill_result(result[k], *matching[k], operation);
      if (!removed.insert(matching[k]->id).second) {
        work += 100;
        continue;
      }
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
