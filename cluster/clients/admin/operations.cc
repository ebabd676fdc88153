#include "cluster/clients/admin/operations.h"

#include <algorithm>

#include "cluster/clients/admin/access.h"
#include "cluster/clients/admin/activity.h"
#include "cluster/clients/admin/diagnosis.h"
#include "cluster/clients/admin/groups.h"
#include "cluster/clients/admin/mirrors.h"
#include "cluster/clients/admin/moves.h"
#include "cluster/clients/admin/queues.h"
#include "cluster/clients/admin/quotas.h"
#include "cluster/clients/admin/scrub.h"
#include "cluster/clients/admin/settings.h"
#include "cluster/clients/admin/transactions.h"
#include "cluster/clients/admin/upgrade.h"

namespace ottla::admin {
namespace {

template <class T>
Future<std::string> as_json(const Future<T>& future) {
  return future.then([](const T& result) { return to_json(result); });
}

Future<std::string> start_list_topics(Admin admin, const Arguments&) {
  return fetch_metadata(admin, {}).then([](const Metadata& all) { return to_json(summarize_topics(all.partitions)); });
}

Future<std::string> start_describe_topics(Admin admin, const Arguments& given) {
  return as_json(fetch_metadata(admin, given.texts("topics")).then([admin](Metadata metadata) {
    return fetch_log_ends(admin, std::move(metadata.brokers), std::move(metadata.partitions));
  }));
}

Future<std::string> start_create_topic(Admin admin, const Arguments& given) {
  NewTopic topic{given.text("topic"), given.number<int32_t>("partitions").value_or(-1),
                 given.number<int16_t>("replicationFactor").value_or(-1)};
  for (const auto& [name, value] : given.settings("settings")) {
    if (value) topic.settings[name] = *value;
  }
  return as_json(create_topic(admin, std::move(topic), given.flag("existOk")));
}

Future<std::string> start_list_offsets(Admin admin, const Arguments& given) {
  using Required = OffsetQuery::Required;
  const std::string required = given.text("required", "all");
  if (required != "all" && required != "online" && required != "none")
    Arguments::refuse("required", "all, online or none");
  OffsetQuery query{given.texts("topics"), given.timestamps("timestamps"), given.number<int32_t>("partition"),
                    given.flag("readCommitted", true),
                    required == "all"      ? Required::all
                    : required == "online" ? Required::online
                                           : Required::none};
  if (given.find("leaders") != nullptr) query.leaders = given.ids("leaders");
  return as_json(fetch_offsets(admin, std::move(query)));
}

Future<std::string> start_group_members(Admin admin, const Arguments& given) {
  return fetch_members(admin, given.text("group")).then([](const std::optional<GroupDescription>& group) {
    return group ? to_json(group->members) : "[]";
  });
}

Future<std::string> start_moving(Admin admin, const Arguments& given, MoveGoal goal) {
  if (given.flag("dryRun")) return as_json(plan_moves(admin, std::move(goal)));
  if (given.flag("wait", true)) return as_json(move_replicas(admin, std::move(goal)));
  return plan_moves(admin, std::move(goal)).then([admin](const MovePlan& plan) {
    return start_moves(admin, plan).then([json = to_json(plan)](Done) { return json; });
  });
}

Future<std::string> start_reset_offsets(Admin admin, const Arguments& given) {
  return as_json(
      reset_offsets(admin, {given.text("group"), given.text("topic", ""), given.number<int32_t>("partition"),
                            parse_offset_spec("to", given.text("to")), given.flag("dryRun"), given.flag("share")}));
}

Future<std::string> start_configure_queue(Admin admin, const Arguments& given) {
  QueueSettings settings{given.number<int32_t>("attempts"), given.number<int32_t>("backoffMs")};
  if (given.find("deadLetters") != nullptr) settings.dead_letters = given.text("deadLetters");
  return as_json(configure_queue(admin, given.text("group"), std::move(settings)));
}

AclWords acl_words_of(const Arguments& given) {
  return {given.text("user"), given.text("operation"), given.text("type"), given.text("name", ""),
          given.text("host", "*")};
}

StandardAcl acl_of(const Arguments& given) {
  return read_acl(acl_words_of(given), given.flag("deny") ? AclPermission::deny : AclPermission::allow);
}

Future<std::string> start_create_acl(Admin admin, const Arguments& given) {
  const AclInfo acl{acl_of(given)};
  return create_acls(admin, {acl}).then([acl](Done) { return to_json(acl); });
}

Future<std::string> start_delete_acl(Admin admin, const Arguments& given) {
  AclInfo acl{acl_of(given)};
  // Other tools can make an ACL for a resource whose name ends in an asterisk.
  if (given.flag("literal")) acl.resource = {acl.resource.type, PatternType::literal, pattern_text(acl.resource)};
  return remove_acl(admin, {acl}).then([acl](Done) { return to_json(acl); });
}

Future<std::string> start_abort_transaction(Admin admin, const Arguments& given) {
  if ((given.find("id") == nullptr) == (given.find("partition") == nullptr))
    throw Error(ErrorCode::invalid_argument, "needs either id or partition");
  return as_json(given.find("id") != nullptr ? abort_transaction(admin, given.text("id"))
                                             : abort_hanging_in(admin, given.text("partition")));
}

Future<std::string> start_alter_topic(Admin admin, const Arguments& given) {
  const std::string topic = given.text("topic");
  const auto count = given.number<int32_t>("partitions");
  const auto factor = given.number<int16_t>("replicationFactor");
  if (!count && !factor) throw Error(ErrorCode::invalid_argument, "needs partitions or replicationFactor");
  if (factor == 0) Arguments::refuse("replicationFactor", "a number from 1 on");
  const auto add = [=](bool only_checks) { return count ? add_partitions(admin, topic, *count, only_checks) : Done(); };
  return add(true)
      .then([=](Done) { return factor ? move_replicas(admin, {.topic = topic, .factor = *factor}) : MovePlan(); })
      .then([=](const MovePlan& plan) { return add(false).then([json = to_json(plan)](Done) { return json; }); });
}

QuotaOwner quota_owner_of(const Arguments& given) {
  const auto parts = given.settings("entity");
  return {parts.begin(), parts.end()};
}

constexpr std::string_view kCommonArguments = "node, requestTimeoutMs, confirmUnknownTopics";

using Given = const Arguments&;
constexpr bool kChanges = true;
constexpr Operation kOperations[] = {
    {"describe_cluster", "", [](Admin admin, Given) { return as_json(inspect_cluster(admin)); }},
    {"describe_quorum", "", [](Admin admin, Given) { return as_json(fetch_quorum(admin)); }},
    {"describe_activity", "", [](Admin admin, Given) { return as_json(fetch_activity(admin)); }},
    {"can_stop", "nodes", [](Admin admin, Given given) { return as_json(can_stop(admin, given.ids("nodes"))); }},
    {"describe_upgrade", "", [](Admin admin, Given) { return as_json(fetch_upgrade_status(admin)); }},
    {"finalize_upgrade", "level, dryRun",
     [](Admin admin, Given given) {
       return as_json(finalize_upgrade(admin, given.number<int16_t>("level"), given.flag("dryRun")));
     },
     kChanges},
    {"list_topics", "", start_list_topics},
    {"list_mirrors", "", [](Admin admin, Given) { return as_json(fetch_mirror_status(admin)); }},
    {"describe_topics", "topics", start_describe_topics},
    {"metadata", "topics",
     [](Admin admin, Given given) { return as_json(fetch_metadata(admin, given.texts("topics"))); }},
    {"find_or_create_topic", "topic",
     [](Admin admin, Given given) { return as_json(find_or_create_topic(admin, given.text("topic"))); }, kChanges},
    {"create_topic", "topic, partitions, replicationFactor, settings, existOk", start_create_topic, kChanges},
    {"delete_topic", "topic, missingOk",
     [](Admin admin, Given given) {
       return as_json(delete_topic(admin, given.text("topic"), given.flag("missingOk")));
     },
     kChanges},
    {"list_offsets", "topics, timestamps, partition, readCommitted, required, leaders", start_list_offsets},
    {"delete_records", "topic, offsets",
     [](Admin admin, Given given) {
       return as_json(delete_records(admin, given.text("topic"), given.offsets("offsets")));
     },
     kChanges},
    {"alter_topic", "topic, partitions, replicationFactor", start_alter_topic, kChanges},
    {"reassign", "topic, replicas, dryRun, wait",
     [](Admin admin, Given given) {
       return start_moving(admin, given, {.topic = given.text("topic"), .assignment = given.assignment("replicas")});
     },
     kChanges},
    {"balance", "dryRun, wait", [](Admin admin, Given given) { return start_moving(admin, given, {.balances = true}); },
     kChanges},
    {"drain", "nodes, dryRun, wait",
     [](Admin admin, Given given) { return start_moving(admin, given, {.drained = given.ids("nodes")}); }, kChanges},
    {"cancel_drain", "nodes", [](Admin admin, Given given) { return as_json(cancel_drain(admin, given.ids("nodes"))); },
     kChanges},
    {"list_moves", "", [](Admin admin, Given) { return as_json(fetch_moves(admin)); }},
    {"cancel_moves", "topic",
     [](Admin admin, Given given) { return as_json(cancel_moves(admin, given.text("topic", ""))); }, kChanges},
    {"elect_leaders", "topic, partition",
     [](Admin admin, Given given) {
       return as_json(elect_leaders(admin, given.text("topic"), given.number<int32_t>("partition")));
     },
     kChanges},
    {"scrub", "topics", [](Admin admin, Given given) { return as_json(scrub(admin, given.texts("topics"))); },
     kChanges},
    {"list_groups", "", [](Admin admin, Given) { return as_json(fetch_groups(admin)); }},
    {"describe_group", "group",
     [](Admin admin, Given given) { return as_json(fetch_group(admin, given.text("group"))); }},
    {"group_members", "group", start_group_members},
    {"group_offsets", "group",
     [](Admin admin, Given given) { return as_json(fetch_committed_offsets(admin, given.text("group"), true)); }},
    {"reset_offsets", "group, topic, partition, to, dryRun, share", start_reset_offsets, kChanges},
    {"delete_group", "group, missingOk",
     [](Admin admin, Given given) {
       return as_json(delete_group(admin, given.text("group"), given.flag("missingOk")));
     },
     kChanges},
    {"configure_queue", "group, attempts, backoffMs, deadLetters", start_configure_queue, kChanges},
    {"describe_settings", "kind, name, settings",
     [](Admin admin, Given given) {
       return as_json(fetch_settings(admin, {given.text("kind"), given.text("name")}, given.texts("settings")));
     }},
    {"change_settings", "kind, name, settings",
     [](Admin admin, Given given) {
       return as_json(change_settings(admin, {given.text("kind"), given.text("name")}, given.settings("settings")));
     },
     kChanges},
    {"list_quotas", "entity",
     [](Admin admin, Given given) { return as_json(fetch_quotas(admin, quota_owner_of(given))); }},
    {"change_quotas", "entity, quotas",
     [](Admin admin, Given given) {
       return as_json(change_quotas(admin, {quota_owner_of(given), given.reals("quotas")}));
     },
     kChanges},
    {"list_transactions", "", [](Admin admin, Given) { return as_json(fetch_transactions(admin)); }},
    {"list_hanging_transactions", "", [](Admin admin, Given) { return as_json(find_hanging(admin)); }},
    {"abort_transaction", "id, partition", start_abort_transaction, kChanges},
    {"describe_permissions", "topic, group",
     [](Admin admin, Given given) {
       return as_json(fetch_permissions(admin, given.text("topic", ""), given.text("group", "")));
     }},
    {"list_acls", "", [](Admin admin, Given) { return as_json(fetch_acls(admin)); }},
    {"create_acl", "user, operation, type, name, host, deny", start_create_acl, kChanges},
    {"delete_acl", "user, operation, type, name, host, deny, literal", start_delete_acl, kChanges},
    {"explain_acl", "user, operation, type, name, host",
     [](Admin admin, Given given) { return as_json(explain_acl(admin, acl_words_of(given))); }},
    {"list_users", "", [](Admin admin, Given) { return as_json(fetch_users(admin)); }},
    {"set_password", "user, password",
     [](Admin admin, Given given) { return as_json(set_password(admin, given.text("user"), given.text("password"))); },
     kChanges},
    {"delete_user", "user", [](Admin admin, Given given) { return as_json(delete_user(admin, given.text("user"))); },
     kChanges},
};

Future<std::string> start_with(Admin admin, const Operation& operation, const JsonValue& object) {
  const Arguments given(object, std::string(operation.arguments) + (operation.arguments.empty() ? "" : ", ") +
                                    std::string(kCommonArguments));
  if (const auto node = given.number<int32_t>("node")) admin.node = BrokerId(*node);
  if (const auto ms = given.number<int32_t>("requestTimeoutMs")) admin.request_timeout = Duration::from_ms(*ms);
  admin.confirms_unknown_topics = given.flag("confirmUnknownTopics");
  return operation.start(admin, given);
}

}  // namespace

std::span<const Operation> all_operations() { return kOperations; }

Result<Future<std::string>, std::string> start_operation(Admin admin, std::string_view name,
                                                         std::string_view arguments) {
  const Operation* operation = std::ranges::find(kOperations, name, &Operation::name);
  if (operation == std::end(kOperations)) {
    std::string names;
    for (const Operation& known : kOperations) names.append(names.empty() ? "" : ", ").append(known.name);
    return Failure("there is no operation " + std::string(name) + ", only " + names);
  }
  const auto object = parse_json(arguments);
  if (!object.ok()) return Failure(std::string(name) + ": " + object.error());
  try {
    return start_with(admin, *operation, *object);
  } catch (const Error& error) {
    return Failure(std::string(name) + ": " + error.what());
  }
}

}  // namespace ottla::admin
