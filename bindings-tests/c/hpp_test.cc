// Tests ottla.hpp: owning classes and exceptions.
#include <gtest/gtest.h>
#include <ottla/ottla.hpp>

#include <atomic>
#include <memory>
#include <stdexcept>
#include <type_traits>
#include <vector>

#include "bindings-tests/c/client.h"
#include "bindings-tests/c/process.h"

namespace {

static_assert(std::is_nothrow_move_constructible_v<ottla::Cluster> && !std::is_copy_constructible_v<ottla::Cluster>);

TEST(Hpp, a_cluster_is_open_as_long_as_its_scope) {
  const ScopedTmpdir temporary;
  std::string servers;
  {
    const ottla::Cluster cluster;
    servers = cluster.bootstrap_servers();
    EXPECT_TRUE(responds(servers));
    EXPECT_TRUE(std::filesystem::exists(cluster.data_directory()));
  }
  EXPECT_FALSE(responds(servers));
  EXPECT_EQ(temporary.count(), 0U);
}

TEST(Hpp, a_cluster_has_one_url_for_its_schema_registry_until_it_closes) {
  ottla::Cluster cluster;
  const std::string url = cluster.schema_registry_url();
  EXPECT_TRUE(url.starts_with("http://127.0.0.1:")) << url;
  cluster.kill_node(1);
  EXPECT_EQ(cluster.schema_registry_url(), url);
  cluster.close();
  EXPECT_THROW((void)cluster.schema_registry_url(), ottla::Error);
}

TEST(Hpp, leaves_nothing_behind_when_its_scope_throws) {
  const ScopedTmpdir temporary;
  EXPECT_THROW(
      {
        const ottla::Cluster cluster;
        throw std::runtime_error("in the middle");
      },
      std::runtime_error);
  EXPECT_EQ(temporary.count(), 0U);
}

TEST(Hpp, accepts_settings_in_a_list) {
  const ottla::Cluster cluster({{"num.partitions", "3"}});
  const ottla::Cluster two({{"num.partitions", "3"}, {"auto.create.topics.enable", "false"}});
  EXPECT_TRUE(responds(two.bootstrap_servers()));
}

TEST(Hpp, an_exception_has_all_parts_of_the_error) {
  try {
    const ottla::Cluster cluster({{"num.partitions", "many"}});
    FAIL() << "it opened";
  } catch (const ottla::Error& error) {
    const ottla::Error copy = error;
    EXPECT_EQ(copy.code(), OTTLA_ERROR_BAD_SETTING);
    EXPECT_EQ(copy.name(), "BAD_SETTING");
    EXPECT_NE(copy.message().find("many"), std::string_view::npos);
    EXPECT_STREQ(copy.what(), std::string(copy.message()).c_str());
    EXPECT_FALSE(copy.is_retriable() || copy.is_fatal() || copy.is_abortable());
  }
}

TEST(Hpp, calls_on_a_closed_cluster_throw) {
  ottla::Cluster cluster;
  cluster.close();
  cluster.close();
  EXPECT_THROW((void)cluster.bootstrap_servers(), ottla::Error);
}

TEST(Hpp, a_cluster_can_be_moved) {
  std::vector<ottla::Cluster> clusters;
  clusters.emplace_back();
  clusters.emplace_back();
  for (const ottla::Cluster& cluster : clusters) EXPECT_TRUE(responds(cluster.bootstrap_servers()));
}

// Part of a log callback. When it is destroyed, it checks whether its cluster still responds; the cluster must be
// closed by then.
struct ProbeOnDestroy {
  explicit ProbeOnDestroy(bool* response) : responded(response) {}
  ~ProbeOnDestroy() { *responded = responds(servers); }
  std::string servers;
  bool* responded;
};

TEST(Hpp, an_assignment_closes_the_old_cluster_before_its_log_is_destroyed) {
  bool responded = true;
  auto back = std::make_shared<ProbeOnDestroy>(&responded);
  ottla::Options options;
  options.set_log([back](ottla::LogLevel, std::string_view) {});
  ottla::Cluster cluster(options);
  back->servers = cluster.bootstrap_servers();
  options.set_log(nullptr);
  back.reset();
  cluster = ottla::Cluster();
  EXPECT_FALSE(responded);
  EXPECT_TRUE(responds(cluster.bootstrap_servers()));
}

TEST(Hpp, copies_of_options_share_their_log) {
  auto lines = std::make_shared<std::atomic<int>>(0);
  ottla::Options options({{"ottla.log.level", "debug"}});
  {
    ottla::Options copy = options;
    copy.set_log([lines](ottla::LogLevel, std::string_view) { ++*lines; });
  }
  {
    const ottla::Cluster cluster(options);
  }
  EXPECT_GT(*lines, 0);
}

TEST(Hpp, refuses_null_bytes_in_settings) {
  ottla::Options options;
  EXPECT_THROW(options.set("log.dirs", std::string_view("keep\0more", 9)), std::invalid_argument);
  EXPECT_THROW(options.set(std::string_view("log.dirs\0", 9), "keep"), std::invalid_argument);
}

TEST(Hpp, calls_the_log_and_ignores_its_exceptions) {
  std::vector<std::string> logged;
  ottla::Options options{{"background.threads", "3"}};
  options.set_log([&](ottla::LogLevel level, std::string_view line) {
    if (level == ottla::LogLevel::warn) logged.emplace_back(line);
    throw std::runtime_error("the callback fails");
  });
  {
    const ottla::Cluster cluster(options);
  }
  ASSERT_EQ(logged.size(), 1U);
  EXPECT_NE(logged[0].find("background.threads"), std::string::npos) << logged[0];
}

}  // namespace
