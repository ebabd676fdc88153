#include "cluster/cli/admin/acl_requests.h"

#include "cluster/cli/commands/commands.h"
#include "core/wire/messages/29_describe_acls.h"
#include "core/wire/messages/30_create_acls.h"
#include "core/wire/messages/31_delete_acls.h"

namespace ottla::cli {
namespace {

void check(int16_t error, const wire::Nullable<wire::String>& why) {
  if (error_from_wire(error) == ErrorCode::security_disabled) {
    throw CommandError(
        "the cluster has no authorizer, so it has no ACLs. Start its nodes with "
        "--set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer "
        "--set super.users=User:NAME");
  }
  if (error != 0) throw CommandError(error_text(error, why));
}

}  // namespace

ResourcePattern read_pattern(ResourceType type, const std::string& text) {
  const bool is_prefix = text.size() > 1 && text.ends_with('*');
  return {type, is_prefix ? PatternType::prefixed : PatternType::literal,
          is_prefix ? text.substr(0, text.size() - 1) : text};
}

std::string pattern_text(const ResourcePattern& pattern) {
  return pattern.name + (pattern.pattern == PatternType::prefixed ? "*" : "");
}

void create_acls(ClusterClient& client, const std::vector<StandardAcl>& acls) {
  using Request = wire::CreateAclsRequest;
  const auto creations = client.arena().array<Request::Creation>(acls.size());
  for (size_t i = 0; i < acls.size(); ++i) {
    const StandardAcl& acl = acls[i];
    creations[i] = {.resource_type = static_cast<int8_t>(acl.resource.type),
                    .resource_name = client.arena().copy(acl.resource.name),
                    .resource_pattern_type = static_cast<int8_t>(acl.resource.pattern),
                    .principal = client.arena().copy(acl.principal.text()),
                    .host = client.arena().copy(acl.host),
                    .operation = static_cast<int8_t>(acl.operation),
                    .permission_type = static_cast<int8_t>(acl.permission)};
  }
  Request request;
  request.creations = creations;
  const auto response = client.send_to<wire::CreateAclsResponse>({}, request, [](const auto&) { return int16_t{0}; });
  for (const auto& result : response.results) check(result.error_code, result.error_message);
}

std::vector<StandardAcl> list_acls(ClusterClient& client) {
  wire::DescribeAclsRequest request;
  request.resource_type_filter = request.pattern_type_filter = request.operation = request.permission_type = 1;  // any
  request.resource_name_filter = request.principal_filter = request.host_filter = wire::null;
  const auto response = client.send_to<wire::DescribeAclsResponse>(
      {}, request, [](const wire::DescribeAclsResponse& received) { return received.error_code; });
  check(response.error_code, response.error_message);
  std::vector<StandardAcl> acls;
  for (const auto& resource : response.resources) {
    for (const auto& acl : resource.acls) {
      acls.push_back(
          {.id = {},
           .resource = {static_cast<ResourceType>(resource.resource_type),
                        static_cast<PatternType>(resource.pattern_type), std::string(resource.resource_name.view())},
           .principal = Principal::parse(acl.principal.view()).value_or(Principal()),
           .host = std::string(acl.host.view()),
           .operation = static_cast<AclOperation>(acl.operation),
           .permission = static_cast<AclPermission>(acl.permission_type)});
    }
  }
  return acls;
}

size_t delete_acls(ClusterClient& client, const std::vector<StandardAcl>& acls) {
  using Request = wire::DeleteAclsRequest;
  const auto filters = client.arena().array<Request::Filter>(acls.size());
  for (size_t i = 0; i < acls.size(); ++i) {
    const StandardAcl& acl = acls[i];
    filters[i] = {.resource_type_filter = static_cast<int8_t>(acl.resource.type),
                  .resource_name_filter = client.arena().copy(acl.resource.name),
                  .pattern_type_filter = static_cast<int8_t>(acl.resource.pattern),
                  .principal_filter = client.arena().copy(acl.principal.text()),
                  .host_filter = client.arena().copy(acl.host),
                  .operation = static_cast<int8_t>(acl.operation),
                  .permission_type = static_cast<int8_t>(acl.permission)};
  }
  Request request;
  request.filters = filters;
  const auto response = client.send_to<wire::DeleteAclsResponse>({}, request, [](const auto&) { return int16_t{0}; });
  size_t count = 0;
  for (const auto& result : response.filter_results) {
    check(result.error_code, result.error_message);
    count += result.matching_acls.size();
  }
  return count;
}

}  // namespace ottla::cli
