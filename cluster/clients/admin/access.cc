#include "cluster/clients/admin/access.h"

#include <algorithm>
#include <tuple>

#include "core/access/credentials.h"
#include "core/foundation/os/posix_entropy.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/15_describe_groups.h"
#include "core/protocol/wire/messages/29_describe_acls.h"
#include "core/protocol/wire/messages/30_create_acls.h"
#include "core/protocol/wire/messages/31_delete_acls.h"
#include "core/protocol/wire/messages/50_describe_user_scram_credentials.h"
#include "core/protocol/wire/messages/51_alter_user_scram_credentials.h"
#include "core/protocol/wire/messages/60_describe_cluster.h"
#include "core/protocol/wire/messages/69_consumer_group_describe.h"
#include "core/protocol/wire/messages/77_share_group_describe.h"
#include "core/protocol/wire/messages/89_streams_group_describe.h"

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
    return std::tie(acl.principal.type, acl.principal.name, acl.resource.type, acl.resource.pattern, acl.resource.name,
                    acl.permission, acl.operation, acl.host);
  });
  return acls;
}

constexpr int kFirstWord = 2;  // 0 and 1 are "unknown" and "any"
constexpr int kLastType = static_cast<int>(ResourceType::user);
constexpr int kLastOperation = static_cast<int>(AclOperation::two_phase_commit);

// The value of an enum whose name the user has written, in any case and with "-" or "_".
template <class Enum>
std::optional<Enum> find_word(std::string text, int last, std::string_view (*name_of)(Enum)) {
  std::ranges::transform(text, text.begin(),
                         [](char c) { return c == '-' ? '_' : static_cast<char>(std::toupper(c)); });
  for (int number = kFirstWord; number <= last; ++number) {
    if (name_of(static_cast<Enum>(number)) == text) return static_cast<Enum>(number);
  }
  return std::nullopt;
}

template <class Enum>
Enum read_word(const char* what, const std::string& text, int last, std::string_view (*name_of)(Enum)) {
  if (const auto found = find_word(text, last, name_of)) return *found;
  std::string all;
  for (int number = kFirstWord; number <= last; ++number)
    all += (all.empty() ? "" : ", ") + lower_case(name_of(static_cast<Enum>(number)));
  throw Error(ErrorCode::invalid_argument, std::string(what) + " " + text + ": expects one of " + all);
}

using Operations = std::optional<int32_t>;

// A resource that the client may not describe has no bits, but an error.
Operations operations_of(int16_t code, int32_t bits) {
  const ErrorCode error = error_from_wire(code);
  if (error == ErrorCode::topic_authorization_failed || error == ErrorCode::group_authorization_failed) return 0;
  return error != ErrorCode::none || bits == INT32_MIN ? Operations() : bits;
}

Future<Operations> fetch_topic_operations(Admin admin, const std::string& topic) {
  if (topic.empty()) return Operations();
  return admin.send<wire::MetadataRequest, wire::MetadataResponse>(
      {},
      [topic](wire::MetadataRequest& request, wire::Arena& arena) {
        const auto wanted = arena.array<wire::MetadataRequest::Topic>(1);
        wanted[0].name = std::string_view(topic);
        request.topics = wanted;
        request.allow_auto_topic_creation = false;
        request.include_topic_authorized_operations = true;
      },
      [](const wire::MetadataResponse& response) {
        const auto& result = only_result(response.topics, "the topic");
        return operations_of(result.error_code, result.topic_authorized_operations);
      });
}

// A group is described by the request of its protocol, and all have the same members here.
template <class Request, class Response>
Future<Operations> fetch_group_operations(Admin admin, const std::string& group,
                                          wire::Array<wire::String> Request::* names) {
  if (group.empty()) return Operations();
  const auto build = [group, names](Request& request, wire::Arena& arena) {
    add_only(request.*names, arena) = std::string_view(group);
    request.include_authorized_operations = true;
  };
  const auto read = [](const Response& response) {
    const auto& result = only_result(response.groups, "the group");
    return operations_of(result.error_code, result.authorized_operations);
  };
  return admin.send<Request, Response>({.to = CoordinatorKey::of_group(group)}, build, read)
      .recover([](const Error& error) {
        if (error.code == ErrorCode::group_authorization_failed) return Operations(0);
        if (error.code != ErrorCode::unsupported_version) throw Error(error);
        return Operations();
      });
}

// Users may change their own password, which ends their connections. So the mechanism with which this client
// authenticates comes last, and it connects again before. Returns whether the user had a credential, or has one now.
Future<bool> change_credentials(Admin admin, const std::string& user, const std::optional<std::string>& password) {
  using enum ScramMechanism;
  const auto& own = admin.scheduler->client().network().credentials();
  const bool uses_sha256 = own && own->mechanism == mechanism_name(sha256);
  const auto change = [=](ScramMechanism mechanism) {
    return change_credential(admin, user, mechanism,
                             password ? std::optional(salt_password(mechanism, *password)) : std::nullopt);
  };
  return change(uses_sha256 ? sha512 : sha256).then([=](bool first) {
    return fetch_permissions(admin, "", "")
        .then([=](const Permissions&) { return change(uses_sha256 ? sha256 : sha512); })
        .then([first](bool second) { return first || second; });
  });
}

}  // namespace

StandardAcl read_acl(const AclWords& words, AclPermission permission) {
  const auto type = read_word<ResourceType>("the type", words.type, kLastType, &resource_type_name);
  const std::string user = words.user.find(':') == std::string::npos ? "User:" + words.user : words.user;
  const auto principal = Principal::parse(user);
  if (!principal)
    throw Error(ErrorCode::invalid_argument, "the user " + words.user + ": expects a name, such as alice");
  const bool is_cluster = type == ResourceType::cluster;
  if (is_cluster != words.name.empty())
    throw Error(ErrorCode::invalid_argument,
                is_cluster ? "a cluster has no name"
                           : "expects the name of the " + lower_case(resource_type_name(type)) + "; * means all");
  return {.id = {},
          .resource = read_pattern(type, is_cluster ? std::string(kClusterResourceName) : words.name),
          .principal = *principal,
          .host = words.host,
          .operation = read_word<AclOperation>("the operation", words.operation, kLastOperation, &acl_operation_name),
          .permission = permission};
}

std::string principal_words(const Principal& principal) {
  return principal.type == "User" ? principal.name : principal.text();
}

std::string acl_text(const StandardAcl& acl) {
  const bool allows = acl.permission == AclPermission::allow;
  return principal_words(acl.principal) + (allows ? " may " : " may not ") +
         lower_case(acl_operation_name(acl.operation)) + " " + lower_case(resource_type_name(acl.resource.type)) + " " +
         pattern_text(acl.resource) + (acl.host == "*" ? "" : " from " + acl.host);
}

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

Future<Done> remove_acl(Admin admin, std::vector<StandardAcl> acls) {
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
        if (count > 0) return Done();
        throw Error(ErrorCode::resource_not_found, "there is no such ACL. `ottla acl list` lists them all");
      });
}

Future<AclDecision> explain_acl(Admin admin, AclWords words) {
  const bool names_only_topic =
      words.name.empty() && !find_word<ResourceType>(words.type, kLastType, &resource_type_name);
  if (names_only_topic) words.name = std::exchange(words.type, "topic");
  const StandardAcl wanted = read_acl(words, AclPermission::allow);
  return fetch_acls(admin).then([words, wanted](const std::vector<AclInfo>& listed) {
    const Authorizer authorizer(std::vector<StandardAcl>(listed.begin(), listed.end()));
    const auto verdict = authorizer.authorize({wanted.principal, words.host}, wanted.operation, wanted.resource.type,
                                              wanted.resource.name);
    AclDecision decision{verdict.allowed, verdict.by == nullptr ? "" : acl_text(*verdict.by), {}};
    std::string& text = decision.explanation;
    if (verdict.by != nullptr) {
      text = std::string(verdict.allowed ? "Yes" : "No") + ", because of the ACL \"" + decision.acl + "\".";
      if (!verdict.allowed)
        text += "\nA deny ACL takes precedence over every allow ACL. `ottla acl remove` removes it.";
      return decision;
    }
    text = "No: no ACL allows it. This one would: ottla acl allow " + words.user + " " + words.operation + " " +
           words.type + " " + words.name;
    if (principal_words(wanted.principal) == kAdmin)
      text += "\nIn a secure cluster, however, admin is the super user and needs no ACL.";
    return decision;
  });
}

Future<Permissions> fetch_permissions(Admin admin, std::string topic, std::string group) {
  using Consumer = wire::ConsumerGroupDescribeRequest;
  using Classic = wire::DescribeGroupsRequest;
  using Share = wire::ShareGroupDescribeRequest;
  using Streams = wire::StreamsGroupDescribeRequest;
  const auto of_cluster = admin.send<wire::DescribeClusterRequest, wire::DescribeClusterResponse>(
      {},
      [](wire::DescribeClusterRequest& request, wire::Arena&) { request.include_cluster_authorized_operations = true; },
      [](const wire::DescribeClusterResponse& response) {
        return operations_of(response.error_code, response.cluster_authorized_operations);
      });
  const auto of_group =
      fetch_group_operations<Consumer, wire::ConsumerGroupDescribeResponse>(admin, group, &Consumer::group_ids)
          .or_else([=] {
            return fetch_group_operations<Classic, wire::DescribeGroupsResponse>(admin, group, &Classic::groups);
          })
          .or_else([=] {
            return fetch_group_operations<Share, wire::ShareGroupDescribeResponse>(admin, group, &Share::group_ids);
          })
          .or_else([=] {
            return fetch_group_operations<Streams, wire::StreamsGroupDescribeResponse>(admin, group,
                                                                                       &Streams::group_ids);
          });
  return when_all<Operations>({of_cluster, fetch_topic_operations(admin, topic), of_group})
      .then([](const std::vector<Operations>& each) { return Permissions{each[0], each[1], each[2]}; });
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

SaltedPassword salt_password(ScramMechanism mechanism, const std::string& password) {
  uint8_t salt[kScramSaltSize];
  PosixEntropy().fill(salt);
  const BytesView salt_bytes(salt, sizeof salt);
  const Digest salted = pbkdf2(hash_of(mechanism), BytesView::of(password), salt_bytes, kScramIterationsMin);
  return {std::string(salt_bytes.text()), kScramIterationsMin, std::string(salted.view().text())};
}

Future<Done> set_password(Admin admin, std::string user, std::string password) {
  if (password.empty()) throw Error(ErrorCode::invalid_argument, "password: must not be empty");
  return change_credentials(admin, user, password).discard_value();
}

Future<Done> delete_user(Admin admin, std::string user) {
  if (user == kAdmin) {
    throw Error(
        ErrorCode::invalid_argument,
        "removing the admin could lock everyone out of a secure cluster. `ottla user add admin` replaces the password");
  }
  return change_credentials(admin, user, std::nullopt).then([user](bool was_there) {
    if (was_there) return Done();
    throw Error(ErrorCode::resource_not_found, "there is no user " + user + ". `ottla user list` lists them all");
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
        Request::Upsertion& upsertion = add_only(request.upsertions, arena);
        upsertion.name = std::string_view(user);
        upsertion.mechanism = static_cast<int8_t>(mechanism);
        upsertion.iterations = password->iterations;
        upsertion.salt = BytesView::of(password->salt);
        upsertion.salted_password = BytesView::of(password->digest);
      },
      [about = "user " + user](const wire::AlterUserScramCredentialsResponse& response) {
        const auto& result = only_result(response.results, about);
        if (error_from_wire(result.error_code) == ErrorCode::resource_not_found) return false;
        check_code(result.error_code, about, result.error_message);
        return true;
      });
}

Fields AclInfo::fields() const {
  return {{"principal", principal.text()},
          {"permission", acl_permission_name(permission)},
          {"operation", acl_operation_name(operation)},
          {"resourceType", resource_type_name(resource.type)},
          {"patternType", pattern_type_name(resource.pattern)},
          {"resourceName", resource.name},
          {"host", host}};
}

Fields Permissions::fields() const {
  const auto names_of = [](const Operations& bits) {
    JsonArray names;
    for (int number = kFirstWord; bits && number <= kLastOperation; ++number) {
      if ((*bits >> number & 1) != 0) names.add(acl_operation_name(static_cast<AclOperation>(number)));
    }
    return null_if(!bits, names);
  };
  return {{"cluster", names_of(cluster)}, {"topic", names_of(topic)}, {"group", names_of(group)}};
}

}  // namespace ottla::admin
