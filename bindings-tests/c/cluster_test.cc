// Tests the lifecycle of a cluster in this process, from open to close.
#include <gtest/gtest.h>

#include <chrono>
#include <cstring>
#include <filesystem>
#include <mutex>
#include <set>
#include <sstream>
#include <thread>

#include "bindings-tests/c/client.h"
#include "bindings-tests/c/handles.h"
#include "bindings-tests/c/process.h"

namespace {

namespace fs = std::filesystem;

TEST(CCluster, serves_once_it_is_open_and_leaves_nothing_behind) {
  const ScopedTmpdir temporary;
  auto [cluster, error] = open_cluster();
  ASSERT_FALSE(error) << message_of(error);
  const std::string servers = servers_of(cluster);
  EXPECT_TRUE(servers.starts_with("127.0.0.1:")) << servers;
  EXPECT_TRUE(responds(servers));
  EXPECT_TRUE(directory_of(cluster).starts_with(temporary.path() + "/ottla-cluster-")) << directory_of(cluster);
  EXPECT_TRUE(fs::exists(directory_of(cluster) + "/meta.properties"));
  EXPECT_EQ(temporary.count(), 1U);
  EXPECT_FALSE(close_cluster(cluster));
  EXPECT_EQ(temporary.count(), 0U);
  EXPECT_FALSE(responds(servers));
  EXPECT_TRUE(is_free(port_of(servers)));
}

TEST(CCluster, is_closed_when_it_is_destroyed) {
  const ScopedTmpdir temporary;
  auto [cluster, error] = open_cluster();
  const std::string servers = servers_of(cluster);
  ASSERT_TRUE(responds(servers));
  cluster.reset();
  EXPECT_TRUE(is_free(port_of(servers)));
  EXPECT_EQ(temporary.count(), 0U);
}

TEST(CCluster, opens_with_null_for_options) {
  ottla_cluster* cluster = nullptr;
  const ErrorPtr error(ottla_cluster_open(nullptr, &cluster));
  ASSERT_FALSE(error) << message_of(error);
  EXPECT_TRUE(responds(servers_of(ClusterPtr(cluster))));
}

TEST(CCluster, calls_on_a_closed_one_fail_with_closed) {
  auto [cluster, error] = open_cluster();
  EXPECT_FALSE(close_cluster(cluster));
  const char* text = "before";
  const ErrorPtr closed(ottla_cluster_bootstrap_servers(cluster.get(), &text));
  EXPECT_EQ(ottla_error_code(closed.get()), OTTLA_ERROR_CLOSED);
  EXPECT_STREQ(ottla_error_name(closed.get()), "CLOSED");
  EXPECT_TRUE(ottla_error_is_fatal(closed.get()));
  EXPECT_EQ(text, nullptr);
  EXPECT_FALSE(close_cluster(cluster)) << "closing twice is no error";
}

TEST(CCluster, closes_while_clients_are_connected) {
  auto [cluster, error] = open_cluster();
  std::vector<int> sockets;
  for (int i = 0; i < 20; ++i) sockets.push_back(connect_to(servers_of(cluster)));
  for (const int socket : sockets) ASSERT_TRUE(request_api_versions(socket));
  EXPECT_FALSE(close_cluster(cluster));
  for (const int socket : sockets) {
    EXPECT_FALSE(request_api_versions(socket));
    ::close(socket);
  }
}

TEST(CCluster, two_run_side_by_side) {
  const ScopedTmpdir temporary;
  auto [first, error] = open_cluster();
  auto [second, other_error] = open_cluster();
  const std::string first_servers = servers_of(first);
  EXPECT_NE(first_servers, servers_of(second));
  EXPECT_NE(directory_of(first), directory_of(second));
  EXPECT_EQ(temporary.count(), 2U);
  EXPECT_TRUE(responds(first_servers));
  EXPECT_TRUE(responds(servers_of(second)));
  EXPECT_FALSE(close_cluster(first));
  EXPECT_FALSE(responds(first_servers));
  EXPECT_TRUE(responds(servers_of(second)));
  EXPECT_EQ(temporary.count(), 1U);
}

TEST(CCluster, several_threads_may_open_and_close_clusters_at_once) {
  const ScopedTmpdir temporary;
  std::vector<std::thread> threads;
  std::array<bool, 6> fine{};
  for (bool& is_fine : fine) {
    threads.emplace_back([&is_fine] {
      auto [cluster, error] = open_cluster();
      is_fine = !error && responds(servers_of(cluster));
      std::thread closer([&is_fine, &cluster = cluster] { is_fine = is_fine && !close_cluster(cluster); });
      closer.join();
    });
  }
  for (std::thread& thread : threads) thread.join();
  for (const bool is_fine : fine) EXPECT_TRUE(is_fine);
  EXPECT_EQ(temporary.count(), 0U);
}

TEST(CCluster, is_closed_once_even_by_many_threads) {
  auto [cluster, error] = open_cluster();
  const std::string servers = servers_of(cluster);
  std::vector<std::thread> threads;
  std::mutex one_probe;  // two probes at once would find each other's socket on the port
  for (int i = 0; i < 8; ++i) {
    threads.emplace_back([&cluster = cluster, &servers, &one_probe] {
      EXPECT_FALSE(close_cluster(cluster));
      const std::lock_guard alone(one_probe);
      EXPECT_TRUE(is_free(port_of(servers))) << "every close waits until the port is free";
    });
    threads.emplace_back([&cluster = cluster] { (void)servers_of(cluster); });
  }
  for (std::thread& thread : threads) thread.join();
}

TEST(CCluster, keeps_its_data_in_the_named_directory) {
  const ScopedTmpdir temporary;
  const std::string data = temporary.path() + "/kept";
  {
    auto [cluster, error] = open_cluster({{"log.dirs", data}});
    ASSERT_FALSE(error) << message_of(error);
    EXPECT_EQ(directory_of(cluster), data);
    EXPECT_TRUE(responds(servers_of(cluster)));
    const Opened second = open_cluster({{"log.dirs", data}});
    EXPECT_EQ(ottla_error_code(second.error.get()), OTTLA_ERROR_DIRECTORY_IN_USE) << message_of(second.error);
    EXPECT_NE(message_of(second.error).find(data), std::string::npos) << message_of(second.error);
    EXPECT_TRUE(responds(servers_of(cluster))) << "the first is as it was";
  }
  EXPECT_TRUE(fs::exists(data + "/meta.properties"));
  const Opened again = open_cluster({{"log.dir", data}});
  ASSERT_FALSE(again.error) << message_of(again.error);
  EXPECT_EQ(directory_of(again.cluster), data);
  EXPECT_EQ(temporary.count(), 1U);
}

TEST(CCluster, may_have_several_nodes) {
  const ScopedTmpdir temporary;
  auto [cluster, error] = open_cluster({}, 3);
  ASSERT_FALSE(error) << message_of(error);
  std::set<uint16_t> ports;
  std::stringstream servers(servers_of(cluster));
  for (std::string server; std::getline(servers, server, ',');) {
    EXPECT_TRUE(responds(server)) << server;
    ports.insert(port_of(server));
  }
  EXPECT_EQ(ports.size(), 3U);
  EXPECT_EQ(temporary.count(), 1U);
  for (const char* const folder : {"/node-1", "/node-2", "/node-3"}) {
    EXPECT_TRUE(fs::exists(directory_of(cluster) + folder + "/meta.properties")) << folder;
  }
  EXPECT_FALSE(close_cluster(cluster));
  for (const uint16_t port : ports) EXPECT_TRUE(is_free(port));
  EXPECT_EQ(temporary.count(), 0U);
}

TEST(CCluster, has_a_sensible_number_of_nodes) {
  const ScopedTmpdir temporary;
  for (const int32_t count : {-1, 0, 101}) {
    const Opened opened = open_cluster({}, count);
    EXPECT_EQ(ottla_error_code(opened.error.get()), OTTLA_ERROR_BAD_SETTING);
    EXPECT_NE(message_of(opened.error).find("expects 1 to 100"), std::string::npos) << message_of(opened.error);
  }
  EXPECT_EQ(temporary.count(), 0U);
}

#if !OTTLA_SANITIZED
// Takes the shortest of several runs, because the machine may be busy.
TEST(CCluster, opens_and_closes_in_milliseconds) {
  using Clock = std::chrono::steady_clock;
  auto open_best = Clock::duration::max();
  auto close_best = Clock::duration::max();
  for (int i = 0; i < 10; ++i) {
    const auto begun = Clock::now();
    auto [cluster, error] = open_cluster();
    const auto opened = Clock::now();
    ASSERT_FALSE(error) << message_of(error);
    EXPECT_FALSE(close_cluster(cluster));
    open_best = std::min(open_best, opened - begun);
    close_best = std::min(close_best, Clock::now() - opened);
  }
  const auto ms = [](Clock::duration time) { return std::chrono::duration<double, std::milli>(time).count(); };
  std::printf("open %.2f ms, close %.2f ms\n", ms(open_best), ms(close_best));
  EXPECT_LE(ms(open_best), 50);
  EXPECT_LE(ms(close_best), 100);
}
#endif

}  // namespace
