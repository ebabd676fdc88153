// Responds to the nodes that compare replicas (replica_comparisons.h).
//
// Each requesting node has at most one task here. A task suspends the compaction of its log from the first request
// until the digest is sent, or until the node stops asking. Digests are computed one at a time, in request order and
// within the scrub's rate limit. So all comparisons together use one thread, one file and the memory of one job.
#pragma once

#include <list>
#include <memory>
#include <optional>

#include "core/broker/peers/peer_requests.h"
#include "core/broker/runtime/broker_state.h"
#include "core/foundation/io/job.h"
#include "core/storage/log/log_number.h"

namespace ottla {

class DigestPass;
class Replica;
class ReplicaComparisons;
class ReplicaManager;

class DigestServer {
 public:
  // Every request gets a response within this time. The status is `pending` if the result is not ready by then.
  static constexpr Duration kResponseDelayMax = Duration::from_s(2);

  // All arguments must outlive this object.
  DigestServer(const BrokerState& broker, PeerRequests& peers, ReplicaManager& replicas,
               ReplicaComparisons& comparisons, Jobs& jobs);
  ~DigestServer();

  void tick();
  [[nodiscard]] Instant next_deadline() const { return next_step_; }
  // Returns false if the job belongs to another owner.
  bool completed(JobId id, Job& result);

  [[nodiscard]] int64_t read_size() const { return read_size_; }

 private:
  struct Task {
    Requester requester;
    DigestRequest request;
    LogNumber log;
    uint64_t generation = 0;
    Instant asked_at{};
    bool owes_response = false;
    // The time at which the replica began to wait for the leader's high watermark, or for its index of aborted
    // transactions.
    Instant waits_since = Instant::never();
    Instant next_index_read{};
    std::unique_ptr<DigestPass> pass{};
    bool has_job = false;
  };
  struct RunningJob {
    JobId id;
    Instant began;
    size_t directory = 0;
  };

  void receive(const Requester& requester, const DigestRequest& request);
  void advance_all();
  // Returns the response, or nothing while the task has to wait. `is_first` says that no earlier task wants a digest.
  std::optional<DigestResponse> advance(Task& task, bool is_first);
  std::optional<DigestResponse> begin_digest(Task& task, Replica& replica);
  [[nodiscard]] DigestResponse describe(const Replica& replica) const;
  std::list<Task>::iterator remove(std::list<Task>::iterator task);

  const BrokerState& broker_;
  PeerRequests& peers_;
  ReplicaManager& replicas_;
  Jobs& jobs_;
  std::list<Task> tasks_;
  std::optional<RunningJob> job_;
  Instant next_step_ = Instant::never();
  int64_t read_size_ = 0;
};

}  // namespace ottla
