// The settings of one node of the metadata quorum.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/foundation/base/turn_budget.h"
#include "core/foundation/model/limits/units.h"
#include "core/replication/raft/voters.h"

namespace ottla {

namespace raft {
inline constexpr Duration kElectionTimeout = Duration::from_ms(1500);
}  // namespace raft

struct QuorumOptions {
  BrokerId self = kNoBroker;
  // The directory.id of the data directory that holds the metadata log.
  Uuid directory;
  // The configured voters, which bootstrap a cluster together (bootstrap.h). A node that is not among them only joins.
  // If the voters are not set, the node is the whole quorum, and rejects a log that names other voters.
  std::optional<std::vector<BrokerId>> voters = std::nullopt;
  // If this node bootstraps a cluster alone, these nodes become the other voters once they have joined.
  std::vector<BrokerId> awaited_voters{};
  // The nodes to ask who the leader is, as long as the log names no voters.
  std::vector<BrokerId> peers;
  // An ephemeral directory is deleted when the process ends, so nothing waits for syncs.
  bool ephemeral = false;
  // The values of metadata.log.segment.bytes and metadata.log.segment.ms.
  int64_t segment_size_max = int64_t{1} << 30;
  Duration segment_age_max = Duration::from_s(int64_t{7} * 24 * 3600);
  // The value of metadata.log.max.record.bytes.between.snapshots.
  int64_t snapshot_after = int64_t{20} << 20;
  // The value of metadata.log.max.snapshot.interval.ms. With 0, only the size of the log triggers snapshots.
  Duration snapshot_interval = Duration::from_s(3600);
  // process.roles decides whether the node may become a voter.
  bool may_vote = true;
  // The leader promotes at most one node per machine to a voter. An empty name means that this node has its machine to
  // itself.
  std::string machine{};
  // The maximum size of the batches in one message. A single larger batch is still sent.
  size_t append_size_max = 256 * limits::kKiB;
  // The leader promotes observers as soon as they have caught up, until there are this many voters.
  size_t target_voter_count = 3;
  // A follower waits this long for its leader, and a leader for a majority.
  Duration election_timeout = raft::kElectionTimeout;
  // The value of ottla.quorum.first.election.wait.ms.
  Duration first_election_wait = raft::kElectionTimeout;
  int64_t turn_work_max = kTurnWorkDefault;
  // The offset at which the log restarted after a forced recovery, or 0 if there was none. A log that ends below it
  // names the old voters, so the node starts no election until it has the leader's snapshot.
  Offset recovery{0};
  // The node's log.dirs, which an error message needs to show the command that salvages a damaged log.
  std::string data_directories{};
};

namespace raft {

// The delay before a retry after a disk error.
inline constexpr Duration kRetryDelay = Duration::from_s(1);
// A request without a response is sent again after this time.
inline constexpr Duration kRequestTimeout = Duration::from_ms(200);
// The number of heartbeats that a leader sends per election timeout.
inline constexpr int kHeartbeatsPerTimeout = 5;
// An observer gets only one out of this many heartbeats.
inline constexpr int kHeartbeatsPerObserver = 2;
// Reading or sending this many bytes of the log costs one unit of work (turn_budget.h).
inline constexpr size_t kBytesPerWork = limits::kKiB;
// A node whose quorum-state is damaged skips this many epochs, so that it does not vote twice in one.
inline constexpr int32_t kEpochSkip = 1000;

}  // namespace raft
}  // namespace ottla
