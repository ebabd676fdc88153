#include "cluster/clients/admin/operations.h"

#include <algorithm>

#include "cluster/clients/admin/access.h"
#include "cluster/clients/admin/activity.h"
#include "cluster/clients/admin/diagnosis.h"
#include "cluster/clients/admin/groups.h"
#include "cluster/clients/admin/mirrors.h"
#include "cluster/clients/admin/moves.h"
#include "cluster/clients/admin/parameters.h"
#include "cluster/clients/admin/queues.h"
#include "cluster/clients/admin/quotas.h"
#include "cluster/clients/admin/revival.h"
#include "cluster/clients/admin/scrub.h"
#include "cluster/clients/admin/settings.h"
#include "cluster/clients/admin/tiering.h"
#include "cluster/clients/admin/transactions.h"
#include "cluster/clients/admin/upgrade.h"

namespace ottla::admin {
namespace {

template <class T>
Future<std::string> as_json(const Future<T>& future) {
  return future.then([](const T& result) { return to_json(result); });
}

// A row for an operation that only reads.
template <Literal name, auto function, class... Parameters>
constexpr Operation query() {
  return {name.text, kParameterNames<Parameters...>, [](Admin admin, const Arguments& given) {
            return as_json(call_with<function, Parameters...>(admin, given));
          }};
}

// A row for an operation that changes the cluster.
template <Literal name, auto function, class... Parameters>
constexpr Operation change() {
  Operation operation = query<name, function, Parameters...>();
  operation.changes = true;
  return operation;
}

// --- Adapters for the operations whose parameters or results differ from those of their C++ functions

using Names = std::vector<std::string>;
using Changes = std::vector<SettingChange>;

auto run_list_topics(Admin admin) {
  return fetch_metadata(admin, {}).then([](const Metadata& all) { return summarize_topics(all.partitions); });
}

auto run_describe_topics(Admin admin, const Names& topics) {
  return fetch_metadata(admin, topics).then([admin](Metadata metadata) {
    return fetch_log_ends(admin, std::move(metadata.brokers), std::move(metadata.partitions));
  });
}

auto run_create_topic(Admin admin, const std::string& name, std::optional<int32_t> partitions,
                      std::optional<int16_t> factor, const Changes& settings, bool may_exist) {
  NewTopic topic{name, partitions.value_or(-1), factor.value_or(-1)};
  for (const auto& [setting, value] : settings) {
    if (value) topic.settings[setting] = *value;
  }
  return create_topic(admin, std::move(topic), may_exist);
}

OffsetQuery::Required read_required(const Arguments& given, const char* name) {
  const std::string word = given.text(name, "all");
  if (word == "all") return OffsetQuery::Required::all;
  if (word == "online") return OffsetQuery::Required::online;
  if (word == "none") return OffsetQuery::Required::none;
  Arguments::refuse(name, "all, online or none");
}

auto run_list_offsets(Admin admin, const Names& topics, const std::vector<Timestamp>& timestamps,
                      std::optional<int32_t> partition, bool reads_committed, OffsetQuery::Required required,
                      const std::optional<std::set<int32_t>>& leaders) {
  return fetch_offsets(admin, {topics, timestamps, partition, reads_committed, required, leaders});
}

auto run_alter_topic(Admin admin, const std::string& topic, std::optional<int32_t> count,
                     std::optional<int16_t> factor) {
  if (!count && !factor) throw Error(ErrorCode::invalid_argument, "needs partitions or replicationFactor");
  if (factor == 0) Arguments::refuse("replicationFactor", "a number of at least 1");
  const auto add = [=](bool only_checks) { return count ? add_partitions(admin, topic, *count, only_checks) : Done(); };
  return add(true)
      .then([=](Done) { return factor ? move_replicas(admin, {.topic = topic, .factor = *factor}) : MovePlan(); })
      .then([=](const MovePlan& plan) { return add(false).then([plan](Done) { return plan; }); });
}

Future<MovePlan> run_moves(Admin admin, MoveGoal goal, bool is_dry_run, bool waits) {
  if (is_dry_run) return plan_moves(admin, std::move(goal));
  if (waits) return move_replicas(admin, std::move(goal));
  return plan_moves(admin, std::move(goal)).then([admin](const MovePlan& plan) {
    return start_moves(admin, plan).then([plan](Done) { return plan; });
  });
}

auto run_reassign(Admin admin, const std::string& topic, const std::map<int32_t, std::vector<int32_t>>& replicas,
                  bool is_dry_run, bool waits) {
  return run_moves(admin, {.topic = topic, .assignment = replicas}, is_dry_run, waits);
}

auto run_balance(Admin admin, bool is_dry_run, bool waits) {
  return run_moves(admin, {.balances = true}, is_dry_run, waits);
}

auto run_drain(Admin admin, const std::set<int32_t>& nodes, bool is_dry_run, bool waits) {
  return run_moves(admin, {.drained = nodes}, is_dry_run, waits);
}

// The caller's timeout ends the wait before this does.
constexpr Duration kTieringPatience = Duration::from_s(24 * 3600);

auto run_attach_topic(Admin admin, const std::string& topic, const std::string& source, const std::string& source_id,
                      std::optional<int16_t> factor, const Changes& settings) {
  return attach_topic(admin, {topic, source, source_id, factor.value_or(-1), settings}, kTieringPatience);
}

auto run_take_over_topic(Admin admin, const std::string& topic) {
  return take_over_topic(admin, topic, kTieringPatience);
}

auto run_group_members(Admin admin, const std::string& name) {
  return fetch_members(admin, name).then([](std::optional<GroupDescription> group) {
    return std::move(group).value_or(GroupDescription()).members;
  });
}

auto run_group_offsets(Admin admin, const std::string& group) { return fetch_committed_offsets(admin, group, true); }

auto run_reset_offsets(Admin admin, const std::string& group, const std::string& topic,
                       std::optional<int32_t> partition, const std::string& to, bool is_dry_run, bool is_share) {
  return reset_offsets(admin, {group, topic, partition, parse_offset_spec("to", to), is_dry_run, is_share});
}

auto run_configure_queue(Admin admin, const std::string& group, std::optional<int32_t> attempts,
                         std::optional<int32_t> backoff_ms, const std::optional<std::string>& dead_letters) {
  return configure_queue(admin, group, {attempts, backoff_ms, dead_letters});
}

auto run_revive_jobs(Admin admin, const std::string& group, const std::string& dead_letters,
                     std::optional<int32_t> limit, bool appends, bool skips) {
  return revive_jobs(admin, {group, dead_letters, limit, appends, skips});
}

auto run_describe_settings(Admin admin, const std::string& kind, const std::string& name, const Names& settings) {
  return fetch_settings(admin, {kind, name}, settings);
}

auto run_change_settings(Admin admin, const std::string& kind, const std::string& name, const Changes& settings) {
  return change_settings(admin, {kind, name}, settings);
}

QuotaOwner read_quota_owner(const Arguments& given, const char* name) {
  const Changes parts = given.settings(name);
  return {parts.begin(), parts.end()};
}

auto run_change_quotas(Admin admin, const QuotaOwner& owner,
                       const std::map<std::string, std::optional<double>>& quotas) {
  return change_quotas(admin, {owner, quotas});
}

auto run_abort_transaction(Admin admin, std::optional<std::string> id, std::optional<std::string> partition) {
  if (id.has_value() == partition.has_value()) throw Error(ErrorCode::invalid_argument, "needs either id or partition");
  return id ? abort_transaction(admin, std::move(*id)) : abort_hanging_in(admin, std::move(*partition));
}

auto run_create_acl(Admin admin, const std::string& user, const std::string& operation, const std::string& type,
                    const std::string& name, const std::string& host, bool denies) {
  AclInfo acl{read_acl({user, operation, type, name, host}, denies ? AclPermission::deny : AclPermission::allow)};
  return create_acls(admin, {acl}).then([acl](Done) { return acl; });
}

auto run_delete_acl(Admin admin, const std::string& user, const std::string& operation, const std::string& type,
                    const std::string& name, const std::string& host, bool denies, bool is_literal) {
  AclInfo acl{read_acl({user, operation, type, name, host}, denies ? AclPermission::deny : AclPermission::allow)};
  // Other tools can create an ACL for a resource whose name ends in an asterisk.
  if (is_literal) acl.resource = {acl.resource.type, PatternType::literal, pattern_text(acl.resource)};
  return remove_acl(admin, {acl}).then([acl](Done) { return acl; });
}

auto run_explain_acl(Admin admin, const std::string& user, const std::string& operation, const std::string& type,
                     const std::string& name, const std::string& host) {
  return explain_acl(admin, {user, operation, type, name, host});
}

// --- The table

using DryRun = Flag<"dryRun">;
using Waits = Flag<"wait", true>;
using Factor = Number<"replicationFactor", int16_t>;
using Entity = Parameter<"entity", read_quota_owner>;

constexpr Operation kOperations[] = {
    query<"describe_cluster", inspect_cluster>(),
    query<"describe_quorum", fetch_quorum>(),
    query<"describe_activity", fetch_activity>(),
    query<"can_stop", can_stop, NodeIds<"nodes">>(),
    query<"describe_upgrade", fetch_upgrade_status>(),
    change<"finalize_upgrade", finalize_upgrade, Number<"level", int16_t>, DryRun>(),
    query<"list_topics", run_list_topics>(),
    query<"list_mirrors", fetch_mirror_status>(),
    query<"describe_topics", run_describe_topics, Texts<"topics">>(),
    query<"metadata", fetch_metadata, Texts<"topics">>(),
    change<"find_or_create_topic", find_or_create_topic, Text<"topic">>(),
    change<"create_topic", run_create_topic, Text<"topic">, Number<"partitions">, Factor, TextsByName<"settings">,
           Flag<"existOk">>(),
    change<"delete_topic", delete_topic, Text<"topic">, Flag<"missingOk">>(),
    query<"list_offsets", run_list_offsets, Texts<"topics">, Parameter<"timestamps", &Arguments::timestamps>,
          Number<"partition">, Flag<"readCommitted", true>, Parameter<"required", read_required>,
          Optional<NodeIds<"leaders">>>(),
    change<"delete_records", delete_records, Text<"topic">, Parameter<"offsets", &Arguments::offsets>>(),
    change<"alter_topic", run_alter_topic, Text<"topic">, Number<"partitions">, Factor>(),
    change<"reassign", run_reassign, Text<"topic">, Parameter<"replicas", &Arguments::assignment>, DryRun, Waits>(),
    change<"balance", run_balance, DryRun, Waits>(),
    change<"drain", run_drain, NodeIds<"nodes">, DryRun, Waits>(),
    change<"cancel_drain", cancel_drain, NodeIds<"nodes">>(),
    query<"list_moves", fetch_moves>(),
    change<"cancel_moves", cancel_moves, Text<"topic", "">>(),
    change<"elect_leaders", elect_leaders, Text<"topic">, Number<"partition">>(),
    change<"scrub", scrub, Texts<"topics">>(),
    change<"recopy_replica", recopy_replica, Text<"topic">, Required<Number<"partition">>,
           Required<Number<"broker">>>(),
    query<"describe_remote_logs", describe_remote_logs, Texts<"topics">>(),
    query<"list_remote_topics", list_remote_topics>(),
    change<"attach_topic", run_attach_topic, Text<"topic">, Text<"source", "">, Text<"sourceId", "">, Factor,
           TextsByName<"settings">>(),
    change<"take_over_topic", run_take_over_topic, Text<"topic">>(),
    query<"list_groups", fetch_groups>(),
    query<"describe_group", fetch_group, Text<"group">>(),
    query<"group_members", run_group_members, Text<"group">>(),
    query<"group_offsets", run_group_offsets, Text<"group">>(),
    change<"reset_offsets", run_reset_offsets, Text<"group">, Text<"topic", "">, Number<"partition">, Text<"to">,
           DryRun, Flag<"share">>(),
    change<"delete_group", delete_group, Text<"group">, Flag<"missingOk">>(),
    change<"configure_queue", run_configure_queue, Text<"group">, Number<"attempts">, Number<"backoffMs">,
           Optional<Text<"deadLetters">>>(),
    change<"revive_jobs", run_revive_jobs, Text<"group">, Text<"deadLetters", "">, Number<"limit">, Flag<"append">,
           Flag<"skip">>(),
    query<"describe_settings", run_describe_settings, Text<"kind">, Text<"name">, Texts<"settings">>(),
    change<"change_settings", run_change_settings, Text<"kind">, Text<"name">, TextsByName<"settings">>(),
    query<"list_quotas", fetch_quotas, Entity>(),
    change<"change_quotas", run_change_quotas, Entity, Parameter<"quotas", &Arguments::reals>>(),
    query<"list_transactions", fetch_transactions>(),
    query<"list_hanging_transactions", find_hanging>(),
    change<"abort_transaction", run_abort_transaction, Optional<Text<"id">>, Optional<Text<"partition">>>(),
    query<"describe_permissions", fetch_permissions, Text<"topic", "">, Text<"group", "">>(),
    query<"list_acls", fetch_acls>(),
    change<"create_acl", run_create_acl, Text<"user">, Text<"operation">, Text<"type">, Text<"name", "">,
           Text<"host", "*">, Flag<"deny">>(),
    change<"delete_acl", run_delete_acl, Text<"user">, Text<"operation">, Text<"type">, Text<"name", "">,
           Text<"host", "*">, Flag<"deny">, Flag<"literal">>(),
    query<"explain_acl", run_explain_acl, Text<"user">, Text<"operation">, Text<"type">, Text<"name", "">,
          Text<"host", "*">>(),
    query<"list_users", fetch_users>(),
    change<"set_password", set_password, Text<"user">, Text<"password">>(),
    change<"delete_user", delete_user, Text<"user">>(),
};

Future<std::string> start_with(Admin admin, const Operation& operation, const JsonValue& object) {
  std::vector<std::string_view> names(operation.parameters.begin(), operation.parameters.end());
  names.insert(names.end(), {"node", "requestTimeoutMs", "confirmUnknownTopics"});
  const Arguments given(object, names);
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
