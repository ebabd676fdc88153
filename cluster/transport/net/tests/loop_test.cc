#include "cluster/transport/net/loop.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <kj/exception.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <string>
#include <thread>
#include <vector>

#include "core/foundation/os/file_descriptor.h"

namespace ottla {
namespace {

bool blocked_here(int number) {
  sigset_t mask;
  ::pthread_sigmask(SIG_SETMASK, nullptr, &mask);
  return ::sigismember(&mask, number) == 1;
}

void (*action_of(int number))(int) {
  struct sigaction action{};
  ::sigaction(number, nullptr, &action);
  return action.sa_handler;
}

// A program may rely on SIGPIPE to end it, as in `program | head`.
TEST(Loop, leaves_the_process_its_signals) {
  ASSERT_EQ(action_of(SIGPIPE), SIG_DFL);
  {
    Loop loop;
    EXPECT_EQ(action_of(SIGPIPE), SIG_DFL);
    EXPECT_EQ(action_of(SIGUSR1), SIG_DFL);
    EXPECT_TRUE(blocked_here(SIGPIPE));
    EXPECT_FALSE(blocked_here(SIGTERM));
  }
  EXPECT_FALSE(blocked_here(SIGPIPE));
}

TEST(Loop, leaves_the_process_its_signals_when_many_begin_at_once) {
  std::vector<std::thread> threads;
  for (int i = 0; i < 16; ++i) threads.emplace_back([] { const Loop loop; });
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(action_of(SIGPIPE), SIG_DFL);
}

// A forked child inherits locked mutexes, but not the threads that would unlock them.
TEST(Loop, leaves_a_fork_its_signals_and_loops_of_its_own) {
  std::atomic<bool> done = false;
  std::thread begins([&] {
    while (!done) const Loop loop;
  });
  for (int i = 0; i < 200; ++i) {
    const pid_t child = ::fork();
    if (child == 0) {
      ::alarm(20);
      const bool same = action_of(SIGPIPE) == SIG_DFL;
      {
        const Loop loop;
      }
      ::_exit(same ? 0 : 1);
    }
    int status = -1;
    ASSERT_EQ(::waitpid(child, &status, 0), child);
    ASSERT_EQ(status, 0) << "after " << i;
  }
  done = true;
  begins.join();
}

TEST(Loop, lets_one_handler_do_handshakes_between_two_polls_and_each_in_turn) {
  struct Port final : EventHandler {
    Port(Loop& its_loop, char its_name, std::string& its_log) : loop(its_loop), name(its_name), log(its_log) {
      loop.add_handler(*this);
    }
    void turn(Instant) override {
      if (has_handshakes() && loop.may_handshake(*this)) log += name;
    }
    [[nodiscard]] bool wants_turn() const override { return true; }
    [[nodiscard]] Instant next_deadline() const override { return Instant::never(); }
    [[nodiscard]] bool has_handshakes() const override { return name != 'b'; }

    Loop& loop;
    char name;
    std::string& log;
  };
  Loop loop;
  std::string log;
  Port ports[] = {{loop, 'a', log}, {loop, 'b', log}, {loop, 'c', log}, {loop, 'd', log}};
  loop.run_until([&] { return (log += '|').size() >= 8; });
  EXPECT_EQ(log, "a|c|d|a|");
}

// The signal would end the test's process.
TEST(Loop, survives_sending_a_file_to_a_closed_connection) {
  {
    Loop loop;
    int ends[2];
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    const FileDescriptor ours(ends[0]);
    FileDescriptor theirs(ends[1]);
    theirs = FileDescriptor();
    const FileDescriptor file(::open("/proc/self/exe", O_RDONLY | O_CLOEXEC));
    ASSERT_TRUE(file.is_open());
    off_t position = 0;
    EXPECT_EQ(::sendfile(ours.number(), file.number(), &position, 100), -1);
    EXPECT_EQ(errno, EPIPE);
  }
  EXPECT_EQ(action_of(SIGPIPE), SIG_DFL);
}

TEST(Loop, leaves_the_process_its_signals_when_it_cannot_begin) {
  const auto before = action_of(SIGPIPE);
  const bool was_blocked = blocked_here(SIGPIPE);
  rlimit was{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &was), 0);
  const rlimit none{.rlim_cur = 0, .rlim_max = was.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
  EXPECT_THROW(Loop(), kj::Exception);
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &was), 0);
  EXPECT_EQ(action_of(SIGPIPE), before);
  EXPECT_EQ(blocked_here(SIGPIPE), was_blocked);
}

}  // namespace
}  // namespace ottla
