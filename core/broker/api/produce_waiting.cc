// A Produce request that waits: for logs that move, for the coordinator's answer, or for the job that checks its
// batches.
#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "core/broker/api/produce_work.h"
#include "core/broker/partition_access.h"
#include "core/broker/ready_wait.h"

namespace ottla {
namespace {

class WaitingProduce final : public Parked {
 public:
  explicit WaitingProduce(ProduceWork&& work) : work_(std::move(work)) {}

  bool wake(Wake why, LogNumber log) override {
    switch (why) {
      case Wake::noticed: return work_.advance(log) || was_parked_anew();
      case Wake::answered: return work_.advance() || was_parked_anew();
      case Wake::deadline: work_.give_up(ErrorCode::request_timed_out); return true;
      case Wake::stopping: work_.give_up(ErrorCode::not_leader_or_follower); return true;
    }
    OTTLA_UNREACHABLE("a reason to wake");
  }
  bool job_ended(const Job& job) override {
    work_.take_checked(finished<BatchIntakeJob>(job).results());
    if (!work_.advance()) ProduceWork::wait(std::move(work_));
    return true;
  }

 private:
  bool was_parked_anew() {
    if (!work_.must_park_anew()) return false;
    ProduceWork::wait(std::move(work_));
    return true;
  }

  ProduceWork work_;
};

}  // namespace

void ProduceWork::wait(ProduceWork&& work) {
  Services& services = *work.services_;
  // The request's timeout is meant for replication. With other acks the client always hears what became of its batch.
  const Duration asked_wait = Duration::from_ms(std::max<int64_t>(work.asked_->timeout_ms, 0));
  const Duration wait_max = work.asked_->acks == kAcksAll ? asked_wait : std::max(asked_wait, kReadyWaitMax);
  const Instant deadline = work.request_->received() + wait_max;
  const std::shared_ptr<Check> check = work.check_;
  ParkedId id{0};
  if (std::vector<BatchToTake> batches = work.take_batches_for_job(); !batches.empty()) {
    auto parked = std::make_unique<WaitingProduce>(std::move(work));
    const JobId job = services.jobs->start(std::make_unique<BatchIntakeJob>(std::move(batches)));
    id = services.parking->await_job(job, std::move(parked), deadline);
  } else {
    const std::span<const LogNumber> logs = work.watch_logs();
    std::unique_ptr<Parked> parked(new (services.parking->memory()) WaitingProduce(std::move(work)));
    id = services.parking->park(std::move(parked), deadline, logs);
  }
  if (check != nullptr) check->waiting = id;
}

std::vector<BatchToTake> ProduceWork::take_batches_for_job() {
  std::vector<BatchToTake> batches;
  if (!has(Stage::for_job)) return batches;
  for (Part& part : parts_) {
    if (part.stage != Stage::for_job) continue;
    enter(part, Stage::in_job);
    const TopicImage* topic = find_again(part).image;
    batches.push_back({.batch = request_->frame().slice_of(part.asked->records->view()),
                       .rules = topic != nullptr ? services_->topic_rules(*topic) : TopicRules(),
                       .now = services_->wall,
                       .zstd_allowed = request_->version() >= kZstdSince});
  }
  return batches;
}

// The logs of all parts that are not done, each once: a request may name a partition twice.
std::span<const LogNumber> ProduceWork::watch_logs() {
  const size_t waiting = parts_.size() - count(Stage::done);
  watched_ = request_->arena().array<Watched>(waiting);
  size_t count = 0;
  for (uint32_t at = 0; at < parts_.size(); ++at) {
    if (parts_[at].stage != Stage::done) watched_[count++] = {.log = parts_[at].log, .part = at};
  }
  std::sort(watched_.begin(), watched_.end());
  const std::span<LogNumber> logs = request_->arena().array<LogNumber>(waiting);
  count = 0;
  for (const Watched& one : watched_) {
    if (count == 0 || logs[count - 1] != one.log) logs[count++] = one.log;
  }
  return logs.first(count);
}

void ProduceWork::take_checked(std::span<const Result<LeaderAppend, BatchProblem>> results) {
  size_t at = 0;
  for (Part& part : parts_) {
    if (part.stage != Stage::in_job) continue;
    const auto& result = results[at++];
    const FoundTopic topic = find_again(part);
    const PartitionAccess access = access_leader(*services_, topic.image, PartitionIndex(part.asked->index));
    if (access.error != ErrorCode::none) {
      fail(part, why_not_here(topic, access.error));
    } else if (!result.ok()) {
      fail(part, result.error());
    } else if (!access.replica->ready()) {
      fail(part, ErrorCode::not_leader_or_follower);  // the log was ready when the job began, and is being repaired now
    } else {
      append(part, *access.replica, *topic.image, *result);
    }
  }
}

}  // namespace ottla
