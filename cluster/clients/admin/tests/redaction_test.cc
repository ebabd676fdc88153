#include "cluster/clients/admin/redaction.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace ottla::admin {
namespace {

TEST(Redaction, hides_secrets_in_every_form) {
  const std::string base64 = "hunter2" + std::string(57, 'A');
  for (const std::string& text : std::vector<std::string>{
           "sasl.password=hunter2",
           "ssl.keystore.password = hunter2",
           "ssl.keystore.key: hunter2",
           "OTTLA_TOKEN=hunter2 ottla node --join host:9093",
           R"({"level":"info","clientSecret":"hunter2"})",
           R"({"text":"password=\"hunter2\""})",
           "Authorization: Basic hunter2",
           "basic.auth.user.info=ann:hunter2",
           R"(org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="hunter2";)",
           "sasl.jaas.config=a.Module required \\\n  user_ann=\"x\" \\\n  user_bob=\"hunter2\";",
           "cannot reach https://ann:hunter2@registry:8081/subjects",
           "http://a:b@one,http://ann:x/y@hunter2@two",
           "-----BEGIN PRIVATE KEY-----\nhunter2\n-----END PRIVATE KEY-----\n",
           "read -----BEGIN EC PRIVATE KEY-----\nhunter2\n-----END EC PRIVATE KEY-----\n",
           base64 + "\nhunter2=\n-----END PRIVATE KEY-----\n",
       }) {
    EXPECT_THAT(redact(text), testing::Not(testing::HasSubstr("hunter2"))) << "a secret is in the report";
  }
}

TEST(Redaction, keeps_the_rest) {
  const std::string harmless = "node 1 listens at SASL_SSL://host:9092\n\nTOPIC_AUTHORIZATION_FAILED: wrong password\n";
  EXPECT_EQ(redact(harmless), harmless);
  EXPECT_EQ(redact("a=1 password=x\nb=2 at http://ann:x@host/path"),
            "a=1 password=(hidden)\nb=2 at http://(hidden)@host/path");
  EXPECT_EQ(redact("-----BEGIN PRIVATE KEY-----\nabc\nthe next line"), "(hidden)\n(hidden)\nthe next line");
}

TEST(Redaction, hides_settings_that_a_node_has_not_marked_as_sensitive) {
  const auto redacted = [](const char* name, const char* value) {
    SettingInfo setting{{"node", "1"}, name, value};
    redact(setting);
    return *setting.value;
  };
  EXPECT_EQ(redacted("plugin.api.secret", "hunter2"), kHidden) << "a secret is in the report";
  EXPECT_EQ(redacted("plugin.url", "http://ann:hunter2@host"), "http://(hidden)@host") << "a secret is in the report";
  EXPECT_EQ(redacted("retention.ms", "5"), "5");
}

}  // namespace
}  // namespace ottla::admin
