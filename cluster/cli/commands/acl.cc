// ottla acl: lists, adds and removes ACLs.
//
//   ottla acl allow billing read topic 'orders.*'
//   ottla acl why billing write orders.eu            the ACL that decides, or one that would allow it
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>

#include "cluster/admin/access.h"
#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"
#include "core/access/credentials.h"
#include "core/base/json_writer.h"

namespace ottla::cli {
namespace {

struct AclOptions : ConnectionOptions {
  std::string user;
  std::string operation;
  std::string type;
  std::string name;
  std::string host = "*";
};

constexpr int kFirstWord = 2;  // 0 and 1 are "unknown" and "any"
constexpr int kLastType = 7;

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
  throw CommandError(std::string(what) + " " + text + ": expects one of " + all);
}

StandardAcl read_acl(const AclOptions& options, AclPermission permission) {
  const auto type = read_word<ResourceType>("the type", options.type, kLastType, &resource_type_name);
  const std::string user = options.user.find(':') == std::string::npos ? "User:" + options.user : options.user;
  const auto principal = Principal::parse(user);
  if (!principal) throw CommandError("the user " + options.user + ": expects a name, as alice");
  const bool is_cluster = type == ResourceType::cluster;
  if (is_cluster != options.name.empty())
    throw CommandError(is_cluster
                           ? "a cluster has no name"
                           : "expects the name of the " + lower_case(resource_type_name(type)) + "; * means all");
  return {.id = {},
          .resource = admin::read_pattern(type, is_cluster ? std::string(kClusterResourceName) : options.name),
          .principal = *principal,
          .host = options.host,
          .operation = read_word<AclOperation>("the operation", options.operation, 15, &acl_operation_name),
          .permission = permission};
}

std::string acl_text(const StandardAcl& acl) {
  const bool allows = acl.permission == AclPermission::allow;
  return acl.principal.name + (allows ? " may " : " may not ") + lower_case(acl_operation_name(acl.operation)) + " " +
         lower_case(resource_type_name(acl.resource.type)) + " " + admin::pattern_text(acl.resource) +
         (acl.host == "*" ? "" : " from " + acl.host);
}

void add_acl(const AclOptions& options, AclPermission permission) {
  ClusterClient client(options);
  const StandardAcl acl = read_acl(options, permission);
  client.call(admin::create_acls, {acl});
  print_message(options, acl_text(acl) + ".");
}

void remove_acl(const AclOptions& options) {
  ClusterClient client(options);
  const size_t count = client.call(admin::delete_acls,
                                   {read_acl(options, AclPermission::allow), read_acl(options, AclPermission::deny)});
  if (count == 0) throw CommandError("there is no such ACL. `ottla acl list` shows all that there are");
  print_message(options, "The ACL is removed.");
}

void print_acls(const AclOptions& options) {
  const std::vector<admin::AclInfo> acls = ClusterClient(options).call(admin::fetch_acls);
  if (options.json) return print_json(acls);
  TextTable table({"USER", "PERMISSION", "OPERATION", "RESOURCE-TYPE", "NAME", "HOST"});
  for (const StandardAcl& acl : acls) {
    table.add({acl.principal.name, acl.permission == AclPermission::allow ? "allow" : "deny",
               lower_case(acl_operation_name(acl.operation)), lower_case(resource_type_name(acl.resource.type)),
               admin::pattern_text(acl.resource), acl.host});
  }
  std::printf("%s", table.text().c_str());
}

// Authorizes as a node does (core/access/authorizer.h). It cannot see the nodes' super users.
void explain(AclOptions options) {
  const bool names_only_topic =
      options.name.empty() && !find_word<ResourceType>(options.type, kLastType, &resource_type_name);
  if (names_only_topic) options.name = std::exchange(options.type, "topic");
  const StandardAcl wanted = read_acl(options, AclPermission::allow);
  const std::vector<admin::AclInfo> listed = ClusterClient(options).call(admin::fetch_acls);
  const std::vector<StandardAcl> acls(listed.begin(), listed.end());
  const Authorizer authorizer(acls);
  const auto verdict = authorizer.authorize({wanted.principal, options.host}, wanted.operation, wanted.resource.type,
                                            wanted.resource.name);
  if (options.json) {
    std::string text;
    JsonWriter json(text);
    json.begin_object();
    json.key("allowed"), json.boolean(verdict.allowed);
    json.key("acl"), verdict.by == nullptr ? json.null() : json.string(acl_text(*verdict.by));
    json.end_object();
    return void(std::puts(text.c_str()));
  }
  if (verdict.by != nullptr) {
    std::printf("%s, because of the ACL \"%s\".\n", verdict.allowed ? "Yes" : "No", acl_text(*verdict.by).c_str());
    if (!verdict.allowed) std::puts("A deny ACL takes precedence over every allow ACL. `ottla acl remove` removes it.");
    return;
  }
  std::printf("No: no ACL allows it. This one would: ottla acl allow %s %s %s %s\n", options.user.c_str(),
              options.operation.c_str(), options.type.c_str(), options.name.c_str());
  if (wanted.principal.name == kAdmin) std::puts("But in a secure cluster admin is the super user, and needs no ACL.");
}

}  // namespace

void add_acl_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand("acl", "Lists, adds and removes ACLs, and explains their decisions.");
  const auto options = std::make_shared<AclOptions>();
  add_cluster_options(*command, *options);
  command->require_subcommand(1);
  CLI::App* list_command = command->add_subcommand("list", "Lists all ACLs.");
  list_command->fallthrough();
  list_command->callback([options] { print_acls(*options); });
  const auto add_one = [&](const char* name, const char* what, std::function<void(const AclOptions&)> act) {
    CLI::App* sub = command->add_subcommand(name, what);
    sub->fallthrough();
    sub->add_option("USER", options->user, "The user; * means everybody.")->required();
    sub->add_option("OPERATION", options->operation, "read, write, create, delete, alter, describe, all, ...")
        ->required();
    sub->add_option("TYPE", options->type, "topic, group, cluster or transactional_id")->required();
    sub->add_option("NAME", options->name, "The resource; orders.* means all that begin so, and * all.");
    sub->add_option("--host", options->host, "Only for clients at this address.")->capture_default_str();
    sub->callback([options, act = std::move(act)] { act(*options); });
  };
  add_one("allow", "Adds an ACL that allows an operation.", [](const auto& o) { add_acl(o, AclPermission::allow); });
  add_one("deny", "Adds an ACL that denies an operation, whatever other ACLs allow.",
          [](const auto& o) { add_acl(o, AclPermission::deny); });
  add_one("remove", "Removes an ACL.", &remove_acl);
  add_one("why", "Shows the ACL that decides, or one that would allow the operation.", &explain);
}

}  // namespace ottla::cli
