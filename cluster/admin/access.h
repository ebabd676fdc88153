// ACLs, and the SCRAM credentials of users.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/admin/admin.h"
#include "cluster/admin/text.h"
#include "core/access/authorizer.h"
#include "core/access/scram.h"

namespace ottla::admin {

// "orders.*" means all names that begin with "orders.", and "*" all names.
ResourcePattern read_pattern(ResourceType type, const std::string& text);
std::string pattern_text(const ResourcePattern& pattern);

// The ids of ACLs are neither sent nor returned.
struct AclInfo : StandardAcl {};
void write(const AclInfo& acl, JsonWriter& json);

Future<Done> create_acls(Admin admin, std::vector<StandardAcl> acls);
// In the order of their users and resources.
Future<std::vector<AclInfo>> fetch_acls(Admin admin);
// Deletes the ACLs that equal one of these. Returns how many there were.
Future<size_t> delete_acls(Admin admin, std::vector<StandardAcl> acls);

struct UserInfo {
  std::string name;
  std::string mechanisms;  // with commas between them
};
void write(const UserInfo& user, JsonWriter& json);
Future<std::vector<UserInfo>> fetch_users(Admin admin);

// What a node gets in place of a password. It takes milliseconds to compute, so that is left to the caller.
struct SaltedPassword {
  std::string salt;
  int32_t iterations = 0;
  std::string digest;
};
// Sets a credential, or without a password deletes it. Returns false if there was none to delete. It is not retried,
// because a change of one's own password closes the connection.
Future<bool> change_credential(Admin admin, std::string user, ScramMechanism mechanism,
                               std::optional<SaltedPassword> password);

}  // namespace ottla::admin
