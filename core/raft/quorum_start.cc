// Starts this node's part of the quorum, step by step.
#include <algorithm>

#include "core/model/limits.h"
#include "core/model/topic_name.h"
#include "core/raft/quorum.h"

namespace ottla {

TopicPartition Quorum::make_metadata_partition() { return {std::string(kMetadataTopic), PartitionIndex(0)}; }

void Quorum::fail(std::string why) {
  if (step_ == Step::failed) return;
  sink_.error("cannot use the metadata log", {{"reason", why}});
  trouble_ = std::move(why);
  step_ = Step::failed;
  retry_at_ = Instant::never();
}

void Quorum::retry_later() { retry_at_ = std::min(retry_at_, now_ + kRetryDelay); }

// Does all steps that are possible now. It is called again when a job has ended, or a pause after a failure.
void Quorum::go_on() {
  if (step_ == Step::failed || job_.has_value() || retry_at_ != Instant::never()) return;
  if (log_ == nullptr) log_ = directory_.find(metadata_partition());
  if (log_ != nullptr && (log_->state() == LogState::quarantined || log_->state() == LogState::offline)) {
    return fail(log_->failure_reason());
  }
  if (step_ == Step::log) open_log();
  if (step_ == Step::files && !job_.has_value()) read_files();
  if (step_ == Step::voters) read_voters();
  if (step_ != Step::running) return;
  if (cutting_) go_on_after_cut();
  elect();
}

void Quorum::open_log() {
  if (log_ == nullptr) {
    const auto made = directory_.create(metadata_partition(), kMetadataTopicId, settings_);
    if (!made.ok()) {
      sink_.warn("cannot create the metadata log", {{"error", text(made.error().code())}});
      return retry_later();
    }
    log_ = *made;
    folder_is_new_ = true;
  }
  if (log_->state() == LogState::dormant) {
    log_->set_settings(settings_);
    log_->expect_topic(kMetadataTopicId);
    // A log is dormant again if its load failed because the disk was full or no file descriptor was left.
    if (now_ < load_after_) {
      retry_at_ = std::min(retry_at_, load_after_);
      return;
    }
    load_after_ = now_ + kRetryDelay;
    return log_->load();
  }
  if (log_->state() == LogState::ready) step_ = Step::files;
}

void Quorum::read_files() {
  if (ready_log() == nullptr) return;
  job_ = jobs_.start(std::make_unique<QuorumFilesRead>(directory_.disk, metadata_partition().text()));
}

void Quorum::files_read(QuorumFilesRead& job) {
  if (job.error().has_value()) {
    sink_.warn("cannot read the quorum's files", {{"error", describe(*job.error(), "")}});
    return retry_later();
  }
  for (const SnapshotId& id : job.damaged()) {
    sink_.error("found a damaged snapshot of the metadata", {{"snapshot", snapshot_file_name(id)}});
  }
  if (job.state_damaged()) sink_.error("the file quorum-state is damaged", {});
  const std::optional<QuorumState>& state = job.state();
  const auto is_other = [&](BrokerId id) { return id != options_.self; };
  // Only the first version of the file has voters. Such a quorum does not keep them in its log, where we look for them.
  if (state.has_value() && std::any_of(state->voters.begin(), state->voters.end(), is_other)) {
    return fail("quorum-state names voters other than this node");
  }

  Log* log = ready_log();
  if (log == nullptr) return retry_later();
  snapshots_.take_found(job);
  const Offset covered = snapshots_.covered_end();
  if (log->log_start() > covered) {
    return fail("the log starts at " + std::to_string(log->log_start().value()) +
                ", and no good snapshot reaches that far");
  }
  voted_epoch_ = log->epochs().latest();
  if (state.has_value() && state->epoch >= voted_epoch_) {
    voted_epoch_ = state->epoch;
    voted_ = {.id = state->voted, .directory = state->voted_directory};
  }
  // The folder knows under which id it voted for itself. It goes on as that voter if meta.properties was lost, and made
  // anew with another id: the votes are all here.
  if (state.has_value() && state->voted == options_.self && !state->voted_directory.is_zero()) {
    directory_id_ = state->voted_directory;
  }
  // The log forgets the epochs of batches that were dropped. The snapshot has the last of them.
  if (snapshots_.found().has_value() && snapshots_.found()->epoch > voted_epoch_) {
    voted_epoch_ = snapshots_.found()->epoch;
    voted_ = {};
  }
  // A damaged quorum-state may have had a later epoch than the log, if the node voted and then wrote nothing. Only so
  // many starts without a single write could reach beyond the jump.
  if (job.state_damaged()) voted_epoch_ = LeaderEpoch(voted_epoch_.value() + kEpochJump);
  committed_end_ = covered;
  // A snapshot that came from a leader may end where this log ends, and the log differ from it.
  const LeaderEpoch last = log->epochs().at(covered - 1);
  const bool is_own = job.members().voters == VoterSet{self()};
  const bool differs =
      !is_own && log->log_end() == covered && last != kNoLeaderEpoch && last != snapshots_.found()->epoch;
  if (log->log_end() < covered || differs) {
    // The snapshot has everything that the log has lost.
    sink_.warn("the metadata log ends below its snapshot, and starts anew behind it",
               {{"log_end", log->log_end().value()}, {"snapshot_end", covered.value()}});
    if (const auto begun = log->restart_at(covered); !begun.ok()) return retry_later();
  }
  history_.begin(covered, job.members());
  scanned_end_ = covered;
  step_ = Step::voters;
  go_on();
}

// Looks for changes of voters behind the snapshot. The observer reads the same records next, so they are in memory
// then.
void Quorum::read_voters() {
  Log* log = ready_log();
  if (log == nullptr) return;
  while (scanned_end_ < log->log_end()) {
    const auto records = forwards_.read(*log, scanned_end_, log->log_end(), limits::kMiB);
    if (!records.ok()) {
      sink_.warn("cannot read the metadata log", {{"error", text(records.error().code())}});
      return retry_later();
    }
    if (!records->has_value()) return;  // a job fetches them from the disk
    OTTLA_ASSERT(!(*records)->batches.empty());
    note_voters((*records)->batches);
    scanned_end_ = *next_after((*records)->batches);  // note_voters() has read them
  }
  // The log of an old node, or of Kafka's with configured voters, has none. Such a node is alone.
  if (voters().empty() && log->log_end() > Offset(0)) history_.begin(Offset(0), {.voters = {self()}});
  if (!options_.voters.has_value() && !voters().empty() && !is_alone()) {
    return fail("the metadata log names voters other than this node");
  }
  step_ = Step::running;
  election_at_ = now_ + turn_to_ask();
  tell_at_ = now_ + Duration::from_s(1);
  if (!voters().empty()) ask_who_leads();  // whoever asks for votes hears that this node is there now
  snapshots_.plan_next(now_);
}

}  // namespace ottla
