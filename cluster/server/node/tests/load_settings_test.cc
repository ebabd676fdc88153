#include "cluster/server/node/config/load_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>

#include "cluster/server/node/security/listener_keys.h"
#include "cluster/server/node/security/security_setup.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/handles/security.h"
#include "core/foundation/os/tests/temporary_directory_testing.h"

namespace ottla {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class LoadSettings : public testing::Test {
 protected:
  std::string file(const std::string& text) {
    const std::string path = directory_ / "node.properties";
    std::ofstream(path) << text;
    return path;
  }

 private:
  TemporaryDirectory directory_;
};

TEST_F(LoadSettings, work_without_a_file_or_assignments) {
  const LoadedSettings loaded = load_node_settings({});
  EXPECT_THAT(loaded.errors, ElementsAre());
  EXPECT_THAT(loaded.warnings, ElementsAre());
  EXPECT_EQ(loaded.values.get(settings::kNodeId), 1);
}

TEST_F(LoadSettings, later_assignments_precede_earlier_ones_and_the_file) {
  const LoadedSettings loaded = load_node_settings({file("node.id=3\nlog.dirs=/a\n"), {"node.id=4", "node.id = 5"}});
  EXPECT_THAT(loaded.errors, ElementsAre());
  EXPECT_EQ(loaded.values.get(settings::kNodeId), 5);
  SettingList directories = loaded.values.get(settings::kLogDirs);
  EXPECT_EQ(directories.next(), "/a");
}

TEST_F(LoadSettings, a_secure_node_refuses_jaas_users) {
  const std::string users = "org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=a;";
  for (const std::string& setting : {"listener.name.sasl_plaintext.plain.sasl.jaas.config=" + users,
                                     "ottla.jaas.file=" + file("KafkaServer {" + users + "};")}) {
    LoadedSettings loaded =
        load_node_settings({{}, {"listeners=SASL_PLAINTEXT://localhost:0", "sasl.enabled.mechanisms=PLAIN", setting}});
    const auto has_keys = [&] { return ListenerKeys::read(loaded.values, client_endpoints(loaded.values)[0]).ok(); };
    EXPECT_TRUE(has_keys());
    ASSERT_TRUE(loaded.values.set("ottla.secure", "true", ConfigSource::static_broker).ok());
    EXPECT_FALSE(has_keys()) << "the settings have given the admin a password";
  }
}

TEST_F(LoadSettings, the_variables_of_kafkas_image_name_files_in_its_folder_of_secrets) {
  const auto location = [](const char* listener, bool has_own) {
    std::map<std::string, std::string> variables{{"KAFKA_SSL_KEYSTORE_FILENAME", "a.p12"},
                                                 {"KAFKA_ADVERTISED_LISTENERS", listener}};
    if (has_own) variables["KAFKA_SSL_KEYSTORE_LOCATION"] = "/b.p12";
    return std::string(read_given_settings({.file = {}, .assignments = {}, .environment = variables})
                           .values.get(settings::kSslKeystoreLocation));
  };
  EXPECT_EQ(location("OUTSIDE://a:1", false), "/etc/kafka/secrets/a.p12");
  EXPECT_EQ(location("OUTSIDE://a:1", true), "/b.p12");
  EXPECT_EQ(location("SASL_SSL://a:1", true), "/etc/kafka/secrets/a.p12");
}

TEST_F(LoadSettings, a_secure_node_advertises_its_name_at_another_port_too) {
  const TemporaryDirectory data;
  SettingsSource source{std::nullopt, {"ottla.secure=true", "log.dirs=" + data / "data"}};
  source.port = 9392;
  LoadedSettings loaded = load_node_settings(source);
  ASSERT_TRUE(SecuritySetup::configure(loaded.values, {"kafka.example"}).ok());
  EXPECT_EQ(loaded.values.get(settings::kAdvertisedListeners).next(), "SASL_SSL://kafka.example:9392");
}

TEST_F(LoadSettings, a_node_with_secrets_keeps_the_rules_of_a_secure_node) {
  const TemporaryDirectory data;
  LoadedSettings loaded = load_node_settings({std::nullopt, {"ottla.secure=false", "log.dirs=" + data / "data"}});
  ASSERT_TRUE(SecuritySetup::configure(loaded.values, {"kafka.example"}).ok());
  EXPECT_TRUE(loaded.values.get(settings::kSecure));
}

TEST_F(LoadSettings, report_all_errors) {
  const std::string path = file("node.idd=3\nlog.retention.ms=soon\n");
  const LoadedSettings loaded = load_node_settings({path, {"nonsense secret", "=1", "num.partitions=0"}});
  EXPECT_THAT(
      loaded.errors,
      ElementsAre(HasSubstr(path + ": line 1: unknown node setting \"node.idd\""),
                  HasSubstr(path + ": line 2: log.retention.ms"), "--set nonsense: expects name=value",
                  "--set =...: expects name=value, but the name is missing", HasSubstr("--set: num.partitions")));
}

TEST_F(LoadSettings, warn_about_settings_without_effect) {
  const LoadedSettings loaded = load_node_settings({file("num.io.threads=8\n"), {"background.threads=3"}});
  EXPECT_THAT(loaded.errors, ElementsAre());
  EXPECT_THAT(loaded.warnings, ElementsAre(HasSubstr("line 1: num.io.threads has no effect"),
                                           HasSubstr("--set: background.threads has")));
}

TEST_F(LoadSettings, name_a_file_that_cannot_be_read) {
  EXPECT_THAT(load_node_settings({"/no/such/file", {}}).errors, ElementsAre(HasSubstr("/no/such/file")));
  EXPECT_THAT(load_node_settings({"/", {}}).errors, ElementsAre("cannot read /: Is a directory"));
  const std::string path = file("a=\\u12");
  EXPECT_THAT(load_node_settings({path, {}}).errors, ElementsAre(HasSubstr(path + ": line 1:")));
}

TEST_F(LoadSettings, refuse_unencrypted_listeners_off_loopback) {
  const std::vector<std::string> open = {"listeners=PLAINTEXT://0.0.0.0:9092"};
  EXPECT_THAT(load_node_settings({std::nullopt, open}).errors, ElementsAre(HasSubstr("ottla.insecure.listeners=true")));
  EXPECT_THAT(load_node_settings({std::nullopt, {open[0], "ottla.insecure.listeners=true"}}).errors, ElementsAre());
}

}  // namespace
}  // namespace ottla
