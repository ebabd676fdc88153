// ottla acl: lists, adds and removes ACLs.
//
//   ottla acl allow billing read topic 'orders.*'
//   ottla acl why billing write orders.eu            the ACL that decides, or one that would allow it
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"
#include "cluster/clients/admin/access.h"

namespace ottla::cli {
namespace {

struct AclOptions : ConnectionOptions, admin::AclWords {};

void add_acl(const AclOptions& options, AclPermission permission) {
  ClusterClient client(options);
  const StandardAcl acl = admin::read_acl(options, permission);
  client.call(admin::create_acls, {acl});
  print_message(options, admin::acl_text(acl) + ".");
}

void remove_acl(const AclOptions& options) {
  ClusterClient(options).call(admin::remove_acl, {admin::read_acl(options, AclPermission::allow),
                                                  admin::read_acl(options, AclPermission::deny)});
  print_message(options, "Removed the ACL.");
}

void print_acls(const AclOptions& options) {
  const std::vector<admin::AclInfo> acls = ClusterClient(options).call(admin::fetch_acls);
  if (options.json) return print_json(acls);
  TextTable table({"USER", "PERMISSION", "OPERATION", "RESOURCE-TYPE", "NAME", "HOST"});
  for (const StandardAcl& acl : acls) {
    table.add({admin::principal_words(acl.principal), acl.permission == AclPermission::allow ? "allow" : "deny",
               lower_case(acl_operation_name(acl.operation)), lower_case(resource_type_name(acl.resource.type)),
               admin::pattern_text(acl.resource), acl.host});
  }
  table.print();
}

void explain(const AclOptions& options) {
  const admin::AclDecision decision = ClusterClient(options).call(admin::explain_acl, options);
  options.json ? print_json(decision) : void(std::puts(decision.explanation.c_str()));
}

}  // namespace

void add_acl_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand("acl", "Lists, adds and removes ACLs, and explains their decisions.");
  const auto options = std::make_shared<AclOptions>();
  add_cluster_options(*command, *options);
  command->require_subcommand(1);
  add_action(*command, "list", "Lists all ACLs.", options, print_acls);
  const auto add_one = [&](const char* name, const char* what, void (*run)(const AclOptions&)) {
    CLI::App* sub = add_action(*command, name, what, options, run);
    sub->add_option("USER", options->user, "The user; * means all users.")->required();
    sub->add_option("OPERATION", options->operation, "read, write, create, delete, alter, describe, all, ...")
        ->required();
    sub->add_option("TYPE", options->type, "topic, group, cluster or transactional_id")->required();
    sub->add_option("NAME", options->name, "The resource; orders.* matches a prefix, and * matches everything.");
    sub->add_option("--host", options->host, "Only for clients at this address.")->capture_default_str();
  };
  add_one("allow", "Adds an ACL that allows an operation.", [](const auto& o) { add_acl(o, AclPermission::allow); });
  add_one("deny", "Adds an ACL that denies an operation, even if other ACLs allow it.",
          [](const auto& o) { add_acl(o, AclPermission::deny); });
  add_one("remove", "Removes an ACL.", &remove_acl);
  add_one("why", "Shows the ACL that decides an operation, or one that would allow it.", &explain);
}

}  // namespace ottla::cli
