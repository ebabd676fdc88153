#include "cluster/clients/mirror/catalog.h"

#include <algorithm>

#include "cluster/clients/admin/access.h"
#include "cluster/clients/admin/groups.h"
#include "cluster/clients/admin/settings.h"
#include "cluster/clients/admin/text.h"
#include "cluster/clients/admin/topics.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/model/handles/topics.h"
#include "core/foundation/model/limits/units.h"
#include "core/foundation/model/settings_values.h"
#include "core/foundation/model/topic_name.h"

namespace ottla::mirror {
namespace {

// These are copied even if the topic has them from its cluster, because the target may have other defaults.
constexpr std::string_view kSettingsOfRecords[] = {
    "cleanup.policy",        "retention.ms",         "retention.bytes",        "delete.retention.ms",
    "min.compaction.lag.ms", "max.message.bytes",    "message.timestamp.type", "remote.storage.enable",
    "local.retention.ms",    "local.retention.bytes"};

// These belong to an operation of the topic's own cluster.
bool is_setting_of_cluster(std::string_view name) {
  return name.ends_with(".throttled.replicas") || name.starts_with("ottla.mirror.") ||
         name == "remote.log.copy.disable" || name == "remote.log.delete.on.disable";
}

void add_setting(SourceTopic& topic, const admin::SettingInfo& setting) {
  topic.is_ottla |= setting.name.starts_with("ottla.");
  if (setting.name == settings::kMirrorSource.name) topic.mirror_token = setting.value.value_or("");
  // A copy must not acknowledge records on fewer replicas than the operator has asked for.
  const bool is_raised_min_isr =
      setting.name == settings::kMinInsyncReplicas.name && !setting.is_default() && setting.value != "1";
  const bool is_own = setting.source == "topic";
  const bool is_wanted = is_own || is_raised_min_isr || std::ranges::count(kSettingsOfRecords, setting.name) > 0;
  if (!is_wanted || !setting.value || is_setting_of_cluster(setting.name)) return;
  if (!is_own) topic.inherited_settings.insert(setting.name);
  topic.settings.try_emplace(std::string(settings::kOriginId.name), topic.id.text());
  SettingValues values(SettingScope::topic, SettingProfile::node);
  const bool has_no_effect =
      setting.name == "message.format.version" || setting.name == "message.downconversion.enable";
  if (!has_no_effect && values.set(setting.name, *setting.value, ConfigSource::dynamic_topic).ok()) {
    topic.settings[setting.name] = *setting.value;
  } else {
    topic.unknown_settings.push_back(setting.name + "=" + *setting.value);
  }
}

std::vector<Pattern> compile_patterns(const std::vector<std::string>& texts) {
  std::vector<Pattern> patterns;
  for (const std::string& text : texts) {
    auto pattern =
        Pattern::compile(text, {.text_size_max = limits::kMiB, .program_size_max = limits::kMiB, .depth_max = 100});
    if (!pattern.ok()) {
      throw Error(ErrorCode::invalid_argument,
                  text + " is not a valid regular expression (such as orders.*): " + pattern.error().text);
    }
    patterns.push_back(std::move(*pattern));
  }
  return patterns;
}

Future<GroupOffsets> fetch_offsets_of(const Cluster& cluster, const admin::GroupListing& group, bool requires_stable) {
  GroupOffsets found{.is_share = group.type == "share", .has_members = group.state != "empty" && group.state != "dead"};
  return admin::fetch_committed_offsets(cluster.admin(), group.name, requires_stable)
      .then([found, cluster, name = group.name](admin::CommittedOffsets committed) mutable {
        found.offsets = std::move(committed.offsets);
        found.metadata = std::move(committed.metadata);
        found.copies = std::move(committed.copies);
        if (!found.is_share || found.offsets.empty()) return Future<GroupOffsets>(found);
        return admin::fetch_settings(cluster.admin(), {"group", name}, {})
            .then([found](const std::vector<admin::SettingInfo>& all) mutable {
              for (const admin::SettingInfo& setting : all) {
                if (setting.source == "group" && setting.value) found.settings[setting.name] = *setting.value;
              }
              return found;
            })
            .recover([found](const Error& error) mutable {
              if (error.code != ErrorCode::group_authorization_failed) throw Error(error);
              found.are_settings_denied = true;
              return found;
            });
      });
}

}  // namespace

std::string names_text(const std::vector<std::string>& names) {
  constexpr size_t kNamedMax = 10;
  const size_t count = std::min(names.size(), kNamedMax);
  std::string text;
  for (size_t at = 0; at < count; ++at) text += (at == 0 ? "" : at + 1 == names.size() ? " and " : ", ") + names[at];
  return count == names.size() ? text : text + " and " + std::to_string(names.size() - count) + " more";
}

TopicFilter::TopicFilter(const std::vector<std::string>& included, const std::vector<std::string>& excluded)
    : included_texts_(included), included_(compile_patterns(included)), excluded_(compile_patterns(excluded)) {}

bool TopicFilter::matches(std::string_view topic) const {
  const auto is_match = [topic](const Pattern& pattern) { return pattern.matches(topic); };
  return !is_internal_topic(topic) && (included_.empty() || std::ranges::any_of(included_, is_match)) &&
         std::ranges::none_of(excluded_, is_match);
}

bool SourceTopic::is_compacted() const {
  const auto policy = settings.find("cleanup.policy");
  return policy != settings.end() && policy->second.find("compact") != std::string::npos;
}

bool SourceTopic::is_tiered() const {
  const auto found = settings.find("remote.storage.enable");
  return found != settings.end() && equals_ignore_case(found->second, "true");
}

bool is_tiering_setting(std::string_view name) {
  return name.starts_with("remote.") || name.starts_with("local.retention.");
}

Duration SourceTopic::delete_retention() const {
  const auto found = settings.find("delete.retention.ms");
  return Duration::from_ms(found == settings.end() ? 0 : read_integer(found->second).value_or(0));
}

// Persistent queries have a catalog and state topics. A changelog of Kafka Streams may say that a record was seen, or that a
// result was sent. Kafka Connect's name is a convention.
bool holds_positions(std::string_view topic) {
  return topic == kSqlCatalogTopic || topic.ends_with("-changelog") ||
         (topic.starts_with(kSqlCatalogTopic) && topic.ends_with("_state")) ||
         (topic.find("connect") != std::string_view::npos && topic.ends_with("offsets"));
}

Future<TopicCatalog> fetch_catalog(const Cluster& cluster, std::function<bool(const std::string&)> is_wanted) {
  return admin::fetch_metadata(cluster.admin(Duration::from_s(10)), {})
      .then([cluster, is_wanted = std::move(is_wanted)](const admin::Metadata& metadata) {
        const auto catalog = std::make_shared<TopicCatalog>(TopicCatalog{metadata.cluster_id});
        catalog->founding = metadata.founding;
        std::vector<std::string> names;
        std::vector<Uuid>& other_ids = catalog->other_ids;
        for (const admin::TopicInfo& topic : metadata.topics) {
          if (topic.is_internal || is_internal_topic(topic.name)) {
            other_ids.insert(other_ids.begin(), topic.id);
            continue;
          }
          const bool wants = is_wanted(topic.name);
          (wants ? names : catalog->other_topics).push_back(topic.name);
          if (wants) catalog->topics[topic.name] = {topic.name, topic.id};
          if (!wants) other_ids.push_back(topic.id);
        }
        for (const admin::PartitionInfo& partition : metadata.partitions) {
          const auto topic = catalog->topics.find(partition.topic);
          if (topic == catalog->topics.end()) continue;
          // A partition has more replicas while it is reassigned.
          const auto count = static_cast<int32_t>(partition.replicas.size());
          SourceTopic& found = topic->second;
          found.replica_count = found.partition_count++ == 0 ? count : std::min(found.replica_count, count);
        }
        const auto add_settings = [cluster, catalog](const std::vector<std::string>& some) {
          return admin::fetch_topic_settings(cluster.admin(), some, {})
              .then([catalog](const std::vector<admin::SettingInfo>& all) {
                for (const admin::SettingInfo& setting : all) {
                  if (const auto topic = catalog->topics.find(setting.owner.name); topic != catalog->topics.end())
                    add_setting(topic->second, setting);
                }
                return Done();
              });
        };
        return for_each_in_turn(in_chunks(names, 200), 1, add_settings).then([catalog](Done) {
          for (auto& [name, topic] : catalog->topics) {
            if (!topic.is_tiered())
              std::erase_if(topic.settings, [](const auto& setting) { return is_tiering_setting(setting.first); });
          }
          return std::move(*catalog);
        });
      });
}

Future<TopicCatalog> fetch_topic_ids(const Cluster& cluster) {
  return fetch_catalog(cluster, [](const std::string&) { return false; });
}

ClusterIdentity::Match ClusterIdentity::match(const TopicCatalog& catalog) const {
  if (id.empty()) return Match::same;
  if (id != catalog.cluster_id) return Match::other_id;
  if (!founding.is_zero() && !catalog.founding.is_zero())
    return founding == catalog.founding ? Match::same : Match::other_founding;
  const auto is_known = [this](const Uuid& topic) { return topic_ids.contains(topic); };
  const bool has_common_topic =
      std::ranges::any_of(catalog.other_ids, is_known) ||
      std::ranges::any_of(catalog.topics, [&](const auto& topic) { return is_known(topic.second.id); });
  return has_common_topic || topic_ids.empty() ? Match::same : Match::no_common_topic;
}

void ClusterIdentity::update(const TopicCatalog& catalog) {
  id = catalog.cluster_id;
  if (!catalog.founding.is_zero()) founding = catalog.founding;
  topic_ids = std::set<Uuid>(catalog.other_ids.begin(), catalog.other_ids.end());
  for (const auto& [name, topic] : catalog.topics) topic_ids.insert(topic.id);
}

std::vector<std::string> warnings_about(const TopicCatalog& catalog, const Cluster& cluster) {
  std::vector<std::string> warnings;
  for (const auto& [name, topic] : catalog.topics) {
    for (const std::string& setting : topic.unknown_settings)
      warnings.push_back(
          std::string("the setting ").append(setting).append(" is not copied, because Ottla does not accept it"));
  }
  if (cluster.export_schemas && !cluster.has_named_registry &&
      (catalog.topics.contains("_schemas") || std::ranges::count(catalog.other_topics, "_schemas") > 0))
    warnings.emplace_back(
        "the source has the topic _schemas, but no schemas are copied unless you specify its registry");
  std::ranges::sort(warnings);
  warnings.erase(std::unique(warnings.begin(), warnings.end()), warnings.end());
  return warnings;
}

std::string fewer_replicas_text(const TopicCatalog& copies, const std::map<std::string, int32_t>& original_counts) {
  std::vector<std::string> names;
  for (const auto& [name, count] : original_counts) {
    const auto copy = copies.topics.find(name);
    if (copy != copies.topics.end() && copy->second.replica_count < count)
      names.push_back(name + " (" + std::to_string(copy->second.replica_count) + " of " + std::to_string(count) + ")");
  }
  if (names.empty()) return "";
  return "these topics have fewer replicas than at the source, which also limits their min.insync.replicas: " +
         names_text(names);
}

std::string FetchedGroups::denied_text() const {
  return denied.empty() ? "" : "groups are not copied without DESCRIBE on them: " + names_text(denied);
}

std::string FetchedGroups::denied_settings_text() const {
  std::vector<std::string> names;
  for (const auto& [name, group] : groups) {
    if (group.are_settings_denied) names.push_back(name);
  }
  return names.empty()
             ? ""
             : "the settings of share groups are not copied without DESCRIBE_CONFIGS on them: " + names_text(names);
}

Future<FetchedGroups> fetch_group_offsets(const Cluster& cluster, std::function<bool(const std::string&)> is_wanted,
                                          bool requires_stable) {
  const auto fetched = std::make_shared<FetchedGroups>();
  const auto add = [cluster, is_wanted = std::make_shared<decltype(is_wanted)>(std::move(is_wanted)), requires_stable,
                    fetched](const admin::GroupListing& group) {
    return fetch_offsets_of(cluster, group, requires_stable)
        .then([is_wanted, fetched, name = group.name](GroupOffsets found) {
          const auto is_other = [&](const auto& entry) { return !(*is_wanted)(entry.first.topic); };
          std::erase_if(found.offsets, is_other);
          std::erase_if(found.metadata, is_other);
          if (!found.offsets.empty()) fetched->groups[name] = std::move(found);
          return Done();
        })
        .recover([fetched, name = group.name](const Error& error) {
          if (error.code != ErrorCode::group_authorization_failed) throw Error(error);
          fetched->denied.insert(std::ranges::upper_bound(fetched->denied, name), name);
          return Done();
        });
  };
  return admin::fetch_groups(cluster.admin(Duration::from_s(10))).then([add, fetched](const admin::GroupList& list) {
    if (!list.missing.is_complete) throw Error(ErrorCode::coordinator_not_available, list.missing.text());
    return for_each_in_turn(list.groups, 32, add).then([fetched](Done) { return std::move(*fetched); });
  });
}

std::vector<std::string> AccessRules::keep_only(bool with_acls, bool with_quotas) {
  std::vector<std::string> sentences;
  if (!with_acls && !acls.empty())
    sentences.push_back("left out " + admin::count_text(std::exchange(acls, {}).size(), "ACL") +
                        "; use --acls to copy ACLs");
  if (!with_quotas && !quotas.empty()) {
    sentences.push_back("left out the quotas of " + admin::count_text(std::exchange(quotas, {}).size(), "client") +
                        "; use --quotas to copy them");
  }
  for (const std::string& kind : unreadable)
    sentences.push_back("left out the " + kind + ", which the source did not show");
  return sentences;
}

Future<AccessRules> fetch_access_rules(const Cluster& cluster, bool requires_acls, bool requires_quotas) {
  using Acls = std::vector<admin::AclInfo>;
  using Quotas = std::vector<admin::QuotaInfo>;
  using Users = std::vector<admin::UserInfo>;
  const auto rules = std::make_shared<AccessRules>();
  const auto excuse = [rules](const char* kind, bool is_required, const Error& error) {
    if (is_required) throw Error(error);
    if (error.code != ErrorCode::security_disabled) rules->unreadable.emplace_back(kind);
  };
  return admin::fetch_acls(cluster.admin())
      .recover([=](const Error& error) {
        excuse("ACLs", requires_acls, error);
        return Acls();
      })
      .then([=](const Acls& acls) {
        rules->acls.assign(acls.begin(), acls.end());
        return admin::fetch_quotas(cluster.admin(), {}).recover([=](const Error& error) {
          excuse("quotas", requires_quotas, error);
          return Quotas();
        });
      })
      .then([=](Quotas quotas) {
        rules->quotas = std::move(quotas);
        return admin::fetch_users(cluster.admin(Duration::from_s(5))).ignore_errors();
      })
      .then([rules](const Users& users) {
        for (const admin::UserInfo& user : users) rules->users.push_back(user.name);
        return std::move(*rules);
      });
}

}  // namespace ottla::mirror
