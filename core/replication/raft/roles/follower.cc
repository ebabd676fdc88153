#include "core/replication/raft/roles/follower.h"

#include <algorithm>
#include <memory>
#include <string>

#include "core/foundation/base/assert.h"
#include "core/foundation/model/limits/quorum.h"
#include "core/foundation/model/node_event.h"

namespace ottla::raft {
namespace {

constexpr Duration kChunkTimeout = Duration::from_s(1);  // the chunk may come from a slow disk
constexpr Duration kSlowLeaderTimeout = Duration::from_s(1);

}  // namespace

Follower::Follower(Context& context, BrokerId leader)
    : context_(context), leader_(leader), epoch_(context.epoch()), last_contact_(context.now) {
  const ElectionState& election = context.election;
  OTTLA_ASSERT(election.is_vote_durable() && election.vote().epoch == epoch_, election.vote().epoch, epoch_);
}

bool Follower::has_live_leader() const { return context_.now < last_contact_ + context_.options.election_timeout; }

void Follower::on_leader_contact() {
  last_contact_ = context_.now;
  context_.election_timer.reset(context_.now);
}

// --- Matching the leader's log

void Follower::request_stream() {
  stream_ = 0;
  request_at_ = context_.now + (is_leader_slow_ ? kSlowLeaderTimeout : kRequestTimeout);
  if (context_.log.is_truncating() || context_.log.ready() == nullptr) return;
  context_.send(leader_, StreamRequest{.epoch = epoch_,
                                       .node = context_.self,
                                       .may_vote = context_.options.may_vote,
                                       .log = context_.log.position(),
                                       .machine = context_.options.machine,
                                       .epoch_id = context_.log.epoch_id(context_.log.position().epoch)});
}

void Follower::on_stream_response(const StreamResponse& response) {
  OTTLA_ASSERT(response.epoch == epoch_, response.epoch, epoch_);
  // Each request ends the stream of the one before. If all were repeated within a round trip, no stream would last while
  // the log grows, and the leader would count no acknowledgement of this node.
  is_leader_slow_ |= stream_ != 0 && response.stream > stream_;
  const Log* log = context_.log.ready();
  if (log == nullptr || context_.log.is_truncating()) return;
  const LogPosition position = context_.log.position();
  if (response.matches) {
    if (response.requested != position || response.stream <= stream_) return;
    stream_ = response.stream;
    is_response_due_ = true;
    return;
  }
  if (response.snapshot.has_value()) {
    if (response.requested == position && response.snapshot->is_valid()) request_chunk(*response.snapshot);
    return;
  }
  const EpochEnd own = log->epochs().end_of(response.epoch_end.epoch, log->log_end());
  if (const auto end = truncation_offset(response.requested, position, response.epoch_end, own)) truncate_to(*end);
}

// If the leader lacks committed records, an operator must decide which log is the right one.
void Follower::truncate_to(Offset end) {
  const Offset committed_end = context_.log.known_committed_end();
  if (!may_truncate_to(end, committed_end)) {
    return context_.fail("the log of leader " + std::to_string(leader_.value()) +
                         " lacks records that were committed here: " + std::to_string(end.value()) + " to " +
                         std::to_string(committed_end.value()) +
                         ". A voter was probably restored from an older copy while this node was down. This node stays "
                         "out, and has changed nothing. It may have the only copy of acknowledged records. To keep its "
                         "metadata and records, stop all nodes and run `ottla quorum recover --data " +
                         std::string(context_.directory.disk.name()) +
                         "`. To discard them in favor of the other nodes' data, move this node's data directories "
                         "away, and start it with empty ones");
  }
  report_event(context_.sink, NodeEvent::metadata_truncated,
               {{"epoch", epoch_.value()}, {"log_end", context_.log.end().value()}, {"end", end.value()}});
  context_.log.truncate_to(end);  // if the log refuses, the request for a stream times out and is repeated
}

// --- Replication

void Follower::on_append_entries(const AppendEntriesRequest& request) {
  OTTLA_ASSERT(request.epoch == epoch_ && epoch_ == context_.epoch(), request.epoch, epoch_, context_.epoch());
  on_leader_contact();
  leadership_check_ = std::max(leadership_check_, request.leadership_check);
  Log* log = context_.log.ready();
  if (log == nullptr || context_.log.is_truncating()) return;
  if (request.stream != stream_ || request.start != log->log_end()) {  // a message was lost
    if (!awaits_response()) request_stream();
    return;
  }
  if (!context_.log.are_intact(request.batches)) {
    context_.sink.error("got a damaged batch of the metadata log", {{"leader", leader_.value()}});
    return request_stream();
  }
  if (const auto appended = log->appender.append_as_follower(request.batches, context_.wall_time); !appended.ok()) {
    context_.sink.warn("cannot append to the metadata log", {{"error", text(appended.error().code())}});
    stream_ = 0;
    request_stream_later();
  }
  // After a failed append, the batches before the failure are in the log.
  context_.apply_voter_changes(request.batches);
  context_.log.history().truncate(log->log_end());
  context_.log.snapshots().count(request.start, log->log_end(), request.batches.size());
  leader_high_watermark_ = std::max(leader_high_watermark_, request.high_watermark);
  is_response_due_ = true;
}

void Follower::poll() {
  OTTLA_ASSERT(epoch_ == context_.epoch(), epoch_, context_.epoch());
  if (context_.log.ready() == nullptr || context_.log.is_truncating()) return;
  if (stream_ == 0) {
    if (!awaits_response()) request_stream();
    return;
  }
  const Offset end = context_.log.end();
  const Offset synced = context_.log.durable_end();
  OTTLA_ASSERT(synced <= end, synced, end);
  if (!is_response_due_ && end == reported_log_end_ && synced == reported_synced_end_) return;
  is_response_due_ = false;
  reported_log_end_ = end;
  reported_synced_end_ = synced;
  context_.send(leader_, AppendEntriesResponse{.epoch = epoch_,
                                               .stream = stream_,
                                               .log_end = end,
                                               .synced_end = synced,
                                               .leadership_check = leadership_check_});
}

// --- Fetching a snapshot

void Follower::request_chunk(const SnapshotId& snapshot) {
  if (!download_.has_value() || download_->id != snapshot) {
    download_ = SnapshotDownload{.id = snapshot, .bytes = {}};
    report_event(context_.sink, NodeEvent::snapshot_fetched, {{"snapshot", snapshot_file_name(snapshot)}});
  }
  request_at_ = context_.now + kChunkTimeout;
  const auto position = static_cast<int64_t>(download_->bytes.size());
  context_.send(leader_, SnapshotRequest{.epoch = epoch_, .snapshot = snapshot, .position = position});
}

// After the last chunk a job checks the snapshot and stores it. Quorum installs it, because this role may have ended by
// then.
void Follower::on_snapshot_chunk(const SnapshotChunk& chunk) {
  OTTLA_ASSERT(chunk.epoch == epoch_, chunk.epoch, epoch_);
  if (!download_.has_value() || chunk.snapshot != download_->id) return;
  const auto position = static_cast<int64_t>(download_->bytes.size());
  const bool fits = chunk.size <= static_cast<int64_t>(limits::kSnapshotSizeMax) && !chunk.bytes.empty() &&
                    position + static_cast<int64_t>(chunk.bytes.size()) <= chunk.size;
  if (chunk.position != position || !fits) return;
  on_leader_contact();
  download_->bytes.append(chunk.bytes);
  if (static_cast<int64_t>(download_->bytes.size()) < chunk.size) return request_chunk(chunk.snapshot);

  OTTLA_ASSERT(!context_.blocking_job.has_value());
  context_.blocking_job = context_.jobs.start(
      std::make_unique<SnapshotStore>(context_.directory.disk, context_.log.partition().text(), download_->id,
                                      download_->bytes.freeze(), context_.log.snapshots().retained()));
  download_.reset();
}

}  // namespace ottla::raft
