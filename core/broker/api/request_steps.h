// A request that may name every partition of a broker is processed in steps. When the turn's budget is used up, the
// request continues in the next turn. Anything may happen in between, so each step looks up its topic and its replicas
// again.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "core/broker/api/ready_wait.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/api/services.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/partitions/partition_access.h"
#include "core/broker/runtime/purgatory.h"

namespace ottla {

// An operation has these members:
//
//   bool done() const;
//   int64_t step();                   // returns its work, in units of TurnBudget
//   void finish(bool is_stopping);    // responds, or parks the request; it must respond if the broker is stopping
//   bool abandoned() const;           // optional: as in DelayedOperation
template <class Operation>
class DelayedSteps final : public DelayedOperation {
 public:
  // Allocates nothing if the operation ends in this turn.
  static void run(Services& services, Operation operation) {
    if (take_steps(services, operation, false)) return;
    auto delayed = std::make_unique<DelayedSteps>(services, std::move(operation));
    DelayedSteps& parked = *delayed;
    parked.id_ = services.purgatory->park(std::move(delayed), Instant::never(), {});
    services.purgatory->wake_later(parked.id_);
  }

  DelayedSteps(Services& services, Operation&& operation) : services_(services), operation_(std::move(operation)) {}

  bool wake(Wake why, LogNumber) override {
    if (take_steps(services_, operation_, why == Wake::stopping)) return true;
    services_.purgatory->wake_later(id_);
    return false;
  }
  [[nodiscard]] bool abandoned() const override {
    if constexpr (requires { operation_.abandoned(); }) return operation_.abandoned();
    return false;
  }

 private:
  static bool take_steps(Services& services, Operation& operation, bool is_stopping) {
    while (!operation.done()) {
      if (!is_stopping && !services.budget.has_left()) return false;
      services.budget.spend(operation.step());
    }
    operation.finish(is_stopping);
    return true;
  }

  Services& services_;
  Operation operation_;
  DelayedId id_{0};
};

// The base class for an operation that goes through request.topics and handles a range of partitions in each step.
template <class Request, class Response>
class PartitionSteps {
 public:
  PartitionSteps(Services& services, RequestContextPtr context, const Request& request)
      : services_(services), context_(std::move(context)), request_(request) {}

  [[nodiscard]] bool done() const { return topic_ == request_.topics.size(); }

 protected:
  // A run is a range of one topic's partitions, given as indexes into the request. A topic without partitions has one
  // empty run.
  struct Run {
    size_t topic;
    size_t begin;
    size_t end;
    [[nodiscard]] int64_t size() const { return static_cast<int64_t>(end - begin); }
  };

  [[nodiscard]] const typename Request::Topic& current_topic() const { return request_.topics[topic_]; }
  // Returns the next run. `partition_count` is the number of requested partitions in the current topic.
  Run take_run(size_t partition_count, size_t size_max = 64) {
    const Run run{.topic = topic_, .begin = partition_, .end = std::min(partition_ + size_max, partition_count)};
    partition_ = run.end < partition_count ? run.end : 0;
    if (partition_ == 0) ++topic_;
    if (run.begin == 0) results_ = context_->arena().template array<typename Response::Partition>(partition_count);
    return run;
  }
  // Returns an authorizer that logs a denial only once for each topic.
  [[nodiscard]] RequestAuthorizer authorizer_for(const Run& run) const {
    const RequestAuthorizer auth(services_, *context_);
    return run.begin == 0 ? auth : auth.quiet();
  }
  // Returns the error for a partition, or none if its replica can be used now. A log that is loading is remembered for
  // wait_for_logs().
  ErrorCode check_ready(bool is_authorized, const PartitionAccess& access) {
    if (!is_authorized) return ErrorCode::topic_authorization_failed;
    if (access.error != ErrorCode::none || access.replica->ready()) return access.error;
    loading_.push_back(access.number);
    return ErrorCode::not_leader_or_follower;
  }
  // Parks the request until the loading logs are ready, and then handles it again. Returns false if the request must be
  // answered now.
  bool wait_for_logs(bool is_stopping, RetryHandler<Request> again) {
    if (loading_.empty() || !context_->may_retry() || is_stopping) return false;
    wait_until_ready(services_, std::move(context_), request_, loading_, again);
    return true;
  }

  Services& services_;
  RequestContextPtr context_;
  const Request& request_;
  std::span<typename Response::Topic> topics_ =
      context_->arena().template array<typename Response::Topic>(request_.topics.size());
  std::span<typename Response::Partition> results_;

 private:
  size_t topic_ = 0;
  size_t partition_ = 0;
  std::vector<LogNumber> loading_;
};

}  // namespace ottla
