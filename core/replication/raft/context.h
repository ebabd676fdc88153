// The state that a node of the quorum has in every role, together with its clock, its disk and its outbox. Quorum owns
// the context, and lends it to the current role.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/replication/raft/election_state.h"
#include "core/replication/raft/messages.h"
#include "core/replication/raft/metadata_log.h"

namespace ottla::raft {

// The first three phases are the steps of startup (startup.h).
enum class Phase : uint8_t { opening_log, reading_files, reading_voters, running, failed };

struct Context {
  // `log_directory`, `job_runner` and `log_sink` must outlive the context.
  Context(QuorumOptions settings, LogDirectory& log_directory, Jobs& job_runner, LogSink& log_sink, Instant start,
          Timestamp start_wall_time)
      : options(std::move(settings)),
        directory(log_directory),
        jobs(job_runner),
        sink(log_sink),
        self{.id = options.self, .directory = options.directory},
        now(start),
        wall_time(start_wall_time),
        log(options, directory, jobs, sink),
        election_timer(options, log.history()) {}
  Context(const Context&) = delete;
  Context& operator=(const Context&) = delete;

  [[nodiscard]] LeaderEpoch epoch() const { return election.epoch(); }
  [[nodiscard]] const VoterSet& voters() const { return log.history().latest().members.voters; }
  [[nodiscard]] bool is_only_voter() const { return voters().count() == 1 && voters().has(self); }
  [[nodiscard]] PersistentState persistent_state() const {
    const Vote& vote = election.vote();
    return {.self = self, .cluster = {}, .epoch = vote.epoch, .voted = vote.candidate, .log = log.position()};
  }

  void send(BrokerId to, QuorumMessage message) { outbox.push_back({.to = to, .message = std::move(message)}); }

  // Suspends startup and elections for a while, after an error that may be temporary.
  void retry_later() { retry_at = std::min(retry_at, now + kRetryDelay); }

  // Stops the quorum permanently.
  void fail(std::string reason) {
    if (phase == Phase::failed) return;
    sink.error("cannot use the metadata log", {{"reason", reason}});
    failure = std::move(reason);
    phase = Phase::failed;
    retry_at = Instant::never();
  }

  void apply_voter_changes(BytesView batches) {
    if (!log.apply_voter_changes(batches)) fail("the metadata log names voters in a way that this version cannot read");
  }

  const QuorumOptions options;
  LogDirectory& directory;
  Jobs& jobs;
  LogSink& sink;
  Voter self;
  Instant now;
  Timestamp wall_time;

  Phase phase = Phase::opening_log;
  std::string failure;
  // The job that reads the files at startup, saves a vote, or stores the leader's snapshot. Messages are dropped while
  // it runs. Their senders retry, and get a response that reflects the new state.
  std::optional<JobId> blocking_job;
  Instant retry_at = Instant::never();
  // True if this process created the log's directory, whose entry in the parent directory may not be durable yet.
  bool is_log_directory_new = false;

  MetadataLog log;
  ElectionState election;
  ElectionTimer election_timer;
  std::vector<QuorumEnvelope> outbox;
  TurnBudget budget{options.turn_work_max};
};

}  // namespace ottla::raft
