// The changes that a mirror and a restore make in their target, apart from appending records. Each change of a topic or
// a group names the topic's token, so the target refuses it once the copier is fenced (core/metadata/mirror_topics.h).
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/clients/admin/mirrors.h"
#include "cluster/clients/admin/settings.h"
#include "cluster/clients/mirror/catalog.h"

namespace ottla::mirror {

using admin::MirrorToken;
using admin::MirrorTopic;
using Tokens = std::map<std::string, std::string>;  // by topic

// Fits the tiering settings of the `wanted` topics to the target, which has the topics `present`. A copy is tiered like
// its original if the target has a bucket. A copier never turns tiering off, because that deletes records. Returns a
// warning if some history has to stay on the target's disks.
std::string fit_tiering(TopicCatalog& wanted, const TopicCatalog& present, bool has_bucket);
Future<bool> fetch_has_bucket(const Cluster& target);

// A topic that exists stays as it is. -1 is the target's default replication factor.
Future<Done> create_mirror_topic(const Cluster& target, const SourceTopic& topic, const MirrorToken& token,
                                 const std::string& bootstrap, int16_t replication_factor);
// Gives the mirror `present` the settings and at least the partitions of `wanted`.
Future<Done> update_mirror_topic(const Cluster& target, const SourceTopic& present, const SourceTopic& wanted);

struct StoredGroups {
  std::vector<std::string> in_use{};            // they have members in the target, and were left alone
  std::map<std::string, std::string> failed{};  // with the reason
};
// The offset -1 deletes the one that is stored. A topic without a token is an ordinary one.
Future<StoredGroups> store_groups(const Cluster& target, const Groups& groups, const Tokens& tokens);

// Adds the ACLs and sets the quotas. Returns a sentence about the users that the target lacks, or an empty one.
Future<std::string> store_access_rules(const Cluster& target, const AccessRules& rules);

// Moves the topics to this phase, and updates their tokens. That fences the copiers of the earlier phase. A topic that
// somebody else has changed meanwhile is no error here, but refuses the new token.
void enter_phase(Host& host, const Cluster& target, std::vector<MirrorTopic>& topics, MirrorToken::Phase phase);

// Makes ordinary topics of mirrors in the phase `promoting`: aborts their open transactions, removes their tokens, and
// waits until their leaders take producers. Returns how many transactions it has aborted in each topic.
std::map<std::string, int64_t> release_topics(Host& host, const Cluster& target,
                                              const std::vector<MirrorTopic>& topics);

}  // namespace ottla::mirror
