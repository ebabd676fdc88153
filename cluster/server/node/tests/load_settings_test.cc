#include "cluster/server/node/config/load_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>

#include "cluster/server/node/security/security_setup.h"
#include "core/foundation/model/settings_handles.h"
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

TEST_F(LoadSettings, a_secure_node_advertises_its_name_at_another_port_too) {
  const TemporaryDirectory data;
  SettingsSource source{std::nullopt, {"ottla.secure=true", "log.dirs=" + data / "data"}};
  source.port = 9392;
  LoadedSettings loaded = load_node_settings(source);
  ASSERT_TRUE(SecuritySetup::configure(loaded.values, {"kafka.example"}).ok());
  EXPECT_EQ(loaded.values.get(settings::kAdvertisedListeners).next(), "SASL_SSL://kafka.example:9392");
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
