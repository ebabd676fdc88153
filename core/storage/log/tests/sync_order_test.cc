// Checks the guarantee of `persisted` from outside the process. Every acknowledged append must be in a segment or in the
// journal, and a sync of that file must have begun after the write and returned before the acknowledgement. Killing the
// process would prove nothing, because the page cache survives it. strace sees the system calls themselves.
#include <fcntl.h>
#include <gtest/gtest-spi.h>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <regex>
#include <set>
#include <string>
#include <vector>

#include "core/foundation/os/file_descriptor.h"
#include "core/foundation/os/posix_disk.h"
#include "core/foundation/os/tests/temporary_directory_testing.h"
#include "core/storage/log/tests/log_testing.h"

namespace ottla::log_testing {
namespace {

constexpr const char* kTracedTest = "SyncOrder.acknowledges_what_was_synced";
constexpr int kAppends = 200;

// Appends to several partitions whose segments roll, sometimes while a sync round runs. It writes to /dev/null which of
// its appends are acknowledged; the first is number 0.
class TracedProducer {
 public:
  TracedProducer()
      : disk_(PosixDisk::open(directory_.path()).value()), null_(::open("/dev/null", O_WRONLY | O_CLOEXEC)) {
    LogSettings settings;
    settings.segment_size_max = 1000;
    settings.file_delete_delay = Duration();
    LogDirectoryOptions options;
    options.copy_size_max = 100;  // the journal copies one batch, and a log with more syncs its own files
    options.settings = std::make_shared<const LogSettings>(settings);
    logs_ = LogDirectory::start(*disk_, jobs_, lines_, marks_, entropy_, options, Instant()).value();
    for (int i = 0; i < 3; ++i) {
      created_.push_back(*logs_->create({"t", PartitionIndex(i)}, LogWorld::topic_id("t"), options.settings));
    }
  }
  ~TracedProducer() {
    jobs_.drop_all();
    logs_.reset();
  }

  void run() {
    Prng prng(1);
    while (appended_ < kAppends || !waiting_.empty()) {
      if (appended_ < kAppends && prng.chance(1, 2)) append(*created_[prng.below(created_.size())]);
      if (prng.chance(1, 4)) logs_->sync();
      if (jobs_.count() > 0) {
        if (auto done = jobs_.step(prng.below(jobs_.count()))) logs_->completed(done->first, std::move(done->second));
      }
      acknowledge();
    }
  }

 private:
  void append(Log& log) {
    BytesBuffer out;
    BatchBuilder builder;
    const std::string value = "value " + std::to_string(appended_) + ";";
    builder.start({}, out);
    builder.append({.timestamp = Timestamp::from_ms(1000), .value = BytesView::of(value)});
    builder.finish();
    const auto appended = log.appender.append_as_leader(
        {.batch = out.freeze(), .epoch = LeaderEpoch(0), .max_timestamp = Timestamp::from_ms(1000)});
    ASSERT_TRUE(appended.ok());
    waiting_[appended_++] = {&log, appended->last_offset + 1};
  }
  void acknowledge() {
    for (auto job = waiting_.begin(); job != waiting_.end();) {
      const auto& [log, end] = job->second;
      if (log->durable_end() < end) {
        ++job;
        continue;
      }
      const std::string line = "acknowledged " + std::to_string(job->first);
      ASSERT_EQ(::write(null_.number(), line.data(), line.size()), static_cast<ssize_t>(line.size()));
      job = waiting_.erase(job);
    }
  }

  TemporaryDirectory directory_;
  std::unique_ptr<PosixDisk> disk_;
  FileDescriptor null_;
  TestJobs jobs_;
  Marks marks_;
  sim::SimLog lines_;
  sim::SeededEntropy entropy_{1};
  std::unique_ptr<LogDirectory> logs_;
  std::vector<Log*> created_;
  std::map<int, std::pair<Log*, Offset>> waiting_;
  int appended_ = 0;
};

TEST(SyncOrder, acknowledges_what_was_synced) { TracedProducer().run(); }

// Runs that test under strace. Returns strace's message if that failed.
std::string trace_into(const std::string& path) {
  const std::string own = std::filesystem::read_symlink("/proc/self/exe").string();
  const std::string filter = std::string("--gtest_filter=") + kTracedTest;
  const std::string output = path + ".said";
  const pid_t child = ::fork();
  if (child == 0) {
    const int out = ::open(output.c_str(), O_WRONLY | O_CREAT | O_TRUNC, 0600);
    ::dup2(out, STDOUT_FILENO);
    ::dup2(out, STDERR_FILENO);
    ::setenv("ASAN_OPTIONS", "detect_leaks=0", 1);  // the leak sanitizer traces too, and only one may
    ::execlp("strace", "strace", "-y", "-s", "4096", "-o", path.c_str(), "-e",
             "trace=openat,pwrite64,pwritev,fsync,fdatasync,syncfs,write", own.c_str(), filter.c_str(), nullptr);
    ::_exit(127);
  }
  int status = 0;
  EXPECT_EQ(::waitpid(child, &status, 0), child);
  if (WIFEXITED(status) && WEXITSTATUS(status) == 0) return "";
  std::ifstream in(output);
  return "strace ended with " + std::to_string(WEXITSTATUS(status)) + ": " +
         std::string(std::istreambuf_iterator<char>(in), {});
}

// Reads the trace line by line, and notes every write and sync.
class Trace {
 public:
  void read(const std::string& line) {
    ++now_;
    static const std::regex opened(R"re(openat\(.*O_CREAT.*= \d+<(.*)>)re");
    static const std::regex written(R"re(^pwrite(?:v|64)\(\d+<(.*?)>)re");
    static const std::regex synced(R"re((?:fdatasync|fsync)\(\d+<(.*?)>\) += 0)re");
    static const std::regex acked(R"re(write\(\d+<.*>, "acknowledged (\d+)")re");
    std::smatch found;
    if (std::regex_search(line, found, written, std::regex_constants::match_continuous)) {
      if (line.find(") = -1") == std::string::npos) wrote(found[1], line);
    } else if (std::regex_search(line, found, opened)) {
      created_[found[1]] = now_;
    } else if (std::regex_search(line, found, synced)) {
      syncs_[found[1]] = now_;
    } else if (std::regex_search(line, found, acked)) {
      acknowledged(std::stoul(found[1]));
    }
  }
  [[nodiscard]] size_t acknowledged_count() const { return acknowledged_count_; }
  // Counts the appends that were durable only in the journal when they were acknowledged.
  [[nodiscard]] size_t copied_count() const { return copied_count_; }
  [[nodiscard]] size_t file_count() const {
    std::set<std::string> files;
    for (const auto& [append, write] : writes_) files.insert(write.path);
    return files.size();
  }

 private:
  struct Write {
    std::string path;
    size_t at = 0;
  };
  static std::string parent_of(const std::string& path) { return path.substr(0, path.rfind('/')); }

  void wrote(const std::string& path, const std::string& line) {
    constexpr std::string_view kValue = "value ";
    for (size_t at = line.find(kValue); at != std::string::npos; at = line.find(kValue, at + 1)) {
      const size_t append = std::stoul(line.substr(at + kValue.size(), 10));
      if (path.ends_with(".log")) writes_[append] = {path, now_};
      if (path.find("/ottla.journal.") != std::string::npos) copies_[append] = {path, now_};
    }
  }
  // Whether both the bytes and the name of their file are synced.
  bool is_synced(const Write& write) {
    return syncs_[write.path] > write.at && syncs_[parent_of(write.path)] > created_[write.path];
  }
  void acknowledged(size_t append) {
    ++acknowledged_count_;
    ASSERT_TRUE(writes_.contains(append)) << "append " << append << " is acknowledged before it was written";
    const Write& write = writes_[append];
    if (is_synced(write) && syncs_[parent_of(parent_of(write.path))] > 0) return;
    ++copied_count_;
    EXPECT_TRUE(copies_.contains(append) && is_synced(copies_[append]))
        << "append " << append << " to " << write.path << " is acknowledged, but not durable";
  }

  size_t now_ = 0;  // counts system calls; there is one thread, so each returns before the next begins
  std::map<std::string, size_t> created_;
  std::map<size_t, Write> writes_;       // to segments, by append
  std::map<size_t, Write> copies_;       // to the journal, by append
  std::map<std::string, size_t> syncs_;  // when each file or directory was last synced
  size_t acknowledged_count_ = 0;
  size_t copied_count_ = 0;
};

TEST(SyncOrder, strace_shows_a_sync_between_every_write_and_its_acknowledgement) {
  if (std::system("strace -V > /dev/null 2>&1") != 0) GTEST_SKIP() << "strace is not installed";
  TemporaryDirectory directory;
  const std::string failure_reason = trace_into(directory / "trace");
  if (failure_reason.find("ptrace") != std::string::npos) {
    GTEST_SKIP() << "this machine cannot let one process trace another: " << failure_reason;
  }
  ASSERT_EQ(failure_reason, "");
  Trace trace;
  std::ifstream in(directory / "trace");
  for (std::string line; std::getline(in, line);) trace.read(line);
  EXPECT_EQ(trace.acknowledged_count(), static_cast<size_t>(kAppends));
  EXPECT_GT(trace.file_count(), 10U);
  EXPECT_GT(trace.copied_count(), 10U);
  EXPECT_GT(trace.acknowledged_count() - trace.copied_count(), 10U);
  std::printf("%zu acknowledged appends to %zu files, %zu of them through the journal\n", trace.acknowledged_count(),
              trace.file_count(), trace.copied_count());
}

// Tests the test: it must notice an acknowledgement without a sync, after a sync of another file, after a failed sync,
// and after a sync that came before the write.
TEST(SyncOrder, the_trace_check_notices_every_wrong_order) {
  const std::vector<std::string> in_segment = {
      R"(openat(4</d>, "t-0/1.log", O_RDWR|O_CREAT|O_EXCL|O_CLOEXEC, 0666) = 5</d/t-0/1.log>)",
      R"(pwritev(5</d/t-0/1.log>, [{iov_base="value 0;", iov_len=61}], 1, 0) = 61)",
      "fsync(6</d>) = 0",
      "fdatasync(5</d/t-0/1.log>) = 0",
      "fsync(6</d/t-0>) = 0",
      R"(write(3</dev/null>, "acknowledged 0", 14) = 14)"};
  const std::vector<std::string> in_journal = {
      in_segment[0],
      in_segment[1],
      R"(openat(4</d>, "ottla.journal.1", O_RDWR|O_CREAT|O_EXCL|O_CLOEXEC, 0666) = 7</d/ottla.journal.1>)",
      R"(pwritev(7</d/ottla.journal.1>, [{iov_base="value 0;", iov_len=4096}], 1, 0) = 4096)",
      "fdatasync(7</d/ottla.journal.1>) = 0",
      "fsync(6</d>) = 0",
      in_segment[5]};
  const auto errors_of = [](const std::vector<std::string>& lines) {
    ::testing::TestPartResultArray failures;
    const ::testing::ScopedFakeTestPartResultReporter reporter(&failures);
    Trace trace;
    for (const std::string& line : lines) trace.read(line);
    return failures.size();
  };
  const auto check = [&](const std::vector<std::string>& intact, size_t write, size_t file_sync) {
    EXPECT_EQ(errors_of(intact), 0);
    for (size_t sync = write + 1; sync + 1 < intact.size(); ++sync) {
      auto lines = intact;
      lines[sync] = "";
      EXPECT_EQ(errors_of(lines), 1) << intact[sync];
      lines[sync] = intact[sync].substr(0, intact[sync].size() - 1) + "-1 EIO (Input/output error)";
      EXPECT_EQ(errors_of(lines), 1) << intact[sync];
    }
    auto lines = intact;
    std::swap(lines[write], lines[file_sync]);
    EXPECT_EQ(errors_of(lines), 1);
    lines = intact;
    lines[write].replace(lines[write].find("value 0"), 7, "value 1");
    EXPECT_EQ(errors_of(lines), 1) << "the write has another batch";
  };
  check(in_segment, 1, 3);
  check(in_journal, 3, 4);
}

}  // namespace
}  // namespace ottla::log_testing
