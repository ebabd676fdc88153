#include "cluster/clients/admin/queues.h"

#include <algorithm>
#include <map>

#include "cluster/clients/admin/cluster.h"
#include "cluster/clients/admin/groups.h"

namespace ottla::admin {
namespace {

using WantedSettings = std::map<std::string, std::string>;
using ShownSettings = std::vector<SettingInfo>;

constexpr const char* kQueueBackoff = "ottla.share.retry.backoff.ms";
constexpr const char* kQueueDeadLetters = "errors.deadletterqueue.topic.name";

const SettingInfo* find_shown(const ShownSettings& shown, const std::string& name) {
  const auto at = std::ranges::find(shown, name, &SettingInfo::name);
  return at == shown.end() ? nullptr : &*at;
}

std::vector<SettingChange> missing_settings(const ShownSettings& shown, const WantedSettings& wanted) {
  std::vector<SettingChange> changes;
  for (const auto& [name, value] : wanted) {
    const SettingInfo* setting = find_shown(shown, name);
    if (setting == nullptr || setting->value != value || setting->source != setting->owner.kind)
      changes.emplace_back(name, value);
  }
  return changes;
}

Future<Done> change_what_differs(Admin admin, const SettingsOwner& owner, const ShownSettings& shown,
                                 const WantedSettings& wanted, bool is_dry_run = false) {
  std::vector<SettingChange> changes = missing_settings(shown, wanted);
  if (changes.empty()) return Done();
  return change_settings(admin, owner, std::move(changes), is_dry_run).discard_value();
}

// Fails with a retriable error if a broker does not show the settings.
Future<Done> check_every_broker(Admin admin, const SettingsOwner& owner, const WantedSettings& wanted) {
  return describe_brokers(admin).then([=](const ClusterDescription& cluster) {
    std::vector<Future<Done>> checks;
    for (const auto& [id, endpoint] : cluster.endpoints_of_live_brokers()) {
      Admin of_node = admin;
      of_node.node = BrokerId(id);
      admin.scheduler->client().network().add_broker(of_node.node, endpoint);
      checks.push_back(fetch_settings(of_node, owner, {}).then([owner, wanted, node = id](const ShownSettings& shown) {
        const auto missing = missing_settings(shown, wanted);
        if (missing.empty()) return Done();
        throw Error(ErrorCode::timed_out, "node " + std::to_string(node) + " does not show " + missing[0].first + "=" +
                                              *missing[0].second + " for " + owner.text() +
                                              "; another worker may have set a different value");
      }));
    }
    return when_all(checks).discard_value();
  });
}

Future<Done> apply_everywhere(Admin admin, const SettingsOwner& owner, const ShownSettings& shown,
                              const WantedSettings& wanted) {
  return change_what_differs(admin, owner, shown, wanted).then([=](Done) {
    return admin.retry<Done>([=](Admin attempt) { return check_every_broker(attempt, owner, wanted); });
  });
}

// A user who may not read the nodes' settings learns of a wrong name from `ottla group describe`.
Future<Done> check_dead_letter_name(Admin admin, const std::string& topic) {
  const std::string setting = "errors.deadletterqueue.topic.name.prefix";
  return find_freshest_broker(admin)
      .then([=](BrokerId node) { return fetch_settings(admin, {"node", std::to_string(node.value())}, {setting}); })
      .ignore_errors()
      .then([=](const ShownSettings& shown) {
        const std::string prefix = shown.empty() ? "" : shown[0].value.value_or("");
        if (topic.starts_with(prefix)) return Done();
        throw Error(ErrorCode::invalid_config, "the name of a dead-letter topic must begin with \"" + prefix + "\" (" +
                                                   setting + "), as in " + prefix + topic);
      });
}

Future<Done> prepare_dead_letter_topic(Admin admin, const std::string& topic) {
  if (topic.empty()) return Done();
  const SettingsOwner owner{"topic", topic};
  const WantedSettings wanted{{"errors.deadletterqueue.group.enable", "true"}};
  return check_dead_letter_name(admin, topic)
      .then([=](Done) { return fetch_settings(admin, owner, {}); })
      .then([=](const ShownSettings& shown) { return change_what_differs(admin, owner, shown, wanted); })
      .recover([=](const Error& error) {
        if (error.unknown_topic.empty()) throw Error(error);
        return create_topic(admin, {topic, -1, -1, wanted}, true).discard_value();
      });
}

WantedSettings wanted_for(const QueueSettings& settings, const ShownSettings& shown) {
  WantedSettings wanted;
  const auto want = [&](const std::string& name, const std::string& value, bool is_off, const char* who) {
    if (find_shown(shown, name) != nullptr) {
      wanted[name] = value;
    } else if (!is_off) {
      throw Error(ErrorCode::unsupported_version, "this cluster has no group setting " + name + "; it needs " + who);
    }
  };
  if (settings.attempts)
    want("share.delivery.count.limit", std::to_string(*settings.attempts), false, "Ottla or Apache Kafka 4.3");
  if (settings.backoff_ms) want(kQueueBackoff, std::to_string(*settings.backoff_ms), settings.backoff_ms == 0, "Ottla");
  if (const auto& topic = settings.dead_letters) {
    want(kQueueDeadLetters, *topic, topic->empty(), "Ottla or Apache Kafka 4.4");
    if (!topic->empty()) wanted["errors.deadletterqueue.copy.record.enable"] = "true";
  }
  return wanted;
}

Future<std::string> apply_queue_defaults(Admin admin, const SettingsOwner& owner, WantedSettings defaults) {
  defaults[kQueueBackoff] = "1000";
  const auto apply = [=](const ShownSettings& shown) {
    WantedSettings wanted;
    for (const auto& [name, value] : defaults) {
      // It also waits for the settings that the group has, because another worker may just have made them.
      if (const SettingInfo* setting = find_shown(shown, name))
        wanted[name] = setting->source == owner.kind ? setting->value.value_or(value) : value;
    }
    return apply_everywhere(admin, owner, shown, wanted).then([](Done) { return std::string(); });
  };
  return fetch_settings(admin, owner, {}).then(apply).recover([](const Error& error) {
    if (error.code != ErrorCode::group_authorization_failed && error.code != ErrorCode::invalid_request)
      throw Error(error);
    return std::string(
               "this worker cannot configure a new group, so the group starts at the latest offset unless "
               "share.auto.offset.reset is set for it; ") +
           error.what();
  });
}

Future<std::string> warn_of_other_defaults(Admin admin, const SettingsOwner& owner, const WantedSettings& defaults) {
  const auto compare = [=](const ShownSettings& shown) {
    std::string used;
    for (const auto& [name, value] : defaults) {
      const SettingInfo* setting = find_shown(shown, name);
      if (setting == nullptr || setting->source == owner.kind || setting->value == value) continue;
      used.append(used.empty() ? "" : " and ").append(name).append("=").append(setting->value.value_or(""));
    }
    return used.empty() ? used
                        : "it has " + used + " by default, unlike this client; choose with `ottla config set " +
                              owner.text() + "`";
  };
  return fetch_settings(admin, owner, {}).then(compare).ignore_errors();
}

}  // namespace

Future<Done> configure_queue(Admin admin, std::string group, QueueSettings settings) {
  if (!settings.attempts && !settings.backoff_ms && !settings.dead_letters) return Done();
  const SettingsOwner owner{"group", std::move(group)};
  return fetch_settings(admin, owner, {}).then([=](const ShownSettings& shown) {
    const WantedSettings wanted = wanted_for(settings, shown);
    // A dry run comes first, so that a refused value leaves no dead-letter topic behind.
    return change_what_differs(admin, owner, shown, wanted, true)
        .then([=](Done) { return prepare_dead_letter_topic(admin, settings.dead_letters.value_or("")); })
        .then([=](Done) { return apply_everywhere(admin, owner, shown, wanted); });
  });
}

Future<std::string> prepare_queue(Admin admin, std::string group, std::string offset_reset, bool reads_committed) {
  const SettingsOwner owner{"group", group};
  const WantedSettings defaults{{"share.auto.offset.reset", std::move(offset_reset)},
                                {"share.isolation.level", reads_committed ? "read_committed" : "read_uncommitted"}};
  return fetch_members(admin, std::move(group))
      .then([=](const std::optional<GroupDescription>& found) -> Future<std::string> {
        if (!found) return apply_queue_defaults(admin, owner, defaults);
        if (!found->is_share()) return std::string();  // its coordinator refuses the worker
        return warn_of_other_defaults(admin, owner, defaults);
      });
}

}  // namespace ottla::admin
