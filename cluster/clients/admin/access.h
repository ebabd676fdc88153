// ACLs, what they allow, and the SCRAM credentials of users.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/clients/admin/admin.h"
#include "cluster/clients/admin/text.h"
#include "core/access/authorizer.h"
#include "core/access/scram.h"

namespace ottla::admin {

// "orders.*" means all names that begin with "orders.", and "*" all names.
ResourcePattern read_pattern(ResourceType type, const std::string& text);
std::string pattern_text(const ResourcePattern& pattern);

// An ACL as a person writes it: billing, read, topic, orders.*
struct AclWords {
  std::string user;
  std::string operation;
  std::string type;
  std::string name;
  std::string host = "*";
};
// If a word is invalid, this throws an Error that lists the valid ones.
StandardAcl read_acl(const AclWords& words, AclPermission permission);
// "billing" for a user, and "Group:billing" for another type.
std::string principal_words(const Principal& principal);
// "billing may read topic orders.*"
std::string acl_text(const StandardAcl& acl);

// The ids of ACLs are neither sent nor returned.
struct AclInfo : StandardAcl {
  [[nodiscard]] Fields fields() const;
};

Future<Done> create_acls(Admin admin, std::vector<StandardAcl> acls);
// Sorted by user and resource.
Future<std::vector<AclInfo>> fetch_acls(Admin admin);
// Deletes the ACLs that equal one of these. Fails if there is none.
Future<Done> remove_acl(Admin admin, std::vector<StandardAcl> acls);

struct AclDecision {
  bool is_allowed = false;
  std::string acl;          // the ACL that decides the case; empty if there is none
  std::string explanation;  // one or two lines

  [[nodiscard]] Fields fields() const {
    return {{"allowed", is_allowed}, {"acl", null_if_empty(acl)}, {"explanation", explanation}};
  }
};
// Authorizes as a node does, but cannot see the nodes' super users. A topic may stand in place of the type.
Future<AclDecision> explain_acl(Admin admin, AclWords words);

// The operations that this client is authorized for (KIP-430), as bits. A member is empty if the cluster
// did not report it.
struct Permissions {
  std::optional<int32_t> cluster{};
  std::optional<int32_t> topic{};
  std::optional<int32_t> group{};

  [[nodiscard]] Fields fields() const;
};
// The topic and the group may be empty.
Future<Permissions> fetch_permissions(Admin admin, std::string topic, std::string group);

struct UserInfo {
  std::string name;
  std::string mechanisms;  // comma-separated

  [[nodiscard]] Fields fields() const { return {{"user", name}, {"mechanisms", mechanisms}}; }
};
Future<std::vector<UserInfo>> fetch_users(Admin admin);

// What a node receives instead of a password. Computing it takes milliseconds, so the caller decides where that runs.
struct SaltedPassword {
  std::string salt;
  int32_t iterations = 0;
  std::string digest;
};
SaltedPassword salt_password(ScramMechanism mechanism, const std::string& password);
// Sets a credential, or without a password deletes it. Returns false if there was none to delete. It is not retried,
// because a change of one's own password closes the connection.
Future<bool> change_credential(Admin admin, std::string user, ScramMechanism mechanism,
                               std::optional<SaltedPassword> password);
// Both apply to all SCRAM mechanisms. set_password() creates the user if necessary, and blocks for a few milliseconds.
Future<Done> set_password(Admin admin, std::string user, std::string password);
Future<Done> delete_user(Admin admin, std::string user);

}  // namespace ottla::admin
