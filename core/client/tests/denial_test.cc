#include "core/client/network/denial.h"

#include <gtest/gtest.h>

#include "core/foundation/base/base64.h"

namespace ottla {
namespace {

std::string denial_for(std::optional<ClientCredentials> credentials) {
  ClientNetwork::Options options{.bootstrap = {{"broker", 9092}}};
  options.connection.credentials = std::move(credentials);
  const ClientNetwork network(options);
  return explain_denial(network, ErrorCode::group_authorization_failed, "denied", {"read", "orders", "ann's group"});
}

TEST(Denial, names_the_user_of_each_kind_of_credentials_and_no_secret) {
  EXPECT_EQ(denial_for(ClientCredentials{"PLAIN", "ann", "secret"}),
            "denied. The user is ann. An administrator can find the cause with "
            "`ottla acl why ann read group 'ann'\\''s group'`.");
  EXPECT_TRUE(denial_for(std::nullopt).contains("why ANONYMOUS read"));
  const std::string token = "e30." + base64url_encode(BytesView::of(R"({"sub": "bob"})")) + ".secret";
  EXPECT_TRUE(denial_for(ClientCredentials{"OAUTHBEARER", "", token}).contains("why bob read"));
  for (const char* opaque : {"secret", "secret.", "a.secret.b", ".."}) {
    const std::string text = denial_for(ClientCredentials{"OAUTHBEARER", "", opaque});
    EXPECT_TRUE(text.contains("why USER read") && !text.contains("secret")) << text;
  }
}

}  // namespace
}  // namespace ottla
