// What `ottla mirror`, `ottla backup` and `ottla restore` have in common: options, connections, and their progress.
#pragma once

#include <CLI/CLI.hpp>
#include <deque>
#include <string>
#include <vector>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/clients/mirror/mirror.h"
#include "cluster/clients/mirror/process_host.h"

namespace ottla::cli {

// The exit code of `verify` if it finds a difference or damage.
inline constexpr int kVerifyFailed = 3;

struct CopyCommandOptions : ConnectionOptions {
  std::string registry;
  std::vector<std::string> topics;
  std::vector<std::string> excluded;
  int64_t throttle = 0;
  int16_t replication_factor = -1;
  bool with_acls = false;
  bool with_quotas = false;
  bool without_schemas = false;
  bool is_child = false;  // started by the Python package; see run_copy_command()

  // Throws an Error if a pattern is malformed.
  [[nodiscard]] mirror::CopyOptions copy_options() const;
};
void add_copy_options(CLI::App& command, CopyCommandOptions& options, bool creates_topics);
// Calls `command`. A child exits when its standard input receives a byte or is closed. It prints
// {"started":true} once a mirror or backup is running, and {"errorCode":N} before the text of an error.
void run_copy_command(const CopyCommandOptions& options, const std::function<void()>& command);
void report_start(const CopyCommandOptions& options);

// An option for a length of time, such as 30d.
CLI::Option* add_duration_option(CLI::App& command, const std::string& name, std::optional<Duration>& duration,
                                 const std::string& help);

// "12.3 MB"
std::string size_text(int64_t size);
// "45 s", "3 min", "2 h"
std::string duration_text(Duration duration);
// "2 transactions in orders and payments"; empty if there are none.
std::string aborted_text(const std::map<std::string, int64_t>& counts);
// Prints a JSON object on one line, and flushes it so that a parent process sees it at once.
void print_json_object(const admin::Fields& fields);

// Writes messages and progress to standard error. SIGINT and SIGTERM interrupt it.
class CopyHost final : public mirror::ProcessHost {
 public:
  // A command that ends by itself prints its warnings last, where they are seen.
  explicit CopyHost(bool runs_until_stopped = false);
  ~CopyHost() override;

  // They throw a CommandError if the cluster cannot be reached. The first is for the cluster of --bootstrap-server.
  mirror::Cluster connect(const CopyCommandOptions& options);
  // `option` is the one for its addresses, and `registry_option` the one that has named the URL.
  mirror::Cluster connect(const ClientConfig& config, const char* option, const std::string& registry_url,
                          const char* registry_option, bool with_schemas);

  // Calls `work`. If that is interrupted, it throws a CommandError with this text.
  template <class Work>
  auto run(const char* if_interrupted, Work work) {
    try {
      auto result = work();
      clear_line();
      return result;
    } catch (const mirror::Interrupted&) {
      throw CommandError(std::string("interrupted") + if_interrupted);
    }
  }

  void tell(const std::string& text) override { print_line(text); }
  void warn(const std::string& text) override;
  [[nodiscard]] const std::vector<std::string>& warnings() const { return warnings_; }
  void show(const mirror::Progress& progress) override;
  void clear_line();
  // What is shown next has its own rate.
  void end_progress() { clear_line(), samples_.clear(); }

 private:
  void print_line(const std::string& text);

  const bool is_terminal_;
  const bool runs_until_stopped_;
  std::vector<std::string> warnings_;  // that are not printed yet
  bool has_open_line_ = false;
  // The progress samples of the last ten seconds.
  std::deque<std::pair<Instant, mirror::Progress>> samples_;
  Instant printed_at_ = now();
};

}  // namespace ottla::cli
