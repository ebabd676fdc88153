// Access rules (Kafka's ACLs) as the verbs `user` and `acl` change and read them.
#pragma once

#include <string>
#include <vector>

#include "cluster/cli/admin/cluster_client.h"
#include "core/access/authorizer.h"

namespace ottla::cli {

// "orders.*" means all names that begin with "orders.", and "*" all names.
ResourcePattern read_pattern(ResourceType type, const std::string& text);
std::string pattern_text(const ResourcePattern& pattern);

// Both throw a Complaint if the cluster refuses.
void create_rules(ClusterClient& client, const std::vector<StandardAcl>& rules);
std::vector<StandardAcl> list_rules(ClusterClient& client);
// Deletes the rules that say the same as one of these, whatever their ids. Returns how many there were.
size_t delete_rules(ClusterClient& client, const std::vector<StandardAcl>& rules);

}  // namespace ottla::cli
