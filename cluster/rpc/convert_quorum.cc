// What the members of the metadata quorum say to each other (core/raft/messages.h).
#include "cluster/rpc/convert_parts.h"

namespace ottla {
namespace {

void write(const BootstrapRequest& said, peer::QuorumMessage::Builder message) {
  const auto& [round, voters] = said;
  auto to = message.initFoundingQuestion();
  to.setRound(round);
  write_ids(voters, to.initVoters(count_of(voters)));
}
void write(const BootstrapResponse& said, peer::QuorumMessage::Builder message) {
  const auto& [round, node, is_empty, voters_match] = said;
  auto to = message.initFoundingAnswer();
  to.setRound(round);
  write(node, to.initNode());
  to.setIsEmpty(is_empty);
  to.setAgrees(voters_match);
}
void write(const TimeoutNow& said, peer::QuorumMessage::Builder message) {
  const auto& [epoch] = said;
  message.initTakeOver().setEpoch(epoch.value());
}
void write(const VoteRequest& said, peer::QuorumMessage::Builder message) {
  const auto& [question, pre_vote] = said;
  const auto& [cluster, asked, candidate, epoch, log] = question;
  auto to = message.initVoteRequest();
  write(cluster, to.initCluster());
  write(asked, to.initAsked());
  write(candidate, to.initCandidate());
  to.setEpoch(epoch.value());
  write(log, to.initLog());
  to.setOnTrial(pre_vote);
}
void write(const VoteResponse& said, peer::QuorumMessage::Builder message) {
  const auto& [epoch, pre_vote, granted, latest] = said;
  auto to = message.initVoteResponse();
  to.setEpoch(epoch.value());
  to.setOnTrial(pre_vote);
  to.setGranted(granted);
  to.setLatest(latest.value());
}
void write(const FindLeaderRequest&, peer::QuorumMessage::Builder message) { message.setLeaderQuestion(); }
void write(const LeaderHint& said, peer::QuorumMessage::Builder message) {
  const auto& [leader] = said;
  message.initKnownLeader().setLeader(leader.value());
}
void write(const BeginQuorumEpoch& said, peer::QuorumMessage::Builder message) {
  const auto& [epoch] = said;
  message.initLeaderAnnouncement().setEpoch(epoch.value());
}
void write(const EpochFenced& said, peer::QuorumMessage::Builder message) {
  const auto& [latest] = said;
  message.initEpochOutdated().setLatest(latest.value());
}
void write(const StreamRequest& said, peer::QuorumMessage::Builder message) {
  const auto& [epoch, node, may_vote, log] = said;
  auto to = message.initStreamRequest();
  to.setEpoch(epoch.value());
  write(node, to.initNode());
  to.setMayVote(may_vote);
  write(log, to.initLog());
}
void write(const StreamResponse& said, peer::QuorumMessage::Builder message) {
  const auto& [epoch, stream, asked, matches, here, snapshot] = said;
  auto to = message.initStreamResponse();
  to.setEpoch(epoch.value());
  to.setStream(stream);
  write(asked, to.initAsked());
  to.setContinues(matches);
  write(here, to.initHere());
  if (snapshot.has_value()) write(*snapshot, to.initSnapshot());
}
void write(const SnapshotRequest& said, peer::QuorumMessage::Builder message) {
  const auto& [epoch, snapshot, position] = said;
  auto to = message.initSnapshotRequest();
  to.setEpoch(epoch.value());
  write(snapshot, to.initSnapshot());
  to.setPosition(position);
}
void write(const SnapshotChunk& said, peer::QuorumMessage::Builder message) {
  const auto& [epoch, snapshot, position, size, bytes] = said;
  auto to = message.initSnapshotPiece();
  to.setEpoch(epoch.value());
  write(snapshot, to.initSnapshot());
  to.setPosition(position);
  to.setSize(size);
  to.setBytes(data_of(bytes));
}
void write(const AppendEntriesRequest& said, peer::QuorumMessage::Builder message) {
  const auto& [epoch, stream, start, batches, committed_end, question] = said;
  auto to = message.initPush();
  to.setEpoch(epoch.value());
  to.setStream(stream);
  to.setStart(start.value());
  to.setBatches(data_of(batches));
  to.setCommittedEnd(committed_end.value());
  to.setQuestion(question);
}
void write(const AppendEntriesResponse& said, peer::QuorumMessage::Builder message) {
  const auto& [epoch, stream, log_end, synced_end, answered] = said;
  auto to = message.initProgress();
  to.setEpoch(epoch.value());
  to.setStream(stream);
  to.setLogEnd(log_end.value());
  to.setSyncedEnd(synced_end.value());
  to.setAnswered(answered);
}

}  // namespace

void write(const QuorumMessage& said, peer::QuorumMessage::Builder to) {
  std::visit([&](const auto& what) { write(what, to); }, said);
}

std::optional<QuorumMessage> read_quorum(peer::QuorumMessage::Reader message) {
  switch (message.which()) {
    case peer::QuorumMessage::FOUNDING_QUESTION: {
      const auto from = message.getFoundingQuestion();
      return BootstrapRequest{.round = from.getRound(),
                              .voters = read_list(from.getVoters(), limits::kSettingListMax, read_id)};
    }
    case peer::QuorumMessage::FOUNDING_ANSWER: {
      const auto from = message.getFoundingAnswer();
      return BootstrapResponse{.round = from.getRound(),
                            .node = read_voter(from.getNode()),
                            .is_empty = from.getIsEmpty(),
                            .voters_match = from.getAgrees()};
    }
    case peer::QuorumMessage::TAKE_OVER: return TimeoutNow{.epoch = LeaderEpoch(message.getTakeOver().getEpoch())};
    case peer::QuorumMessage::VOTE_REQUEST: {
      const auto from = message.getVoteRequest();
      return VoteRequest{.question = {.cluster = read_uuid(from.getCluster()),
                                      .asked = read_voter(from.getAsked()),
                                      .candidate = read_voter(from.getCandidate()),
                                      .epoch = LeaderEpoch(from.getEpoch()),
                                      .log = read_position(from.getLog())},
                         .pre_vote = from.getOnTrial()};
    }
    case peer::QuorumMessage::VOTE_RESPONSE: {
      const auto from = message.getVoteResponse();
      return VoteResponse{.epoch = LeaderEpoch(from.getEpoch()),
                          .pre_vote = from.getOnTrial(),
                          .granted = from.getGranted(),
                          .latest = LeaderEpoch(from.getLatest())};
    }
    case peer::QuorumMessage::LEADER_QUESTION: return FindLeaderRequest{};
    case peer::QuorumMessage::KNOWN_LEADER:
      return LeaderHint{.leader = BrokerId(message.getKnownLeader().getLeader())};
    case peer::QuorumMessage::LEADER_ANNOUNCEMENT:
      return BeginQuorumEpoch{.epoch = LeaderEpoch(message.getLeaderAnnouncement().getEpoch())};
    case peer::QuorumMessage::EPOCH_OUTDATED:
      return EpochFenced{.latest = LeaderEpoch(message.getEpochOutdated().getLatest())};
    case peer::QuorumMessage::STREAM_REQUEST: {
      const auto from = message.getStreamRequest();
      return StreamRequest{.epoch = LeaderEpoch(from.getEpoch()),
                           .node = read_voter(from.getNode()),
                           .may_vote = from.getMayVote(),
                           .log = read_position(from.getLog())};
    }
    case peer::QuorumMessage::STREAM_RESPONSE: {
      const auto from = message.getStreamResponse();
      return StreamResponse{
          .epoch = LeaderEpoch(from.getEpoch()),
          .stream = from.getStream(),
          .asked = read_position(from.getAsked()),
          .matches = from.getContinues(),
          .here = read_epoch_end(from.getHere()),
          .snapshot = from.hasSnapshot() ? std::optional(read_snapshot(from.getSnapshot())) : std::nullopt};
    }
    case peer::QuorumMessage::SNAPSHOT_REQUEST: {
      const auto from = message.getSnapshotRequest();
      return SnapshotRequest{.epoch = LeaderEpoch(from.getEpoch()),
                             .snapshot = read_snapshot(from.getSnapshot()),
                             .position = from.getPosition()};
    }
    case peer::QuorumMessage::SNAPSHOT_PIECE: {
      const auto from = message.getSnapshotPiece();
      return SnapshotChunk{.epoch = LeaderEpoch(from.getEpoch()),
                           .snapshot = read_snapshot(from.getSnapshot()),
                           .position = from.getPosition(),
                           .size = from.getSize(),
                           .bytes = read_data(from.getBytes())};
    }
    case peer::QuorumMessage::PUSH: {
      const auto from = message.getPush();
      return AppendEntriesRequest{.epoch = LeaderEpoch(from.getEpoch()),
                  .stream = from.getStream(),
                  .start = Offset(from.getStart()),
                  .batches = read_data(from.getBatches()),
                  .committed_end = Offset(from.getCommittedEnd()),
                  .question = from.getQuestion()};
    }
    case peer::QuorumMessage::PROGRESS: {
      const auto from = message.getProgress();
      return AppendEntriesResponse{.epoch = LeaderEpoch(from.getEpoch()),
                      .stream = from.getStream(),
                      .log_end = Offset(from.getLogEnd()),
                      .synced_end = Offset(from.getSyncedEnd()),
                      .answered = from.getAnswered()};
    }
  }
  return std::nullopt;
}

}  // namespace ottla
