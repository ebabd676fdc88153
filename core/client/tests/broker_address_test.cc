#include <gtest/gtest.h>

#include "core/client/client_settings.h"

namespace ottla::broker_address_test {
namespace {

bool is_accepted(const std::string& servers, const std::string& protocol) {
  ClientSettings settings;
  EXPECT_TRUE(settings.set("bootstrap.servers", servers).ok()) << servers;
  EXPECT_TRUE(settings.set("security.protocol", protocol).ok());
  if (protocol.starts_with("SASL")) {
    EXPECT_TRUE(settings.set("sasl.jaas.config", "username=a password=b;").ok());
  }
  return settings.check().ok();
}

TEST(BrokerAddress, may_have_the_name_of_its_listener) {
  ClientSettings settings;
  ASSERT_TRUE(settings.set("bootstrap.servers", "PLAINTEXT://a:1, b:2,OUTSIDE_HOST://[::1]:3").ok());
  ASSERT_TRUE(settings.check().ok());
  std::string text;
  const Client::Options options = settings.client();
  for (const ClientEndpoint& at : options.network.bootstrap) text += at.host + " " + std::to_string(at.port) + ";";
  EXPECT_EQ(text, "a 1;b 2;::1 3;");
  for (const char* wrong : {"PLAINTEXT://a", "PLAINTEXT://:1", "PLAINTEXT://a:0", "://a:1", "A://B://a:1"})
    EXPECT_FALSE(settings.set("bootstrap.servers", wrong).ok()) << wrong;
}

TEST(BrokerAddress, never_promises_more_than_the_protocol_gives) {
  for (const std::string protocol : {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}) {
    const bool has_tls = protocol.ends_with("SSL");
    const bool has_sasl = protocol.starts_with("SASL");
    for (const auto& [name, fits] :
         {std::pair("PLAINTEXT", true), std::pair("SSL-INTERNAL", has_tls), std::pair("tls", has_tls),
          std::pair("SASL_PLAINTEXT", has_sasl), std::pair("sasl_ssl", has_tls && has_sasl)}) {
      EXPECT_EQ(is_accepted("a:1," + std::string(name) + "://b:2", protocol), fits)
          << "the address " << name << " was misjudged for " << protocol;
    }
  }
}

}  // namespace
}  // namespace ottla::broker_address_test
