// Tests the conventions about handles: NULL, destroyed handles and forks.
#include <gtest/gtest.h>

#include <atomic>
#include <thread>

#include "bindings-tests/c/client.h"
#include "bindings-tests/c/handles.h"
#include "bindings-tests/c/process.h"

namespace {

int32_t code_of(ottla_error* error) { return ottla_error_code(ErrorPtr(error).get()); }

TEST(CHandles, null_is_refused) {
  const char* text = nullptr;
  ottla_cluster* cluster = nullptr;
  EXPECT_EQ(code_of(ottla_cluster_open(nullptr, nullptr)), OTTLA_ERROR_INVALID_ARGUMENT);
  EXPECT_EQ(code_of(ottla_cluster_bootstrap_servers(nullptr, &text)), OTTLA_ERROR_INVALID_ARGUMENT);
  EXPECT_EQ(code_of(ottla_cluster_data_directory(nullptr, &text)), OTTLA_ERROR_INVALID_ARGUMENT);
  EXPECT_EQ(code_of(ottla_cluster_schema_registry_url(nullptr, &text)), OTTLA_ERROR_INVALID_ARGUMENT);
  EXPECT_EQ(code_of(ottla_cluster_close(nullptr)), OTTLA_ERROR_INVALID_ARGUMENT);
  EXPECT_EQ(code_of(ottla_options_set(nullptr, "num.partitions", "1")), OTTLA_ERROR_INVALID_ARGUMENT);
  EXPECT_EQ(code_of(ottla_options_set_log(nullptr, nullptr, nullptr)), OTTLA_ERROR_INVALID_ARGUMENT);
  const OptionsPtr options(ottla_options_create());
  EXPECT_EQ(code_of(ottla_options_set_log_queue(options.get(), nullptr)), OTTLA_ERROR_INVALID_ARGUMENT);
  size_t count = 0;
  EXPECT_EQ(code_of(ottla_queue_dropped_count(nullptr, &count)), OTTLA_ERROR_INVALID_ARGUMENT);
  EXPECT_EQ(code_of(ottla_options_set(options.get(), nullptr, "1")), OTTLA_ERROR_INVALID_ARGUMENT);
  EXPECT_EQ(code_of(ottla_options_set(options.get(), "num.partitions", nullptr)), OTTLA_ERROR_INVALID_ARGUMENT);
  ASSERT_FALSE(ErrorPtr(ottla_cluster_open(options.get(), &cluster)));
  const ClusterPtr owned(cluster);
  EXPECT_EQ(code_of(ottla_cluster_bootstrap_servers(cluster, nullptr)), OTTLA_ERROR_INVALID_ARGUMENT);
  ottla_cluster_destroy(nullptr);
  ottla_options_destroy(nullptr);
}

TEST(CHandles, an_error_names_the_function) {
  const char* text = nullptr;
  const ErrorPtr error(ottla_cluster_bootstrap_servers(nullptr, &text));
  EXPECT_EQ(message_of(error), "ottla_cluster_bootstrap_servers: ottla_cluster is NULL");
}

// A destroyed handle is noticed as long as its memory was not reused, or by the sanitizer.
TEST(CHandlesDeathTest, a_destroyed_handle_ends_the_process) {
  alignas(16) static unsigned char junk[256] = {};
  auto* none = reinterpret_cast<ottla_cluster*>(junk);
  const char* text = nullptr;
  EXPECT_DEATH(ottla_error_destroy(ottla_cluster_bootstrap_servers(none, &text)),
               "ottla_cluster_bootstrap_servers: this ottla_cluster");
  EXPECT_DEATH(ottla_cluster_destroy(none),
               "ottla_cluster_destroy: this ottla_cluster was destroyed or is not a valid handle");
  EXPECT_DEATH(ottla_options_destroy(reinterpret_cast<ottla_options*>(junk)), "this ottla_options was destroyed");
}

// The threads of a cluster do not exist in a forked child, so waiting for them would never end.
TEST(CFork, calls_in_a_child_fail_at_once_and_do_no_harm) {
  const ScopedTmpdir temporary;
  auto [cluster, error] = open_cluster();
  const OptionsPtr options = options_of({});
  const std::string servers = servers_of(cluster);
  Child child([&, &cluster = cluster](const auto& report) {
    ::alarm(20);  // ends the child if a call hangs
    const char* text = nullptr;
    const ErrorPtr failure(ottla_cluster_bootstrap_servers(cluster.get(), &text));
    report(std::to_string(ottla_error_code(failure.get())));
    report(message_of(failure));
    ottla_cluster* opened = nullptr;
    report(std::to_string(code_of(ottla_cluster_data_directory(cluster.get(), &text))));
    report(std::to_string(code_of(ottla_options_set(options.get(), "num.partitions", "1"))));
    report(std::to_string(code_of(ottla_cluster_open(options.get(), &opened))));
    report(std::to_string(code_of(ottla_cluster_close(cluster.get()))));
    ottla_cluster_destroy(cluster.get());
    report("done");
  });
  const std::string refused = std::to_string(OTTLA_ERROR_INVALID_STATE);
  EXPECT_EQ(child.line(), refused);
  const std::string text = child.line();
  EXPECT_NE(text.find("belongs to process " + std::to_string(::getpid()) + ", and this process is a fork of it"),
            std::string::npos)
      << text;
  for (int call = 0; call < 4; ++call) EXPECT_EQ(child.line(), refused) << call;
  EXPECT_EQ(child.line(), "done");
  EXPECT_EQ(child.wait(), 0);
  EXPECT_TRUE(responds(servers)) << "the parent's keeps running";
  EXPECT_EQ(temporary.count(), 1U);
  EXPECT_FALSE(close_cluster(cluster));
  EXPECT_EQ(temporary.count(), 0U);
}

TEST(CFork, a_child_may_open_a_cluster_of_its_own) {
  if (!kThreadsAfterFork) GTEST_SKIP() << "this machine cannot start threads in a fork under the thread sanitizer";
  const ScopedTmpdir temporary;
  auto [cluster, error] = open_cluster();
  Child child([&](const auto& report) {
    ::alarm(20);
    const Opened own = open_cluster();
    report(!own.error && responds(servers_of(own.cluster)) ? "responds" : "no: " + message_of(own.error));
  });
  EXPECT_EQ(child.line(), "responds");
  EXPECT_EQ(child.wait(), 0);
  EXPECT_TRUE(responds(servers_of(cluster)));
  EXPECT_EQ(temporary.count(), 1U);
}

// Forks while other threads are in the middle of opening clusters.
TEST(CFork, a_child_forked_during_an_open_may_open_one_too) {
  if (!kThreadsAfterFork) GTEST_SKIP() << "this machine cannot start threads in a fork under the thread sanitizer";
#if OTTLA_SANITIZED
  GTEST_SKIP() << "this machine cannot allocate in a fork under the address sanitizer while others did";
#endif
  const ScopedTmpdir temporary;
  std::atomic<bool> done = false;
  std::thread opens([&] {
    while (!done) EXPECT_FALSE(open_cluster().error);
  });
  for (int i = 0; i < 20; ++i) {
    Child child([](const auto& report) {
      ::alarm(20);
      const Opened own = open_cluster();
      report(!own.error && responds(servers_of(own.cluster)) ? "responds" : "no: " + message_of(own.error));
    });
    EXPECT_EQ(child.line(), "responds");
    EXPECT_EQ(child.wait(), 0);
  }
  done = true;
  opens.join();
}

// A forked child that does nothing must not keep the parent from closing its cluster.
TEST(CFork, a_living_child_does_not_keep_a_closed_cluster_open) {
  const ScopedTmpdir temporary;
  auto [cluster, error] = open_cluster();
  const std::string servers = servers_of(cluster);
  Child child([](const auto& report) {
    report("here");
    ::pause();
  });
  EXPECT_EQ(child.line(), "here");
  EXPECT_FALSE(close_cluster(cluster));
  EXPECT_EQ(temporary.count(), 0U);
  EXPECT_FALSE(responds(servers));
  const std::string data = temporary.path() + "/kept";
  auto [kept, kept_error] = open_cluster({{"log.dirs", data}});
  Child second([](const auto& report) {
    report("here");
    ::pause();
  });
  EXPECT_EQ(second.line(), "here");
  EXPECT_FALSE(close_cluster(kept));
  const Opened again = open_cluster({{"log.dirs", data}});
  EXPECT_FALSE(again.error) << message_of(again.error);
}

}  // namespace
