// The messages of the metadata quorum (core/replication/raft/messages.h).
#include "cluster/transport/rpc/convert_parts.h"
#include "core/foundation/model/limits/properties.h"

namespace ottla {
namespace {

void write(const BootstrapRequest& value, peer::QuorumMessage::Builder message) {
  const auto& [round, voters] = value;
  auto to = message.initBootstrapRequest();
  to.setRound(round);
  write_ids(voters, to.initVoters(count_of(voters)));
}
void write(const BootstrapResponse& value, peer::QuorumMessage::Builder message) {
  const auto& [round, node, is_empty, voters_match] = value;
  auto to = message.initBootstrapResponse();
  to.setRound(round);
  write(node, to.initNode());
  to.setIsEmpty(is_empty);
  to.setVotersMatch(voters_match);
}
void write(const TimeoutNow& value, peer::QuorumMessage::Builder message) {
  const auto& [epoch] = value;
  message.initTimeoutNow().setEpoch(epoch.value());
}
void write(const VoteRequest& value, peer::QuorumMessage::Builder message) {
  const auto& [candidacy, pre_vote] = value;
  const auto& [cluster, voter, candidate, epoch, log] = candidacy;
  auto to = message.initVoteRequest();
  write(cluster, to.initCluster());
  write(voter, to.initVoter());
  write(candidate, to.initCandidate());
  to.setEpoch(epoch.value());
  write(log, to.initLog());
  to.setPreVote(pre_vote);
}
void write(const VoteResponse& value, peer::QuorumMessage::Builder message) {
  const auto& [epoch, pre_vote, granted, latest_epoch] = value;
  auto to = message.initVoteResponse();
  to.setEpoch(epoch.value());
  to.setPreVote(pre_vote);
  to.setGranted(granted);
  to.setLatestEpoch(latest_epoch.value());
}
void write(const FindLeaderRequest&, peer::QuorumMessage::Builder message) { message.setFindLeaderRequest(); }
void write(const LeaderHint& value, peer::QuorumMessage::Builder message) {
  const auto& [leader] = value;
  message.initLeaderHint().setLeader(leader.value());
}
void write(const BeginQuorumEpoch& value, peer::QuorumMessage::Builder message) {
  const auto& [epoch] = value;
  message.initBeginQuorumEpoch().setEpoch(epoch.value());
}
void write(const EpochFenced& value, peer::QuorumMessage::Builder message) {
  const auto& [latest_epoch] = value;
  message.initEpochFenced().setLatestEpoch(latest_epoch.value());
}
void write(const StreamRequest& value, peer::QuorumMessage::Builder message) {
  const auto& [epoch, node, may_vote, log, machine, epoch_id] = value;
  auto to = message.initStreamRequest();
  to.setEpoch(epoch.value());
  write(node, to.initNode());
  to.setMayVote(may_vote);
  to.setMachine(text_of(machine));
  to.setEpochId(epoch_id);
  write(log, to.initLog());
}
void write(const StreamResponse& value, peer::QuorumMessage::Builder message) {
  const auto& [epoch, stream, requested, matches, epoch_end, snapshot] = value;
  auto to = message.initStreamResponse();
  to.setEpoch(epoch.value());
  to.setStream(stream);
  write(requested, to.initRequested());
  to.setMatches(matches);
  write(epoch_end, to.initEpochEnd());
  if (snapshot.has_value()) write(*snapshot, to.initSnapshot());
}
void write(const SnapshotRequest& value, peer::QuorumMessage::Builder message) {
  const auto& [epoch, snapshot, position] = value;
  auto to = message.initSnapshotRequest();
  to.setEpoch(epoch.value());
  write(snapshot, to.initSnapshot());
  to.setPosition(position);
}
void write(const SnapshotChunk& value, peer::QuorumMessage::Builder message) {
  const auto& [epoch, snapshot, position, size, bytes] = value;
  auto to = message.initSnapshotChunk();
  to.setEpoch(epoch.value());
  write(snapshot, to.initSnapshot());
  to.setPosition(position);
  to.setSize(size);
  to.setBytes(data_of(bytes));
}
void write(const AppendEntriesRequest& value, peer::QuorumMessage::Builder message) {
  const auto& [epoch, stream, start, batches, high_watermark, leadership_check] = value;
  auto to = message.initAppendEntriesRequest();
  to.setEpoch(epoch.value());
  to.setStream(stream);
  to.setStart(start.value());
  to.setBatches(data_of(batches));
  to.setHighWatermark(high_watermark.value());
  to.setLeadershipCheck(leadership_check);
}
void write(const AppendEntriesResponse& value, peer::QuorumMessage::Builder message) {
  const auto& [epoch, stream, log_end, synced_end, leadership_check] = value;
  auto to = message.initAppendEntriesResponse();
  to.setEpoch(epoch.value());
  to.setStream(stream);
  to.setLogEnd(log_end.value());
  to.setSyncedEnd(synced_end.value());
  to.setLeadershipCheck(leadership_check);
}

}  // namespace

void write(const QuorumMessage& value, peer::QuorumMessage::Builder to) {
  std::visit([&](const auto& what) { write(what, to); }, value);
}

std::optional<QuorumMessage> read_quorum(peer::QuorumMessage::Reader message) {
  switch (message.which()) {
    case peer::QuorumMessage::BOOTSTRAP_REQUEST: {
      const auto from = message.getBootstrapRequest();
      return BootstrapRequest{.round = from.getRound(),
                              .voters = read_list(from.getVoters(), limits::kSettingListMax, read_id)};
    }
    case peer::QuorumMessage::BOOTSTRAP_RESPONSE: {
      const auto from = message.getBootstrapResponse();
      return BootstrapResponse{.round = from.getRound(),
                               .node = read_voter(from.getNode()),
                               .is_empty = from.getIsEmpty(),
                               .voters_match = from.getVotersMatch()};
    }
    case peer::QuorumMessage::TIMEOUT_NOW: return TimeoutNow{.epoch = LeaderEpoch(message.getTimeoutNow().getEpoch())};
    case peer::QuorumMessage::VOTE_REQUEST: {
      const auto from = message.getVoteRequest();
      return VoteRequest{.candidacy = {.cluster = read_uuid(from.getCluster()),
                                       .voter = read_voter(from.getVoter()),
                                       .candidate = read_voter(from.getCandidate()),
                                       .epoch = LeaderEpoch(from.getEpoch()),
                                       .log = read_position(from.getLog())},
                         .pre_vote = from.getPreVote()};
    }
    case peer::QuorumMessage::VOTE_RESPONSE: {
      const auto from = message.getVoteResponse();
      return VoteResponse{.epoch = LeaderEpoch(from.getEpoch()),
                          .pre_vote = from.getPreVote(),
                          .granted = from.getGranted(),
                          .latest_epoch = LeaderEpoch(from.getLatestEpoch())};
    }
    case peer::QuorumMessage::FIND_LEADER_REQUEST: return FindLeaderRequest{};
    case peer::QuorumMessage::LEADER_HINT: return LeaderHint{.leader = BrokerId(message.getLeaderHint().getLeader())};
    case peer::QuorumMessage::BEGIN_QUORUM_EPOCH:
      return BeginQuorumEpoch{.epoch = LeaderEpoch(message.getBeginQuorumEpoch().getEpoch())};
    case peer::QuorumMessage::EPOCH_FENCED:
      return EpochFenced{.latest_epoch = LeaderEpoch(message.getEpochFenced().getLatestEpoch())};
    case peer::QuorumMessage::STREAM_REQUEST: {
      const auto from = message.getStreamRequest();
      return StreamRequest{.epoch = LeaderEpoch(from.getEpoch()),
                           .node = read_voter(from.getNode()),
                           .may_vote = from.getMayVote(),
                           .log = read_position(from.getLog()),
                           .machine = read_text(from.getMachine()),
                           .epoch_id = from.getEpochId()};
    }
    case peer::QuorumMessage::STREAM_RESPONSE: {
      const auto from = message.getStreamResponse();
      return StreamResponse{
          .epoch = LeaderEpoch(from.getEpoch()),
          .stream = from.getStream(),
          .requested = read_position(from.getRequested()),
          .matches = from.getMatches(),
          .epoch_end = read_epoch_end(from.getEpochEnd()),
          .snapshot = from.hasSnapshot() ? std::optional(read_snapshot(from.getSnapshot())) : std::nullopt};
    }
    case peer::QuorumMessage::SNAPSHOT_REQUEST: {
      const auto from = message.getSnapshotRequest();
      return SnapshotRequest{.epoch = LeaderEpoch(from.getEpoch()),
                             .snapshot = read_snapshot(from.getSnapshot()),
                             .position = from.getPosition()};
    }
    case peer::QuorumMessage::SNAPSHOT_CHUNK: {
      const auto from = message.getSnapshotChunk();
      return SnapshotChunk{.epoch = LeaderEpoch(from.getEpoch()),
                           .snapshot = read_snapshot(from.getSnapshot()),
                           .position = from.getPosition(),
                           .size = from.getSize(),
                           .bytes = read_data(from.getBytes())};
    }
    case peer::QuorumMessage::APPEND_ENTRIES_REQUEST: {
      const auto from = message.getAppendEntriesRequest();
      return AppendEntriesRequest{.epoch = LeaderEpoch(from.getEpoch()),
                                  .stream = from.getStream(),
                                  .start = Offset(from.getStart()),
                                  .batches = read_data(from.getBatches()),
                                  .high_watermark = Offset(from.getHighWatermark()),
                                  .leadership_check = from.getLeadershipCheck()};
    }
    case peer::QuorumMessage::APPEND_ENTRIES_RESPONSE: {
      const auto from = message.getAppendEntriesResponse();
      return AppendEntriesResponse{.epoch = LeaderEpoch(from.getEpoch()),
                                   .stream = from.getStream(),
                                   .log_end = Offset(from.getLogEnd()),
                                   .synced_end = Offset(from.getSyncedEnd()),
                                   .leadership_check = from.getLeadershipCheck()};
    }
  }
  return std::nullopt;
}

}  // namespace ottla
