#include "core/protocol/wire/secrets.h"

#include <gtest/gtest.h>

#include <set>
#include <string>

#include "core/protocol/wire/registry.h"

namespace ottla::wire {
namespace {

// Calls visit(path, schema, field) for every field of every request and response.
template <class Visit>
void for_each_api_field(const Visit& visit) {
  const auto walk = [&](const auto& self, const std::string& path, const Schema& schema) -> void {
    for (const Field& field : schema.all()) {
      visit(path + "." + field.name, schema, field);
      if (field.nested != nullptr) self(self, path + "." + field.name, *field.nested);
    }
  };
  for (const ApiInfo& api : apis()) {
    for (const Message* message : {&api.request(), &api.response()}) walk(walk, message->name(), *message->schema);
  }
}

TEST(Secrets, credentials_are_marked) {
  std::set<std::string> marked;
  for_each_api_field([&](const std::string& path, const Schema&, const Field& field) {
    if (field.secrecy == Secrecy::secret) marked.insert(path);
  });
  EXPECT_EQ(marked, (std::set<std::string>{
                        "AlterUserScramCredentialsRequest.upsertions.salt",
                        "AlterUserScramCredentialsRequest.upsertions.saltedPassword",
                        "CreateDelegationTokenResponse.hmac",
                        "DescribeDelegationTokenResponse.tokens.hmac",
                        "ExpireDelegationTokenRequest.hmac",
                        "RenewDelegationTokenRequest.hmac",
                        "SaslAuthenticateRequest.authBytes",
                        "SaslAuthenticateResponse.authBytes",
                    }));
}

// In Kafka's protocol, every string named "value" is the value of a setting. An unmarked one would leak into the logs.
TEST(Secrets, the_value_of_every_setting_is_marked_and_follows_its_name) {
  for_each_api_field([](const std::string& path, const Schema& schema, const Field& field) {
    const bool is_value = field.kind == Kind::string && path.ends_with(".value");
    EXPECT_EQ(field.secrecy == Secrecy::setting_value, is_value) << path;
    if (!is_value) return;
    const Field& first = schema.all().front();
    EXPECT_TRUE(&first == schema.find("name") || &first == schema.find("key")) << path;
    EXPECT_TRUE(first.kind == Kind::string && !first.array && !first.nullable_type) << path;
  });
}

TEST(Secrets, only_known_settings_that_are_not_passwords_are_public) {
  EXPECT_TRUE(is_public_setting("retention.ms"));
  EXPECT_FALSE(is_public_setting("ssl.key.password"));
  EXPECT_FALSE(is_public_setting("listener.name.a.ssl.key.password"));
}

}  // namespace
}  // namespace ottla::wire
