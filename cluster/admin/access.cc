#include "cluster/admin/access.h"

#include <algorithm>
#include <tuple>

#include "core/wire/messages/29_describe_acls.h"
#include "core/wire/messages/30_create_acls.h"
#include "core/wire/messages/31_delete_acls.h"
#include "core/wire/messages/50_describe_user_scram_credentials.h"
#include "core/wire/messages/51_alter_user_scram_credentials.h"

namespace ottla::admin {
namespace {

constexpr Duration kCredentialChangeTimeout = Duration::from_s(30);

void check_acl_code(int16_t code, const wire::Nullable<wire::String>& why) {
  if (error_from_wire(code) == ErrorCode::security_disabled) {
    throw Error(ErrorCode::security_disabled,
                "the cluster has no authorizer, so it has no ACLs. Start its nodes with "
                "--set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer "
                "--set super.users=User:NAME");
  }
  check_code(code, "", why);
}

// Creations and filters have the same members under different names.
template <class Entry>
std::span<Entry> entries_of(const std::vector<StandardAcl>& acls, wire::Arena& arena) {
  const auto entries = arena.array<Entry>(acls.size());
  for (size_t i = 0; i < acls.size(); ++i) {
    const StandardAcl& acl = acls[i];
    entries[i] = {static_cast<int8_t>(acl.resource.type),
                  arena.copy(acl.resource.name),
                  static_cast<int8_t>(acl.resource.pattern),
                  arena.copy(acl.principal.text()),
                  arena.copy(acl.host),
                  static_cast<int8_t>(acl.operation),
                  static_cast<int8_t>(acl.permission)};
  }
  return entries;
}

std::vector<AclInfo> read_acls(const wire::DescribeAclsResponse& response) {
  check_acl_code(response.error_code, response.error_message);
  std::vector<AclInfo> acls;
  for (const auto& resource : response.resources) {
    for (const auto& acl : resource.acls) {
      acls.push_back(
          {{.id = {},
            .resource = {static_cast<ResourceType>(resource.resource_type),
                         static_cast<PatternType>(resource.pattern_type), std::string(resource.resource_name.view())},
            .principal = Principal::parse(acl.principal.view()).value_or(Principal()),
            .host = std::string(acl.host.view()),
            .operation = static_cast<AclOperation>(acl.operation),
            .permission = static_cast<AclPermission>(acl.permission_type)}});
    }
  }
  std::ranges::sort(acls, {}, [](const StandardAcl& acl) {
    return std::tie(acl.principal.name, acl.resource.type, acl.resource.pattern, acl.resource.name, acl.permission,
                    acl.operation, acl.host);
  });
  return acls;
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

Future<Done> create_acls(Admin admin, std::vector<StandardAcl> acls) {
  using Request = wire::CreateAclsRequest;
  return admin.send<Request, wire::CreateAclsResponse>(
      {.is_change = true},
      [acls = std::move(acls)](Request& request, wire::Arena& arena) {
        request.creations = entries_of<Request::Creation>(acls, arena);
      },
      [](const wire::CreateAclsResponse& response) {
        for (const auto& result : response.results) check_acl_code(result.error_code, result.error_message);
        return Done();
      });
}

Future<std::vector<AclInfo>> fetch_acls(Admin admin) {
  const auto build = [](wire::DescribeAclsRequest& request, wire::Arena&) {
    request.resource_type_filter = request.pattern_type_filter = request.operation = request.permission_type =
        1;  // any
    request.resource_name_filter = request.principal_filter = request.host_filter = wire::null;
  };
  return admin.send<wire::DescribeAclsRequest, wire::DescribeAclsResponse>({}, build, read_acls);
}

Future<size_t> delete_acls(Admin admin, std::vector<StandardAcl> acls) {
  using Request = wire::DeleteAclsRequest;
  return admin.send<Request, wire::DeleteAclsResponse>(
      {.is_change = true, .is_idempotent = false},
      [acls = std::move(acls)](Request& request, wire::Arena& arena) {
        request.filters = entries_of<Request::Filter>(acls, arena);
      },
      [](const wire::DeleteAclsResponse& response) {
        size_t count = 0;
        for (const auto& result : response.filter_results) {
          check_acl_code(result.error_code, result.error_message);
          count += result.matching_acls.size();
        }
        return count;
      });
}

Future<std::vector<UserInfo>> fetch_users(Admin admin) {
  using Response = wire::DescribeUserScramCredentialsResponse;
  return admin.send<wire::DescribeUserScramCredentialsRequest, Response>({}, nullptr, [](const Response& response) {
    check_code(response.error_code, "", response.error_message);
    std::vector<UserInfo> users;
    for (const auto& user : response.results) {
      std::string mechanisms;
      for (const auto& info : user.credential_infos) {
        mechanisms +=
            (mechanisms.empty() ? "" : ", ") + std::string(mechanism_name(static_cast<ScramMechanism>(info.mechanism)));
      }
      users.push_back({std::string(user.user.view()), mechanisms});
    }
    return users;
  });
}

Future<bool> change_credential(Admin admin, std::string user, ScramMechanism mechanism,
                               std::optional<SaltedPassword> password) {
  using Request = wire::AlterUserScramCredentialsRequest;
  return admin.once().send<Request, wire::AlterUserScramCredentialsResponse>(
      {.extra_timeout = kCredentialChangeTimeout, .is_change = true},
      [user, mechanism, password = std::move(password)](Request& request, wire::Arena& arena) {
        if (!password) {
          add_only(request.deletions, arena) = {std::string_view(user), static_cast<int8_t>(mechanism)};
          return;
        }
        Request::Upsertion& one = add_only(request.upsertions, arena);
        one.name = std::string_view(user);
        one.mechanism = static_cast<int8_t>(mechanism);
        one.iterations = password->iterations;
        one.salt = BytesView::of(password->salt);
        one.salted_password = BytesView::of(password->digest);
      },
      [about = "user " + user](const wire::AlterUserScramCredentialsResponse& response) {
        const auto& result = only_result(response.results, about);
        if (error_from_wire(result.error_code) == ErrorCode::resource_not_found) return false;
        check_code(result.error_code, about, result.error_message);
        return true;
      });
}

void write(const AclInfo& acl, JsonWriter& json) {
  json.begin_object();
  json.key("principal"), json.string(acl.principal.text());
  json.key("permission"), json.string(acl_permission_name(acl.permission));
  json.key("operation"), json.string(acl_operation_name(acl.operation));
  json.key("resourceType"), json.string(resource_type_name(acl.resource.type));
  json.key("patternType"), json.string(pattern_type_name(acl.resource.pattern));
  json.key("resourceName"), json.string(acl.resource.name);
  json.key("host"), json.string(acl.host);
  json.end_object();
}

void write(const UserInfo& user, JsonWriter& json) {
  json.begin_object();
  json.key("user"), json.string(user.name);
  json.key("mechanisms"), json.string(user.mechanisms);
  json.end_object();
}

}  // namespace ottla::admin
