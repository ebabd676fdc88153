#include "cluster/clients/records/registry_transport.h"

#include <gtest/gtest.h>

namespace ottla {
namespace {

using SettingPairs = std::vector<std::pair<std::string, std::string>>;

std::string authorization_for(const char* protocol, const char* url, bool is_clusters, SettingPairs more = {}) {
  more.insert(more.end(), {{"security.protocol", protocol},
                           {"sasl.mechanism", "SCRAM-SHA-256"},
                           {"sasl.jaas.config", R"(ScramLoginModule required username="me" password="secret";)"}});
  ClientSettings settings;
  for (const auto& [name, value] : more) EXPECT_TRUE(settings.set(name, value).ok()) << name;
  const auto credentials = registry_credentials(settings.registry().value(), HttpUrl::parse(url).value(), is_clusters);
  return credentials ? authorization_of(*credentials) : "";
}

TEST(RegistryCredentials, those_of_kafka_go_only_to_the_clusters_registry) {
  EXPECT_EQ(authorization_for("SASL_SSL", "https://kafka:8081", true), basic_authorization("me", "secret"));
  EXPECT_EQ(authorization_for("SASL_SSL", "https://other:8081", false), "") << "another server has the password";
}

TEST(RegistryCredentials, those_of_kafka_need_tls_on_both_connections_or_loopback) {
  EXPECT_EQ(authorization_for("SASL_PLAINTEXT", "http://127.0.0.1:8081", true), basic_authorization("me", "secret"));
  for (const auto& [protocol, url] :
       {std::pair("SASL_PLAINTEXT", "http://kafka:8081"), std::pair("SASL_PLAINTEXT", "https://kafka:8081"),
        std::pair("SASL_SSL", "http://kafka:8081")}) {
    EXPECT_EQ(authorization_for(protocol, url, true), "") << "the network has the password: " << protocol << " " << url;
  }
}

TEST(RegistryCredentials, those_that_the_user_names_win) {
  EXPECT_EQ(authorization_for("SASL_SSL", "https://a:b@kafka", true), "");
  EXPECT_EQ(authorization_for("SASL_SSL", "https://kafka", true, {{"basic.auth.user.info", "a:b:c"}}),
            basic_authorization("a", "b:c"));
  EXPECT_EQ(authorization_for("SASL_SSL", "http://other", false, {{"bearer.auth.token", "t"}}), "Bearer t");
  EXPECT_EQ(authorization_for("SASL_SSL", "http://other", false, {{"basic.auth.credentials.source", "SASL_INHERIT"}}),
            basic_authorization("me", "secret"));
}

}  // namespace
}  // namespace ottla
