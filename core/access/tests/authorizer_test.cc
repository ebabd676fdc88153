#include "core/access/authorizer.h"

#include <gtest/gtest.h>

#include "core/metadata/delta.h"
#include "core/metadata/records.h"
#include "core/protocol/wire/records/metadata_security.h"

namespace ottla::authorizer_test {
namespace {

using enum AclOperation;
constexpr ResourceType kTopic = ResourceType::topic;

class AuthorizerTest : public testing::Test {
 protected:
  struct AclSpec {
    AclPermission permission = AclPermission::allow;
    AclOperation operation = read;
    std::string name = "orders";
    PatternType pattern = PatternType::literal;
    std::string principal = "User:alice";
    std::string host = "*";
    ResourceType type = kTopic;
  };
  void add(const AclSpec& acl) {
    wire::AccessControlEntryRecord record;
    record.id = Uuid{{1, ++last_}};
    record.resource_type = static_cast<int8_t>(acl.type);
    record.resource_name = std::string_view(acl.name);
    record.pattern_type = static_cast<int8_t>(acl.pattern);
    record.principal = std::string_view(acl.principal);
    record.host = std::string_view(acl.host);
    record.operation = static_cast<int8_t>(acl.operation);
    record.permission_type = static_cast<int8_t>(acl.permission);
    apply(record);
  }
  template <class Record>
  void apply(const Record& record) {
    RecordList records;
    records.add(record);
    MetadataDelta delta(image_);
    ASSERT_TRUE(delta.apply(image_->end(), LeaderEpoch(1), records[0]).ok());
    image_ = delta.finish().value();
    EXPECT_TRUE(delta.acls_changed());
  }
  void set(std::string_view name, std::string_view value) {
    ASSERT_TRUE(node_.set(name, value, ConfigSource::static_broker).ok());
  }
  bool allows(AclOperation operation, std::string_view name, const std::string& user = "alice",
              std::string_view host = "10.0.0.1") {
    const Principal principal{"User", user};
    return Authorizer(*image_, node_).authorize({principal, host}, operation, kTopic, name).allowed;
  }
  bool is_authorized_for_any(AclOperation operation, const std::string& user = "alice") {
    const Principal principal{"User", user};
    return Authorizer(*image_, node_).authorize_by_resource_type({principal, "10.0.0.1"}, operation, kTopic);
  }

  ImagePtr image_ = MetadataImage::empty();
  SettingValues node_{SettingScope::node, SettingProfile::node};

 private:
  uint8_t last_ = 0;
};

TEST_F(AuthorizerTest, applies_the_acls_of_a_group_to_its_members) {
  const auto may_read = [&](const char* groups) {
    return Authorizer(*image_, node_)
        .authorize({{"User", "billing", groups}, "10.0.0.1"}, read, kTopic, "orders")
        .allowed;
  };
  add({.principal = "Group:billing"});
  add({.permission = AclPermission::deny, .principal = "Group:interns"});
  EXPECT_TRUE(may_read("sales\nbilling\n"));
  for (const char* groups : {"", "bill\n", "billing-eu\n", "no-billing\n", "billing\ninterns\n"})
    EXPECT_FALSE(may_read(groups)) << "another group has the permission: " << groups;
}

TEST_F(AuthorizerTest, denies_everything_without_an_acl) {
  EXPECT_FALSE(allows(read, "orders"));
  add({});
  EXPECT_TRUE(allows(read, "orders"));
  EXPECT_FALSE(allows(write, "orders"));
  EXPECT_FALSE(allows(read, "orders2"));
  EXPECT_FALSE(allows(read, "order"));
  EXPECT_FALSE(allows(read, "orders", "bob"));
}

TEST_F(AuthorizerTest, implies_describe_from_other_operations) {
  add({.operation = write});
  EXPECT_TRUE(allows(describe, "orders"));
  EXPECT_FALSE(allows(describe_configs, "orders"));
  add({.operation = alter_configs});
  EXPECT_TRUE(allows(describe_configs, "orders"));
  add({.permission = AclPermission::deny, .operation = read});
  EXPECT_TRUE(allows(describe, "orders")) << "a denial forbids only what it names";
}

TEST_F(AuthorizerTest, lets_deny_win_over_allow) {
  add({.operation = all, .name = "*"});
  EXPECT_TRUE(allows(write, "orders"));
  for (const auto& [name, pattern] : {std::pair("orders", PatternType::literal), std::pair("o", PatternType::prefixed),
                                      std::pair("*", PatternType::literal)}) {
    const ImagePtr before = image_;
    add({.permission = AclPermission::deny, .operation = write, .name = name, .pattern = pattern});
    EXPECT_FALSE(allows(write, "orders")) << name;
    EXPECT_TRUE(allows(read, "orders")) << name;
    EXPECT_EQ(allows(write, "invoices"), std::string_view(name) != "*") << name;
    image_ = before;
  }
}

TEST_F(AuthorizerTest, matches_resources_by_prefix_and_clients_by_address) {
  add({.name = "ord", .pattern = PatternType::prefixed, .principal = "User:*", .host = "10.0.0.1"});
  add({.name = "orders.eu", .pattern = PatternType::prefixed});
  EXPECT_TRUE(allows(read, "orders", "bob"));
  EXPECT_TRUE(allows(read, "ord", "bob"));
  EXPECT_FALSE(allows(read, "or", "bob"));
  EXPECT_FALSE(allows(read, "orders", "bob", "10.0.0.2"));
  EXPECT_TRUE(allows(read, "orders.eu", "alice", "10.0.0.2"));
}

TEST_F(AuthorizerTest, allows_super_users_everything) {
  set("super.users", "User:root;User:with,comma;nonsense");
  add({.permission = AclPermission::deny, .operation = all, .name = "*", .principal = "User:*"});
  EXPECT_TRUE(allows(write, "orders", "root"));
  EXPECT_TRUE(allows(write, "orders", "with,comma"));
  EXPECT_FALSE(allows(write, "orders", "nonsense"));
  EXPECT_TRUE(is_authorized_for_any(write, "root"));
}

TEST_F(AuthorizerTest, ends_the_default_for_a_resource_with_its_first_acl) {
  set("allow.everyone.if.no.acl.found", "true");
  EXPECT_TRUE(allows(write, "orders", "bob"));
  add({});
  EXPECT_FALSE(allows(write, "orders", "bob"));
  EXPECT_FALSE(allows(write, "orders", "alice"));
  EXPECT_TRUE(allows(write, "invoices", "bob"));
  EXPECT_TRUE(is_authorized_for_any(write, "bob"));
  add({.permission = AclPermission::deny, .operation = write, .name = "*", .principal = "User:bob"});
  EXPECT_FALSE(is_authorized_for_any(write, "bob"));
}

// A producer without a transactional id needs a topic to which it may write, whichever it is.
TEST_F(AuthorizerTest, authorizes_by_resource_type) {
  EXPECT_FALSE(is_authorized_for_any(write));
  add({.operation = read});
  EXPECT_FALSE(is_authorized_for_any(write));
  add({.operation = write, .name = "orders.eu", .pattern = PatternType::prefixed});
  EXPECT_TRUE(is_authorized_for_any(write));
  EXPECT_FALSE(is_authorized_for_any(write, "bob"));
  const ImagePtr before = image_;
  add({.permission = AclPermission::deny,
       .operation = write,
       .name = "orders.eu.de",
       .pattern = PatternType::prefixed});
  EXPECT_TRUE(is_authorized_for_any(write)) << "others remain";
  add({.permission = AclPermission::deny, .operation = write, .name = "orders", .pattern = PatternType::prefixed});
  EXPECT_FALSE(is_authorized_for_any(write));
  image_ = before;
  add({.permission = AclPermission::deny, .operation = write, .name = "*"});
  EXPECT_FALSE(is_authorized_for_any(write));
}

TEST_F(AuthorizerTest, removes_acls_one_by_one) {
  add({.permission = AclPermission::deny, .operation = read});
  add({.operation = read});
  EXPECT_FALSE(allows(read, "orders"));
  wire::RemoveAccessControlEntryRecord removal;
  removal.id = Uuid{{1, 1}};
  apply(removal);
  EXPECT_TRUE(allows(read, "orders"));
}

TEST_F(AuthorizerTest, lists_the_authorized_operations) {
  add({.operation = write});
  const Principal alice{"User", "alice"};
  EXPECT_EQ(Authorizer(*image_, node_).authorized_operations({alice, "h"}, kTopic, "orders"),
            1 << static_cast<int>(write) | 1 << static_cast<int>(describe));
}

}  // namespace
}  // namespace ottla::authorizer_test
