// Tests of settings, by Kafka's names, and of the log.
#include <gtest/gtest.h>
#include <poll.h>
#include <ottla/ottla.hpp>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <mutex>
#include <thread>

#include "bindings-tests/c/client.h"
#include "bindings-tests/c/handles.h"
#include "bindings-tests/c/process.h"

namespace {

// The error of an open with one setting. A failed open must return no cluster.
struct OpenError {
  int32_t code;
  std::string text;
};
OpenError open_error(const Settings& settings) {
  const ScopedTmpdir temporary;
  const Opened opened = open_cluster(settings);
  EXPECT_EQ(opened.cluster, nullptr);
  EXPECT_EQ(temporary.count(), 0U);
  return {ottla_error_code(opened.error.get()), message_of(opened.error)};
}

bool has(const std::string& text, const std::string& part) { return text.find(part) != std::string::npos; }

TEST(CSettings, an_unknown_one_gives_the_nearest_name) {
  const auto [code, text] = open_error({{"num.partition", "3"}});
  EXPECT_EQ(code, OTTLA_ERROR_UNKNOWN_SETTING);
  EXPECT_TRUE(has(text, "num.partition") && has(text, "num.partitions")) << text;
}

TEST(CSettings, a_bad_value_gives_name_value_and_what_would_be_right) {
  const auto [code, text] = open_error({{"num.partitions", "many"}});
  EXPECT_EQ(code, OTTLA_ERROR_BAD_SETTING);
  EXPECT_TRUE(has(text, "num.partitions") && has(text, "many") && has(text, "whole number")) << text;
}

TEST(CSettings, an_unsupported_one_is_rejected) {
  const auto [code, text] = open_error({{"delegation.token.secret.key", "secret"}});
  EXPECT_EQ(code, OTTLA_ERROR_UNSUPPORTED_SETTING);
  EXPECT_TRUE(has(text, "delegation.token.secret.key")) << text;
}

TEST(CSettings, all_wrong_ones_are_reported_at_once) {
  const auto [code, text] = open_error({{"num.partitions", "0"}, {"no.such.thing", "1"}});
  EXPECT_EQ(code, OTTLA_ERROR_BAD_SETTING) << "the first one's";
  EXPECT_TRUE(has(text, "num.partitions") && has(text, "no.such.thing")) << text;
}

TEST(CSettings, a_later_value_replaces_an_earlier_one) {
  const auto [cluster, error] = open_cluster({{"num.partitions", "0x"}, {"num.partitions", "2"}});
  EXPECT_EQ(ottla_error_code(error.get()), OTTLA_ERROR_BAD_SETTING) << "each is looked at";
  const Opened later =
      open_cluster({{"listeners", "PLAINTEXT://127.0.0.1:1"}, {"listeners", "PLAINTEXT://127.0.0.1:0"}});
  ASSERT_FALSE(later.error) << message_of(later.error);
  EXPECT_NE(port_of(servers_of(later.cluster)), 1);
}

TEST(CSettings, an_address_in_use_is_named) {
  const auto [cluster, error] = open_cluster();
  const auto [code, text] = open_error({{"listeners", "PLAINTEXT://" + servers_of(cluster)}});
  EXPECT_EQ(code, OTTLA_ERROR_ADDRESS_IN_USE);
  EXPECT_TRUE(has(text, servers_of(cluster))) << text;
}

TEST(CSettings, an_impossible_directory_is_named) {
  const auto [code, text] = open_error({{"log.dirs", "/nowhere/at/all"}});
  EXPECT_EQ(code, OTTLA_ERROR_NO_SUCH_FILE);
  EXPECT_TRUE(has(text, "/nowhere/at/all")) << text;
}

TEST(CSettings, a_file_is_not_accepted_as_a_directory) {
  const ScopedTmpdir temporary;
  const std::string file = temporary.path() + "/file";
  std::fclose(std::fopen(file.c_str(), "w"));
  const Opened opened = open_cluster({{"log.dirs", file}});
  EXPECT_EQ(ottla_error_code(opened.error.get()), OTTLA_ERROR_BAD_SETTING);
  EXPECT_EQ(message_of(opened.error), "log.dirs: " + file + ": there is a file where a directory is expected");
}

// The address has brackets, as clients expect.
TEST(CSettings, an_address_may_be_ipv6) {
  const Opened opened = open_cluster({{"listeners", "PLAINTEXT://[::1]:0"}});
  if (has(message_of(opened.error), "Cannot assign requested address") ||
      has(message_of(opened.error), "not supported")) {
    GTEST_SKIP() << "this machine cannot speak IPv6";
  }
  ASSERT_FALSE(opened.error) << message_of(opened.error);
  EXPECT_EQ(servers_of(opened.cluster), "[::1]:" + std::to_string(port_of(servers_of(opened.cluster))));
}

TEST(CSettings, a_missing_temporary_directory_is_an_error) {
  const ScopedTmpdir temporary;
  const std::string nowhere = temporary.path() + "/nowhere";
  ::setenv("TMPDIR", nowhere.c_str(), 1);
  const auto [cluster, error] = open_cluster();
  EXPECT_EQ(ottla_error_code(error.get()), OTTLA_ERROR_NO_SUCH_FILE);
  EXPECT_TRUE(has(message_of(error), nowhere)) << message_of(error);
}

struct LogLines {
  std::mutex mutex;
  std::vector<std::pair<int32_t, std::string>> lines;

  static void on_line(void* context, int32_t level, const char* line) {
    auto* self = static_cast<LogLines*>(context);
    const std::lock_guard lock(self->mutex);
    self->lines.emplace_back(level, line);
  }
};

TEST(CLog, is_called_until_the_close) {
  LogLines logged;
  const OptionsPtr options = options_of({{"ottla.log.level", "warn"}, {"background.threads", "3"}});
  ASSERT_FALSE(ErrorPtr(ottla_options_set_log(options.get(), LogLines::on_line, &logged)));
  ottla_cluster* opened = nullptr;
  ASSERT_FALSE(ErrorPtr(ottla_cluster_open(options.get(), &opened)));
  const ClusterPtr cluster(opened);
  EXPECT_FALSE(close_cluster(cluster));
  ASSERT_EQ(logged.lines.size(), 1U);
  EXPECT_EQ(logged.lines[0].first, OTTLA_LOG_WARN);
  EXPECT_TRUE(has(logged.lines[0].second, "msg=\"a setting has no effect\"")) << logged.lines[0].second;
  EXPECT_TRUE(has(logged.lines[0].second, "background.threads")) << logged.lines[0].second;
}

// A log callback that calls its own cluster, and remembers the result.
struct ReentrantLog {
  std::atomic<ottla_cluster*> cluster = nullptr;  // null: it only listens
  void (*destroy)(ottla_cluster*) = nullptr;
  std::atomic<int32_t> code = 0;

  static void on_line(void* context, int32_t, const char*) {
    auto* self = static_cast<ReentrantLog*>(context);
    if (self->cluster == nullptr) return;
    if (self->destroy != nullptr) self->destroy(self->cluster);
    self->code = ottla_error_code(ErrorPtr(ottla_cluster_close(self->cluster)).get());
  }
  // Opens the cluster, stores it here, and then makes it log a line.
  ClusterPtr open() {
    const OptionsPtr options = options_of({{"ottla.log.level", "debug"}});
    if (ErrorPtr(ottla_options_set_log(options.get(), on_line, this))) std::abort();
    ottla_cluster* opened = nullptr;
    if (ErrorPtr(ottla_cluster_open(options.get(), &opened))) std::abort();
    ClusterPtr owned(opened);
    cluster = opened;
    const int client = connect_to(servers_of(owned));
    (void)::send(client, "GET / HTTP/1.1\r\n\r\n", 18, MSG_NOSIGNAL);
    char end = 0;
    (void)::recv(client, &end, 1, 0);  // returns when the cluster hangs up
    ::close(client);
    return owned;
  }
};

TEST(CLog, cannot_close_its_own_cluster) {
  ReentrantLog log;
  const ClusterPtr cluster = log.open();
  for (int i = 0; i < 1000 && log.code == 0; ++i) std::this_thread::sleep_for(std::chrono::milliseconds(10));
  EXPECT_EQ(log.code, OTTLA_ERROR_INVALID_STATE);
  EXPECT_TRUE(responds(servers_of(cluster))) << "it was refused, and nothing else";
  EXPECT_FALSE(close_cluster(cluster)) << "somebody else can";
}

TEST(CLogDeathTest, destroying_its_own_cluster_ends_the_process) {
  EXPECT_DEATH(
      {
        ReentrantLog log;
        log.destroy = ottla_cluster_destroy;
        const ClusterPtr cluster = log.open();
        ::pause();
      },
      "ottla_cluster_destroy: the cluster's log callback cannot destroy it");
}

TEST(CLog, gets_more_lines_at_lower_levels) {
  LogLines logged;
  const OptionsPtr options = options_of({{"ottla.log.level", "debug"}});
  ASSERT_FALSE(ErrorPtr(ottla_options_set_log(options.get(), LogLines::on_line, &logged)));
  ottla_cluster* opened = nullptr;
  ASSERT_FALSE(ErrorPtr(ottla_cluster_open(options.get(), &opened)));
  ClusterPtr(opened).reset();
  EXPECT_FALSE(logged.lines.empty());
  for (const auto& [level, line] : logged.lines)
    EXPECT_TRUE(level >= OTTLA_LOG_DEBUG && level <= OTTLA_LOG_ERROR) << line;
}

// A cluster with these options logs three warnings, and nothing else.
ottla::Options options_with_three_warnings() {
  ottla::Options options({{"ottla.log.level", "warn"}});
  for (const char* name : {"background.threads", "num.io.threads", "num.replica.fetchers"}) options.set(name, "3");
  return options;
}

void log_three_warnings(const ottla::Options& options) { const ottla::Cluster cluster(options); }

TEST(CLogQueue, has_the_lines_that_a_callback_would_get) {
  std::vector<std::pair<uint64_t, std::string>> called;
  ottla::Options options = options_with_three_warnings();
  options.set_log(
      [&](ottla::LogLevel level, std::string_view line) { called.emplace_back(static_cast<uint64_t>(level), line); });
  log_three_warnings(options);
  ASSERT_EQ(called.size(), 3U);

  const ottla::Queue queue(3);
  pollfd readable{.fd = queue.fd(), .events = POLLIN, .revents = 0};
  EXPECT_EQ(::poll(&readable, 1, 0), 0);
  log_three_warnings(options.set_log_queue(queue));
  EXPECT_EQ(::poll(&readable, 1, 0), 1);
  const ottla::Events lines = queue.poll(0);
  std::vector<std::pair<uint64_t, std::string>> queued;
  for (size_t i = 0; i < lines.size(); ++i) {
    EXPECT_EQ(lines.code(i), OTTLA_ERROR_NONE);
    queued.emplace_back(lines.tag(i), lines.text(i));
  }
  EXPECT_EQ(queued, called) << "the queue has replaced the callback";
  EXPECT_EQ(queue.dropped_count(), 0U);

  log_three_warnings(options.set_log(nullptr));
  EXPECT_EQ(queue.poll(0).size(), 0U);
}

TEST(CLogQueue, counts_the_lines_that_do_not_fit_and_has_room_again_after_a_poll) {
  const ottla::Queue queue(2);
  ottla::Options options = options_with_three_warnings();
  log_three_warnings(options.set_log_queue(queue));
  EXPECT_EQ(queue.dropped_count(), 1U);
  log_three_warnings(options);
  EXPECT_EQ(queue.dropped_count(), 4U);
  EXPECT_EQ(queue.poll(0).size(), 2U);
  log_three_warnings(options);
  EXPECT_EQ(queue.poll(0).size(), 2U);
  EXPECT_EQ(queue.dropped_count(), 5U);
}

TEST(CLogQueue, may_be_destroyed_before_its_cluster) {
  ottla::Options options({{"ottla.log.level", "debug"}});
  options.set_log_queue(ottla::Queue(1));
  const ottla::Cluster cluster(options);
  EXPECT_TRUE(responds(cluster.bootstrap_servers()));
}

}  // namespace
