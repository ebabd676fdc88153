#include "core/replication/raft/startup.h"

#include <algorithm>
#include <memory>
#include <string>

#include "core/foundation/base/assert.h"
#include "core/foundation/model/limits/units.h"
#include "core/replication/raft/quorum_state.h"

namespace ottla::raft {

Startup::Startup(Context& context) : context_(context) {
  LogSettings settings;
  settings.persisted = !context.options.ephemeral;
  settings.segment_size_max = context.options.segment_size_max;
  settings.segment_age_max = context.options.segment_age_max;
  settings.deletes = false;  // drop_prefix() deletes what snapshots cover
  settings_ = std::make_shared<const LogSettings>(settings);
}

void Startup::advance() {
  OTTLA_ASSERT(!context_.blocking_job.has_value());
  if (context_.phase == Phase::opening_log) open_log();
  if (context_.phase == Phase::reading_files) read_files();
  if (context_.phase == Phase::reading_voters) scan_voters();
}

void Startup::open_log() {
  if (context_.log.local() == nullptr) {
    const auto made = context_.directory.create(context_.log.partition(), kMetadataTopicId, settings_);
    if (!made.ok()) {
      context_.sink.warn("cannot create the metadata log", {{"error", text(made.error().code())}});
      return context_.retry_later();
    }
    context_.log.attach(*made);
    context_.is_log_directory_new = true;
  }
  Log& log = *context_.log.local();
  if (log.state() == LogState::dormant) {
    log.set_settings(settings_);
    log.loader.expect_topic(kMetadataTopicId);
    // A log returns to this state if its load failed because the disk was full or no file descriptor was left.
    if (context_.now < load_after_) {
      context_.retry_at = std::min(context_.retry_at, load_after_);
      return;
    }
    load_after_ = context_.now + kRetryDelay;
    return log.loader.load();
  }
  if (log.state() == LogState::ready) context_.phase = Phase::reading_files;
}

void Startup::read_files() {
  if (context_.log.ready() == nullptr) return;
  context_.blocking_job =
      context_.jobs.start(std::make_unique<QuorumFilesRead>(context_.directory.disk, context_.log.partition().text()));
}

void Startup::on_files_read(QuorumFilesRead& job) {
  LogSink& sink = context_.sink;
  if (job.error().has_value()) {
    sink.warn("cannot read the quorum's files", {{"error", describe(*job.error(), "")}});
    return context_.retry_later();
  }
  for (const SnapshotId& id : job.damaged()) {
    sink.error("found a damaged snapshot of the metadata", {{"snapshot", snapshot_file_name(id)}});
  }
  if (job.state_damaged()) sink.error("the file quorum-state is damaged", {});

  // Only version 0 of the file has voters. Such a quorum does not keep them in its log, where we look for them.
  const auto is_other = [&](BrokerId id) { return id != context_.self.id; };
  if (job.state().has_value() && std::ranges::any_of(job.state()->voters, is_other)) {
    return context_.fail("quorum-state names voters other than this node");
  }

  Log* log = context_.log.ready();
  if (log == nullptr) return context_.retry_later();
  QuorumSnapshots& snapshots = context_.log.snapshots();
  snapshots.load_found_files(job);
  const Offset covered = snapshots.covered_end();
  if (log->log_start() > covered) {
    return context_.fail("the log starts at " + std::to_string(log->log_start().value()) +
                         ", and no good snapshot reaches that far");
  }
  restore_vote(job, *log);
  if (covered > context_.log.high_watermark()) context_.log.advance_high_watermark(covered);

  // A snapshot that came from a leader may end where this log ends, although the log diverges from it.
  const LeaderEpoch last = log->epochs().at(covered - 1);
  const bool is_own = job.members().voters == VoterSet{context_.self};
  const bool diverges =
      !is_own && log->log_end() == covered && last != kNoLeaderEpoch && last != snapshots.found()->epoch;
  if (log->log_end() < covered || diverges) {
    // The snapshot has everything that the log has lost.
    if (is_own && covered == context_.options.recovery) {
      sink.warn("starting as the only voter after a forced recovery. Metadata changes from log_end on are lost",
                {{"recovery", covered.value()}, {"log_end", log->log_end().value()}});
    } else {
      sink.warn("the metadata log ends below its snapshot, and restarts at the snapshot's end",
                {{"log_end", log->log_end().value()}, {"snapshot_end", covered.value()}});
    }
    if (!log->loader.restart_at(covered).ok()) return context_.retry_later();
  }
  context_.log.history().begin(covered, job.members());
  scanned_end_ = covered;
  context_.phase = Phase::reading_voters;
}

// The epoch is the highest one that the log, quorum-state or the snapshot has.
void Startup::restore_vote(const QuorumFilesRead& job, const Log& log) {
  const std::optional<QuorumState>& state = job.state();
  Vote vote{.epoch = log.epochs().latest(), .candidate = {}};
  if (state.has_value() && state->epoch >= vote.epoch) {
    vote = {.epoch = state->epoch, .candidate = {.id = state->voted, .directory = state->voted_directory}};
  }
  // The file has the directory id under which the node voted for itself. The node stays that voter if meta.properties
  // was lost and made again with another id, because all its votes are still here.
  if (state.has_value() && state->voted == context_.self.id && !state->voted_directory.is_zero()) {
    context_.self.directory = state->voted_directory;
  }
  // The log forgets the epochs of batches that were dropped. The snapshot has the last of them.
  const std::optional<SnapshotId>& snapshot = context_.log.snapshots().found();
  if (snapshot.has_value() && snapshot->epoch > vote.epoch) vote = {.epoch = snapshot->epoch, .candidate = {}};
  // A damaged quorum-state may have had a later epoch than the log, if the node voted and then wrote nothing. It would
  // take kEpochSkip elections without a single write to get beyond the jump.
  if (job.state_damaged()) vote.epoch = LeaderEpoch(vote.epoch.value() + kEpochSkip);
  context_.election.restore(vote);
}

// Looks for changes of voters after the snapshot. The observer reads the same records next, so they are cached then.
void Startup::scan_voters() {
  Log* log = context_.log.ready();
  if (log == nullptr) return;
  while (scanned_end_ < log->log_end()) {
    if (!context_.budget.has_left()) {
      context_.retry_at = context_.now;  // the next turn continues
      return;
    }
    const auto records = context_.log.reader().read(*log, scanned_end_, log->log_end(), limits::kMiB);
    if (!records.ok()) {
      context_.sink.warn("cannot read the metadata log", {{"error", text(records.error().code())}});
      return context_.retry_later();
    }
    if (!records->has_value()) return;  // a job fetches them from the disk
    OTTLA_ASSERT(!(*records)->batches.empty());
    context_.budget.spend(static_cast<int64_t>((*records)->batches.size() / kBytesPerWork));
    context_.apply_voter_changes((*records)->batches);
    if (context_.phase == Phase::failed) return;
    scanned_end_ = *next_offset_after((*records)->batches);  // apply_voter_changes() has parsed them
  }
  // The log of an old node, or of a Kafka controller with static voters, names none. Such a node is the only voter.
  if (context_.voters().empty() && log->log_end() > Offset(0)) {
    context_.log.history().begin(Offset(0), {.voters = {context_.self}});
  }
  if (!context_.options.voters.has_value() && !context_.voters().empty() && !context_.is_only_voter()) {
    return context_.fail("the metadata log names voters other than this node");
  }
  context_.phase = Phase::running;
}

}  // namespace ottla::raft
