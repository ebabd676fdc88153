#include "core/broker/partitions/internal_append.h"

#include <utility>

#include "core/broker/partitions/partition_access.h"
#include "core/broker/runtime/purgatory.h"
#include "core/broker/runtime/topic_log_config.h"

namespace ottla {

class InternalAppends::Delayed final : public DelayedOperation {
 public:
  Delayed(InternalAppends& owner, InternalAppend request) : owner_(owner), request_(std::move(request)) {}

  // Returns true once the append has ended and `done` has been called.
  bool advance() { return (end_ != Offset(0) || append()) && check_committed(); }
  [[nodiscard]] LogNumber log() const { return log_; }
  [[nodiscard]] bool abandoned() const override { return end_ == Offset(0) && is_dropped(); }

  bool wake(Wake why, LogNumber) override {
    switch (why) {
      case Wake::advanced:
      case Wake::completed: return advance();
      case Wake::deadline: return finish(ErrorCode::request_timed_out);
      case Wake::stopping: return finish(ErrorCode::not_leader_or_follower);
    }
    OTTLA_UNREACHABLE("a reason to wake");
  }

 private:
  [[nodiscard]] bool is_dropped() const { return request_.link != nullptr && !*request_.link; }
  // Tries to append the batch. Returns false if the log is not ready yet.
  bool append() {
    if (is_dropped()) return finish(ErrorCode::network_exception);
    const TopicImage* topic = owner_.broker_.image->find_topic(request_.partition.topic);
    const PartitionAccess access =
        owner_.partitions_.access_leader(topic, request_.partition.partition, request_.leader_epoch);
    log_ = access.number;
    if (access.error != ErrorCode::none) return finish(access.error);
    // The log's notification wakes this operation when the replica is ready.
    if (!access.replica->ready()) return false;
    if (owner_.topics_.rules(*owner_.broker_.image, *topic).is_mirror || access.replica->is_read_only())
      return finish(request_.outcome_in_mirror(*access.replica));
    if (!access.replica->has_min_isr()) return finish(ErrorCode::not_enough_replicas);
    const auto appended = request_.append(*access.replica);
    if (!appended.ok()) return finish(appended.error());
    epoch_ = access.replica->leader_epoch();
    end_ = appended->last_offset + 1;
    return true;
  }
  bool check_committed() {
    if (finished_) return true;
    const Replica* replica = owner_.replicas_.find(log_);
    if (replica == nullptr) return finish(ErrorCode::not_leader_or_follower);
    // The epoch is checked before the high watermark. After a leader change, the batch may be truncated and the high
    // watermark may still rise past its offset.
    if (replica->leader_epoch() != epoch_) return finish(ErrorCode::not_leader_or_follower);
    if (replica->high_watermark() >= end_) return finish(ErrorCode::none);
    const ErrorCode error = replica->check_leader(kNoLeaderEpoch);
    return error != ErrorCode::none && finish(error);
  }
  bool finish(ErrorCode error) {
    finished_ = true;
    std::exchange(request_.done, nullptr)(error);
    return true;
  }

  InternalAppends& owner_;
  InternalAppend request_;
  bool finished_ = false;
  LogNumber log_{0};
  LeaderEpoch epoch_ = kNoLeaderEpoch;
  // The offset after the appended batch, or 0 if the batch has not been appended yet.
  Offset end_{0};
};

void InternalAppends::append_and_commit(InternalAppend request) {
  const Instant deadline = broker_.now + request.timeout;
  auto delayed = std::make_unique<Delayed>(*this, std::move(request));
  if (delayed->advance()) return;
  const LogNumber log = delayed->log();
  purgatory_.park(std::move(delayed), deadline, {&log, 1});
}

}  // namespace ottla
