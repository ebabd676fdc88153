// Creates, lists and deletes ACLs for the commands `user` and `acl`.
#pragma once

#include <string>
#include <vector>

#include "cluster/cli/admin/cluster_client.h"
#include "core/access/authorizer.h"

namespace ottla::cli {

// "orders.*" means all names that begin with "orders.", and "*" all names.
ResourcePattern read_pattern(ResourceType type, const std::string& text);
std::string pattern_text(const ResourcePattern& pattern);

// Both throw a CommandError if the cluster refuses.
void create_acls(ClusterClient& client, const std::vector<StandardAcl>& acls);
std::vector<StandardAcl> list_acls(ClusterClient& client);
// Deletes the ACLs that equal one of these, whatever their ids. Returns how many there were.
size_t delete_acls(ClusterClient& client, const std::vector<StandardAcl>& acls);

}  // namespace ottla::cli
