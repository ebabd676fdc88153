// ottla work: runs a command for each job of a queue.
//
//   ottla work jobs --group workers -- ./resize.sh
//
// The command gets the job's value on its input, and its exit code is the job's outcome.
#include <signal.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cmath>
#include <cstdio>
#include <cstring>
#include <future>
#include <memory>
#include <optional>
#include <vector>

#include "cluster/cli/child_process.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/output.h"
#include "cluster/cli/record_client.h"
#include "cluster/cli/topic_schemas.h"
#include "cluster/clients/admin/queues.h"
#include "cluster/clients/admin/topics.h"
#include "cluster/clients/records/job_reader.h"
#include "cluster/transport/net/hang_up.h"
#include "core/foundation/os/posix_clock.h"
#include "core/foundation/os/system.h"

namespace ottla::cli {
namespace {

constexpr Duration kTakeInterval = Duration::from_ms(100);  // how long it may take until an interruption is noticed
constexpr Duration kQueueTimeout = Duration::from_s(30);
constexpr size_t kJobKeySizeMax = size_t{64} * 1024;  // Linux refuses a variable of twice that size

struct WorkOptions {
  RecordClientOptions client;
  std::string topic;
  std::string group;
  std::string program;
  std::vector<std::string> command;  // the program and its arguments
  admin::QueueSettings queue;
  bool drain = false;
  bool raw = false;
};

// Unlike a pipe, a file takes a value of any size, whether or not the command reads it.
FileDescriptor file_with(std::string_view bytes) {
  FileDescriptor file = os::open_unnamed_file();
  if (!file.is_open() || ::pwrite(file.number(), bytes.data(), bytes.size(), 0) != std::ssize(bytes))
    throw CommandError(std::string("cannot store the input of the command: ") + std::strerror(errno));
  return file;
}

std::vector<std::string> environment_of(const RecordColumns& jobs, size_t index, std::optional<std::string_view> key) {
  std::vector<std::string> all{"OTTLA_JOB_TOPIC=" + jobs.partition.topic,
                               "OTTLA_JOB_PARTITION=" + std::to_string(jobs.partition.partition.value()),
                               "OTTLA_JOB_OFFSET=" + std::to_string(jobs.offsets[index]),
                               "OTTLA_JOB_ATTEMPT=" + std::to_string(jobs.attempts[index])};
  if (key && key->size() <= kJobKeySizeMax && key->find('\0') == key->npos)
    all.push_back(std::string("OTTLA_JOB_KEY=").append(*key));
  for (char** variable = os::environment(); *variable != nullptr; ++variable) {
    if (!std::string_view(*variable).starts_with("OTTLA_JOB_")) all.emplace_back(*variable);
  }
  return all;
}

// Returns the status as waitpid() reports it, or nothing if the child was killed at the time limit.
std::optional<int> await_job_command(pid_t child, Duration limit) {
  const auto ended = std::async(std::launch::async, [child] {
    siginfo_t info{};
    // WNOWAIT keeps the child's id from being reused before the kill.
    while (::waitid(P_PID, static_cast<id_t>(child), &info, WEXITED | WNOWAIT) != 0 && errno == EINTR) {
    }
  });
  const bool is_late = ended.wait_for(std::chrono::milliseconds(limit.ms())) == std::future_status::timeout;
  if (is_late) ::kill(child, SIGKILL);
  ended.wait();
  int status = 0;
  if (::waitpid(child, &status, 0) < 0)
    throw CommandError(std::string("cannot wait for the command: ") + std::strerror(errno));
  return is_late ? std::nullopt : std::optional(status);
}

struct JobResult {
  ShareConsumer::Outcome outcome;
  std::string reason{};  // for the dead letter
};

class JobRunner {
 public:
  JobRunner(const WorkOptions& options, const ClientSettings& settings, const std::shared_ptr<SharedClient>& client)
      : options_(options),
        time_max_(settings.group_consumer().poll_interval_max),
        keys_(settings, client, options.topic, true),
        values_(settings, client, options.topic, false) {}

  JobResult run(const RecordColumns& jobs, size_t index) {
    const auto report = [&](ShareConsumer::Outcome outcome, const std::string& what) {
      print_warning(jobs.partition.text() + ", offset " + std::to_string(jobs.offsets[index]) + ", attempt " +
                    std::to_string(jobs.attempts[index]) + ": " + what);
      return JobResult{outcome, what};
    };
    const auto read = [&](TopicDecoder& decoder, const BytesColumn& column) {
      decoder.forget_misses();
      return options_.raw ? TopicDecoder::Cell{column.cell(index)} : decoder.decode(jobs, index);
    };
    const TopicDecoder::Cell key = read(keys_, jobs.keys);
    const TopicDecoder::Cell value = read(values_, jobs.values);
    using enum HeldRecords::Outcome;
    if (!key.error.empty()) return report(release, "the key cannot be decoded: " + key.error);
    if (!value.error.empty()) return report(release, "the value cannot be decoded: " + value.error);
    const ChildProcess child(options_.command, environment_of(jobs, index, key.bytes),
                             file_with(value.bytes.value_or("")).number());
    const std::optional<int> ended = await_job_command(child.id(), time_max_);
    if (!ended) return report(release, "killed after max.poll.interval.ms");
    const int status = *ended;
    if (!WIFEXITED(status)) return report(release, "killed by signal " + std::to_string(WTERMSIG(status)));
    if (WEXITSTATUS(status) == EX_OK) return {accept};
    if (WEXITSTATUS(status) == EX_DATAERR) return report(reject, "rejected with exit code 65");
    return report(release, "failed with exit code " + std::to_string(WEXITSTATUS(status)));
  }

 private:
  const WorkOptions& options_;
  const Duration time_max_;  // afterwards the job goes to another worker
  TopicDecoder keys_;
  TopicDecoder values_;
};

// Throws if there is no such topic, or if the cluster refuses a setting.
void set_up_queue(SharedClient& shared, const WorkOptions& options) {
  SharedClient::Locked client = shared.lock();
  const auto cluster = admin::Admin{.scheduler = &client.scheduler()}.within(kQueueTimeout);
  std::optional<Result<admin::Done, admin::Error>> outcome;
  admin::fetch_metadata(cluster, {options.topic})
      .then([&](const admin::Metadata&) { return admin::configure_queue(cluster, options.group, options.queue); })
      .finally([&](Result<admin::Done, admin::Error> result) { outcome.emplace(std::move(result)); });
  client.wake();
  while (!outcome) client.await_activity(monotonic_now() + kQueueTimeout);
  if (outcome->ok()) return;
  const admin::Error& error = outcome->error();
  throw CommandError(client.explain({error.code, error.what()}, {.topic = options.topic, .group = options.group}).text);
}

// Commands inherit the output. With a broken one, every job would fail until it is dead.
void check_output() {
  if (has_hung_up(STDOUT_FILENO) || has_hung_up(STDERR_FILENO))
    throw CommandError("the output was closed, so no more jobs are taken");
}

void run_jobs(JobReader& reader, JobRunner& runner) {
  RecordColumns jobs;
  while (!is_interrupted()) {
    check_output();
    const auto outcome = await_records(reader, kTakeInterval, [&] { return reader.take(1, jobs); });
    if (!outcome.ok()) throw CommandError(outcome.error().text);
    if (*outcome == PollOutcome::end) return;
    for (size_t i = 0; i < jobs.size(); ++i) {
      const JobResult result = runner.run(jobs, i);
      reader.finish(jobs.partition, Offset(jobs.offsets[i]), result.outcome, result.reason);
    }
  }
}

void work(const WorkOptions& options) {
  if (options.group.empty()) throw CommandError("--group: expects the name of a group");
  if (options.queue.dead_letters == options.topic)
    throw CommandError("--dead-letters: must differ from the topic with the jobs");
  check_executable(options.program);  // a misspelt command must not cost a job an attempt
  (void)::signal(SIGCHLD, SIG_DFL);   // if the parent has ignored it, no exit code would be kept
  const ClientSettings settings = read_client_settings(options.client);
  const std::shared_ptr<SharedClient> client = connect_to_cluster(settings);
  set_up_queue(*client, options);
  JobRunner runner(options, settings, client);
  JobReader reader(client, settings, {options.group, {options.topic}, !options.drain, print_warning});
  try {
    run_jobs(reader, runner);
  } catch (const CommandError&) {
    (void)await_close(reader, kQueueTimeout);
    throw;
  }
  (void)await_close(reader, kQueueTimeout);
}

}  // namespace

void add_work_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand("work", "Runs a command for each job in a queue.");
  const auto options = std::make_shared<WorkOptions>();
  command->add_option(kTopicArgument, options->topic, "The topic with the jobs.")->required();
  command->add_option("COMMAND", options->program, "The command and its arguments, after --.")->required();
  command->allow_extras();
  command->add_option("-g,--group", options->group, "The share group whose workers share the jobs.")->required();
  command->add_option("--attempts", options->queue.attempts, "Set how many times the group attempts a job.");
  const auto set_backoff = [options](double seconds) {
    if (!(seconds >= 0 && seconds * 1000 <= INT32_MAX))
      throw CLI::ValidationError("--backoff", "expects a non-negative number of seconds");
    options->queue.backoff_ms = static_cast<int32_t>(std::lround(seconds * 1000));
  };
  command->add_option_function<double>(
      "--backoff", set_backoff,
      "Set the seconds to wait before the second attempt. The wait doubles with each attempt.");
  command->add_option_function<std::string>(
      "--dead-letters", [options](const std::string& topic) { options->queue.dead_letters = topic; },
      "Set and create the topic for jobs that are rejected or run out of attempts.");
  command->add_flag("--drain", options->drain, "Exit when the group has finished the jobs that are queued now.");
  command->add_flag("--raw", options->raw, "Pass raw bytes, even if the topic's schema could decode them.");
  add_client_options(*command, options->client);
  command->footer(
      "The command gets the job's value on standard input, and the variables OTTLA_JOB_TOPIC, OTTLA_JOB_PARTITION, "
      "OTTLA_JOB_OFFSET, OTTLA_JOB_ATTEMPT and OTTLA_JOB_KEY. Exit code 0 accepts the job, 65 rejects it, and any "
      "other retries it. The command is killed after max.poll.interval.ms, which is five minutes by default.");
  command->callback([options, command] {
    options->command = command_after_dashes(*command, options->program);
    work(*options);
  });
}

}  // namespace ottla::cli
