#include "core/replication/raft/message_text.h"

namespace ottla {
namespace quorum_text {
namespace {

std::string number(auto value) { return std::to_string(value.value()); }

std::string text(const LogPosition& log) {
  if (log.end == Offset(0)) return "log is empty";
  return "log ends at " + number(log.end) + " in epoch " + number(log.epoch);
}

std::string text(const BootstrapRequest&) { return "BootstrapRequest"; }
std::string text(const BootstrapResponse& m) {
  return m.is_empty ? "BootstrapResponse empty" : "BootstrapResponse not empty";
}
std::string text(const TimeoutNow& m) { return "TimeoutNow epoch " + number(m.epoch); }
std::string text(const VoteRequest& m) {
  return (m.pre_vote ? "VoteRequest pre-vote, epoch " : "VoteRequest epoch ") + number(m.candidacy.epoch) + ", " +
         text(m.candidacy.log);
}
std::string text(const VoteResponse& m) {
  return std::string(m.pre_vote ? "VoteResponse pre-vote, " : "VoteResponse ") + (m.granted ? "granted" : "rejected");
}
std::string text(const FindLeaderRequest&) { return "FindLeaderRequest"; }
std::string text(const LeaderHint& m) { return "LeaderHint node " + number(m.leader); }
std::string text(const BeginQuorumEpoch& m) { return "BeginQuorumEpoch epoch " + number(m.epoch); }
std::string text(const EpochFenced& m) { return "EpochFenced latest epoch " + number(m.latest_epoch); }
std::string text(const StreamRequest& m) { return "StreamRequest " + text(m.log); }
std::string text(const StreamResponse& m) {
  if (m.matches) return "StreamResponse matches";
  if (m.snapshot.has_value()) return "StreamResponse needs the snapshot at " + number(m.snapshot->end);
  return "StreamResponse diverges, epoch " + number(m.epoch_end.epoch) + " ends at " + number(m.epoch_end.end_offset);
}
std::string text(const SnapshotRequest& m) { return "SnapshotRequest from byte " + std::to_string(m.position); }
std::string text(const SnapshotChunk& m) {
  return "SnapshotChunk from byte " + std::to_string(m.position) + " to " +
         std::to_string(m.position + static_cast<int64_t>(m.bytes.size())) + " of " + std::to_string(m.size);
}
std::string text(const AppendEntriesRequest& m) {
  return (m.batches.empty() ? "AppendEntriesRequest heartbeat at " : "AppendEntriesRequest batches from ") +
         number(m.start) + ", high watermark " + number(m.high_watermark);
}
std::string text(const AppendEntriesResponse& m) {
  return "AppendEntriesResponse log end " + number(m.log_end) + ", synced " + number(m.synced_end);
}

}  // namespace
}  // namespace quorum_text

std::string text_of(const QuorumMessage& message) {
  return std::visit([](const auto& alternative) { return quorum_text::text(alternative); }, message);
}

}  // namespace ottla
