// Tests that a cluster changes nothing in its process, and what is left of it when the process is killed.
#include <gtest/gtest.h>
#include <malloc.h>
#include <sys/resource.h>

#include <cstdio>
#include <filesystem>

#include "bindings-tests/c/client.h"
#include "bindings-tests/c/handles.h"
#include "bindings-tests/c/process.h"

namespace {

namespace fs = std::filesystem;

// The disposition of each signal and the blocked signals, as text to compare.
std::string signals() {
  std::string text;
  sigset_t blocked;
  ::pthread_sigmask(SIG_SETMASK, nullptr, &blocked);
  for (int number = 1; number < NSIG; ++number) {
    struct sigaction action{};
    if (::sigaction(number, nullptr, &action) != 0) continue;
    text += std::to_string(number) + (action.sa_handler == SIG_DFL   ? " default"
                                      : action.sa_handler == SIG_IGN ? " ignored"
                                                                     : " handled");
    text += ::sigismember(&blocked, number) == 1 ? " blocked\n" : "\n";
  }
  return text;
}

// Some things happen only when a process opens its first cluster. So the test runs this program again, as a new
// process.
TEST(CProcess, a_cluster_does_not_change_signals) {
  constexpr const char* kIsChild = "OTTLA_TEST_IS_CHILD";
  if (std::getenv(kIsChild) == nullptr) {
    Child child([](const auto& report) {
      ::setenv(kIsChild, "yes", 1);
      const std::string name = testing::UnitTest::GetInstance()->current_test_info()->name();
      ::execl("/proc/self/exe", name.c_str(), ("--gtest_filter=CProcess." + name).c_str(), nullptr);
      report("cannot be executed");
    });
    EXPECT_EQ(child.wait(), 0);
    return;
  }
  const std::string before = signals();
  auto [cluster, error] = open_cluster();
  ASSERT_TRUE(responds(servers_of(cluster)));
  EXPECT_EQ(signals(), before);
  cluster.reset();
  EXPECT_EQ(signals(), before);
}

// Standard output and standard error go to a file meanwhile.
TEST(CProcess, a_cluster_writes_nothing_to_standard_output_or_error) {
  const ScopedTmpdir temporary;
  const std::string path = temporary.path() + "/output";
  std::FILE* file = std::fopen(path.c_str(), "w");
  ASSERT_NE(file, nullptr);
  std::fflush(nullptr);
  const int out = ::dup(1);
  const int err = ::dup(2);
  ::dup2(::fileno(file), 1);
  ::dup2(::fileno(file), 2);
  {
    auto [cluster, error] = open_cluster();
    (void)responds(servers_of(cluster));
    (void)open_cluster({{"num.partitions", "many"}});
  }
  std::fflush(nullptr);
  ::dup2(out, 1);
  ::dup2(err, 2);
  ::close(out);
  ::close(err);
  std::fclose(file);
  EXPECT_EQ(fs::file_size(path), 0U);
}

// The bytes of the heap that are in use. glibc counts the freed blocks in this thread's cache, too: up to seven of each
// small size. So the cache is filled first, and always counts the same.
size_t heap_in_use() {
  for (size_t size = 8; size <= 1032; size += 16) {
    void* volatile blocks[8];
    for (auto& block : blocks) block = std::malloc(size);
    for (auto& block : blocks) std::free(block);
  }
  return ::mallinfo2().uordblks;
}

TEST(CProcess, many_clusters_leave_the_process_as_it_was) {
  (void)::mallopt(M_ARENA_MAX, 1);  // each new arena would count, and their number depends on the timing of threads
  const ScopedTmpdir temporary;
  const auto cycle = [] {
    auto [cluster, error] = open_cluster();
    ASSERT_FALSE(error) << message_of(error);
    ASSERT_TRUE(responds(servers_of(cluster)));
    // This call fails late, when it already has a directory and a thread.
    const Opened refused = open_cluster({{"listeners", "PLAINTEXT://" + servers_of(cluster)}});
    ASSERT_EQ(ottla_error_code(refused.error.get()), OTTLA_ERROR_ADDRESS_IN_USE);
    ASSERT_FALSE(close_cluster(cluster));
  };
  for (int warm = 0; warm < 5; ++warm) cycle();
  const size_t count = 200;
  const size_t threads = count_threads();
  const size_t descriptors = count_descriptors();
  [[maybe_unused]] const size_t heap = heap_in_use();
  for (size_t i = 0; i < count; ++i) cycle();
  EXPECT_EQ(count_threads(), threads);
  EXPECT_EQ(count_descriptors(), descriptors);
  EXPECT_EQ(temporary.count(), 0U);
#if !OTTLA_SANITIZED
  // A leak in every cycle would be a block, which takes more than these few bytes.
  EXPECT_LT(heap_in_use(), heap + 16 * count + 4096);
#endif
}

// The limit of threads counts for a user, and root has none. So a child opens the cluster as another user, who has no
// other process.
TEST(CProcess, an_open_without_a_thread_fails_with_an_error) {
  if (!kThreadsAfterFork) GTEST_SKIP() << "this machine cannot start threads in a fork under the thread sanitizer";
  constexpr uid_t kNobodyElse = 54'321;
  constexpr rlim_t kThreads = 3;  // the threads of one cluster
  const ScopedTmpdir temporary;
  fs::permissions(temporary.path(), fs::perms::all);
  Child child([](const auto& report) {
    ::alarm(20);
    const bool alone = ::setuid(kNobodyElse) == 0;
    rlimit limit{};
    ::getrlimit(RLIMIT_NPROC, &limit);
    for (rlim_t threads = 0; threads < (alone ? kThreads : 1); ++threads) {
      limit.rlim_cur = alone ? 1 + threads : 0;
      ::setrlimit(RLIMIT_NPROC, &limit);
      const Opened opened = open_cluster();
      report(std::string(ottla_error_name(opened.error.get())) + " " + message_of(opened.error));
    }
    limit.rlim_cur = limit.rlim_max;
    ::setrlimit(RLIMIT_NPROC, &limit);
    report(open_cluster().error ? "not even then" : "opened");
  });
  std::string line = child.line();
  do {
    EXPECT_TRUE(line.starts_with("OUT_OF_RESOURCES cannot start a thread: ")) << line;
    line = child.line();
  } while (line.starts_with("OUT_OF_RESOURCES"));
  EXPECT_EQ(line, "opened");
  EXPECT_EQ(child.wait(), 0);
  EXPECT_EQ(temporary.count(), 0U);
}

// A child opens a cluster, reports its address and directory, and is killed with it.
TEST(CProcess, a_killed_process_leaves_a_free_port_and_files_that_the_next_open_removes) {
  if (!kThreadsAfterFork) GTEST_SKIP() << "this machine cannot start threads in a fork under the thread sanitizer";
  const ScopedTmpdir temporary;
  Child child([](const auto& report) {
    const Opened opened = open_cluster();
    report(servers_of(opened.cluster));
    report(directory_of(opened.cluster));
    ::pause();
  });
  const std::string servers = child.line();
  const std::string directory = child.line();
  ASSERT_TRUE(responds(servers));
  {
    // As long as the child lives, nobody may touch its files.
    auto [cluster, error] = open_cluster();
    ASSERT_FALSE(error) << message_of(error);
    EXPECT_EQ(temporary.count(), 2U);
  }
  EXPECT_TRUE(fs::exists(directory + "/meta.properties"));
  EXPECT_TRUE(responds(servers));

  child.kill();
  EXPECT_TRUE(is_free(port_of(servers)));
  EXPECT_TRUE(fs::exists(directory + "/meta.properties"));
  auto [cluster, error] = open_cluster();
  ASSERT_FALSE(error) << message_of(error);
  EXPECT_FALSE(fs::exists(directory));
  EXPECT_EQ(temporary.count(), 1U);
  EXPECT_TRUE(fs::exists(directory_of(cluster) + "/meta.properties"));
}

}  // namespace
