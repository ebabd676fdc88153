// Runs the controller on top of the metadata log. It handles requests while this node leads the log. It also reads the
// log for the whole node, whichever node leads, and publishes committed changes as deltas, each once.
//
// There are two images. The committed one is safe. The latest one also has records that were appended and can still be
// lost. Operations use the latest, so that two requests in one turn cannot both create the same topic. Images are
// immutable: when the node loses the leadership it goes back to the committed image, and nothing has to be undone. The
// delta of appended records is kept until they are committed, and published then. So a leader applies its records once
// and never reads them back.
//
// A response waits until everything that its operation saw is committed. If the operation wrote nothing, the response
// also waits until other nodes have confirmed that this node still leads. If the node loses the leadership meanwhile, a
// request that wrote something gets request_timed_out, because the next leader may have its records and commit them.
// Other requests get not_controller, and are safe to retry.
//
// The response to a change of ACLs or credentials waits until all active brokers have the change, so that a revoked
// permission is gone everywhere. The response to CreateTopics or CreatePartitions also waits for all brokers, so that
// the client's next request can go to any of them. That wait is short, and never makes the request fail.
//
// The runtime loads and writes snapshots when the log asks for that. While it leads, it fences brokers whose sessions
// have expired.
//
// A turn has a budget of work. Operations run one at a time, in the order of their arrival, and a large one takes
// several turns (operation.h). Only heartbeats that change nothing may overtake it, so that no session expires
// meanwhile. Reading the log and publishing continue in later turns, too. Work on whole images runs in jobs
// (image_jobs.h).
//
// In each turn the owner calls tick(), runs the log's turn, which notifies the runtime, then calls take_committed()
// until there is nothing left, and take_responses().
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/base/entropy.h"
#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/time.h"
#include "core/foundation/base/turn_budget.h"
#include "core/foundation/model/settings_values.h"
#include "core/metadata/delta.h"
#include "core/protocol/record/batch_builder.h"
#include "core/protocol/record/decompression_scratch.h"
#include "core/replication/controller/auto_balancer.h"
#include "core/replication/controller/broker_sessions.h"
#include "core/replication/controller/channel.h"
#include "core/replication/controller/image_jobs.h"
#include "core/replication/controller/operation.h"
#include "core/replication/state_machine/commit_queue.h"
#include "core/storage/log/leadership_check.h"
#include "core/storage/log/replicated_log.h"

namespace ottla {

class ControllerRuntime final : public ControllerChannel, private ReplicatedLog::Observer {
 public:
  struct Options {
    // The incarnation of this node's broker, or zero if the node has no broker. No image is published before that
    // incarnation is registered.
    Incarnation incarnation{};
    // `node`, `entropy`, `sink` and `log` must outlive the runtime.
    const SettingValues* node = nullptr;
    Entropy* entropy = nullptr;
    LogSink* sink = nullptr;
    ReplicatedLog* log = nullptr;
    // Confirms that this node still leads the metadata log. It is null if no other node can become the leader.
    LeadershipCheck* check = nullptr;
    // If these credentials are set, this node turns on security and creates the admin user when it becomes the leader.
    std::optional<AdminCredentials> admin{};
    // `jobs` must outlive the runtime. If it is null, the work of jobs is done synchronously.
    Jobs* jobs = nullptr;
    int64_t turn_work_max = kTurnWorkDefault;
    // True if a data directory of this node is on a case-insensitive file system.
    bool disk_ignores_case = false;
  };

  // The runtime registers itself as the observer of the log.
  ControllerRuntime(const Options& options, Instant now, Timestamp wall);
  ~ControllerRuntime() override;
  ControllerRuntime(const ControllerRuntime&) = delete;
  ControllerRuntime& operator=(const ControllerRuntime&) = delete;

  void tick(Instant now, Timestamp wall);
  [[nodiscard]] Instant next_deadline() const;
  [[nodiscard]] int64_t turn_work() const {
    return operation_budget_.spent() + read_budget_.spent() + publish_budget_.spent();
  }
  // Returns false if the job belongs to another owner.
  bool completed(JobId id, Job& result);

  // Executes the request, at once if no other is queued, and responds later. The response is not_controller unless this
  // node is the active controller.
  ControllerRequestId send(ControllerRequest request) override;
  // Returns the broker registrations that were sent but are not in latest() yet.
  [[nodiscard]] std::vector<const RegisterBroker*> queued_registrations() const;
  // Reports that an incarnation of a broker has exited. If that incarnation is the registered one, the broker is fenced
  // in the next turn, or when this node becomes the active controller.
  void broker_exited(BrokerId broker, const Incarnation& incarnation);
  // Withdraws broker_exited(), because the broker is reachable again.
  void broker_reconnected(BrokerId broker) { exited_.erase(broker); }
  // Does nothing if this node cannot elect that replica now. The caller watches the image, and may repeat the call.
  void force_leader(const ForcedElection& election);

  // Returns the next committed change as a finished delta, or null if there is none yet. The delta is valid until the
  // next call. The first delta contains the whole image. It comes once the node has read everything that was committed
  // before its start, and the registration of its own broker.
  const MetadataDelta* take_committed();
  // Returns the image after the last delta that was taken. The image is empty before the first delta.
  [[nodiscard]] const ImagePtr& image() const { return published_image_; }
  // Returns the image that the next operation will use. It includes records that are not committed yet.
  [[nodiscard]] const ImagePtr& latest() const {
    return appended_.empty() ? committed_image_ : appended_.back()->after();
  }
  // Returns the responses that can be sent now. They are valid until the next call.
  std::span<const ControllerReply> take_responses();

  // Whether this node is the active controller: it leads the log, and its image has all that was committed before.
  [[nodiscard]] bool is_active() const { return is_active_; }
  // Null unless this node is the active controller.
  [[nodiscard]] const AutoBalancer* balancer() const { return balancer_.get(); }
  // The reason is set if the metadata log cannot be read or contradicts itself. The node must then stop.
  [[nodiscard]] const std::optional<std::string>& failed() const { return failed_; }

  // These invariant checks are defined in controller_invariants.cc. check_no_response_is_due() holds only right after
  // take_responses().
  void check_invariants(const InvariantCheck& check) const;
  void check_no_response_is_due(const InvariantCheck& check) const;

 private:
  // The delta of records that are appended but not yet committed.
  using Appended = std::unique_ptr<MetadataDelta>;
  struct ExecutedRequest {
    ControllerResponse response;
    // Everything that the operation saw or wrote lies below this offset. It is 0 if the operation was not executed.
    Offset until{0};
    // True if the operation's records are in the log.
    bool wrote = false;
  };
  // A request that waits for its next step.
  struct QueuedRequest {
    ControllerRequestId id;
    ControllerRequest request;
    Instant deadline;
    OperationProgress progress{};
  };
  struct Fencing {
    BrokerId broker = kNoBroker;
    OperationProgress progress{};
  };
  struct Reconciliation {
    bool rebalances = false;
    OperationProgress progress{};
  };
  struct PendingResponse {
    ControllerReply reply;
    bool wrote = false;
    // The broker whose registration or heartbeat this is, or kNoBroker for other requests.
    BrokerId broker = kNoBroker;
    // The number of the leadership check that the response waits for, or 0 if it needs none.
    uint64_t leadership_check = 0;
    // The response waits until all brokers have read the log up to this offset. It need not wait if this is 0.
    Offset security_change_end{0};
    // Until this time at most, the response waits for all brokers to learn of new partitions.
    Instant announce_until{};
    // The end of the records that create the new partitions, or 0 if the response does not wait for brokers to read
    // them.
    Offset creation_end{0};
  };

  void committed(Offset end) override;
  void leadership_gained(LeaderEpoch epoch, Offset start) override;
  void leadership_lost(LeaderEpoch epoch) override;
  void truncated(Offset end) override;
  void snapshot_needed(Offset start) override;
  void readable(Offset offset) override;
  void failed(LogError error) override;

  void advance();
  void read_log();
  void publish(std::unique_ptr<MetadataDelta> delta);
  void begin_publishing();
  void load_image(std::unique_ptr<ImageLoad> load);
  void on_image_loaded(ImageLoad& load);
  void release_taken();
  void activate();
  void deactivate();
  void check_leadership();
  void save_snapshot();
  Result<Offset, ControllerResponse> append(const RecordList& records);
  void log_unclean_elections(const MetadataDelta& delta);
  void log_leaderless_partitions();
  [[nodiscard]] OperationContext context() const;
  // Returns the authorizer for the latest image, or null if authorization is off.
  const Authorizer* authorizer();
  // Whether it is confirmed that this node led when it executed the request. A request that wrote records needs no
  // check, because their commit proves the leadership.
  [[nodiscard]] bool is_leadership_confirmed(const PendingResponse& waiting) const {
    return waiting.leadership_check == 0 || waiting.leadership_check <= options_.check->confirmed_leadership_check();
  }
  [[nodiscard]] bool is_propagated(const PendingResponse& response) const {
    return is_active_ && sessions_.all_caught_up_to(*published_image_, response.security_change_end, kNoBroker);
  }
  [[nodiscard]] bool is_announced(const PendingResponse& response) const {
    return !is_active_ || sessions_.all_caught_up_to(*published_image_, response.creation_end, kNoBroker);
  }
  void check_images(const InvariantCheck& check) const;
  void check_active(const InvariantCheck& check) const;
  void continue_operations();
  // Whether an operation has written some of its batches, or may have.
  [[nodiscard]] bool is_within_operation() const {
    return fencing_.has_value() || (!queued_.empty() && queued_.front().progress.is_continued);
  }
  bool accept_plain_heartbeat(const ControllerRequest& request);
  // Runs one step. Returns false if another one must follow.
  bool step(QueuedRequest& queued);
  std::optional<ExecutedRequest> execute(const ControllerRequest& request, OperationProgress& progress);
  void abandon_operations();
  BrokerId renew_session(const ControllerRequest& request, ExecutedRequest& executed);
  void on_committed(PendingResponse&& done);
  void respond(const PendingResponse& waiting, ErrorCode code, std::string_view why);
  void refuse(const PendingResponse& lost);
  void end_session(BrokerId broker, const Incarnation& incarnation);
  bool begin_fencing();
  void continue_fencing();
  // Runs one step of a round of reconcile_partitions(). Rounds repeat until one finds nothing to do.
  void reconcile();
  void balance();
  [[nodiscard]] Instant next_positions() const;
  void record_positions();
  [[nodiscard]] Instant next_reconcile() const;
  void fail_with(std::string why);

  Options options_;
  Instant now_;
  Timestamp wall_;
  ReplicatedLog& log_;

  // This image includes all committed records that the runtime has read or written.
  ImagePtr committed_image_;
  // This image includes all deltas that the owner has taken.
  ImagePtr published_image_;
  std::deque<Appended> appended_;
  // The authorizer is dropped whenever the ACLs may have changed, and is rebuilt on demand.
  std::optional<Authorizer> authorizer_;
  DenialLog denial_log_;
  std::deque<std::unique_ptr<MetadataDelta>> to_publish_;
  // The delta that take_committed() returned last, which the owner may still be using.
  std::unique_ptr<MetadataDelta> taken_;
  // The metadata log is committed up to this offset, which is 0 until the log first reports a commit.
  Offset committed_end_{0};
  std::optional<LeaderEpoch> leader_epoch_;
  Offset epoch_start_{0};
  // The end of the last batch that may have changed an ACL or a credential.
  Offset security_change_end_{0};
  // The end of the last batch that created a partition.
  Offset creation_end_{0};
  bool is_active_ = false;
  // True once the first image is published. From then on, every change is published too.
  bool is_publishing_ = false;
  // True if a read of committed records failed temporarily, and has to be retried.
  bool is_behind_ = false;
  // True if the turn's budget ran out before all committed records were read.
  bool has_unread_ = false;
  // Nothing is read or published while this job loads an image.
  std::optional<JobId> image_load_;
  TurnBudget operation_budget_;
  TurnBudget read_budget_;
  TurnBudget publish_budget_;

  std::deque<QueuedRequest> queued_;
  std::optional<Fencing> fencing_;
  std::optional<Reconciliation> reconciliation_;
  // The brokers that have exited and not reconnected since.
  std::map<BrokerId, Incarnation> exited_;
  BrokerSessions sessions_;
  std::unique_ptr<AutoBalancer> balancer_;
  Instant reconcile_at_;
  Instant balance_at_;
  Instant positions_at_;
  // The end offset of the last metadata record that stores the brokers' journal positions.
  Offset positions_end_{0};
  // True if a heartbeat has reported journal positions that are not in the metadata log yet.
  bool has_new_positions_ = false;
  // The end offset of the last image in which reconcile_partitions() found nothing to do.
  Offset reconciled_end_{0};
  uint64_t last_request_ = 0;
  // These responses wait for the records that they depend on to be committed.
  CommitQueue<PendingResponse> waiting_;
  // These responses wait for all brokers to apply a committed security change.
  CommitQueue<PendingResponse> propagating_;
  // These responses wait for all brokers to learn of new partitions.
  CommitQueue<PendingResponse> announcing_;
  std::vector<ControllerReply> replies_;
  std::vector<ControllerReply> returned_;

  BatchBuilder builder_;
  DecompressionScratch scratch_;
  std::optional<std::string> failed_;
};

}  // namespace ottla
