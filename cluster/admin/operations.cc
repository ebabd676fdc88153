#include "cluster/admin/operations.h"

#include <algorithm>

#include "cluster/admin/access.h"
#include "cluster/admin/diagnosis.h"
#include "cluster/admin/groups.h"
#include "cluster/admin/moves.h"
#include "cluster/admin/scrub.h"
#include "cluster/admin/settings.h"
#include "cluster/admin/transactions.h"
#include "cluster/admin/upgrade.h"
#include "core/json/json.h"
#include "core/model/settings.h"

namespace ottla::admin {
namespace {

// The members of an object. One that is null counts as missing. All functions throw an Error for a wrong value.
class Arguments {
 public:
  explicit Arguments(const JsonValue& object) : object_(object) {}

  [[nodiscard]] std::string text(const char* name) const { return text_of(name, required(name)); }
  [[nodiscard]] std::string text(const char* name, const char* otherwise) const {
    return find(name) == nullptr ? otherwise : text(name);
  }
  [[nodiscard]] bool flag(const char* name, bool otherwise = false) const {
    const JsonValue* value = find(name);
    if (value != nullptr && !value->is_boolean()) refuse(name, "true or false");
    return value == nullptr ? otherwise : value->is_true();
  }
  template <class Int>
  [[nodiscard]] std::optional<Int> number(const char* name) const {
    const JsonValue* value = find(name);
    return value == nullptr ? std::nullopt : std::optional(number_of<Int>(name, *value));
  }
  // Both are empty if the member is missing.
  [[nodiscard]] std::vector<std::string> texts(const char* name) const {
    std::vector<std::string> all;
    if (find(name) == nullptr) return all;
    for (const JsonValue& one : list(name)) all.push_back(text_of(name, one));
    return all;
  }
  [[nodiscard]] std::vector<SettingChange> settings(const char* name) const {
    std::vector<SettingChange> all;
    if (find(name) == nullptr) return all;
    for (const auto& one : members(name)) {
      all.emplace_back(one.name, one.value.is_null() ? std::nullopt : std::optional(text_of(name, one.value)));
    }
    return all;
  }
  [[nodiscard]] std::set<int32_t> ids(const char* name) const {
    std::set<int32_t> all;
    for (const JsonValue& one : list(name)) all.insert(number_of<int32_t>(name, one));
    return all;
  }
  [[nodiscard]] std::map<int32_t, std::vector<int32_t>> assignment(const char* name) const {
    std::map<int32_t, std::vector<int32_t>> all;
    for (const auto& one : members(name)) {
      if (!one.value.is_array()) refuse(name, "arrays of nodes as its values");
      std::vector<int32_t>& replicas = all[index_of(name, one.name)];
      for (const JsonValue& id : one.value.elements()) replicas.push_back(number_of<int32_t>(name, id));
    }
    return all;
  }
  [[nodiscard]] std::vector<Timestamp> timestamps(const char* name) const {
    std::vector<Timestamp> all;
    for (const JsonValue& one : list(name)) {
      const bool is_end = one.text() == "earliest" || one.text() == "latest";
      if (!is_end && one.integer().value_or(-1) < 0) refuse(name, R"("earliest", "latest", or ms since 1970)");
      all.push_back(!is_end                  ? Timestamp::from_ms(*one.integer())
                    : one.text() == "latest" ? kOffsetLatest
                                             : kOffsetEarliest);
    }
    return all;
  }
  [[nodiscard]] std::map<int32_t, Offset> offsets(const char* name) const {
    std::map<int32_t, Offset> all;
    for (const auto& one : members(name)) all[index_of(name, one.name)] = Offset(number_of<int64_t>(name, one.value));
    return all;
  }
  // Null if the member is missing.
  [[nodiscard]] const JsonValue* find(const char* name) const {
    const JsonValue* value = object_.find(name);
    return value == nullptr || value->is_null() ? nullptr : value;
  }
  [[noreturn]] static void refuse(const char* name, const std::string& expected) {
    throw Error(ErrorCode::invalid_argument, std::string(name) + ": expects " + expected);
  }

 private:
  [[nodiscard]] const JsonValue& required(const char* name) const {
    if (find(name) == nullptr) throw Error(ErrorCode::invalid_argument, std::string("needs the argument ") + name);
    return *find(name);
  }
  [[nodiscard]] const std::vector<JsonValue>& list(const char* name) const {
    if (!required(name).is_array()) refuse(name, "an array");
    return required(name).elements();
  }
  [[nodiscard]] const std::vector<JsonValue::Member>& members(const char* name) const {
    if (!required(name).is_object()) refuse(name, "an object");
    return required(name).members();
  }
  static int32_t index_of(const char* name, std::string_view key) {
    const int64_t index = read_integer(key).value_or(-1);
    if (index < 0 || index > INT32_MAX) refuse(name, "numbers of partitions as its keys");
    return static_cast<int32_t>(index);
  }
  static std::string text_of(const char* name, const JsonValue& value) {
    if (!value.is_string()) refuse(name, "a string, not " + std::string(value.kind_name()));
    return value.text();
  }
  template <class Int>
  static Int number_of(const char* name, const JsonValue& value) {
    constexpr int64_t kMax = std::numeric_limits<Int>::max();
    const int64_t number = value.integer().value_or(-1);
    if (number < 0 || number > kMax)
      refuse(name, "a number from 0 to " + std::to_string(kMax) + ", not " + value.dump());
    return static_cast<Int>(number);
  }

  const JsonValue& object_;
};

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
  return as_json(given.flag("dryRun") ? plan_moves(admin, std::move(goal)) : move_replicas(admin, std::move(goal)));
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

struct NamedOperation {
  std::string_view name;
  std::string_view arguments;  // beyond kCommonArguments, with a comma and a space between them
  Future<std::string> (*start)(Admin, const Arguments&);
};

constexpr std::string_view kCommonArguments = "node, requestTimeoutMs, confirmUnknownTopics";

using Given = const Arguments&;
constexpr NamedOperation kOperations[] = {
    {"describe_cluster", "", [](Admin admin, Given) { return as_json(inspect_cluster(admin)); }},
    {"describe_quorum", "", [](Admin admin, Given) { return as_json(fetch_quorum(admin)); }},
    {"can_stop", "nodes", [](Admin admin, Given given) { return as_json(can_stop(admin, given.ids("nodes"))); }},
    {"describe_upgrade", "", [](Admin admin, Given) { return as_json(fetch_upgrade_status(admin)); }},
    {"finalize_upgrade", "level, dryRun",
     [](Admin admin, Given given) {
       return as_json(finalize_upgrade(admin, given.number<int16_t>("level"), given.flag("dryRun")));
     }},
    {"list_topics", "", start_list_topics},
    {"describe_topics", "topics", start_describe_topics},
    {"metadata", "topics",
     [](Admin admin, Given given) { return as_json(fetch_metadata(admin, given.texts("topics"))); }},
    {"find_or_create_topic", "topic",
     [](Admin admin, Given given) { return as_json(find_or_create_topic(admin, given.text("topic"))); }},
    {"create_topic", "topic, partitions, replicationFactor, settings, existOk", start_create_topic},
    {"delete_topic", "topic, missingOk",
     [](Admin admin, Given given) {
       return as_json(delete_topic(admin, given.text("topic"), given.flag("missingOk")));
     }},
    {"list_offsets", "topics, timestamps, partition, readCommitted, required, leaders", start_list_offsets},
    {"delete_records", "topic, offsets",
     [](Admin admin, Given given) {
       return as_json(delete_records(admin, given.text("topic"), given.offsets("offsets")));
     }},
    {"alter_topic", "topic, partitions, replicationFactor", start_alter_topic},
    {"reassign", "topic, replicas, dryRun",
     [](Admin admin, Given given) {
       return start_moving(admin, given, {.topic = given.text("topic"), .assignment = given.assignment("replicas")});
     }},
    {"balance", "dryRun", [](Admin admin, Given given) { return start_moving(admin, given, {.balances = true}); }},
    {"drain", "nodes, dryRun",
     [](Admin admin, Given given) { return start_moving(admin, given, {.drained = given.ids("nodes")}); }},
    {"cancel_drain", "nodes",
     [](Admin admin, Given given) { return as_json(cancel_drain(admin, given.ids("nodes"))); }},
    {"list_moves", "", [](Admin admin, Given) { return as_json(fetch_moves(admin)); }},
    {"cancel_moves", "topic",
     [](Admin admin, Given given) { return as_json(cancel_moves(admin, given.text("topic", ""))); }},
    {"scrub", "topics", [](Admin admin, Given given) { return as_json(scrub(admin, given.texts("topics"))); }},
    {"list_groups", "", [](Admin admin, Given) { return as_json(fetch_groups(admin)); }},
    {"describe_group", "group",
     [](Admin admin, Given given) { return as_json(fetch_group(admin, given.text("group"))); }},
    {"group_members", "group", start_group_members},
    {"group_offsets", "group",
     [](Admin admin, Given given) { return as_json(fetch_committed_offsets(admin, given.text("group"), true)); }},
    {"delete_group", "group, missingOk",
     [](Admin admin, Given given) {
       return as_json(delete_group(admin, given.text("group"), given.flag("missingOk")));
     }},
    {"describe_settings", "kind, name, settings",
     [](Admin admin, Given given) {
       return as_json(fetch_settings(admin, {given.text("kind"), given.text("name")}, given.texts("settings")));
     }},
    {"change_settings", "kind, name, settings",
     [](Admin admin, Given given) {
       return as_json(change_settings(admin, {given.text("kind"), given.text("name")}, given.settings("settings")));
     }},
    {"list_transactions", "", [](Admin admin, Given) { return as_json(fetch_transactions(admin)); }},
    {"list_acls", "", [](Admin admin, Given) { return as_json(fetch_acls(admin)); }},
    {"list_users", "", [](Admin admin, Given) { return as_json(fetch_users(admin)); }},
};

Future<std::string> start_with(Admin admin, const NamedOperation& operation, const JsonValue& object) {
  if (!object.is_object()) Arguments::refuse("the arguments", "an object");
  const std::string known =
      std::string(operation.arguments) + (operation.arguments.empty() ? "" : ", ") + std::string(kCommonArguments);
  for (const auto& member : object.members()) {
    if ((", " + known + ", ").find(", " + member.name + ", ") != known.npos) continue;
    throw Error(ErrorCode::invalid_argument, "has no argument " + member.name + ", only " + known);
  }
  const Arguments given(object);
  if (const auto node = given.number<int32_t>("node")) admin.node = BrokerId(*node);
  if (const auto ms = given.number<int32_t>("requestTimeoutMs")) admin.request_timeout = Duration::from_ms(*ms);
  admin.confirms_unknown_topics = given.flag("confirmUnknownTopics");
  return operation.start(admin, given);
}

}  // namespace

Result<Future<std::string>, std::string> start_operation(Admin admin, std::string_view name,
                                                         std::string_view arguments) {
  const NamedOperation* operation = std::ranges::find(kOperations, name, &NamedOperation::name);
  if (operation == std::end(kOperations)) {
    std::string names;
    for (const NamedOperation& one : kOperations) names.append(names.empty() ? "" : ", ").append(one.name);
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
