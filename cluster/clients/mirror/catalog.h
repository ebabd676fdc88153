// What a cluster has besides records: topics with their settings, the offsets of groups, ACLs and quotas.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/clients/admin/quotas.h"
#include "cluster/clients/mirror/host.h"
#include "core/access/authorizer.h"
#include "core/foundation/base/pattern.h"

namespace ottla::mirror {

// "a, b and c". Of a long list the rest are counted.
std::string names_text(const std::vector<std::string>& names);

// Chooses topics by regular expressions, which must match the whole name. It never chooses an internal topic.
class TopicFilter {
 public:
  TopicFilter() = default;  // all
  // Without `included` it is all but the excluded ones. Throws an Error if an expression is malformed.
  TopicFilter(const std::vector<std::string>& included, const std::vector<std::string>& excluded);

  [[nodiscard]] bool matches(std::string_view topic) const;
  [[nodiscard]] bool is_partial() const { return !included_.empty() || !excluded_.empty(); }
  [[nodiscard]] bool names_topics() const { return !included_.empty(); }
  // A sentence for each included expression that matches none of these topics, because it may be mistyped.
  template <class Topic>
  [[nodiscard]] std::vector<std::string> unmatched(const std::map<std::string, Topic>& topics,
                                                   const std::string& place) const {
    std::vector<std::string> sentences;
    for (size_t at = 0; at < included_.size(); ++at) {
      if (std::ranges::none_of(topics, [&](const auto& topic) { return included_[at].matches(topic.first); }))
        sentences.push_back("no topic of " + place + " matches '" + included_texts_[at] +
                            (excluded_.empty() ? "'" : "' and is not excluded"));
    }
    return sentences;
  }

 private:
  std::vector<std::string> included_texts_;
  std::vector<Pattern> included_;
  std::vector<Pattern> excluded_;
};

using Settings = std::map<std::string, std::string>;

// Whether the setting has an effect only on a tiered topic. A SourceTopic that is not tiered has none of these.
bool is_tiering_setting(std::string_view name);

struct SourceTopic {
  std::string name;
  Uuid id{};
  int32_t partition_count = 0;
  // Those that a copy gets: the topic's own, all that decide which records stay, and its origin. Empty: the user may
  // not read them.
  Settings settings{};
  int32_t replica_count = 0;
  std::set<std::string> inherited_settings{};   // the names of those that it has from its cluster
  std::vector<std::string> unknown_settings{};  // its own ones that Ottla does not have
  std::string mirror_token{};                   // if it is a mirror itself
  bool is_ottla = false;

  [[nodiscard]] bool is_compacted() const;
  [[nodiscard]] bool is_tiered() const;
  [[nodiscard]] Duration delete_retention() const;
};

inline constexpr const char* kSqlCatalogTopic = "_ottla_sql";
// Whether applications store in this topic how far they have come, as others do in the offsets of groups.
bool holds_positions(std::string_view topic);

struct TopicCatalog {
  std::string cluster_id;
  std::map<std::string, SourceTopic> topics{};
  std::vector<std::string> other_topics{};  // that the filter leaves out, but not the internal ones
  Uuid founding{};                          // zero: the cluster does not name it
  // The ids of all topics that are not in `topics`, with the internal ones first.
  std::vector<Uuid> other_ids{};

  [[nodiscard]] bool has_tiered_topics() const {
    return std::ranges::any_of(topics, [](const auto& topic) { return topic.second.is_tiered(); });
  }
};
Future<TopicCatalog> fetch_catalog(const Cluster& cluster, std::function<bool(const std::string&)> is_wanted);
// Like the function above, but it wants no topic. That is enough to recognize the cluster.
Future<TopicCatalog> fetch_topic_ids(const Cluster& cluster);

// What is known of a cluster, to recognize it later. Its id is not enough: an operator may fix it, so that a cluster
// that loses its disks is founded again under the same one. The founding id decides if both sides have one. Otherwise
// a topic id in common is the proof, because no topic can be created with a chosen id.
struct ClusterIdentity {
  enum class Match : uint8_t { same, other_id, other_founding, no_common_topic };

  std::string id{};  // empty: nothing is known, so any cluster is the same
  Uuid founding{};
  std::set<Uuid> topic_ids{};

  [[nodiscard]] Match match(const TopicCatalog& catalog) const;
  // The catalog is of the same cluster. The founding id is kept if the catalog comes from a node that names none.
  void update(const TopicCatalog& catalog);
};

// What a user should know before these topics are copied.
std::vector<std::string> warnings_about(const TopicCatalog& catalog, const Cluster& cluster);
// Names the copies that have fewer replicas than their originals, whose counts are by topic; empty if there are none.
std::string fewer_replicas_text(const TopicCatalog& copies, const std::map<std::string, int32_t>& original_counts);

struct GroupOffsets {
  bool is_share = false;
  bool has_members = false;
  std::map<TopicPartition, Offset> offsets{};
  std::map<TopicPartition, std::string> metadata{};
  std::set<TopicPartition> copies{};  // whose offsets a copier has committed; unknown for a share group
  Settings settings{};                // only those of a share group, which decide which records it gets
  bool are_settings_denied = false;
};
using Groups = std::map<std::string, GroupOffsets>;
struct FetchedGroups {
  Groups groups{};
  std::vector<std::string> denied{};  // that the cluster lists, but does not describe for this user
  // Both are empty if there are none.
  [[nodiscard]] std::string denied_text() const;
  [[nodiscard]] std::string denied_settings_text() const;
};
// The groups that have offsets in the wanted topics. It fails if a coordinator does not respond. With `requires_stable`
// it waits for offsets that a transaction may still change.
Future<FetchedGroups> fetch_group_offsets(const Cluster& cluster, std::function<bool(const std::string&)> is_wanted,
                                          bool requires_stable = false);

struct AccessRules {
  std::vector<StandardAcl> acls{};
  std::vector<admin::QuotaInfo> quotas{};
  std::vector<std::string> users{};       // with SCRAM credentials, which cannot be read
  std::vector<std::string> unreadable{};  // "ACLs" and "quotas", if the cluster does not show them

  // Removes the kinds that are not wanted. Returns a sentence for each kind that is left out for that, or was unreadable.
  std::vector<std::string> keep_only(bool with_acls, bool with_quotas);
};
// It fails only for the kinds that are required. The users are left out if the cluster does not list them for this client.
Future<AccessRules> fetch_access_rules(const Cluster& cluster, bool requires_acls, bool requires_quotas);

}  // namespace ottla::mirror
