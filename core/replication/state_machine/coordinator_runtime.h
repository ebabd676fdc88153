// Runs a shard over the replicated log of one partition. While this node leads the partition, the runtime holds the
// shard and its hard state, which it has read from the log. Otherwise it holds nothing.
//
//   idle      another node leads; requests get not_coordinator
//   loading   the log is being read, a step a turn; requests get coordinator_load_in_progress
//   active    the shard serves requests
//   failed    the log cannot be read or makes no sense; requests get not_coordinator, and failure() says why
//
// Writing: records are replayed at once and gathered into a batch, which flush() appends once a turn. So all operations
// of a turn share a batch and a sync. When the append fails, the batch is rolled back: its replies are refused, and the
// shard rebuilds its soft state. That is not safe in the middle of an operation. So if a full batch is refused there,
// further writes of that operation are refused too, and the batch is rolled back afterwards.
//
// Normally only this runtime writes to the log while this node leads. If an administrator's tool writes to it anyway,
// the shard is loaded again, because its state no longer matches the log.
//
// In each turn the owner calls tick(), handles requests and calls flush(). Then it runs the log's turn, which notifies
// the runtime.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/time_advances.h"
#include "core/protocol/record/batch_builder.h"
#include "core/protocol/record/control_records.h"
#include "core/protocol/record/decompression_scratch.h"
#include "core/replication/state_machine/commit_queue.h"
#include "core/replication/state_machine/coordinator_shard.h"
#include "core/storage/log/replicated_log.h"

namespace ottla {

class CoordinatorRuntime final : private ReplicatedLog::Observer, private CoordinatorWriter {
 public:
  struct Options {
    // The name appears in log lines, such as "__consumer_offsets-7".
    std::string name;
    // `factory`, `log` and `sink` must outlive the runtime.
    CoordinatorShardFactory* factory = nullptr;
    ReplicatedLog* log = nullptr;
    LogSink* sink = nullptr;
    // The topic's max.message.bytes.
    size_t batch_size_max = 0;
    CompressionType compression = CompressionType::none;
    Duration commit_timeout = Duration::from_s(5);
    // The number of bytes that a load reads at a time.
    size_t load_step = size_t{256} << 10;
    // The runtimes share this budget of work per turn, and their owner renews it. If it is null, the runtime has its
    // own.
    TurnBudget* budget = nullptr;
    // The runtimes share this memory accounting, which must outlive them. If it is null, their memory is not limited.
    CoordinatorMemory* memory = nullptr;
    StateKind kind = StateKind::groups;
    // Records how far tests have advanced the time, and is null outside a test cluster. It must outlive the runtime.
    const TimeAdvances* time_advances = nullptr;
    // Called before the runtime gains or loses its leadership, or fails. The owner calls set_time() then.
    std::function<void()> on_activity = {};
  };
  enum class State : uint8_t { idle, loading, active, failed };

  // The runtime registers itself as the observer of the log.
  CoordinatorRuntime(Options options, Instant now, Timestamp wall);
  ~CoordinatorRuntime() override;
  CoordinatorRuntime(const CoordinatorRuntime&) = delete;
  CoordinatorRuntime& operator=(const CoordinatorRuntime&) = delete;

  void tick(Instant now, Timestamp wall);
  [[nodiscard]] Instant next_deadline() const;
  // A runtime that is not busy needs no tick and no flush until its deadline, its next operation, or on_activity.
  [[nodiscard]] bool is_busy() const;
  void set_time(Instant now, Timestamp wall) {
    now_ = now;
    wall_ = wall;
  }
  // Appends the open batch to the log. Returns true if there was something to append.
  bool flush();
  // Appends a transaction's marker and notifies the shard that the transaction has ended. The reply goes out when the
  // marker is committed. The marker is appended at once, because only the log knows whether it comes too late
  // (transaction_coordinator_fenced, invalid_producer_epoch). After an error nothing has happened. Call this only while
  // the runtime is active, and never from within the shard.
  ErrorCode end_transaction(TransactionEnd end, int16_t transaction_version, ReplyPtr& reply);
  // Expires what is old enough after a test has advanced the time. The shard's expire_now() is called once for each
  // `round`. Returns true when the resulting records are committed. The runtime must be active.
  bool catch_up(uint64_t round);
  // Call this when the log is destroyed, or is about to be. The runtime refuses all waiting requests, and never touches
  // the log again.
  void abandon();
  // Refuses all waiting requests, and serves no more from now on.
  void stop(ErrorCode reason);

  [[nodiscard]] State state() const { return state_; }
  // Call this before each operation. If it returns an error, the operation must not begin, and the error is the
  // response.
  [[nodiscard]] ErrorCode check();
  // The shard exists only while the runtime is active.
  [[nodiscard]] CoordinatorShard& shard() {
    OTTLA_ASSERT(state_ == State::active);
    return *shard_;
  }
  [[nodiscard]] CoordinatorWriter& writer() { return *this; }
  // Returns why the runtime has failed. The reason is also set while the reads of a load keep failing.
  [[nodiscard]] const std::string& failure() const { return failure_; }
  [[nodiscard]] size_t waiting_count() const { return deferred_replies_.size(); }
  // Checks the invariants of the runtime and of its shard.
  void check_invariants(const InvariantCheck& check) const;

 private:
  // --- ReplicatedLog::Observer
  void committed(Offset end) override;
  void leadership_gained(LeaderEpoch epoch, Offset start) override;
  void leadership_lost(LeaderEpoch epoch) override;
  void truncated(Offset end) override;
  void snapshot_needed(Offset start) override;
  void readable(Offset offset) override;
  void failed(LogError error) override;

  // --- CoordinatorWriter
  ErrorCode write(const CoordinatorRecords& records, const ProducerIdAndEpoch& transaction) override;
  void respond(ReplyPtr reply) override;
  [[nodiscard]] LeaderEpoch epoch() const override { return epoch_; }
  [[nodiscard]] Duration age_of(Timestamp stamped, Timestamp wall) const override {
    return wall - stamped +
           (options_.time_advances == nullptr ? Duration() : options_.time_advances->added_since(stamped));
  }
  TurnBudget& budget() override { return options_.budget != nullptr ? *options_.budget : own_budget_; }
  CoordinatorMemory& memory() override { return options_.memory != nullptr ? *options_.memory : own_memory_; }
  ErrorCode admit(const StateAdmission& admission, size_t size) override;

  // --- Loading
  void begin_load();
  void load_step();
  void on_read_error(LogError error);
  bool replay_batches(BytesView batches);
  bool replay_batch(const BatchView& batch);
  bool replay_control_batch(const BatchView& batch);
  void replay(const ReplayedRecord& record);

  void unload(ErrorCode reason);
  ErrorCode replay_if_admitted(const CoordinatorRecords& records, const ProducerIdAndEpoch& transaction);
  ErrorCode refuse_for_memory(const StateAdmission& admission) const;
  void begin_batch(const ProducerIdAndEpoch& transaction);
  void append_batch();
  void check_for_foreign_writes();
  void roll_back_failed_append();
  void fail(std::string reason);
  void report_activity() const;

  const Options options_;
  TurnBudget own_budget_;
  CoordinatorMemory own_memory_;
  // The log is null after abandon().
  ReplicatedLog* log_;
  Instant now_;
  Timestamp wall_;

  State state_ = State::idle;
  std::string failure_;
  // The epoch in which this node leads the partition, unless the runtime is idle.
  LeaderEpoch epoch_ = kNoLeaderEpoch;
  // Where the log ended when this node became its leader.
  Offset load_end_{0};
  // The offset up to which the load has read the log.
  Offset position_{0};
  // The time of the load's next read. It is never() while the load waits for a notification from the log.
  Instant next_read_ = Instant::never();
  // The number of consecutive reads that have failed.
  int failed_read_count_ = 0;
  size_t unknown_count_ = 0;

  std::unique_ptr<Timeline> timeline_;
  std::unique_ptr<CoordinatorShard> shard_;

  // The offset after the last record that was written, including those in the open batch.
  Offset written_end_{0};
  Offset committed_end_{0};
  CommitQueue<ReplyPtr> deferred_replies_;
  // The last round that was passed to catch_up(). A load or a rollback resets it to 0, so that expiration runs again.
  uint64_t catch_up_round_ = 0;
  // The value of written_end_ when the shard finished expiring for catch_up_round_.
  std::optional<Offset> catch_up_end_;

  // Records that the log refused, and that have yet to be rolled back.
  struct FailedAppend {
    Offset from;
    ErrorCode reason;
  };
  std::optional<FailedAppend> failed_append_;
  // --- The open batch
  bool batch_open_ = false;
  Offset batch_base_{0};
  ProducerIdAndEpoch batch_transaction_;
  BytesBuffer batch_;
  BatchBuilder builder_;
  DecompressionScratch scratch_;
};

}  // namespace ottla
