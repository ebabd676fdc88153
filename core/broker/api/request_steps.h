// Requests that may name every partition of a broker work in steps. When the turn's budget is used up, the next turn
// continues. Anything may happen in between, so a step looks up its topic and its replicas itself.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "core/broker/auth/request_authorizer.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/runtime/purgatory.h"
#include "core/broker/services.h"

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

// The base of an operation that goes through request.topics, a run of partitions in each step.
template <class Request>
class PartitionSteps {
 public:
  PartitionSteps(Services& services, RequestContextPtr context, const Request& request, bool last_attempt)
      : services_(services), context_(std::move(context)), request_(request), last_attempt_(last_attempt) {}

  [[nodiscard]] bool done() const { return topic_ == request_.topics.size(); }

 protected:
  // Indexes into the request. A topic without partitions has one empty run.
  struct Run {
    size_t topic;
    size_t begin;
    size_t end;
    [[nodiscard]] int64_t size() const { return static_cast<int64_t>(end - begin); }
  };

  [[nodiscard]] const typename Request::Topic& current_topic() const { return request_.topics[topic_]; }
  // `partition_count` is that of the current topic.
  Run take_run(size_t partition_count, size_t size_max = 64) {
    const Run run{.topic = topic_, .begin = partition_, .end = std::min(partition_ + size_max, partition_count)};
    partition_ = run.end < partition_count ? run.end : 0;
    if (partition_ == 0) ++topic_;
    return run;
  }
  // Returns an authorizer that logs a denial only once for each topic.
  [[nodiscard]] RequestAuthorizer authorizer_for(const Run& run) const {
    const RequestAuthorizer auth(services_, *context_);
    return run.begin == 0 ? auth : auth.quiet();
  }

  Services& services_;
  RequestContextPtr context_;
  const Request& request_;  // in the request's arena
  bool last_attempt_;       // it does not wait for logs that are loading

 private:
  size_t topic_ = 0;
  size_t partition_ = 0;
};

}  // namespace ottla
