// ottla acl: who may do what.
//
//   ottla acl allow billing read topic 'orders.*'
//   ottla acl why billing write orders.eu            which rule decides, and what would allow it
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>

#include "cluster/cli/admin/acl_requests.h"
#include "cluster/cli/text_table.h"
#include "cluster/cli/commands/commands.h"
#include "core/access/credentials.h"
#include "core/base/json_writer.h"

namespace ottla::cli {
namespace {

struct AclOptions : ClusterChoice {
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
  throw Complaint(std::string(what) + " " + text + ": expects one of " + all);
}

StandardAcl read_rule(const AclOptions& options, AclPermission permission) {
  const auto type = read_word<ResourceType>("the type", options.type, kLastType, &resource_type_name);
  const std::string user = options.user.find(':') == std::string::npos ? "User:" + options.user : options.user;
  const auto principal = Principal::parse(user);
  if (!principal) throw Complaint("the user " + options.user + ": expects a name, as alice");
  const bool is_cluster = type == ResourceType::cluster;
  if (is_cluster != options.name.empty())
    throw Complaint(is_cluster ? "a cluster has no name"
                               : "say which " + lower_case(resource_type_name(type)) + "; * means all");
  return {.id = {},
          .resource = read_pattern(type, is_cluster ? std::string(kClusterResourceName) : options.name),
          .principal = *principal,
          .host = options.host,
          .operation = read_word<AclOperation>("the operation", options.operation, 15, &acl_operation_name),
          .permission = permission};
}

std::string rule_text(const StandardAcl& rule) {
  const bool allows = rule.permission == AclPermission::allow;
  return rule.principal.name + (allows ? " may " : " may not ") + lower_case(acl_operation_name(rule.operation)) + " " +
         lower_case(resource_type_name(rule.resource.type)) + " " + pattern_text(rule.resource) +
         (rule.host == "*" ? "" : " from " + rule.host);
}

void add(const AclOptions& options, AclPermission permission) {
  ClusterClient client(options);
  const StandardAcl rule = read_rule(options, permission);
  create_rules(client, {rule});
  print_message(options, rule_text(rule) + ".");
}

void remove(const AclOptions& options) {
  ClusterClient client(options);
  const size_t count =
      delete_rules(client, {read_rule(options, AclPermission::allow), read_rule(options, AclPermission::deny)});
  if (count == 0) throw Complaint("there is no such rule. `ottla acl list` shows all that there are");
  print_message(options, "The rule is gone.");
}

void list(const AclOptions& options) {
  ClusterClient client(options);
  TextTable table({"USER", "", "OPERATION", "ON", "NAME", "FROM"});
  for (const StandardAcl& rule : list_rules(client)) {
    const bool allows = rule.permission == AclPermission::allow;
    if (!options.json) {
      table.add({rule.principal.name, allows ? "may" : "may not", lower_case(acl_operation_name(rule.operation)),
                 lower_case(resource_type_name(rule.resource.type)), pattern_text(rule.resource), rule.host});
      continue;
    }
    std::string text;
    JsonWriter json(text);
    json.begin_object();
    json.key("principal"), json.string(rule.principal.text());
    json.key("permission"), json.string(acl_permission_name(rule.permission));
    json.key("operation"), json.string(acl_operation_name(rule.operation));
    json.key("resourceType"), json.string(resource_type_name(rule.resource.type));
    json.key("patternType"), json.string(pattern_type_name(rule.resource.pattern));
    json.key("resourceName"), json.string(rule.resource.name);
    json.key("host"), json.string(rule.host);
    json.end_object();
    std::puts(text.c_str());
  }
  if (!options.json) std::printf("%s", table.text().c_str());
}

// Judges as a node does (core/access/authorizer.h). It cannot see the nodes' super users.
void explain(AclOptions options) {
  const bool names_only_topic =
      options.name.empty() && !find_word<ResourceType>(options.type, kLastType, &resource_type_name);
  if (names_only_topic) options.name = std::exchange(options.type, "topic");
  const StandardAcl wanted = read_rule(options, AclPermission::allow);
  ClusterClient client(options);
  const std::vector<StandardAcl> rules = list_rules(client);
  const Authorizer judge(rules);
  const auto verdict =
      judge.judge({wanted.principal, options.host}, wanted.operation, wanted.resource.type, wanted.resource.name);
  if (options.json) {
    std::string text;
    JsonWriter json(text);
    json.begin_object();
    json.key("allowed"), json.boolean(verdict.allowed);
    json.key("rule"), verdict.by == nullptr ? json.null() : json.string(rule_text(*verdict.by));
    json.end_object();
    return void(std::puts(text.c_str()));
  }
  if (verdict.by != nullptr) {
    std::printf("%s, because of the rule \"%s\".\n", verdict.allowed ? "Yes" : "No", rule_text(*verdict.by).c_str());
    if (!verdict.allowed) std::puts("A rule that denies wins over all that allow. `ottla acl remove` takes it away.");
    return;
  }
  std::printf("No: no rule allows it. This one would: ottla acl allow %s %s %s %s\n", options.user.c_str(),
              options.operation.c_str(), options.type.c_str(), options.name.c_str());
  if (wanted.principal.name == kAdmin) std::puts("But in a secure cluster admin is the super user, and needs no rule.");
}

}  // namespace

void add_acl_command(CLI::App& program) {
  CLI::App* verb = program.add_subcommand("acl", "Says who may do what, and why.");
  const auto options = std::make_shared<AclOptions>();
  add_cluster_options(*verb, *options);
  verb->require_subcommand(1);
  CLI::App* list_command = verb->add_subcommand("list", "Lists all access rules.");
  list_command->fallthrough();
  list_command->callback([options] { list(*options); });
  const auto add_one = [&](const char* name, const char* what, std::function<void(const AclOptions&)> act) {
    CLI::App* sub = verb->add_subcommand(name, what);
    sub->fallthrough();
    sub->add_option("USER", options->user, "The user; * means everybody.")->required();
    sub->add_option("OPERATION", options->operation, "read, write, create, delete, alter, describe, all, ...")
        ->required();
    sub->add_option("TYPE", options->type, "topic, group, cluster or transactional_id")->required();
    sub->add_option("NAME", options->name, "The resource; orders.* means all that begin so, and * all.");
    sub->add_option("--from", options->host, "Only from this address.")->capture_default_str();
    sub->callback([options, act = std::move(act)] { act(*options); });
  };
  add_one("allow", "Lets a user do something.", [](const auto& o) { add(o, AclPermission::allow); });
  add_one("deny", "Forbids it, whatever other rules allow.", [](const auto& o) { add(o, AclPermission::deny); });
  add_one("remove", "Removes such a rule.", &remove);
  add_one("why", "Tells which rule decides, and what would allow it.", &explain);
}

}  // namespace ottla::cli
