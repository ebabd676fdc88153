#include "core/raft/message_text.h"

namespace ottla {

namespace {

std::string number(auto value) { return std::to_string(value.value()); }
std::string text(const LogPosition& log) {
  if (log.end == Offset(0)) return "my log is empty";
  return "my log ends at " + number(log.end) + ", in epoch " + number(log.epoch);
}

std::string text(const BootstrapRequest&) { return "are you empty?"; }
std::string text(const BootstrapResponse& m) { return m.is_empty ? "I am empty" : "I am not empty"; }
std::string text(const TimeoutNow& m) { return "take over from epoch " + number(m.epoch); }
std::string text(const VoteRequest& m) {
  return (m.pre_vote ? "would you vote for me in epoch " : "do you vote for me in epoch ") + number(m.question.epoch) +
         "? " + text(m.question.log);
}
std::string text(const VoteResponse& m) {
  return m.granted ? (m.pre_vote ? "I would" : "I do") : (m.pre_vote ? "I would not" : "I do not");
}
std::string text(const FindLeaderRequest&) { return "who leads?"; }
std::string text(const LeaderHint& m) { return number(m.leader) + " leads"; }
std::string text(const BeginQuorumEpoch& m) { return "I lead epoch " + number(m.epoch); }
std::string text(const EpochFenced& m) { return "there is epoch " + number(m.latest); }
std::string text(const StreamRequest& m) { return text(m.log); }
std::string text(const StreamResponse& m) {
  if (m.matches) return "go on";
  if (m.snapshot.has_value()) return "take the snapshot of " + number(m.snapshot->end);
  return "epoch " + number(m.here.epoch) + " ends at " + number(m.here.end_offset) + " here";
}
std::string text(const SnapshotRequest& m) { return "I have " + std::to_string(m.position) + " bytes of it"; }
std::string text(const SnapshotChunk& m) {
  return "the snapshot from byte " + std::to_string(m.position) + " to " +
         std::to_string(m.position + static_cast<int64_t>(m.bytes.size())) + " of " + std::to_string(m.size);
}
std::string text(const AppendEntriesRequest& m) {
  const std::string committed = ", committed " + number(m.committed_end);
  return (m.batches.empty() ? "nothing" : "batches") + (" from " + number(m.start)) + committed;
}
std::string text(const AppendEntriesResponse& m) { return "I have " + number(m.log_end) + ", synced " + number(m.synced_end); }

}  // namespace

std::string text_of(const QuorumMessage& message) {
  return std::visit([](const auto& one) { return text(one); }, message);
}

}  // namespace ottla
